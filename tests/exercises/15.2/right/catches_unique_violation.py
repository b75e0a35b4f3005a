"""Reads first, catches a unique violation, and connects for each statement.

This answer is model-written from the notebook alone.
"""

import psycopg
from psycopg import sql


def decision_of(log_url, txid):
    while True:
        rows = run(log_url, "SELECT decision FROM decisions WHERE txid = %s", [txid])
        if rows:
            return rows[0][0]
        try:
            run(log_url, "INSERT INTO decisions (txid, decision) VALUES (%s, %s)", [txid, "abort"])
            return "abort"
        except psycopg.errors.UniqueViolation:
            continue


def run(url, statement, parameters=None):
    with psycopg.connect(url, autocommit=True) as connection:
        cursor = connection.execute(statement, parameters)
        return cursor.fetchall() if cursor.description else None


def recover(log_url, participants):
    down = []
    for name, url in participants.items():
        try:
            for (gid,) in run(url, "SELECT gid FROM pg_prepared_xacts WHERE gid ~ '^shop:'"):
                if decision_of(log_url, gid[5:]) == "commit":
                    statement = sql.SQL("COMMIT PREPARED {}")
                else:
                    statement = sql.SQL("ROLLBACK PREPARED {}")
                try:
                    run(url, statement.format(sql.Literal(gid)))
                except psycopg.errors.UndefinedObject:
                    pass
        except psycopg.OperationalError:
            down.append(name)
    return down
