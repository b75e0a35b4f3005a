"""The check of exercise 15.1: two-phase commit stays atomic and finishes, whichever node crashes.

The check acts as the client. It judges the results of bookings and the states that the participants report. The
random cases also check each vote and decision that a node sends. A design may retry from either side, and may use
`ctx.send` or `ctx.rpc`.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
import math
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.weighted import opening, weight
from labsupport.lessons.l15_transactions.checks.scripted import (
    CLIENT,
    CLIENT_LINK,
    FAULT_DELAY_S,
    NODE_LINK,
    QUERY_TIMEOUT_S,
    Request,
    TransactionTrial,
    drop_incoming,
    has_crashed,
    messages,
    responses,
    scripted_client,
)
from labsupport.node.faults import Crash, Link, Partition, Pause, Planned
from labsupport.node.letters import letter
from labsupport.node.trace import Event
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.scripted import StandIn

COORDINATOR = "coordinator"
PARTICIPANTS = ("airline", "rental", "hotel")
NODES = (COORDINATOR, *PARTICIPANTS)
STATES = ("unknown", "prepared", "committed", "aborted")
DEADLINE_S = 10.0  # The statement allows this long to finish a transaction once there are no more faults.
LONG_OUTAGE_S = 60.0
RANDOM_RUNS = 6
AUDITED_RUNS = 20


@dataclasses.dataclass(frozen=True, eq=False)
class Booking:
    """One transaction.

    Attributes:
        items: Maps each of its participants to an item.
        retry: Whether the client resends its request until it has a result.
        repeat_at_s: A time at which the client sends the request once more, and then waits for the result.
        retry_after_s: How long the client waits before it retries.
    """

    txid: str
    items: Mapping[str, str]
    at_s: float = 0.1
    retry: bool = True
    repeat_at_s: float | None = None
    retry_after_s: float = 1.0


@dataclasses.dataclass
class Observed:
    """What the client has learned about one transaction.

    Attributes:
        result: Whether the coordinator reported a commit, or None if it had not responded by the deadline.
        final: The state of each participant at the deadline.
        is_repeat_answered: Whether the request at `Booking.repeat_at_s` has received a response.
        reports: Each node that has ever reported an outcome, with "committed" or "aborted".
    """

    result: bool | None = None
    final: dict[str, str] = dataclasses.field(default_factory=dict)
    is_repeat_answered: bool = False
    reports: list[tuple[str, str]] = dataclasses.field(default_factory=list)

    def reporting(self, outcome: str) -> list[str]:
        """Return the nodes that have reported this outcome."""
        return [node for node, reported in self.reports if reported == outcome]

    @property
    def is_committed(self) -> bool:
        """Whether any node had reported a commit by the deadline."""
        return bool(self.result) or "committed" in self.final.values()


class CommitCheck(TransactionTrial):
    """Book trips with the learner's coordinator and three of the learner's participants."""

    passed = "every transaction had one outcome and released its locks, despite crashes, partitions and lost messages"

    # Test cases

    @situation("the coordinator starts to book room 7", requirement=5)
    @opening
    def coordinator_alone(self) -> None:
        nodes = {COORDINATOR: self.kinds["Coordinator"], **dict.fromkeys(PARTICIPANTS, StandIn)}
        self.play(nodes, 0.1, clients={CLIENT: StandIn}, client_link=CLIENT_LINK)
        self.world.send(CLIENT, COORDINATOR, letter("book", {"txid": "t1", "items": {"hotel": "room 7"}}))

        def has_contacted_hotel() -> bool:
            return any(packet.receiver == "hotel" for packet in self.world.packets.values())

        self.must(
            self.wait_until(has_contacted_hotel, DEADLINE_S),
            misconception="",
            sentence="the coordinator received Book for t1, but sent nothing to the hotel",
            expected='Prepare(txid="t1", item="room 7")',
            about=[COORDINATOR, Deadline()],
        )

    @situation("all items are free", requirement=5)
    def no_faults(self) -> None:
        bookings = [self.trip("t1"), Booking("t2", {"hotel": "suite"}, retry=False), self.trip("t3", at_s=0.2)]
        self.simulate(bookings, link=dataclasses.replace(NODE_LINK, delay_ms=45))
        for booking in bookings:
            self.require_commit(booking, because="its items were free and nothing failed")
            self.must(
                any(event.at_s < DEADLINE_S for event in self.find("send", "book_result", booking, COORDINATOR)),
                misconception="",
                sentence=f"the coordinator committed {booking.txid}, but did not reply to the waiting client",
                show=self.about(booking, until_s=DEADLINE_S),
                about=[COORDINATOR, Deadline(DEADLINE_S)],
                requirement=1,
            )

    @situation("one participant's item is already booked", requirement=4)
    def item_already_booked(self) -> None:
        trip = self.trip("t2", at_s=1.0)
        room = {"hotel": trip.items["hotel"]}
        seat = Booking("t3", {"airline": trip.items["airline"]}, at_s=2 + DEADLINE_S)
        bookings = [Booking("t1", room), trip, seat, Booking("t4", room, at_s=seat.at_s)]
        # The hotel's no vote arrives last, after a majority has voted yes.
        self.simulate(bookings, Pause("hotel", at_s=trip.at_s, for_s=0.05))
        refused = self.find("send", "vote", seat, "airline", yes=False)
        self.require_commit(
            seat,
            because="the only other transaction that wanted its item had aborted",
            misconception="keeps_locks" if refused else "",
        )

    @situation("two transactions compete for an item", requirement=4)
    def competing_transactions(self) -> None:
        first = self.trip("t1")
        second = Booking("t2", {"hotel": first.items["hotel"], "airline": "window seat"}, at_s=first.at_s + 0.002)
        self.simulate([first, second])

    @situation("every message is duplicated", requirement=5)
    def duplicated_messages(self) -> None:
        link = dataclasses.replace(NODE_LINK, duplicate=1.0)
        trip = self.trip("t1")
        # The hotel is a little slower, so that the coordinator sees both of the others' votes before it decides.
        self.simulate([trip], Pause("hotel", at_s=trip.at_s, for_s=0.03), link=link)
        self.require_commit(
            trip,
            because="its items were free and no message was lost",
            misconception="changes_vote" if self.has_changed_vote(trip) else "",
        )
        trip = self.trip("t2", at_s=1.0)
        bookings = [Booking("t1", {"hotel": trip.items["hotel"]}), trip]
        self.simulate(bookings, Pause("hotel", at_s=trip.at_s, for_s=0.2), link=link)

    @situation("the client repeats a request that is still waiting", requirement=1)
    def pending_request_repeated(self) -> None:
        trip = dataclasses.replace(self.trip("t1"), retry=False, repeat_at_s=0.105)
        self.simulate([trip])
        self.require_commit(trip, because="its items were free and nothing failed")
        self.require_repeat_answered(trip)

    @situation("a participant is unreachable", requirement=6)
    def unreachable_participant(self) -> None:
        trip = self.trip("t1")
        outage = Partition([["hotel"]], at_s=0.0, for_s=3 * DEADLINE_S)
        self.simulate([trip], outage, calm_s=3 * DEADLINE_S, probe_at_s=trip.at_s + DEADLINE_S)
        replies = self.find("deliver", "book_result", trip, CLIENT)
        self.must(
            replies and replies[0].at_s <= trip.at_s + DEADLINE_S + 0.1,
            misconception={"no_vote_timeout": not self.coordinator_outcomes(trip, until_s=trip.at_s + DEADLINE_S)},
            sentence=f"the hotel was unreachable, and the client had no result for t1 after {DEADLINE_S:g} s",
            expected="the coordinator aborts t1 and replies",
            show=self.about(trip),
            about=[COORDINATOR, Deadline(trip.at_s + DEADLINE_S)],
        )
        blocked = self.find("send", "state", trip, state="prepared")
        self.must(
            not [event for event in blocked if event.node != "hotel"],
            misconception="stays_in_doubt",
            sentence=f"after t1 had aborted, a reachable participant stayed prepared for {DEADLINE_S:g} s",
            show=self.about(trip),
            about=[event for event in blocked if event.node != "hotel"][:1],
        )

    @situation("a vote is slow", requirement=3)
    def slow_vote(self) -> None:
        for delay_s in (0.15, 0.3, 0.45, 0.7, 0.95, 1.4, 1.9, 2.8, 4.5, 8.0):
            trip = self.trip("t1")
            links = {("hotel", COORDINATOR): dataclasses.replace(NODE_LINK, delay_ms=1000 * delay_s)}
            # The participants are queried shortly before the vote arrives, when a premature abort would be visible.
            probe_at_s = trip.at_s + delay_s
            until_s = probe_at_s + delay_s
            self.simulate([trip], links=links, until_s=until_s, calm_s=until_s + delay_s, probe_at_s=probe_at_s)

    @situation("an abort overtakes its Prepare", requirement=7)
    def abort_overtakes_prepare(self) -> None:
        trip = self.trip("t1")
        self.delay("prepare", ["hotel"], delays_s=[DEADLINE_S + 2], until_s=DEADLINE_S)
        self.simulate([trip], calm_s=2 * DEADLINE_S + 2)
        arrivals = [event.label for event in self.trace.of_kind("deliver") if event.node == "hotel"]
        self.world.reached("a Decision arrives first", arrivals[:1] == ["decision"] and "prepare" in arrivals)

    @situation("a participant misses the decision", requirement=3)
    def participant_misses_decision(self) -> None:
        trip = self.trip("t2", at_s=1.0)
        rival = Booking("t1", {"rental": trip.items["rental"]})
        # The trip commits in the first run and aborts in the second, so a participant that guesses is wrong once.
        for bookings in ([trip], [rival, trip]):
            voted_s = self.time_of_vote(bookings, trip)
            outage = drop_incoming("hotel", NODES, at_s=voted_s, for_s=LONG_OUTAGE_S)
            calm_s = voted_s + LONG_OUTAGE_S
            self.simulate(bookings, outage, calm_s=calm_s, probe_at_s=calm_s - 1)

    @situation("a participant crashes after it has voted", requirement=3)
    def participant_crashes_after_voting(self) -> None:
        trip = self.trip("t1")
        voted_s = self.time_of_vote([trip], trip)
        crash = Crash("hotel", at_s=voted_s, restart_after_s=0.05)
        self.simulate([trip], crash)
        # The rival's Prepare arrives directly after the restart, before the hotel can have learned the decision.
        rival = Booking("t2", {"hotel": trip.items["hotel"]}, at_s=voted_s + 0.041)
        self.simulate([trip, rival], crash)

    @situation("a node crashes, and the client does not retry", requirement=7)
    def crash_without_client_retry(self) -> None:
        trip = dataclasses.replace(self.trip("t1"), retry=False)
        self.simulate([trip])
        sends = [event for event in self.world.trace.of_kind("send") if event.at_s < trip.at_s + 0.2]
        for node, at_s in itertools.product((COORDINATOR, "hotel"), sorted({event.at_s for event in sends})[:8]):
            self.simulate([trip], Crash(node, at_s=at_s + FAULT_DELAY_S, restart_after_s=0.5), calm_s=1.0)

    @situation("a node crashes while it saves its state", requirement=3)
    def crash_while_saving(self) -> None:
        trip = self.trip("t1")
        rival = Booking("t2", {"hotel": trip.items["hotel"]}, at_s=3.0)
        play = functools.partial(self.simulate, [trip, rival], calm_s=4.0)
        self.crash_at_each_save(play)
        # A duplicate that arrives after the restart makes the hotel vote from a record that may be incomplete.
        self.delay("prepare", ["hotel"], delays_s=[0.0, 0.03], until_s=1.0)
        self.crash_at_each_save(play)

    @situation("the client retries while a presumed abort is in transit", requirement=3)
    def retry_during_presumed_abort(self) -> None:
        trip = dataclasses.replace(self.trip("t1"), retry=False, repeat_at_s=3.0)
        crash = Crash(COORDINATOR, at_s=trip.at_s + 0.005, restart_after_s=0.05)
        self.delay("decision", PARTICIPANTS, delays_s=[4.0], until_s=7.0)
        # At the time of the probe, only the decisions that were sent before the retry have arrived.
        self.simulate([trip], crash, calm_s=11.0, probe_at_s=6.9)
        aborts = self.find("send", "decision", trip, commit=False)
        self.world.reached("an abort is in transit", aborts and aborts[0].at_s < 3.0)

    @situation("the coordinator crashes while one participant lacks the decision", requirement=3)
    def coordinator_crashes_in_second_phase(self) -> None:
        trip = self.trip("t1")
        voted_s = self.time_of_vote([trip], trip)
        outage = drop_incoming("hotel", NODES, at_s=voted_s, for_s=DEADLINE_S + 2)
        play = functools.partial(self.simulate, [trip], outage, calm_s=voted_s + DEADLINE_S + 2)
        play(Crash(COORDINATOR, at_s=0.5))
        self.crash_at_each_save(play)

    @situation("all nodes restart after an abort, and the items are booked again", requirement=4)
    def restart_after_abort(self) -> None:
        settled_s = DEADLINE_S + 1.5
        trip = dataclasses.replace(self.trip("t2", at_s=1.0), retry=False, repeat_at_s=settled_s + 0.2)
        rival = Booking("t1", {"hotel": trip.items["hotel"]})
        audit = Booking("t3", {"airline": trip.items["airline"]}, at_s=settled_s + 1 + DEADLINE_S)
        restarts = [Crash(node, at_s=settled_s) for node in NODES]

        def play(bookings: Sequence[Booking], *plan: Planned) -> None:
            self.simulate([*bookings, audit], *plan, diagnose=False)
            self.require_safe_steps(bookings)
            # A crash during the last booking is a valid reason to abort it.
            if all(crash.at_s <= settled_s for crash in self.trace.of_kind("crash")):
                self.require_freed(bookings, [audit])

        # The causes of the abort are a timeout, an inquiry after the coordinator's crash, and a no vote.
        play([trip], Partition([["hotel"]], for_s=settled_s), *restarts)
        play([trip], Crash(COORDINATOR, at_s=trip.at_s + 0.005), *restarts)
        play([rival, trip], *restarts)
        # If no participant learns of the abort, only the coordinator's log keeps the repeated request from committing.
        play([dataclasses.replace(trip, items=rival.items)], Partition([["hotel"]], for_s=settled_s), *restarts)
        self.crash_at_each_save(functools.partial(play, [rival, trip]))

    @situation("the coordinator is down for minutes while a participant is in doubt", requirement=2)
    def coordinator_down_for_minutes(self) -> None:
        trip = dataclasses.replace(self.trip("t1"), retry=False)
        voted_s = self.time_of_vote([trip], trip)
        down_s = self.random.uniform(2.5, 3) * LONG_OUTAGE_S
        rival = Booking("t2", {"hotel": trip.items["hotel"]}, at_s=down_s + 0.501)
        outage = drop_incoming("hotel", NODES, at_s=voted_s, for_s=1.0)
        self.simulate([trip, rival], outage, Crash(COORDINATOR, 0.5, down_s), probe_at_s=down_s, diagnose=False)
        states = [
            event.fields.get("state")
            for event in self.find("send", "state", trip, "hotel")
            if event.at_s < down_s + 0.1
        ]
        self.must(
            states and states[0] in ("prepared", self.observed[trip].final["hotel"]),
            misconception="",
            sentence="the hotel had voted yes, but did not report that state while the coordinator was down",
            expected="'prepared', without asking the coordinator",
            got=repr(states[0]) if states else "no reply",
            show=self.about(trip),
            about=self.find("send", "state", trip, "hotel")[:1],
        )

    @situation("an aborted transaction is repeated after many others and a restart", requirement=3)
    def repeat_after_many_transactions(self) -> None:
        # The first of these commits while t1 is still waiting, and its ID begins like that of t1.
        others = [Booking(f"t{10 + n}", {"airline": f"row {n}"}, at_s=0.1 + n / 4) for n in range(80)]
        rival = Booking("t2", others[0].items, at_s=22.0)
        restarts = [Crash(node, at_s=21.0) for node in NODES]
        outage = Partition([["hotel"]], for_s=DEADLINE_S + 1)
        unseen = Booking("t3", {"hotel": "attic"})  # Only the coordinator learns that this one has aborted.
        self.simulate([self.trip("t1"), unseen, *others, rival], outage, *restarts, diagnose=False)

    @situation("random crashes, partitions and message faults", requirement=3)
    def random_faults(self) -> None:
        for _ in range(RANDOM_RUNS):
            bookings = [self.random_booking(f"t{number}") for number in range(1, 7)]
            straggle_s = self.random.choice([0.3, 1.2, 2.5])
            link = Link(delay_ms=15, loss=0.1, duplicate=0.15, straggle=0.15, straggle_ms=1000 * straggle_s)
            self.simulate(
                bookings,
                calm_s=4.0 + straggle_s,
                diagnose=False,
                seed=self.random.randrange(10**6),
                link=link,
                crashes_per_s=1.5,
                crash_at_save=0.1,
                partitions_per_s=0.4,
                until_s=4.0,
            )
            self.require_safe_steps(bookings)

    @situation("random bookings of free items, on a network that loses nothing", requirement=5)
    def random_free_items(self) -> None:
        for link in (Link(delay_ms=24, duplicate=0.5), dataclasses.replace(NODE_LINK, delay_ms=49)):
            bookings = []
            for number in range(1, 13):
                names = self.random.sample(PARTICIPANTS, self.random.randint(1, 3))
                # Different participants use the same names for their items.
                items = {name: f"item {number + PARTICIPANTS.index(name)}" for name in names}
                at_s = self.random.choice([0.1, self.random.uniform(0.1, 3.0)])
                bookings.append(Booking(f"t{number}", items, at_s, retry_after_s=self.random.choice([0.03, 1.0])))
            self.simulate(bookings, link=link, diagnose=False)
            for booking in bookings:
                self.require_commit(booking, because="its items were free and every message arrived within 50 ms")

    @situation("random bookings while one participant stays unreachable", requirement=6)
    def random_bookings_without_one_participant(self) -> None:
        for absent in PARTICIPANTS:
            blocked = [self.trip(f"t{number}", at_s=number / 10) for number in (1, 2, 3)]
            blocked[:2] = [dataclasses.replace(booking, retry=False) for booking in blocked[:2]]
            blocked[2] = dataclasses.replace(blocked[2], retry_after_s=self.random.choice([0.15, 1.0]))
            unaffected = Booking("t4", {name: "spare" for name in PARTICIPANTS if name != absent}, at_s=0.35)
            limit_s = unaffected.at_s + DEADLINE_S
            outage = Partition([[absent]], for_s=limit_s + 0.1, one_way=self.random.random() < 0.5)
            bookings = [*blocked, unaffected]
            self.simulate(bookings, outage, calm_s=limit_s + 0.1, probe_at_s=limit_s, diagnose=False)
            self.require_safe_steps(bookings)
            self.require_commit(unaffected, because=f"it did not involve the unreachable {absent}")
            for booking in bookings:
                self.require_settled(booking, limit_s, needs_result=True, absent=absent)

    @situation("random faults, after which all nodes restart and every item is booked again", requirement=3)
    @weight(AUDITED_RUNS)
    def random_faults_then_audit(self) -> None:
        # Many runs have a single transaction, because a later save can make up for a missing one.
        times_s = [self.random.choice([0.1, 0.11, 0.5, 2.5]) for _ in range(self.random.choice([1, 1, 2, 4]))]
        actions, calm_s = self.random_plan(times_s)
        settled_s = max(calm_s, *times_s) + DEADLINE_S * self.limit_factor
        bookings = []
        for number, at_s in enumerate(times_s, start=1):
            names = self.random.sample(PARTICIPANTS, self.random.choice([1, 2, 3, 3]))
            items = {name: f"item {self.random.randrange(2)}" for name in names}
            retry = self.random.random() < 0.5
            bookings.append(Booking(f"t{number}", items, at_s, retry, repeat_at_s=settled_s + 0.4))
        wanted = sorted({pair for booking in bookings for pair in booking.items.items()})
        audits = [Booking(f"a{n}", dict([pair]), settled_s + 1 + DEADLINE_S) for n, pair in enumerate(wanted)]
        self.simulate(
            [*bookings, *audits],
            actions=[*actions, *self.aftermath(settled_s + 0.2)],
            more_probes_s=[times_s[0] + self.random.choice([0.005, 0.015, 0.025, 1.0]), settled_s],
            diagnose=False,
            seed=self.random.randrange(10**6),
            link=self.random.choice([NODE_LINK, Link(delay_ms=10)]),
        )
        self.require_safe_steps(bookings)
        for booking in bookings:
            self.require_settled(booking, settled_s, needs_result=booking.retry)
            self.require_repeat_answered(booking)
        self.require_freed(bookings, audits)

    @situation("a Prepare or a Vote arrives just after each timeout", requirement=3)
    def message_after_timeout(self) -> None:
        trip = dataclasses.replace(self.trip("t1"), retry=False)
        for wire_type, participant in (("prepare", "hotel"), ("prepare", "rental"), ("vote", "rental")):
            # A first run reveals the design's timeouts, as the moments at which a node sends after a silence.
            self.withhold(wire_type, participant, until_s=3.0)
            self.simulate([trip], calm_s=3.0, diagnose=False)
            times_s = [packet.at_s for packet in self.world.packets.values() if packet.at_s < 3.0]
            timeouts_s = [later for earlier, later in itertools.pairwise(times_s) if later - earlier > 0.05]
            self.world.reached("a node times out", timeouts_s)
            for at_s in timeouts_s[:2]:
                # The participant has answered any inquiry by then, and must remember that answer.
                self.withhold(wire_type, participant, until_s=at_s + 0.015)
                restarts = [Crash("hotel", at_s + 0.012, restart_after_s=0.001)] if participant == "hotel" else []
                self.simulate([trip], *restarts, calm_s=at_s + 0.1, diagnose=False)
                self.require_safe_steps([trip])

    # Running a scenario

    def trip(self, txid: str, at_s: float = 0.1) -> Booking:
        """Return a booking of one new item at each participant."""
        number = f"{txid[1:]}{self.random.randrange(10, 100)}"
        return Booking(txid, {"hotel": f"room {number}", "airline": f"seat {number}", "rental": f"car {number}"}, at_s)

    def random_booking(self, txid: str) -> Booking:
        names = self.random.sample(PARTICIPANTS, self.random.randint(2, 3))
        items = {name: f"item {self.random.randrange(8)}" for name in names}
        return Booking(txid, items, at_s=self.random.uniform(0.1, 3.0), retry=self.random.random() < 0.7)

    def time_of_vote(self, bookings: Sequence[Booking], booking: Booking) -> float:
        """Run `bookings` without faults, and return the moment directly after the hotel's vote on `booking`."""
        self.simulate(bookings)
        votes = self.find("send", "vote", booking, "hotel")
        # A coordinator that prepares one participant at a time may abort before it reaches the hotel.
        self.must(
            votes or not self.observed[booking].is_committed,
            misconception="",
            sentence=f"transaction {booking.txid} committed, but the hotel never sent a Vote message",
            show=self.about(booking),
            about=["hotel", self.announcement(booking, commit=True)],
            requirement=3,
        )
        self.world.reached("the hotel votes", votes)
        return (votes[0].at_s if votes else booking.at_s) + FAULT_DELAY_S

    def simulate(
        self,
        bookings: Sequence[Booking],
        *plan: Planned,
        calm_s: float = 0.0,
        probe_at_s: float | None = None,
        more_probes_s: Sequence[float] = (),
        diagnose: bool = True,
        **faults: Any,
    ) -> None:
        """Run a scenario, and require everything that must hold in every run.

        Args:
            bookings: The client's transactions.
            plan, faults: The faults, as for `Trial.play`.
            calm_s: The time at which the last fault ends.
            probe_at_s: A time before the deadline at which the client also queries the participants.
            more_probes_s: Further such times.
            diagnose: Whether to name mistakes. With many faults at once, the evidence is ambiguous.
        """
        self.diagnose = diagnose
        deadline_s = max(calm_s, *(booking.at_s for booking in bookings)) + DEADLINE_S * self.limit_factor + 0.2
        probe_times = [deadline_s] if probe_at_s is None else [probe_at_s, deadline_s]
        requests: dict[Request, Booking] = {}
        for booking in bookings:
            book = letter("book", {"txid": booking.txid, "items": dict(booking.items)})
            query = letter("get_state", {"txid": booking.txid})
            requests[Request(booking.at_s, COORDINATOR, book, booking.retry, booking.retry_after_s)] = booking
            if booking.repeat_at_s is not None:
                requests[Request(booking.repeat_at_s, COORDINATOR, book, timeout_s=DEADLINE_S)] = booking
            for at_s, name in itertools.product([*more_probes_s, *probe_times], booking.items):
                if at_s >= booking.at_s:
                    requests[Request(at_s, name, query, retry=True, timeout_s=QUERY_TIMEOUT_S)] = booking
            # A late retry must get the same result as before.
            requests[Request(deadline_s + 0.2, COORDINATOR, book)] = booking
        nodes = {COORDINATOR: self.kinds["Coordinator"], **dict.fromkeys(PARTICIPANTS, self.kinds["Participant"])}
        clients = {CLIENT: scripted_client(list(requests))}
        faults = {"seed": self.seed, "client_link": CLIENT_LINK, **faults}
        self.play(nodes, deadline_s + 0.7, *plan, clients=clients, **faults)
        self.trace = self.world.trace
        self.collect(requests, deadline_s)
        for booking in bookings:
            self.require_one_outcome(booking)
            self.require_finished(booking, deadline_s)
        self.require_exclusive_items(bookings)

    def collect(self, requests: Mapping[Request, Booking], deadline_s: float) -> None:
        """Validate the responses that the client has received, and store them in `self.observed`."""
        self.observed = {booking: Observed() for booking in requests.values()}
        received = responses(self.trace, list(requests))
        for request, booking in requests.items():
            observed = self.observed[booking]
            response = received.get(request, {})
            if request.dest != COORDINATOR:
                state = response.get("state")
                self.must(
                    state in STATES,
                    misconception="",
                    sentence=f"the {request.dest} did not reply to GetState with a valid state of {booking.txid}",
                    expected=" or ".join(map(repr, STATES)),
                    got=repr(state) if response else "no reply",
                    show=self.about(booking),
                    about=Last("deliver", request.dest, "get_state", until_s=request.at_s + QUERY_TIMEOUT_S),
                    requirement=2,
                )
                observed.reports.append((request.dest, str(state)))
                if request.at_s == deadline_s:
                    observed.final[request.dest] = str(state)
            elif response:
                committed = response.get("committed")
                self.must(
                    isinstance(committed, bool),
                    misconception="",
                    sentence=f"the coordinator replied to Book with {response['type']} instead of BookResult",
                    show=self.about(booking),
                    about=Last("send", COORDINATOR, response["type"], CLIENT),
                    requirement=1,
                )
                observed.reports.append((COORDINATOR, "committed" if committed else "aborted"))
                if request.at_s < deadline_s:
                    observed.result = committed
                if request.at_s == booking.repeat_at_s:
                    observed.is_repeat_answered = True

    # Requirements

    def require_one_outcome(self, booking: Booking) -> None:
        observed = self.observed[booking]
        committed = observed.reporting("committed")
        aborted = observed.reporting("aborted")
        if committed and aborted:
            self.must(
                False,
                misconception=self.explain_disagreement(booking),
                sentence=f"the {committed[0]} reported {booking.txid} as committed, and the {aborted[0]} reported it "
                "as aborted",
                expected="one outcome, which never changes",
                show=self.about(booking),
                about=[
                    self.report(booking, committed[0], commit=True),
                    self.report(booking, aborted[0], commit=False),
                    *self.first_announcements(booking).values(),
                ],
                requirement=3,
            )
        for name, state in observed.final.items():
            self.must(
                state != "unknown" or not observed.is_committed,
                misconception=self.explain_disagreement(booking) if state == "unknown" else "",
                sentence=f"transaction {booking.txid} was reported as committed, but the {name} has no record of it",
                show=self.about(booking),
                about=Last("send", name, "state", fields={"txid": booking.txid}),
                requirement=3,
            )

    def require_finished(self, booking: Booking, deadline_s: float) -> None:
        observed = self.observed[booking]
        for name, state in observed.final.items():
            if state == "prepared":
                self.has_missed_limit = True
                self.must(
                    False,
                    misconception=self.explain_doubt(booking, name, deadline_s),
                    sentence=f"the {name} was still prepared for {booking.txid} after {DEADLINE_S:g} s without faults",
                    expected="committed or aborted",
                    got="prepared",
                    show=self.about(booking, until_s=deadline_s + 0.1),
                    about=Last("send", name, "state", fields={"txid": booking.txid, "state": state}),
                    requirement=7,
                )
        self.must(
            observed.result is not None or not booking.retry,
            misconception="",
            sentence=f"the retrying client had no result for {booking.txid} after {DEADLINE_S:g} s without faults",
            show=self.about(booking),
            about=[COORDINATOR, Deadline(deadline_s)],
            requirement=7,
        )

    def require_exclusive_items(self, bookings: Sequence[Booking]) -> None:
        committed = [booking for booking in bookings if self.observed[booking].is_committed]
        for pair in itertools.combinations(committed, 2):
            first, second = pair
            for name, item in sorted(first.items.items() & second.items.items()):
                unapproved = [booking for booking in pair if not self.find("send", "vote", booking, name, yes=True)]
                if unapproved:
                    misconception = self.explain_disagreement(unapproved[0])
                else:
                    misconception = "forgets_locks" if self.has_crashed_with_lock(name, pair) else "ignores_locks"
                self.must(
                    False,
                    misconception=misconception if self.diagnose else "",
                    sentence=f"both {first.txid} and {second.txid} committed, so the {name} booked {item} twice",
                    expected="at most one of them commits",
                    show=self.about(first, second),
                    about=[
                        self.find("send", "vote", one, name, yes=True)[:1] or self.announcement(one, commit=True)
                        for one in pair
                    ],
                    requirement=4,
                )

    def require_repeat_answered(self, booking: Booking) -> None:
        self.must(
            self.observed[booking].is_repeat_answered,
            misconception="",
            sentence=f"the client sent Book again for {booking.txid}, and the coordinator did not reply to it",
            show=self.about(booking),
            about=[COORDINATOR, Deadline()],
            requirement=1,
        )

    def require_settled(self, booking: Booking, probe_s: float, *, needs_result: bool, absent: str = "") -> None:
        """Require that a transaction was finished at the time of a probe, except at the participant `absent`."""
        until_s = probe_s + 0.1
        for event in self.find("send", "state", booking, state="prepared"):
            self.has_missed_limit = event.node != absent and probe_s <= event.at_s <= until_s
            self.must(
                not self.has_missed_limit,
                misconception="",
                sentence=f"the {event.node} was still prepared for {booking.txid} after it had been connected to the "
                f"coordinator for {DEADLINE_S:g} s",
                show=self.about(booking, until_s=until_s),
                about=event,
                requirement=6 if absent else 7,
            )
        self.must(
            not needs_result or any(event.at_s <= until_s for event in self.find("send", "book_result", booking)),
            misconception="",
            sentence=f"the coordinator sent no result for {booking.txid} within {DEADLINE_S:g} s",
            show=self.about(booking, until_s=until_s),
            about=[COORDINATOR, Deadline(until_s)],
            requirement=6 if absent else 7,
        )

    def require_freed(self, bookings: Sequence[Booking], audits: Sequence[Booking]) -> None:
        """Require that each of the later `audits` could book its item, unless one of `bookings` has committed it."""
        for audit in audits:
            [(name, item)] = audit.items.items()
            rivals = [booking for booking in bookings if booking.items.get(name) == item]
            self.must(
                any(self.observed[booking].is_committed for booking in (audit, *rivals)),
                misconception="",
                sentence=f"{audit.txid} could not book {item} at the {name}, although every earlier transaction that "
                "wanted it had aborted",
                show=self.about(audit, *rivals),
                about=Last("send", name, "vote", fields={"txid": audit.txid}),
                requirement="frees",
            )

    def require_safe_steps(self, bookings: Sequence[Booking]) -> None:
        """Check every vote, decision and state that a node has sent, even if it never arrived or did no damage."""
        by_txid = {booking.txid: booking for booking in bookings}
        outcomes: dict[Booking, bool] = {}
        announcements: dict[Booking, Event] = {}
        approvals: dict[Booking, set[str]] = {booking: set() for booking in bookings}
        for event in self.trace.of_kind("send"):
            booking = by_txid.get(str(event.fields.get("txid")))
            if booking is None:
                continue
            problem = ""
            requirement = 3
            rivals = []
            contradicted = None
            match event.fields:
                case {"type": "vote", "yes": True} if event.node not in approvals[booking]:
                    rivals = [
                        other
                        for other in bookings
                        if event.node in approvals[other]
                        and other.items.get(event.node) == booking.items.get(event.node)
                        and self.observed[other].is_committed
                    ]
                    approvals[booking].add(event.node)
                    # Repeating a saved vote is harmless once the transaction has aborted.
                    if rivals and outcomes.get(booking) is not False:
                        problem = f"voted yes for {booking.txid} while {rivals[0].txid} held the item"
                        requirement = 4
                case {"type": "decision", "commit": bool(commit)} | {"type": "book_result", "committed": bool(commit)}:
                    first = announcements.setdefault(booking, event)
                    if outcomes.setdefault(booking, commit) != commit:
                        contradicted = first
                        new, old = ("commit", "abort") if commit else ("abort", "commit")
                        announcer = "it" if first.node == event.node else f"the {first.node}"
                        problem = f"announced {new} for {booking.txid} after {announcer} had announced {old}"
                    elif commit and (missing := sorted(set(booking.items) - approvals[booking])):
                        problem = f"committed {booking.txid} without a yes vote from the {missing[0]}"
                case {"type": "state", "state": "unknown"}:
                    if event.node in approvals[booking] and self.observed[booking].is_committed:
                        problem = f"reported {booking.txid} as unknown after it had voted yes"
                        requirement = 2
            if problem:
                self.must(
                    False,
                    misconception="",
                    sentence=f"the {event.node} {problem}",
                    show=self.about(booking, *rivals, until_s=event.at_s + 0.1),
                    about=[contradicted, event],
                    requirement=requirement,
                )

    def require_commit(self, booking: Booking, *, because: str, misconception: str = "") -> None:
        self.must(
            self.observed[booking].is_committed,
            misconception=misconception,
            sentence=f"transaction {booking.txid} aborted although {because}",
            expected="committed",
            got="aborted",
            show=self.about(booking),
            about=self.find("send", "vote", booking, yes=False)[:1] or self.announcement(booking, commit=False),
            requirement=5,
        )

    # Evidence

    def announcement(self, booking: Booking, *, commit: bool) -> list[Event]:
        """Return the first message in which the coordinator announced this outcome, if there is one."""
        decisions = self.find("send", "decision", booking, COORDINATOR, commit=commit)
        return decisions[:1] or self.find("send", "book_result", booking, committed=commit)[:1]

    def report(self, booking: Booking, name: str, *, commit: bool) -> list[Event]:
        """Return the first message in which a node reported this outcome, if there is one."""
        if name not in PARTICIPANTS:
            return self.announcement(booking, commit=commit)
        return self.find("send", "state", booking, name, state="committed" if commit else "aborted")[:1]

    def explain_disagreement(self, booking: Booking) -> str:
        """Return the mistake that explains why the nodes disagree about a transaction, or "" if none is proven."""
        if not self.diagnose:
            return ""
        outcomes = self.coordinator_outcomes(booking)
        approvals = {event.node for event in self.find("send", "vote", booking, yes=True)}
        if True in outcomes and self.find("send", "vote", booking) and approvals < set(booking.items):
            votes = self.find("deliver", "vote", booking, COORDINATOR, yes=True)
            are_duplicated = len(votes) > len({event.message for event in votes})
            return "counts_duplicate_votes" if are_duplicated else "commits_without_all_votes"
        if len(outcomes) == 2:
            return "forgets_decision" if self.has_crashed_between_outcomes(booking) else "changes_decision"
        if self.has_changed_vote(booking):
            return "changes_vote"
        # The remaining mistakes are those of a participant that voted yes and then departed from the decision.
        if outcomes:
            wrong_states = ("aborted", "unknown") if True in outcomes else ("committed",)
            for name, state in self.observed[booking].reports:
                if name in approvals and state in wrong_states:
                    vote = self.find("send", "vote", booking, name, yes=True)[0]
                    reports = self.find("send", "state", booking, name, state=state)
                    report = next((event for event in reports if event.index > vote.index), None)
                    has_forgotten = True in outcomes and report and has_crashed(self.trace, name, vote, report)
                    return "forgets_vote" if has_forgotten else "decides_alone"
        return ""

    def has_crashed_with_lock(self, name: str, pair: Sequence[Booking]) -> bool:
        """Return whether a participant crashed after the Prepare of its first approval, and before its second one."""
        approvals = {booking.txid: self.find("send", "vote", booking, name, yes=True)[0] for booking in pair}
        first, second = sorted(pair, key=lambda booking: approvals[booking.txid].index)
        prepare = next(iter(self.find("deliver", "prepare", first, name)), approvals[first.txid])
        return has_crashed(self.trace, name, prepare, approvals[second.txid])

    def has_crashed_between_outcomes(self, booking: Booking) -> bool:
        """Return whether the coordinator crashed after its first announcement, and before its first opposite one."""
        return has_crashed(self.trace, COORDINATOR, *self.first_announcements(booking).values())

    def explain_doubt(self, booking: Booking, name: str, deadline_s: float) -> str:
        """Return the mistake that explains why a participant is still prepared, or "" if none is proven."""
        if not self.diagnose:
            return ""
        decisions = [event for event in self.find("deliver", "decision", booking, name) if event.at_s < deadline_s]
        if not decisions:
            return "stays_in_doubt"
        approvals = self.find("send", "vote", booking, name, yes=True)
        return "prepares_after_abort" if approvals and decisions[-1].index < approvals[0].index else ""

    def coordinator_outcomes(self, booking: Booking, until_s: float = math.inf) -> set[bool]:
        """Return the outcomes that the coordinator has announced in any message. True stands for a commit."""
        return {outcome for outcome, event in self.first_announcements(booking).items() if event.at_s <= until_s}

    def first_announcements(self, booking: Booking) -> dict[bool, Event]:
        """Return the first message in which the coordinator stated each outcome, in order."""
        decisions = self.find("send", "decision", booking, COORDINATOR)
        results = self.find("send", "book_result", booking, COORDINATOR)
        firsts: dict[bool, Event] = {}
        for event in sorted([*decisions, *results], key=lambda event: event.index):
            firsts.setdefault(bool(event.fields.get("commit", event.fields.get("committed"))), event)
        return firsts

    def has_changed_vote(self, booking: Booking) -> bool:
        """Return whether a participant voted both ways without having crashed or received a decision."""
        for name in booking.items:
            decisions = self.find("deliver", "decision", booking, name)
            informed_at = decisions[0].index if decisions else len(self.trace)
            votes = [event for event in self.find("send", "vote", booking, name) if event.index < informed_at]
            if len({bool(event.fields.get("yes")) for event in votes}) == 2 and not has_crashed(self.trace, name):
                return True
        return False

    def find(self, kind: str, wire_type: str, booking: Booking, node: str = "", **fields: object) -> list[Event]:
        """Return the "send" or "deliver" events of one message type that belong to `booking`."""
        return messages(self.trace, kind, wire_type, node, txid=booking.txid, **fields)

    @staticmethod
    def about(*bookings: Booking, until_s: float = math.inf) -> Callable[[Event], bool]:
        """Return a predicate that selects the evidence about these transactions."""
        txids = [booking.txid for booking in bookings]

        def is_relevant(event: Event) -> bool:
            if event.at_s > until_s:
                return False
            if event.kind == "save":
                return any(txid in str(event.fields) for txid in txids)
            is_message = event.kind in ("deliver", "lose") and event.fields.get("type") != "get_state"
            return is_message and event.fields.get("txid") in txids

        return is_relevant
