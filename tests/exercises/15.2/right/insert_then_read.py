"""Inserts an abort and reads the log back, one transaction at a time.

This answer is model-written from the notebook alone.
"""

import psycopg
from psycopg import sql


def decide(log, txid):
    log.execute("INSERT INTO decisions VALUES (%s, 'abort') ON CONFLICT DO NOTHING", [txid])
    return log.execute("SELECT decision FROM decisions WHERE txid = %s", [txid]).fetchone()[0]


def recover(log_url, participants):
    unreachable = []
    with psycopg.connect(log_url, autocommit=True) as log:
        for name, url in participants.items():
            try:
                with psycopg.connect(url, autocommit=True) as server:
                    for (gid,) in server.execute("SELECT gid FROM pg_prepared_xacts").fetchall():
                        if not gid.startswith("shop:"):
                            continue
                        decision = decide(log, gid.removeprefix("shop:"))
                        verb = "COMMIT" if decision == "commit" else "ROLLBACK"
                        try:
                            server.execute(sql.SQL(verb + " PREPARED {}").format(gid))
                        except psycopg.errors.UndefinedObject:
                            pass
            except psycopg.OperationalError:
                unreachable.append(name)
    return unreachable
