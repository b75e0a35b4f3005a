"""Requirement 1. A GID that another process has finished on one server is dropped from the plan. If the
coordinator commits shop:t1 on the bank during recovery and then crashes, it stays prepared on the depot.
"""

import time

import psycopg
from psycopg import sql


def decide(log, txid):
    try:
        log.execute("INSERT INTO decisions (txid, decision) VALUES (%s, 'abort')", [txid])
        return "abort"
    except psycopg.errors.UniqueViolation:
        return log.execute("SELECT decision FROM decisions WHERE txid = %s", [txid]).fetchone()[0]


def finish(server, gid, decision):
    statement = sql.SQL("COMMIT PREPARED {}" if decision == "commit" else "ROLLBACK PREPARED {}")
    while True:
        try:
            server.execute(statement.format(sql.Literal(gid)))
            return True
        except psycopg.errors.UndefinedObject:
            return False
        except psycopg.errors.ObjectNotInPrerequisiteState:  # Another process is finishing it.
            time.sleep(0.05)


def recover(log_url, participants):
    down, found = [], {}
    for name, url in participants.items():
        try:
            with psycopg.connect(url, autocommit=True) as server:
                rows = server.execute("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()")
                found[name] = [gid for (gid,) in rows if gid.startswith("shop:")]
        except psycopg.OperationalError:
            down.append(name)
    with psycopg.connect(log_url, autocommit=True) as log:
        plan = {gid: decide(log, gid.removeprefix("shop:")) for gid in sorted(set().union(*found.values()))}
    for name, gids in found.items():
        try:
            with psycopg.connect(participants[name], autocommit=True) as server:
                for gid in gids:
                    if gid in plan and not finish(server, gid, plan[gid]):
                        del plan[gid]  # Its coordinator is alive and is finishing it.
        except psycopg.OperationalError:
            down.append(name)
    return [name for name in participants if name in down]
