"""Lists everything, logs all aborts in one transaction, and then finishes the transactions.

This answer is model-written from the notebook alone.
"""

import psycopg
from psycopg import sql


def recover(log_url, participants):
    found = {}
    for name, url in participants.items():
        try:
            with psycopg.connect(url, autocommit=True, connect_timeout=3) as server:
                rows = server.execute(
                    "SELECT substr(gid, 6) FROM pg_prepared_xacts "
                    "WHERE gid LIKE 'shop:%' AND database = current_database()"
                )
                found[name] = [txid for (txid,) in rows]
        except psycopg.OperationalError:
            pass
    txids = sorted({txid for some in found.values() for txid in some})
    with psycopg.connect(log_url) as log, log.cursor() as cursor:
        cursor.executemany(
            "INSERT INTO decisions VALUES (%s, 'abort') ON CONFLICT (txid) DO NOTHING",
            [(txid,) for txid in txids],
        )
        decisions = dict(cursor.execute("SELECT txid, decision FROM decisions").fetchall())
    for name in list(found):
        try:
            with psycopg.connect(participants[name], autocommit=True) as server:
                for txid in found[name]:
                    verb = "COMMIT" if decisions[txid] == "commit" else "ROLLBACK"
                    try:
                        server.execute(sql.SQL(verb + " PREPARED {}").format("shop:" + txid))
                    except psycopg.errors.UndefinedObject:
                        continue
        except psycopg.OperationalError:
            del found[name]
    return [name for name in participants if name not in found]
