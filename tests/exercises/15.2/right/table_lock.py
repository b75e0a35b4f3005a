"""Locks the log's table, and uses psycopg's methods for two-phase commit.

This answer is model-written from the notebook alone.
"""

from contextlib import suppress

import psycopg


def recover(log_url, participants):
    down = []
    for name, url in sorted(participants.items(), reverse=True):
        try:
            server = psycopg.connect(url, autocommit=True)
        except psycopg.OperationalError:
            down.append(name)
            continue
        with server, psycopg.connect(log_url, autocommit=True) as log:
            for xid in server.tpc_recover():
                prefix, colon, txid = str(xid).partition(":")
                if prefix + colon != "shop:":
                    continue
                with log.transaction():
                    log.execute("LOCK TABLE decisions IN EXCLUSIVE MODE")
                    row = log.execute("SELECT decision FROM decisions WHERE txid = %s", [txid]).fetchone()
                    if row is None:
                        log.execute("INSERT INTO decisions VALUES (%s, 'abort')", [txid])
                with suppress(psycopg.errors.UndefinedObject):
                    if row == ("commit",):
                        server.tpc_commit(xid)
                    else:
                        server.tpc_rollback(xid)
    return down
