"""Waiting with a deadline: for anything at all, and for a server's answer."""
import os
import select
import threading
import time

import psycopg2

PATIENCE = 60.0  # seconds for whatever must happen; far more than it takes

for variable in [name for name in os.environ if name.startswith("PG") and not name.startswith("PGCM")]:
    del os.environ[variable]  # settings of the caller's own databases must not leak in


def until(what, condition, seconds=PATIENCE):
    """The first true answer of condition(); fails with `what`, which may be a function that tells more.

    Asking takes a quarter of the time at first, and less in a long wait: whoever logs in to all servers again and again
    keeps them from what is waited for. For the same reason all questions but the first go through sessions that are
    kept until the end.
    """
    deadline = time.monotonic() + seconds
    outermost = waits.sessions is None
    pause_factor = 3
    try:
        while True:
            began = time.monotonic()
            answer = condition()
            if answer:
                return answer
            now = time.monotonic()
            if now > deadline:
                raise AssertionError(f"not within {seconds:g} s: {what() if callable(what) else what}")
            if outermost and waits.sessions is None:
                waits.sessions = {}
            time.sleep(min(max(0.03, pause_factor * (now - began)), 1.0))
            pause_factor = min(pause_factor + 2, 15)
    finally:
        if outermost:
            for session in (waits.sessions or {}).values():
                session.close()
            waits.sessions = None


class _Waits(threading.local):
    sessions = None  # of the until() that this thread is in, by where they lead


waits = _Waits()


def _wait(connection, deadline):
    while True:
        state = connection.poll()
        if state == psycopg2.extensions.POLL_OK:
            return
        left = deadline - time.monotonic()
        reads = [connection] if state == psycopg2.extensions.POLL_READ else []
        writes = [connection] if state == psycopg2.extensions.POLL_WRITE else []
        if left <= 0 or not any(select.select(reads, writes, [], left)):
            raise TimeoutError("the server does not answer")


def ask(dsn, text, seconds):
    """What the server answers, by a session of its own or by one that until() keeps."""
    where = tuple(sorted(dsn.items()))
    session = (waits.sessions or {}).pop(where, None)
    if session is None or session.is_over():
        session = Session(dsn, seconds)
    try:
        answer = session.run(text, seconds)
    except BaseException:
        session.close()
        raise
    if waits.sessions is None:
        session.close()
    else:
        waits.sessions[where] = session
    return answer


class Session:
    """A connection whose every call has a deadline; autocommit."""

    def __init__(self, dsn, seconds=5.0):
        self.connection = psycopg2.connect(async_=1, **dsn)
        try:
            _wait(self.connection, time.monotonic() + seconds)
        except BaseException:
            self.connection.close()
            raise

    def run(self, text, seconds=5.0):
        cursor = self.connection.cursor()
        cursor.execute(text)
        _wait(self.connection, time.monotonic() + seconds)
        return cursor.fetchall() if cursor.description is not None else []

    def is_over(self):
        """The server has said something while nobody asked: that it ends the session."""
        return self.connection.closed or bool(select.select([self.connection], [], [], 0)[0])

    def close(self):
        self.connection.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
