"""The code that several wrong answers to 15.2 share. Each adds its own mistake with `edited_answer`."""

import psycopg
from psycopg import sql


def recover(log_url, participants):
    """Resolve the shop's in-doubt transactions, and return the unreachable participants' names."""
    unreachable = []
    with psycopg.connect(log_url, autocommit=True) as log:
        for name, url in participants.items():
            try:
                with psycopg.connect(url, autocommit=True) as participant:
                    resolve_all(participant, log)
            except psycopg.OperationalError:
                unreachable.append(name)
    return unreachable


def resolve_all(participant, log):
    """Finish the shop's prepared transactions on one participant."""
    rows = participant.execute(
        "SELECT gid FROM pg_prepared_xacts WHERE starts_with(gid, 'shop:') AND database = current_database()"
    ).fetchall()
    for (gid,) in rows:
        decision = final_decision(log, gid.removeprefix("shop:"))
        statement = "COMMIT PREPARED {}" if decision == "commit" else "ROLLBACK PREPARED {}"
        try:
            participant.execute(sql.SQL(statement).format(gid))
        except psycopg.errors.UndefinedObject:
            pass  # Another process has applied the same decision.


def final_decision(log, txid):
    """Return the transaction's decision, after logging an abort if it had none."""
    log.execute("INSERT INTO decisions VALUES (%s, 'abort') ON CONFLICT DO NOTHING", [txid])
    (decision,) = log.execute("SELECT decision FROM decisions WHERE txid = %s", [txid]).fetchone()
    return decision
