"""All decisions are fixed in one locked transaction, and psycopg's two-phase methods then apply them."""

import contextlib

import psycopg


def recover(log_url, participants):
    connections = {}
    for name, url in participants.items():
        with contextlib.suppress(psycopg.OperationalError):
            connections[name] = psycopg.connect(url, autocommit=True)
    in_doubt = [
        (connection, str(xid))
        for connection in connections.values()
        for xid in connection.tpc_recover()
        if str(xid).startswith("shop:")
    ]
    with psycopg.connect(log_url) as log:
        log.execute("LOCK TABLE decisions")
        decisions = dict(log.execute("SELECT txid, decision FROM decisions").fetchall())
        missing = {gid[5:] for _, gid in in_doubt} - set(decisions)
        log.cursor().executemany("INSERT INTO decisions VALUES (%s, 'abort')", [[txid] for txid in missing])
    for connection, gid in in_doubt:
        finish = connection.tpc_commit if decisions.get(gid[5:]) == "commit" else connection.tpc_rollback
        with contextlib.suppress(psycopg.errors.UndefinedObject):
            finish(gid)
    for connection in connections.values():
        connection.close()
    return [name for name in participants if name not in connections]
