"""Damage that takes some steps to do."""
from waiting import until


def garble_unreplayed_wal(standby):
    """Seven bytes that it has received and confirmed."""
    primary = standby.cluster.primary()
    standby.sql("SELECT pg_wal_replay_pause()")
    # More than recovery reads ahead.
    filler = "SELECT pg_logical_emit_message(true, 'filler', repeat('x', 100000)) FROM generate_series(1, 10)"
    primary.sql(filler, 20)
    (segment, offset), = primary.sql("SELECT * FROM pg_walfile_name_offset(pg_current_wal_insert_lsn() + 50000)")
    end = primary.sql(filler, 20)[-1][0]
    until("the standby has it", lambda: standby.value(f"SELECT pg_last_wal_receive_lsn() >= '{end}'"))
    with open(standby.data / "pg_wal" / segment, "r+b") as file:
        file.seek(offset)
        file.write(b"garbled")
    standby.sql("SELECT pg_wal_replay_resume()")
