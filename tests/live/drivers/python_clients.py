"""Clients with psql, psycopg2, psycopg 3 and asyncpg, written as docs/clients.md advises. See driver_clients.py.

Only the package group `drivers` has the last two, so the clients that use them import them.
"""
import asyncio
import itertools
import os
import subprocess
import sys
import threading
import time

import psycopg2

PSQL = "/usr/lib/postgresql/15/bin/psql"
PAUSE, RETRY = 0.05, 0.05  # seconds between two rows, and before the next login
wake = threading.Event()
printing = threading.Lock()


def report(*words):
    with printing:
        os.write(1, (" ".join(map(str, words)) + "\n").encode())


class Psql:
    def __init__(self, dsn, _):
        command = [PSQL, "-XAtq", "-v", "ON_ERROR_STOP=1", dsn]
        self.program = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                        text=True)

    def run(self, statement, *parameters):
        try:
            self.program.stdin.write(statement % tuple(f"'{value}'" for value in parameters) + ";\n")
            self.program.stdin.flush()
        except BrokenPipeError:
            pass
        if not self.program.stdout.readline():
            raise ConnectionError(self.program.stderr.read())

    def close(self):
        self.program.kill()
        self.program.wait()


class Psycopg2:
    def __init__(self, dsn, _):
        self.connection = psycopg2.connect(dsn)
        self.connection.autocommit = True

    def run(self, statement, *parameters):
        self.connection.cursor().execute(statement, parameters)

    def close(self):
        self.connection.close()


class Psycopg3(Psycopg2):
    def __init__(self, dsn, is_pooled):
        import psycopg
        self.connection = psycopg.connect(dsn, autocommit=True, **({"prepare_threshold": None} if is_pooled else {}))


class Asyncpg:
    def __init__(self, dsn, is_pooled):
        import asyncpg
        self.loop = asyncio.new_event_loop()
        options = {"statement_cache_size": 0} if is_pooled else {"timeout": 2}
        try:
            self.connection = self.loop.run_until_complete(asyncpg.connect(dsn, **options))
        except BaseException:
            self.loop.close()
            raise

    def run(self, statement, *parameters):
        numbered = statement % tuple(f"${number + 1}" for number in range(len(parameters)))
        self.loop.run_until_complete(self.connection.fetch(numbered, *parameters))

    def close(self):
        self.connection.terminate()
        self.loop.close()


DRIVERS = {"psql": Psql, "psycopg2": Psycopg2, "psycopg3": Psycopg3, "asyncpg": Asyncpg}


def keep_writing(name, dsn):
    driver, route, state = name.split("/")
    connection, has_begun = None, False
    for number in itertools.count():
        try:
            connection = connection or DRIVERS[driver](dsn, route == "pgbouncer")
            sent = time.monotonic()
            connection.run("INSERT INTO commits VALUES (%s, %s) RETURNING 1", name, number)
            report(name, "commit", sent, time.monotonic(), number)
            if not has_begun:
                has_begun = True
                if state == "idle":
                    wake.wait()
                    continue
                if state == "waiting":
                    connection.run("SELECT 1 FROM pg_sleep(600)")
                    report(name, "slept", time.monotonic())
            time.sleep(PAUSE)
        except Exception as error:
            report(name, "error", time.monotonic(), *repr(error).split())
            connection = connection and connection.close()
            time.sleep(RETRY)


for line in sys.stdin:
    if line == "wake\n":
        wake.set()
    else:
        threading.Thread(target=keep_writing, args=line.strip().split(" ", 1), daemon=True).start()
os.killpg(0, 9)  # with each psql, which may hang
