"""The check of exercise 08.3: each seat in Cassandra has one owner, and only that person's booking succeeds.

Conditional writes are described at https://cassandra.apache.org/doc/latest/cassandra/developing/cql/dml.html
and their guarantees at https://cassandra.apache.org/doc/latest/cassandra/architecture/guarantees.html.
"""

from __future__ import annotations

import dataclasses
import functools
import importlib
import itertools
import struct
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from labsupport.checks.rpc import obey
from labsupport.checks.run import situation
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.checks.warm_servers import keep_schema
from labsupport.observe.child import Child, Tell, own_work
from labsupport.observe.child.clock import CLOCK, MUCH_LATER_S
from labsupport.observe.child.peer import Peer
from labsupport.observe.child.returned import Returned, capture
from labsupport.observe.wiretap import WireEvent
from labsupport.services.cassandra import WITHOUT_METADATA, Cassandra, connect

RETRY_WAIT_S = 1.0  # After a timeout, the check waits this long for a retry before it breaks the connection.
RECONNECT_DELAY_S = 0.2  # The driver reconnects after this time, in which each statement raises NoHostAvailable.
# Without this limit, the machine's speed would decide how many errors an answer gets if it retries without a pause.
MAX_RECONNECT_ERRORS = 50
ERRORS = ("OperationTimedOut", "ReadTimeout", "WriteTimeout", "NoHostAvailable")
ERROR_DURATION_S = 10.0  # On the answer's clock, each error that the driver function raises has taken this long.
MANY_ERRORS = 100  # The statement gives this number.
ERRORS_LIMIT_S = 10.0  # The errors end once the answer's pauses that cannot be skipped add up to this time.
# These names differ only in case or in a suffix, or they break a statement that is built by string formatting.
PEOPLE = ("ann", "Ann", "anne", "o'neil")

# These values are from the CQL native protocol, version 4.
RESPONSE_VERSION = 0x84
ERROR_OPCODE = 0x00
WRITE_TIMEOUT = 0x1100
READ_TIMEOUT = 0x1200
SERIAL_CONSISTENCY = 0x0008


def preload() -> None:
    """Import the driver in the fork server, because every booking runs in a new process."""
    importlib.import_module("cassandra.cluster")


def open_theatre(url: str) -> Any:
    """In the child process, return the session for the learner's function."""
    from cassandra.policies import ConstantReconnectionPolicy

    policy = ConstantReconnectionPolicy(RECONNECT_DELAY_S, max_attempts=None)
    session = connect(url, SERVERS_S, reconnection_policy=policy, **WITHOUT_METADATA)
    session.execute("USE theatre")
    return session


def run_booking(given: Any, tell: Tell, check: Peer, url: str, seat: str, times: int, skips_sleeps: bool) -> None:
    """In the child process, call the learner's function for ann `times` times, and let the check time a request out."""
    from cassandra.cluster import NoHostAvailable

    session = open_theatre(url)
    requests: list[Any] = []
    failures = itertools.count(1)

    def execute(method: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        """Execute a statement. After `MAX_RECONNECT_ERRORS`, wait for the connection instead of raising another."""
        while True:
            try:
                return method(*arguments, **options)
            except NoHostAvailable:
                if next(failures) <= MAX_RECONNECT_ERRORS:
                    raise
            time.sleep(RECONNECT_DELAY_S / 10)

    @own_work(tell)
    def time_out() -> None:
        """Fire the timers of the pending requests. A short timeout would also expire unasked on a busy machine."""
        for request in [request for request in requests if not request._event.is_set()]:
            request._on_timeout()

    session.execute = functools.partial(execute, session.execute)
    session.add_request_init_listener(requests.append)
    check.offer({"time_out": time_out})
    if skips_sleeps:
        CLOCK.skip_sleeps()
    results = [capture(given.book(session, seat, "ann"), bool) for _ in range(times)]
    refusals = [result for result in results if not result.value]
    tell("returned", ours=(refusals or results)[-1])


def take_bookings(given: Any, tell: Tell, check: Peer, url: str) -> None:
    """In the child process, make the bookings that the check requests, and let the check fail each statement.

    The session raises the error itself, before or after it executes the statement. This stands in for the network,
    where three of the four errors would need a timeout or a new connection each.
    """
    from cassandra import OperationTimedOut, ReadTimeout, WriteTimeout, WriteType
    from cassandra.cluster import NoHostAvailable

    errors: dict[str, Callable[[], Exception]] = {
        "OperationTimedOut": OperationTimedOut,
        "ReadTimeout": functools.partial(ReadTimeout, "injected by the check"),
        "WriteTimeout": functools.partial(WriteTimeout, "injected by the check", write_type=WriteType.CAS),
        "NoHostAvailable": functools.partial(NoHostAvailable, "injected by the check", {}),
    }
    session = open_theatre(url)
    CLOCK.skip_sleeps()
    initial_offset_s = 0.0

    def send(method: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        error, is_executed = check.function("next_statement")(CLOCK.offset_s - initial_offset_s)
        result = method(*arguments, **options) if is_executed else None
        if error:
            CLOCK.advance(ERROR_DURATION_S)
            raise errors[error]()
        return result

    def book(seat: str, person: str) -> Returned:
        nonlocal initial_offset_s
        initial_offset_s = CLOCK.offset_s
        return capture(given.book(session, seat, person), bool)

    session.execute = functools.partial(send, session.execute)
    session.prepare = functools.partial(send, session.prepare)
    obey(tell, check, book)


@dataclasses.dataclass
class Faults:
    """The faults of one booking, and its progress.

    Attributes:
        errors: The errors of consecutive statements, starting with the statement number `position`.
        is_executed: Whether the server executes those statements before they fail.
        rival_after: If positive, a rival books the seat once this many statements from `position` on have been sent.
        last_sent_s: The process's `usable_s` at its latest statement.
    """

    errors: Sequence[str] = ()
    position: int = 1
    is_executed: bool = False
    rival_after: int = 0
    statements: int = 0
    has_last_failed: bool = False
    last_sent_s: float = 0.0


def timeout_response(attempts: Iterator[int], request: WireEvent) -> bytes:
    """Return a CQL error frame for one of ann's statements, alternating between write and read timeouts.

    Once `attempts` is exhausted, the result is empty, and the statement goes to the server.
    """
    if not request.concerns(["ann"]) or (attempt := next(attempts, None)) is None:
        return b""
    # Both errors have an empty message and report that 0 of 1 required replicas responded.
    if attempt % 2:
        error = struct.pack(">iHHiiB", READ_TIMEOUT, 0, SERIAL_CONSISTENCY, 0, 1, 0)
    else:
        error = struct.pack(">iHHiiH3s", WRITE_TIMEOUT, 0, SERIAL_CONSISTENCY, 0, 1, 3, b"CAS")
    stream_id = request.reply.encode("latin-1")
    return struct.pack(">BB2sBi", RESPONSE_VERSION, 0, stream_id, ERROR_OPCODE, len(error)) + error


def _describe_violation(person: str, owner: str, returned: Returned, earlier_owner: str) -> str:
    """Describe how a call of `book` for `person` contradicts the seat's final owner."""
    if earlier_owner and owner != earlier_owner:
        return f"`book` {'removed' if owner == 'nobody' else 'overwrote'} {earlier_owner}'s booking"
    state = "is still free" if owner == "nobody" else f"belongs to {owner}"
    return f"`book` returned {returned} for {person} although the seat {state}"


class BookingCheck(Stage):
    """Let two people compete for seats: ann books with the learner's code, and the check books for bob."""

    passed = "each seat had one owner and `book` reported it correctly, despite timeouts and concurrent bookings"
    faults: Faults
    paused_s = 0.0  # The answer has spent this much real time between errors and their next statements.

    def begin(self) -> None:
        server = self._open.enter_context(self.run.lend(Cassandra))
        self.url = server.nodes[0].url
        self.session = connect(self.url, SERVERS_S, **WITHOUT_METADATA)
        self._open.callback(self.session.cluster.shutdown)
        replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
        self.session.execute(f"CREATE KEYSPACE IF NOT EXISTS theatre WITH replication = {replication}")
        self.session.execute("CREATE TABLE IF NOT EXISTS theatre.seats (seat text PRIMARY KEY, person text)")
        keep_schema(server, self.session)
        self.seat_numbers = itertools.count(self.run.random.randrange(10**6))

    def facts(self) -> list[str]:
        return [f"owner of {self.seat}: {self.owner()}"]

    # Test cases

    @situation("ann books the free seat 12A", requirement=1)
    def example(self) -> None:
        returned = self.must_return(self.start_booking(seat="12A"), "`book`")["ours"]
        owner = self.owner()
        self.must(
            returned.value and owner == "ann",
            misconception="",
            sentence=f"after ann requested the free seat 12A, {_describe_violation('ann', owner, returned, '')}",
            expected="owner: ann; result: True",
            got=f"owner: {owner}; result: {returned}",
            at=" from book()",
        )

    @situation("one seat is taken and another is free", requirement=1)
    def taken_and_free_seat(self) -> None:
        self.must_have_one_owner(
            self.start_booking("bob"),
            misconception="last_writer_wins",
            after="ann requested a seat that bob already had",
            bob_booked=True,
        )
        self.must_have_one_owner(self.start_booking(), after="ann requested a free seat")
        self.went_well()

    @situation("another person books the seat concurrently", requirement=1)
    def concurrent_booking(self) -> None:
        for ann, reply in self.each_held("reply", self.start_booking):
            self.wire.note("check: delays that response while bob tries to book the seat")
            applied = self.claim("bob")
            reply.release()
            self.must_have_one_owner(
                ann,
                misconception="asks_then_writes",
                after="ann and bob requested the seat concurrently",
                bob_booked=applied,
            )

    @situation("a response is lost", requirement=4)
    def response_lost(self) -> None:
        for ann, reply in self.each_held("reply", self.start_booking):
            self.wire.note("check: drops that response, lets the request time out, and then breaks the connection")
            has_reacted = functools.partial(self.has_reacted, ann, statements=len(self.said(ann, "command")))
            self.peer.ask("time_out")
            self.happens(has_reacted, silence_s=RETRY_WAIT_S, by=ann)
            reply.cut()
            self.must_have_one_owner(ann, misconception="takes_itself_for_another", after="a response was lost")
        self.must_have_one_owner(self.start_booking("ann", times=2), after="ann requested a seat that she already had")

    @situation("several statements in a row time out", requirement=4)
    def repeated_timeouts(self) -> None:
        """Inject five timeouts into each of three bookings: for a seat that is ann's, free, and bob's."""
        for owner, misconception in {"ann": "takes_itself_for_another", "": "", "bob": "last_writer_wins"}.items():
            self.wire.answers = functools.partial(timeout_response, iter(range(5)))
            ann = self.start_booking(owner, skips_sleeps=True)
            self.within(30, functools.partial(getattr, ann, "has_ended"))  # The answer may pause between retries.
            self.must_have_one_owner(
                ann, misconception=misconception, after="ann's first statements timed out", bob_booked=owner == "bob"
            )
        self.wire.answers = lambda request: b""
        self.generated_bookings()

    def generated_bookings(self) -> None:
        """In one process, fail each statement with each error."""
        self.start_taking_bookings()
        for owner in ("", "ann", "bob"):
            self.must_book("ann", healthy := Faults(), owner=owner)
            # Each of these says whether a failed statement is executed, and when a rival books the seat.
            outcomes = [(False, 0)] if owner else [(False, 0), (True, 0), (False, 1), (False, 2)]
            for position, outcome in itertools.product(range(1, healthy.statements + 1), outcomes):
                series = self.run.random.sample(ERRORS, len(ERRORS))
                has_rival = owner or outcome[1]
                for errors in (*([error] for error in series[: 1 if has_rival else None]), series):
                    self.must_book("ann", Faults(errors, position, *outcome), owner=owner)

    @situation("people with similar names request similar seats", requirement=3)
    def similar_names(self) -> None:
        self.start_taking_bookings()
        row = next(self.seat_numbers)
        seats = [f"{row}a", f"{row}A"]
        requests = [[(seat, person) for person in self.run.random.sample(PEOPLE, len(PEOPLE)) * 2] for seat in seats]
        for seat, person in self.inputs.interleaved("bookings", *requests):
            self.must_book(person, Faults(), seat=seat)
        self.inputs.forget("bookings")
        self.kill(self.worker, None, why="the test case is over")

    @situation("100 statements in a row fail", requirement=4)
    def many_errors(self) -> None:
        self.must_book("ann", Faults(self.run.random.choices(ERRORS, k=MANY_ERRORS)))

    # Helpers

    def start_taking_bookings(self) -> None:
        """Start the process in which `must_book` calls the learner's function."""
        self.story()
        self.worker, self.peer = self.launch_peer("ann", take_bookings, url=self.wire.relay(self.url, "ann"))
        self.peer.offer({"next_statement": self.next_statement})

    def has_reacted(self, ann: Child, statements: int) -> bool:
        """Return whether ann has ended, or has sent more than this many statements."""
        return ann.has_ended or len(self.said(ann, "command")) > statements

    def next_statement(self, skipped_s: float) -> tuple[str, bool]:
        """Return the error that the answer's next statement raises, or "", and whether the server executes it.

        `skipped_s` is the time that this booking has skipped. Its limit ends the errors of an unbounded backoff.
        """
        faults = self.faults
        faults.statements += 1
        now_s = self.worker.usable_s
        if faults.has_last_failed:
            self.paused_s += now_s - faults.last_sent_s
        faults.last_sent_s = now_s
        index = faults.statements - faults.position
        if faults.rival_after and index == faults.rival_after and self.claim("bob"):
            self.earlier_owner = "bob"
        has_time_left = self.paused_s < ERRORS_LIMIT_S and skipped_s < MUCH_LATER_S
        faults.has_last_failed = 0 <= index < len(faults.errors) and has_time_left
        if not faults.has_last_failed:
            return "", True
        when = "after" if faults.is_executed else "before"
        self.wire.note(f"check: the next statement raises {faults.errors[index]} {when} it reaches Cassandra")
        return faults.errors[index], faults.is_executed

    def must_book(self, person: str, faults: Faults, *, seat: str = "", owner: str = "") -> None:
        """Book `seat` for `person` despite `faults`. The default is a new seat, which `owner` may have booked."""
        self.seat = seat or f"seat-{next(self.seat_numbers)}"
        self.story(self.seat)
        if owner:
            self.claim(owner)
        self.earlier_owner = self.owner().replace("nobody", "") if seat else owner
        self.faults = faults
        self.inputs.tell("errors", f"{len(faults.errors)}, from statement {faults.position} on")
        self.wire.note(f"check: calls book for {self.seat} and {person}")
        booking = self.peer.ask("book", self.seat, person)
        self.within(30, booking.done)  # The answer may pause between retries.
        self.until(booking.done, what="`book` to return")
        self.must(
            not booking.exception(),
            misconception="",
            sentence=f"`book` raised an exception for {person} after {faults.statements} statements",
            expected="no exception",
            got=booking.exception(),
            requirement=4 if faults.has_last_failed else "",
        )
        denies_own_seat = self.earlier_owner == person and not faults.errors and booking.result().value is False
        self.must_agree(
            person,
            booking.result(),
            self.earlier_owner,
            after="some of its statements failed" if faults.errors else "several people requested several seats",
            misconception="takes_itself_for_another" if denies_own_seat else "",
            has_given_up=faults.has_last_failed,
        )

    def owner(self) -> str:
        row = self.session.execute("SELECT person FROM theatre.seats WHERE seat = %s", (self.seat,)).one()
        return row.person if row else "nobody"

    def claim(self, person: str) -> bool:
        """Book the seat with a lightweight transaction, and return whether it was applied."""
        statement = "INSERT INTO theatre.seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
        applied = self.session.execute(statement, (self.seat, person)).one().applied
        self.wire.show(f"check: books {self.seat} for {person} with IF NOT EXISTS, and gets [applied]={applied}")
        return applied

    def start_booking(self, owner: str = "", times: int = 1, skips_sleeps: bool = False, seat: str = "") -> Child:
        """Start ann's booking of a new seat, which is free unless `owner` is given."""
        self.seat = seat or f"seat-{next(self.seat_numbers)}"
        self.story(self.seat)
        if owner:
            self.claim(owner)
        url = self.wire.relay(self.url, "ann")
        self.wire.show(f"check: ann calls book for {self.seat}{f' {times} times' if times > 1 else ''}")
        ann, self.peer = self.launch_peer(
            "ann", run_booking, url=url, seat=self.seat, times=times, skips_sleeps=skips_sleeps
        )
        return ann

    def must_have_one_owner(self, ann: Child, *, after: str, misconception: str = "", bob_booked: bool = False) -> None:
        """Wait for ann's result, and require that only the booking of the seat's owner succeeded.

        Args:
            ann: The process that runs the learner's `book`.
            after: What has just happened, for the verdict.
            misconception: The mistake that a violation proves if ann ends up with the seat.
            bob_booked: Whether bob's booking of this seat succeeded.
        """
        returned = self.must_return(ann, "`book`")["ours"]
        self.must_agree("ann", returned, "bob" if bob_booked else "", after=after, misconception=misconception)

    def must_agree(
        self,
        person: str,
        returned: Returned,
        earlier_owner: str,
        *,
        after: str,
        misconception: str = "",
        has_given_up: bool = False,
    ) -> None:
        """Require that the seat belongs to `earlier_owner`, or else to `person`, and that `book` has returned that."""
        self.wire.show(f"check: book has returned {returned}")
        query = "SELECT person, TTL(person) AS ttl_s FROM theatre.seats WHERE seat = %s"
        row = self.session.execute(query, (self.seat,)).one()
        owner = row.person if row else "nobody"
        rightful_owner = earlier_owner or person
        if earlier_owner and owner != earlier_owner:
            requirement = 2
        elif has_given_up:
            requirement = 4
        else:  # A seat that has stayed free breaks the requirement of the test case.
            requirement = 0 if owner == "nobody" else 3
        self.must(
            not (row and row.ttl_s),
            misconception="",
            sentence="`book` wrote a booking with a time to live, so the seat will be free again",
            at=("-> Cassandra", "TTL"),
            requirement=1,
        )
        self.must(
            owner == rightful_owner and returned.value == (owner == person),
            misconception={misconception: owner == person},
            sentence=f"after {after}, {_describe_violation(person, owner, returned, earlier_owner)}",
            expected=f"owner: {rightful_owner}; result: {rightful_owner == person}",
            got=f"owner: {owner}; result: {returned}",
            requirement=requirement or "",
            at=self.last_sent("command", about=person) if earlier_owner and owner == person else " from book()",
        )
