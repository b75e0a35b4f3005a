"""Check milestone 21.5: one elected reporter shows the right total, which never falls."""

from __future__ import annotations

import functools
import itertools
from collections.abc import Hashable

from labsupport.checks.run import situation
from labsupport.checks.stage import starts_lane
from labsupport.lessons.l21_telethon.checks.audit import WITHOUT_FAULTS, Interruption
from labsupport.lessons.l21_telethon.checks.fault_points import CHARGING_WORKER, CandidateSteps, LeaderSteps
from labsupport.lessons.l21_telethon.checks.focus import SCREEN
from labsupport.lessons.l21_telethon.checks.processes import LEASE_S, STEADY_S
from labsupport.lessons.l21_telethon.checks.production import ServerFaults
from labsupport.lessons.l21_telethon.checks.reporters import REPORTERS, ScreenAudit, other_than
from labsupport.lessons.l21_telethon.outside import BAD_CARD
from labsupport.observe.wiretap import Stop

EXPIRY_S = 1.2 * LEASE_S  # The lease of a killed reporter has ended after this time.
REDELIVERY_S = 2.5 * LEASE_S  # A design whose claims expire has resumed an interrupted job after this time.


def _counted_twice(interruptions: list[Interruption], excess: int) -> Interruption | None:
    """Return the first of one or two repetitions whose pledges add up to `excess`, since a duplicate can come late."""
    for size in (1, 2):
        for group in itertools.combinations(interruptions, size):
            if sum(one.pledge.cents for one in group) == excess:
                return group[0]
    return None


class Reporting(ScreenAudit):
    passed = "one reporter at a time showed the right total, which never fell"
    further = (ServerFaults,)

    def before_each(self) -> None:
        self.story(SCREEN)
        self.start("api-1", "worker-1")

    @situation("pledges are paid and declined, before and after the reporter starts", requirement=1)
    def total(self) -> None:
        paid = self.new_pledge()
        for pledge in (paid, self.new_pledge(donor=BAD_CARD)):
            self.make(pledge)
            self.must_settle(pledge, WITHOUT_FAULTS)
        self.follow(SCREEN)
        self.start("reporter-1")
        self.must_show_total("after two pledges, of which one was declined")

        # The first donor gives the same amount again, and the bank is down at first.
        pledge = self.new_pledge(donor=paid.donor, cents=paid.cents)
        self.bank_fault = lambda request: "down"
        self.make(pledge)
        self._await_fresh_total()
        self.must_show_total(f"while {pledge.id} was still pending")
        self.bank_fault = lambda request: ""
        self.must_settle(pledge, when="after the bank had been down")
        self.follow(SCREEN)
        self.must_show_total(f"after {pledge.id} was paid")

    @situation("the total stays the same", requirement=2)
    def unchanged(self) -> None:
        self.start("reporter-1")
        for _ in range(2):
            with self.in_real_time():
                has_called = self.waits(functools.partial(self._has_more_calls, len(self.show_calls)), STEADY_S)
                sentence = "reporter-1 did not call Show for two leases, in which the total did not change"
                self.must(has_called, misconception="", sentence=sentence)

    def _has_more_calls(self, count: int) -> bool:
        return len(self.show_calls) > count

    @situation("the worker is killed at each step", requirement=3)
    def worker_killed(self) -> None:
        self.start("reporter-1")
        interruptions: list[Interruption] = []
        for interruption in self.kill_worker_at_each_step(self.is_charged):
            interruptions.append(interruption)
            self.must_settle(interruption.pledge, interruption.after_kill, interruption)
            self.waits(lambda: (self.screen.cents or 0) >= self.bank.total)
            if self.screen.cents != self.bank.total:
                self._await_fresh_total()  # The screen may have an earlier pledge twice, and not yet this one.
                self._must_not_count_twice(interruptions)
                self.must_show_total(interruption.after_kill, at=interruption.last_step)
        # A job that is delivered again after its claim has expired can still add its amount a second time.
        self.waits(lambda: (self.screen.cents or 0) > self.bank.total, REDELIVERY_S)
        self._must_not_count_twice(interruptions)
        self.must_show_total("after the worker's crashes")

    @situation("one worker is delayed at each step after a charge, and another overtakes it", requirement=3)
    def worker_overtaken(self) -> None:
        self.bystanders = ("api",)
        self.start("worker-2", "reporter-1")
        for interruption in self.each_step(CHARGING_WORKER, self.is_charged):
            pledges = [interruption.pledge, self.new_pledge()]
            self.follow(*(pledge.id for pledge in pledges))
            self.make(pledges[1])
            self._let_claim_expire(interruption)
            self.reached("another worker overtakes", self.delay(interruption, overtaking=pledges[1]))
            for pledge in pledges:
                self.must_settle(pledge, interruption.after_delay)
            self._await_fresh_total()
            self._must_not_count_twice([interruption])
            self.must_show_total(interruption.after_delay, at=interruption.held.event)

    def _let_claim_expire(self, interruption: Interruption) -> None:
        """Wait until the other worker repeats the delayed pledge, unless RabbitMQ has tied that job to its consumer."""
        pledge_id = interruption.pledge.id
        delayed = interruption.held.event.who
        self.processes[delayed].may_crash = True
        if any(event.name == "Basic.Deliver" and event.concerns([pledge_id]) for event in self.events):
            return

        def is_repeated() -> bool:
            return any(who != delayed and request.pledge.id == pledge_id for who, request in self.bank_calls)

        self.waits(is_repeated, REDELIVERY_S)

    def _await_fresh_total(self) -> None:
        """Wait for the second call of `Show` from now, because the total of the first may have been read earlier."""
        self.waits(functools.partial(self._has_more_calls, len(self.show_calls) + 1), STEADY_S)

    def _must_not_count_twice(self, interruptions: list[Interruption]) -> None:
        shown = self.screen.cents or 0
        interruption = _counted_twice(interruptions, excess=shown - self.bank.total)
        if interruption is None:
            return
        pledge = interruption.pledge
        was_killed = interruption.held.event in self.wire.dropped
        when = interruption.after_kill if was_killed else interruption.after_delay
        amount = str(pledge.cents)
        self.follow(pledge.id, amount)
        additions = [event for event in self.wire.events if "INCR" in event.name and amount in event.words]
        self.must(
            False,
            misconception="counted_twice",
            sentence=f"the {pledge.cents} cents of {pledge.id} were counted twice {when}",
            expected=f"a total of {self.bank.total}",
            got=f"a total of {shown}",
            at=additions[0] if additions else interruption.last_step,
        )

    @situation("a second reporter starts, and nothing fails", requirement=4)
    def one_leader(self) -> None:
        self.start(*REPORTERS)
        self.must_have_one_caller(WITHOUT_FAULTS)

    @situation("the leader is killed, and then its successor", requirement=5)
    def takeover(self) -> None:
        for _ in REPORTERS:
            self.start(*REPORTERS)
            self.must_show_total(WITHOUT_FAULTS)
            self.begin_repetition()
            leader = self.leader()
            self.crash(leader, why="it stays down")
            self.raise_total(f"after {leader} was killed", by=other_than(leader), at="check: kills")

    def _begin_with_a_total(self) -> None:
        self.start(*REPORTERS)
        self.raise_total(WITHOUT_FAULTS, by="")

    @starts_lane(_begin_with_a_total)
    @situation("the leader is paused at each step, and resumes with an old total", requirement=6)
    def paused_leader(self) -> None:
        tried: set[Hashable] = set()
        has_held_show = False
        while not has_held_show:
            self.start(*REPORTERS)
            self.must_show_total(WITHOUT_FAULTS)
            self.begin_repetition()
            held = self.wire.stop_at(LeaderSteps(self.leader, tried))
            has_called = self.waits(lambda: held.reached)  # noqa: B023
            self.must(has_called, misconception="", sentence="the leader stopped calling Show")
            has_held_show = held.event.name == "Show"
            # A reply is followed by decisions, which may win the lease again. A request is only late.
            self._pause(held, kills_successor=not held.event.sent)
            if held.event.sent:
                self.must_have_one_caller(f"after {held.event.who} resumed")

    @situation("a reporter is paused at each step of becoming the leader", requirement=6)
    def paused_candidate(self) -> None:
        tried: set[Hashable] = set()
        while True:
            tried_before = set(tried)
            held = self._hold_lone_candidate(tried)
            if held.event.name == "Show":
                held.release()
                return
            self._pause(held, kills_successor=False)
            self._pause(self._hold_lone_candidate(tried_before), kills_successor=True)

    def _pause(self, held: Stop, *, kills_successor: bool) -> None:
        """Pause a reporter while its successor shows a higher total, and then let it go on with what it has read.

        Without its successor, it can win the lease again, and must then use neither an old total nor an old token.
        With its successor, it must not keep that reporter from showing the next total.
        """
        reporter = held.event.who
        successor = other_than(reporter)
        first = len(self.show_calls)
        self.pause(reporter, why="a lease that it holds will expire")
        self.start(successor)
        self.raise_total(f"while {reporter} was paused", by=successor, at="check: pauses")
        if kills_successor:
            self.crash(successor, why="its lease will expire too")
            self.idle(EXPIRY_S)

        calls_before = len(self.show_calls)
        held.release()
        self.resume(reporter)
        when = f"after {reporter} resumed"
        self.waits(lambda: any(call.who == reporter for call in self.show_calls[calls_before:]), LEASE_S)
        self.must_not_have_fallen(first, reporter, when)
        self.raise_total(when, by=reporter if kills_successor else "", at="check: resumes")
        self.must_not_have_fallen(first, reporter, when)

    def _hold_lone_candidate(self, tried: set[Hashable]) -> Stop:
        """Start a reporter that is sure to win the election, and hold back its next untried step."""
        candidate = REPORTERS[0]
        for who in REPORTERS:
            if who in self.processes:
                self.crash(who, why="the next reporter will find no leader")
        self.idle(EXPIRY_S)
        self.begin_repetition()
        held = self.wire.stop_at(CandidateSteps(candidate, list(self.wire.events), tried))
        self.start(candidate)
        has_acted = self.waits(lambda: held.reached)
        self.must(has_acted, misconception="", sentence=f"{candidate} did not call Show, although no other was running")
        return held
