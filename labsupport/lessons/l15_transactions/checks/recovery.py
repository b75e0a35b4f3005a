"""The check of exercise 15.2: a recovery procedure resolves in-doubt transactions on two PostgreSQL servers.

The check prepares transactions as a crashed coordinator would have left them. It reads their fate from `txid_status`,
which is the server's own record. The wiretap holds back each statement of the learner's function in turn, so that the
check can kill the process there or act as a coordinator that is still running.
"""

from __future__ import annotations

import base64
import contextvars
import dataclasses
import functools
import hashlib
import hmac
import itertools
import re
import secrets
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import psycopg
from psycopg import sql

from labsupport.checks.lanes import can_use_lanes
from labsupport.checks.run import Cited, situation
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.observe.child import Child, ChildEnded, Tell
from labsupport.observe.child.returned import as_text, capture
from labsupport.observe.wiretap import Stop, WireEvent
from labsupport.services.lifecycle.node import ServiceNode
from labsupport.services.postgres import PostgreSQL

SERVERS = ("bank", "depot")
PREPARED = "prepared"
OUTCOME_OF = {"commit": "committed", "abort": "aborted"}
FINISH = re.compile(r"\b(COMMIT|ROLLBACK) PREPARED\b", re.IGNORECASE)
COLON_PREFIX = "shop:Workshop:order"  # This txid exposes a key that is cut at a colon, or that loses every "shop:".


def run_recovery(given: Any, tell: Tell, log_url: str, participants: dict[str, str]) -> None:
    """In the child process, call the learner's function and report its result."""
    tell("returned", unreachable=capture(given.recover(log_url, participants), _sorted_names))


def _sorted_names(result: object) -> list[str] | None:
    return sorted(map(as_text, result)) if isinstance(result, list | tuple | set) else None


def _speed_up_logins(connection: psycopg.Connection[Any]) -> None:
    """Store the user's password again with one SCRAM iteration, in the format of RFC 5803.

    The default of 4,096 iterations takes much of the time of a call to `recover`. They protect a password that can be
    guessed, whereas this one is random. The setting `scram_iterations` would need PostgreSQL 16.
    """
    salt = secrets.token_bytes(16)
    salted = hashlib.pbkdf2_hmac("sha256", connection.info.password.encode(), salt, 1)
    stored_key = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    server_key = hmac.digest(salted, b"Server Key", "sha256")
    fields = [base64.b64encode(field).decode() for field in (salt, stored_key, server_key)]
    verifier = "SCRAM-SHA-256$1:{}${}:{}".format(*fields)
    connection.execute(sql.SQL("ALTER ROLE CURRENT_USER PASSWORD {}").format(verifier))


def _is_statement(event: WireEvent) -> bool:
    return event.kind == "command"


def _may_write(event: WireEvent) -> bool:
    """Skip queries, because a kill before a query leaves the same state as a kill before the next statement."""
    return _is_statement(event) and event.name != "SELECT"


def _finishes_transaction(event: WireEvent) -> bool:
    return _is_statement(event) and bool(FINISH.search(" ".join(event.words)))


@dataclasses.dataclass
class Transaction:
    """A distributed transaction that the check has prepared.

    Attributes:
        txid: Its key in the decision log.
        gid: The identifier of its prepared transactions.
        decision: The coordinator's logged decision, or None if there is none.
        xids: PostgreSQL's own transaction ID on each server that takes part.
    """

    txid: str
    gid: str
    decision: str | None
    xids: dict[str, int] = dataclasses.field(default_factory=dict)


class RecoveryCheck(Stage):
    """Run the learner's `recover` against a bank and a depot. The bank's server also holds the decision log."""

    passed = "every in-doubt transaction followed the decision log, despite crashes, an outage and a slow coordinator"
    silence_s = 10.0  # An answer may pause between attempts to reach a server that is down.

    def begin(self) -> None:
        self.servers = dict(zip(SERVERS, self._borrow_servers(), strict=True))
        self.connections = {name: self.connect(name) for name in SERVERS}
        self.log = self.connections["bank"]
        self.log.execute(
            "CREATE TABLE decisions (txid text PRIMARY KEY, decision text NOT NULL "
            "CHECK (decision IN ('commit', 'abort')))"
        )
        for connection in self.connections.values():
            connection.execute("CREATE TABLE work (gid text)")
            _speed_up_logins(connection)
        self.transactions: list[Transaction] = []
        self.transaction_numbers = itertools.count(self.run.random.randrange(100, 900))
        self.run_numbers = itertools.count(1)
        self.is_depot_down = False

    def _borrow_servers(self) -> tuple[ServiceNode, ServiceNode]:
        """Return two servers. They start concurrently if a learner is waiting."""

        def borrow() -> ServiceNode:
            return self.keep_open(self.run.lend(PostgreSQL)).nodes[0]

        if not can_use_lanes(self.run):
            return borrow(), borrow()
        with ThreadPoolExecutor(1) as pool:
            second = pool.submit(contextvars.copy_context().run, borrow)  # The context lets an interrupt cancel it.
            return borrow(), second.result()

    def before_each(self) -> None:
        """Remove the transactions of the previous scenario."""
        for transaction in self.transactions:
            self.finish(transaction, "ROLLBACK")
        self.log.execute("DELETE FROM decisions")
        self.transactions = []
        self.story("")

    def facts(self) -> list[str]:
        lines = []
        for transaction in self.transactions:
            states = ", ".join(f"{state} on {name}" for name, state in self.states(transaction).items())
            lines.append(f"{transaction.gid} is now {states}; logged decision: {self.logged(transaction) or 'none'}")
        return lines

    def round_trip(self) -> None:
        # Unlike `facts`, this query cannot wait for a lock that the learner's code holds.
        self.log.execute("SELECT 1")

    # Test cases

    @situation("the bank has prepared shop:t1, and the log says commit", requirement=1)
    def example(self) -> None:
        self.prepare("commit", on=["bank"], txid="t1")
        self.recover_completely()

    @situation("nothing is in doubt", requirement="all reached")
    def nothing_in_doubt(self) -> None:
        self.recover_completely()

    @situation("the coordinator crashed after it had logged its decisions", requirement=1)
    def coordinator_crashed_after_deciding(self) -> None:
        self.prepare("commit")
        self.prepare("abort")
        self.prepare("commit", txid_prefix="web:order")
        self.prepare("commit", txid_prefix=COLON_PREFIX)
        self.finish(self.prepare("commit"), "COMMIT", on=["bank"])
        self.finish(self.prepare("abort"), "ROLLBACK", on=["depot"])
        self.finish(self.prepare("commit"), "COMMIT")  # Its row is no longer needed, but must stay in the log.
        self.recover_completely()

    @situation("the coordinator crashed before it had decided", requirement=2)
    def coordinator_crashed_before_deciding(self) -> None:
        self.prepare(None)
        self.prepare(None, on=["bank"])
        self.prepare(None, on=["depot"])
        self.prepare(None, txid_prefix=COLON_PREFIX)
        self.recover_completely()
        self.recover_completely()

    @situation("another application also has prepared transactions", requirement=5)
    def transactions_of_another_application(self) -> None:
        ours = self.prepare("commit")
        foreign = [
            self.prepare(None, gid=f"{prefix}:{ours.txid}") for prefix in ("billing", "shopfloor", "old-shop", "SHOP")
        ]
        foreign += [self.prepare(None, gid=gid) for gid in ("shop", f"x:shop:{ours.txid}", ours.txid)]
        self.require_result(self.start_recovery(), unreachable=[])
        for transaction in foreign:
            self.must(
                set(self.states(transaction).values()) == {PREPARED},
                misconception="resolves_foreign_transactions",
                sentence=f"`recover` finished {transaction.gid}, which belongs to another coordinator",
                expected="it stays prepared",
                at=self.finishing(transaction, "COMMIT", "ROLLBACK"),
            )
        self.require_safe(ours)
        self.require_resolved(ours, requirement=1)

    @situation("the procedure is killed and run again", requirement=8)
    def recovery_killed_and_rerun(self) -> None:
        for child, statement in self.each_statement(["commit", None], wanted=_may_write):
            self.kill(child, statement, why="the last statement never reaches its server")
            for transaction in self.transactions:
                self.require_safe(transaction)
            self.recover_completely()

    @situation("a slow coordinator tries to commit during recovery", requirement=3)
    def coordinator_commits_during_recovery(self) -> None:
        # With a second transaction, one lost race can spoil an abort that the answer logs together with it.
        decisions = [None, None]
        contested = self.run.random.randrange(len(decisions))
        for child, statement in self.each_statement(decisions, wanted=_is_statement):
            transaction = self.transactions[contested]
            has_won = self.try_to_log(transaction, "commit")
            statement.release()
            self.require_result(child, unreachable=[])
            self.require_safe(transaction, lost_race=has_won)
            self.require_resolved(transaction)
            self.require_all_resolved(requirement=2)
            if not has_won:
                break  # The coordinator would also be too late at every later statement.

    @situation("the coordinator's insert is still in progress during recovery", requirement=3)
    def decision_insert_in_progress(self) -> None:
        for commits in (True, False):
            transaction = self.prepare(None)
            with self.connect("bank") as coordinator, coordinator.transaction(force_rollback=not commits):
                coordinator.execute("INSERT INTO decisions VALUES (%s, 'commit')", [transaction.txid])
                self.wire.note(f"check: inserts commit for {transaction.txid}, and does not commit that insert yet")
                child = self.start_recovery()
                has_met_insert = functools.partial(self.has_met_lock, child, coordinator.info.backend_pid)
                self.until(has_met_insert, what="an attempt to log a decision", by=child, requirement=2)
                self.wire.note(f"check: {'commits' if commits else 'rolls back'} its insert")
            transaction.decision = "commit" if commits else None
            self.require_result(child, unreachable=[])
            self.require_safe(transaction, lost_race=commits)
            self.require_resolved(transaction, requirement=3 if commits else 2)
            self.story("")

    @situation("another process finishes a transaction during recovery", requirement=6)
    def transaction_finished_concurrently(self) -> None:
        for child, statement in self.each_statement(["commit", "abort"], wanted=_finishes_transaction):
            for transaction, command in zip(self.transactions, ("COMMIT", "ROLLBACK"), strict=True):
                if statement.event.concerns([transaction.gid]):
                    self.wire.note(f"check: delays that statement, and finishes {transaction.gid} itself")
                    # The other process stops halfway, so the other server remains the answer's job.
                    self.finish(transaction, command, on=[statement.event.server_name])
            statement.release()
            self.require_result(child, unreachable=[], errors={"UndefinedObject": "fails_if_already_finished"})
            self.require_all_resolved()
        # A row that appears in the log is not always the coordinator's commit.
        for child, statement in self.each_statement([None], wanted=_is_statement):
            [transaction] = self.transactions
            has_won = self.try_to_log(transaction, "abort")
            if has_won:
                self.finish(transaction, "ROLLBACK", on=["depot"])
            statement.release()
            self.require_result(child, unreachable=[], errors={"UndefinedObject": "fails_if_already_finished"})
            self.require_all_resolved()
            if not has_won:
                break

    @situation("a participant is down", requirement=7)
    def participant_down(self) -> None:
        decided = self.prepare("commit")
        self.prepare(None)
        self.wire.note("check: kills the depot's server")
        self.servers["depot"].kill()
        self.is_depot_down = True
        for order in (("depot", "bank"), ("bank", "depot")):
            child = self.start_recovery(order)
            self.require_result(child, unreachable=["depot"], errors={"OperationalError": "stops_at_unreachable"})
            self.require_safe(decided)
            self.require_resolved(decided, misconception="stops_at_unreachable")
            self.require_all_resolved()
        self.require_result(self.start_recovery(("annex", "bank", "depot")), unreachable=["annex", "depot"])
        self.wire.note("check: restarts the depot's server")
        self.servers["depot"].restart()
        self.connections["depot"] = self.connect("depot")
        self.is_depot_down = False
        self.recover_completely()

    # Acting as the coordinator

    def connect(self, name: str) -> psycopg.Connection[Any]:
        options = f"-c statement_timeout={SERVERS_S:g}s"
        connection = psycopg.connect(self.servers[name].url, autocommit=True, options=options)
        self._open.callback(connection.close)
        return connection

    def prepare(
        self,
        decision: str | None,
        *,
        on: Sequence[str] = SERVERS,
        gid: str = "",
        txid: str = "",
        txid_prefix: str = "order",
    ) -> Transaction:
        """Prepare a new transaction on the servers `on`, and log `decision` unless it is None."""
        txid = txid or f"{txid_prefix}-{next(self.transaction_numbers)}"
        transaction = Transaction(txid, gid or f"shop:{txid}", decision)
        for name in on:
            connection = self.connections[name]
            connection.execute("BEGIN")
            cursor = connection.execute("INSERT INTO work VALUES (%s) RETURNING txid_current()", [transaction.gid])
            [(transaction.xids[name],)] = cursor.fetchall()
            connection.execute(sql.SQL("PREPARE TRANSACTION {}").format(transaction.gid))
        if decision:
            self.log.execute("INSERT INTO decisions VALUES (%s, %s)", [txid, decision])
        self.transactions.append(transaction)
        self.wire.note(f"check: prepares {transaction.gid} on {' and '.join(on)}, and logs {decision or 'no decision'}")
        return transaction

    def finish(self, transaction: Transaction, command: str, on: Sequence[str] = SERVERS) -> None:
        """Run COMMIT PREPARED or ROLLBACK PREPARED on those of the servers `on` where the transaction is prepared."""
        for name, state in self.states(transaction).items():
            if name in on and state == PREPARED:
                try:
                    self.connections[name].execute(sql.SQL("{} PREPARED {}").format(sql.SQL(command), transaction.gid))
                except (psycopg.errors.UndefinedObject, psycopg.errors.ObjectNotInPrerequisiteState):
                    # An answer that works on several connections at once is finishing the transaction too.
                    continue
                self.wire.show(f"check: runs {command} PREPARED for {transaction.gid} on {name}")

    def try_to_log(self, transaction: Transaction, decision: str) -> bool:
        """Try to log a decision as a slow coordinator or another recovery would. Return whether it was still open."""
        try:
            with self.log.transaction():
                # The learner's code may hold a lock on the row while its next statement is being held back.
                self.log.execute("SET LOCAL lock_timeout = '100ms'")
                statement = "INSERT INTO decisions VALUES (%s, %s) ON CONFLICT DO NOTHING"
                has_won = self.log.execute(statement, [transaction.txid, decision]).rowcount == 1
        except psycopg.errors.LockNotAvailable:
            has_won = False
        if has_won:
            transaction.decision = decision
            writer = "the coordinator" if decision == "commit" else "another recovery"
            self.wire.note(f"check: delays that statement while {writer} logs {decision} for {transaction.txid}")
        return has_won

    # Observing the servers

    def states(self, transaction: Transaction) -> dict[str, str]:
        """Return "prepared", "committed" or "aborted" for each running server that takes part in the transaction."""
        states = {}
        for name, xid in transaction.xids.items():
            if not (name == "depot" and self.is_depot_down):
                [(status,)] = self.connections[name].execute("SELECT txid_status(%s)", [xid]).fetchall()
                states[name] = PREPARED if status == "in progress" else status
        return states

    def has_met_lock(self, child: Child, holder_pid: int) -> bool:
        """Return whether `recover` is waiting for a lock of the session `holder_pid`, has given up, or has returned."""
        query = "SELECT 1 FROM pg_locks WHERE NOT granted AND %s = ANY(pg_blocking_pids(pid))"
        is_waiting = self.log.execute(query, [holder_pid]).fetchone() is not None
        return is_waiting or self.has_received("ERROR") or bool(child.returned)

    def logged(self, transaction: Transaction) -> str | None:
        row = self.log.execute("SELECT decision FROM decisions WHERE txid = %s", [transaction.txid]).fetchone()
        return row[0] if row else None

    def has_logged_a_wrong_id(self) -> bool:
        known = {transaction.txid for transaction in self.transactions}
        return any(txid not in known for (txid,) in self.log.execute("SELECT txid FROM decisions"))

    # Running the learner's function

    def start_recovery(self, order: Sequence[str] = SERVERS) -> Child:
        who = f"run {next(self.run_numbers)}"
        log_url = self.wire.relay(self.servers["bank"].url, who, server_name="log")
        servers = {**self.servers, "annex": self.servers["depot"]}  # This lets two participants be down at once.
        participants = {name: self.wire.relay(servers[name].url, who, server_name=name) for name in order}
        self.wire.show(f"check: {who} calls recover with the participants {', '.join(order)}")
        return self.launch(who, run_recovery, log_url=log_url, participants=participants)

    def each_statement(
        self, decisions: Sequence[str | None], *, wanted: Callable[[WireEvent], bool]
    ) -> Iterator[tuple[Child, Stop]]:
        """Run `recover` repeatedly, and hold back the first, second and so on of the statements that are `wanted`.

        Each run gets new transactions with these decisions.
        """

        def start() -> Child:
            self.before_each()
            for decision in decisions:
                self.prepare(decision)
            return self.start_recovery()

        return self.each_message(start, lambda child: child.returned, wanted, what="the next SQL statement")

    def end(self, child: Child) -> None:
        """End a process that has returned, and wait until the servers have discarded its uncommitted work."""
        child.kill("its call has ended")
        self.settles(functools.partial(self.wire.is_over, self._names[child]), what="the connections to close")

    def recover_completely(self) -> None:
        self.require_result(self.start_recovery(), unreachable=[])
        self.require_all_resolved()

    # Requirements

    def require_result(self, child: Child, *, unreachable: list[str], errors: dict[str, str] | None = None) -> None:
        """Wait for `recover`, and require its result. `errors` maps exception names to the mistakes that they prove."""
        try:
            result = self.must_return(child, "`recover`")["unreachable"]
        except ChildEnded:
            failure = child.failure
            if failure is None or failure.kind == "NotImplementedError":
                raise
            self.end(child)
            known = {"ActiveSqlTransaction": "inside_transaction_block", **(errors or {})}
            self.must(
                False,
                misconception=known.get(failure.kind, ""),
                sentence=f"`recover` raised {failure.kind}",
                expected="no exception",
                got=failure.lines[-1],
                at=child,
            )
        self.end(child)
        self.must(
            result.value == unreachable,
            misconception={"inside_transaction_block": self.has_received("cannot run inside a transaction block")},
            sentence="`recover` did not return the list of the participants that were unreachable",
            expected=unreachable,
            got=result,
            at=" from recover()",
            requirement=7 if unreachable else "all reached",
        )

    def has_received(self, error_text: str) -> bool:
        """Return whether a server has sent an error with this text in the current scenario."""
        return any(event.kind == "reply" and error_text in " ".join(event.words) for event in self.events)

    def require_all_resolved(self, requirement: Cited = "") -> None:
        for transaction in self.transactions:
            self.require_safe(transaction)
            self.require_resolved(transaction, requirement=requirement)

    def finishing(self, transaction: Transaction, *commands: str) -> WireEvent | None:
        """Return the first statement of `recover` that applies one of these commands to a prepared transaction."""
        statements = (event for event in self.events if _is_statement(event) and event.name in commands)
        return next((event for event in statements if event.concerns([f"'{transaction.gid}'"])), None)

    def require_safe(self, transaction: Transaction, lost_race: bool = False) -> None:
        """Require what must hold at every moment: the log keeps its decisions, and no server departs from the log."""
        logged = self.logged(transaction)
        outcomes = set(self.states(transaction).values()) - {PREPARED}
        if transaction.decision:
            self.must(
                logged == transaction.decision,
                misconception="changes_the_log",
                sentence=f"the decision to {transaction.decision} {transaction.txid} was "
                f"{'overwritten' if logged else 'deleted'}",
                expected=transaction.decision,
                got=logged or "no row",
                at=("-> log", transaction.txid),
            )
            self.must(
                outcomes <= {OUTCOME_OF[transaction.decision]},
                misconception="ignores_lost_race" if lost_race else "ignores_the_log",
                sentence=f"the log says {transaction.decision} for {transaction.txid}, but `recover` did the opposite",
                at=self.finishing(transaction, "ROLLBACK" if transaction.decision == "commit" else "COMMIT"),
            )
            return
        self.must(
            "committed" not in outcomes and logged != "commit",
            misconception="commits_without_decision",
            sentence=f"`recover` chose to commit {transaction.gid}, for which the coordinator had logged no decision",
            expected="an abort",
            at=self.finishing(transaction, "COMMIT"),
        )
        is_unlogged = outcomes and logged != "abort"
        self.must(
            not is_unlogged,
            misconception={"aborts_without_logging": is_unlogged and not self.has_logged_a_wrong_id()},
            sentence=f"`recover` rolled back {transaction.gid} while the log had no committed row for it",
            expected="the abort is in the log before the first ROLLBACK PREPARED",
            at=self.finishing(transaction, "ROLLBACK"),
        )

    def require_resolved(self, transaction: Transaction, misconception: str = "", requirement: Cited = "") -> None:
        states = self.states(transaction)
        is_untouched = set(states.values()) == {PREPARED} and not self.logged(transaction)
        for name, state in states.items():
            self.must(
                state != PREPARED,
                misconception={
                    "inside_transaction_block": self.has_received("cannot run inside a transaction block"),
                    misconception: misconception,
                    "leaves_undecided": is_untouched,
                },
                sentence=f"`recover` returned, but {transaction.gid} is still prepared on {name} and holds its locks",
                expected=OUTCOME_OF[transaction.decision or "abort"],
                got=PREPARED,
                at=" from recover()",
                requirement=requirement,
            )
