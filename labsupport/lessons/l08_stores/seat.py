"""The check of exercise 08.3: a seat is booked in Cassandra, and exactly one believes that it is theirs.

What is known after a conditional write without an answer: https://cassandra.apache.org/doc/latest/cassandra/developing/cql/dml.html
and, for its timeouts, https://cassandra.apache.org/doc/latest/cassandra/architecture/guarantees.html.
"""

from __future__ import annotations

import functools
import itertools
import struct
from collections.abc import Iterator
from typing import Any

from labsupport.checks.answer import Child
from labsupport.checks.child import Tell
from labsupport.checks.run import situation
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.checks.wire import WireEvent
from labsupport.services.cassandra import Cassandra, open_session

ANSWER_S = 3.0  # then the driver gives up; a right answer asks again


def run_booking(given: Any, tell: Tell, url: str, seat: str, person: str, patience_s: float, times: int) -> None:
    """In the child: one booking by the learner's function, with a session that is open; she may ask several times."""
    session = open_session(url, patience_s)
    session.execute("USE theatre", timeout=SERVERS_S)
    tell("returned", ours=all([given.book(session, seat, person) for _ in range(times)]))


def times_out(times: Iterator[int], request: WireEvent) -> bytes:
    """What Cassandra says of ann's next conditional writes for which it has no time; they read, and then write."""
    if not request.concerns(["ann"]) or (time := next(times, None)) is None:
        return b""
    error = struct.pack(">iHHiiH3s", 0x1100, 0, 8, 0, 1, 3, b"CAS")  # a WriteTimeout
    if time % 2:
        error = struct.pack(">iHHiiB", 0x1200, 0, 8, 0, 1, 0)  # a ReadTimeout
    return struct.pack(">BB2sBi", 0x84, 0, request.reply.encode("latin-1"), 0, len(error)) + error


class Seats(Stage):
    """Seats that ann and bob want."""

    passed = "each seat had one owner, who knew it, also when answers got lost"

    def begin(self) -> None:
        self.url = self._open.enter_context(self.run.lend(Cassandra)).nodes[0].url
        self.session = open_session(self.url)
        self._open.callback(self.session.cluster.shutdown)
        copies = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
        self.session.execute(f"CREATE KEYSPACE theatre WITH replication = {copies}")
        self.session.execute("CREATE TABLE theatre.seats (seat text PRIMARY KEY, person text)")
        self.numbers = itertools.count(self.run.random.randrange(10**6))

    def facts(self) -> list[str]:
        return [f"seat {self.seat}: {self.owner()}"]

    # ---------------------------------------------------------------- the situations

    @situation("one seat is taken, another one free")
    def calm(self) -> None:
        self.must_end(self.books("bob"), "last_writer_wins", "the seat was bob's, and ann wanted it", bob=True)
        self.must_end(self.books(), "", "nobody else wanted the seat")
        self.went_well()

    @situation("an answer gets lost")
    def lost(self) -> None:
        for ann, reply in self.each_held("reply", functools.partial(self.books, patience_s=ANSWER_S)):
            self.wire.note("check: that answer does not come, and then the connection breaks")
            self.within(ANSWER_S + 1, functools.partial(ann.heard, "returned"))
            reply.cut()
            self.must_end(ann, "takes_itself_for_another", "an answer got lost, and nobody else wanted the seat")
        self.must_end(self.books("ann", times=2), "", "the seat was ann's, and she asked for it again, and again")

    @situation("somebody else books in between")
    def between(self) -> None:
        for ann, reply in self.each_held("reply", self.books):
            self.wire.note("check: holds that back; meanwhile bob books the seat")
            applied = self.claim("bob")
            reply.release()
            self.must_end(ann, "asks_then_writes", "bob booked the seat while ann did", bob=applied)

    @situation("the store has no time, again and again")
    def refused(self) -> None:
        """Then the write may have been done, or not: the seat is hers, nobody's, or somebody else's."""
        for owner, misconception in {"ann": "takes_itself_for_another", "": "", "bob": "last_writer_wins"}.items():
            self.wire.answers = functools.partial(times_out, iter(range(5)))
            ann = self.books(owner)
            self.within(30, functools.partial(ann.heard, "returned"))  # she may pause between her tries
            what = f"writes had timed out, and the seat was {owner or 'nobody'}'s"
            self.must_end(ann, misconception, what, bob=owner == "bob")

    # ---------------------------------------------------------------- seats

    def owner(self) -> str:
        row = self.session.execute("SELECT person FROM theatre.seats WHERE seat = %s", (self.seat,)).one()
        return row.person if row else "nobody"

    def claim(self, person: str) -> bool:
        """Book the seat as it should be done; whether that was possible."""
        statement = "INSERT INTO theatre.seats (seat, person) VALUES (%s, %s) IF NOT EXISTS"
        return self.session.execute(statement, (self.seat, person)).one().applied

    def books(self, owner: str = "", patience_s: float = SERVERS_S, times: int = 1) -> Child:
        """Ann books the next seat, which is free, or somebody's."""
        self.seat = f"seat-{next(self.numbers)}"
        self.story(self.seat)
        if owner:
            self.claim(owner)
        url = self.wire.relay(self.url, "ann")
        asks = {"seat": self.seat, "person": "ann", "patience_s": patience_s, "times": times}
        return self.launch("ann", run_booking, url=url, **asks)

    def must_end(self, ann: Child, misconception: str, what: str, **others: bool) -> None:
        """Wait for the answers; then whoever has the seat believes it, and nobody else."""
        believes = others | {"ann": self.must_return(ann, "book")["ours"]}
        owner, believers = self.owner(), [person for person, ours in believes.items() if ours]
        names = {misconception: owner == "ann"}  # each begins with a seat that has become hers
        got = f"it belongs to {owner}, and {' and '.join(believers) or 'nobody'} believed to have it"
        self.must(believers == [owner], names, f"{what}: {got}", "one owner, who knows it", got)
