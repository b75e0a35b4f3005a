"""Check milestones 21.3 and 21.4: workers charge and announce each pledge, wherever a process is killed."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from grpc import StatusCode

from labsupport.checks.run import situation
from labsupport.checks.stage import starts_lane
from labsupport.lessons.l21_telethon.checks.api import altered
from labsupport.lessons.l21_telethon.checks.audit import WITHOUT_FAULTS, Audit
from labsupport.lessons.l21_telethon.checks.processes import LEASE_S, NEXT_STEP_S, BankFault
from labsupport.lessons.l21_telethon.outside import BAD_CARD, PAID, idl

OUTAGE_S = 3 * LEASE_S
PLEDGES_BEHIND_A_HANGING_ONE = 4


class WorkAudit(Audit):
    def fail_in_turn(self, pledge: Any, faults: Iterable[BankFault]) -> None:
        """Let the bank's next calls for a pledge have these faults."""
        remaining = iter(faults)
        self.bank_fault = lambda request: next(remaining, "") if request.pledge.id == pledge.id else ""

    def fail_always(self, pledge: Any, fault: BankFault) -> None:
        """Let all of the bank's calls for a pledge have this fault, until `recover_bank`."""
        self.bank_fault = lambda request: fault if request.pledge.id == pledge.id else ""

    def recover_bank(self) -> None:
        self.bank_fault = lambda request: ""
        self.wire.show("check: the bank works again")

    def must_reach_bank(self, pledge: Any) -> None:
        has_reached = self.waits(lambda: self.has_reached_bank(pledge))
        self.must(has_reached, misconception="", sentence=f"no worker called the bank for {pledge.id}")


class Charging(WorkAudit):
    passed = "every known pledge was settled, and none was charged twice"

    def before_each(self) -> None:
        self.story()
        self.bystanders = ()

    @situation("pledges wait for a worker, and one is declined", requirement=1)
    def charged(self) -> None:
        self.start("api-1")
        first = self.new_pledge()
        # The same donor may give the same amount again, so only the ID tells two pledges apart.
        pledges = [first, self.new_pledge(donor=first.donor, cents=first.cents), self.new_pledge(donor=BAD_CARD)]
        for pledge in pledges:
            self.follow(pledge.id)
            self.make(pledge)
        self.audit_bank(WITHOUT_FAULTS)
        self.start("worker-1")
        for pledge in pledges:
            self.must_settle(pledge, WITHOUT_FAULTS)

    @situation("pledges are repeated and refused", requirement=2)
    def repeated(self) -> None:
        self.start("api-1", "worker-1")
        self.call("Make", altered(self.new_pledge(), cents=-1))
        pledge = self.follow_new_pledge()
        self.make(pledge)
        self.make(pledge)
        self.call("Make", altered(pledge, cents=pledge.cents + 1))
        self.must_settle(pledge, when="when the donor repeated it")
        reply = self.make(pledge)
        self.must(
            reply.status == idl().Status(pledge=pledge, state=PAID),
            misconception="",
            sentence=f"Make did not return the current status of {pledge.id}, which is paid",
            expected="PAID",
            got=reply,
            at=self.responder,
        )
        self.idle(NEXT_STEP_S)
        self.must_settle(pledge, when="when the donor repeated it")

    @situation("the bank loses a response", requirement=3)
    def lost_response(self) -> None:
        self.bystanders = ("api",)
        self.start("api-1", "worker-1")
        pledge = self.follow_new_pledge()
        self.fail_in_turn(pledge, ["loses the response"])
        self.make(pledge)
        self.must_settle(pledge, when="after the bank lost a response")

    @situation("the bank is down for three leases", requirement=3)
    def outage(self) -> None:
        self.bystanders = ("api",)
        self.start("api-1", "worker-1")
        pledge = self.follow_new_pledge()
        self.fail_always(pledge, "down")
        self.make(pledge)
        self.must_reach_bank(pledge)
        with self.in_real_time():  # A longer outage would lengthen a worker's backoff.
            self.idle(OUTAGE_S)
            self.must_not_claim_result(pledge, self.get(pledge), when="while the bank was down")
            self.recover_bank()
            self.must_settle(pledge, when="after the bank had been down")

    @situation("the worker is killed at each step", requirement=4)
    def worker_killed(self) -> None:
        self.start("api-1", "worker-1")
        for interruption in self.kill_worker_at_each_step(self.is_charged):
            self.must_settle(interruption.pledge, interruption.after_kill, interruption)

    @starts_lane()
    @situation("the API is delayed at each step of Make", requirement=5)
    def api_delayed(self) -> None:
        self.start("api-1", "worker-1")
        # Which steps the API takes may depend on what a worker has stored, so the API is first up to the held one.
        self.pause("worker-1", why="the API will be first")
        for interruption in self.each_step("api-1"):
            pledge = interruption.pledge
            self.resume("worker-1")
            self.delay(interruption, overtaking=pledge)
            if self.reply_to(interruption.call, "Make").code != StatusCode.OK:
                self.repeat_call("Make", pledge, lambda reply: reply.code == StatusCode.OK)
            self.must_settle(pledge, interruption.after_delay, interruption)
            self.pause("worker-1", why="the API will be first")
        self.resume("worker-1")

    @situation("the API is killed at each step of Make, and the donor gives up", requirement=5)
    def api_killed(self) -> None:
        self.start("api-1", "worker-1")
        for interruption in self.each_step("api-1"):
            pledge = interruption.pledge
            self.crash("api-1", why="it is restarted at once, and the donor does not retry", held=interruption.held)
            self.start("api-1")
            self.idle(NEXT_STEP_S)  # A job may have been queued although the pledge was not stored.
            replies = [self.reply_to(interruption.call, "Make")]
            first = len(self.wire.shown)
            replies.append(self.get(pledge))
            self.fold_calls(first, len(self.wire.shown))  # A failure ends with another Get.
            if any(reply.code == StatusCode.OK for reply in replies) or self.has_reached_bank(pledge):
                self.must_settle(pledge, interruption.after_kill, interruption)
            else:
                self.wire.show(f"check: {pledge.id} is not known, so the donor makes it again")
                self.repeat_call("Make", pledge, lambda reply: reply.code == StatusCode.OK)
                self.must_settle(
                    pledge, when=f"when the donor retried {interruption.after_kill}", interruption=interruption
                )

    @situation("the API is killed as soon as it has responded", requirement=5)
    def api_killed_afterwards(self) -> None:
        self.start("api-1", "worker-1")
        pledge = self.follow_new_pledge()
        self.make(pledge)
        self.crash("api-1", why="it has accepted the pledge, and is restarted at once")
        self.start("api-1")
        self.must_settle(pledge, when="after api-1 had accepted it and was killed")

    @situation("one of two workers is killed, and stays down", requirement=6)
    def worker_replaced(self) -> None:
        self.bystanders = ("api",)
        self.start("api-1", "worker-1", "worker-2")
        self.idle(NEXT_STEP_S)  # Whatever a worker recovers at its start must not include this pledge.
        pledge = self.follow_new_pledge()
        held = self.wire.stop_at(lambda event: event.name == "Charge" and event.concerns([pledge.id]))
        self.make(pledge)
        has_called = self.waits(lambda: held.reached)
        self.must(has_called, misconception="", sentence=f"neither worker called the bank for {pledge.id}")
        who = held.event.who
        self.crash(who, why="it stays down", held=held)
        self.must_settle(
            pledge, when=f"after {who} was killed and not restarted, although another worker was running", at=held.event
        )

    @situation("the charge for one pledge hangs, and two workers run", requirement=8)
    def hanging_charge(self) -> None:
        self.bystanders = ("api",)
        self.start("api-1", "worker-1", "worker-2")
        stuck = self.follow_new_pledge()
        self.fail_always(stuck, "hangs")
        self.make(stuck)
        self.must_reach_bank(stuck)
        self._must_have_deadline(stuck)
        self.wire.show(f"check: the donor repeats {stuck.id}")
        self.make(stuck)  # In some designs, this adds a second job, which can occupy the other worker.
        self.idle(NEXT_STEP_S)
        others = [self.new_pledge() for _ in range(PLEDGES_BEHIND_A_HANGING_ONE)]
        for pledge in others:
            self.make(pledge)
        for pledge in others:
            self.follow(pledge.id, stuck.id)
            self.must_settle(
                pledge, when=f"while every charge for the repeated pledge {stuck.id} hung", at="the donor repeats"
            )
        self.follow(stuck.id)
        self.recover_bank()
        self.must_settle(stuck, when="after its charge had hung")
        self._must_have_deadline(stuck)

    def _must_have_deadline(self, pledge: Any) -> None:
        self.must(
            pledge.id not in self.charged_without_deadline,
            misconception="no_deadline",
            sentence=f"a call of Charge for {pledge.id} had no deadline, although the bank can hang",
            at="Charge(",
        )


class Announcing(WorkAudit):
    passed = "every paid pledge, and no other, was announced"

    def before_each(self) -> None:
        self.story()
        self.bystanders = ("api",)
        self.start("api-1", "worker-1")

    @situation("two pledges are paid", requirement=1)
    def paid(self) -> None:
        for _ in range(2):
            pledge = self.follow_new_pledge()
            self.make(pledge)
            self.must_settle(pledge, WITHOUT_FAULTS)
            self.must_announce(pledge, WITHOUT_FAULTS)

    @situation("a pledge is declined", requirement=2)
    def declined(self) -> None:
        pledge = self.follow_new_pledge(donor=BAD_CARD)
        self.make(pledge)
        self.must_settle(pledge, WITHOUT_FAULTS)
        self.idle(LEASE_S)  # A design may announce in the background.
        self.audit_announcements()

    @situation("the bank is down at first, and then loses a response", requirement=2)
    def bank_fails(self) -> None:
        pledge = self.follow_new_pledge()
        self.fail_in_turn(pledge, ["down", "loses the response"])
        self.make(pledge)
        self.must_settle(pledge, when="after the bank had failed twice")
        self.must_announce(pledge, when="after the bank had failed twice")

    @situation("the worker is killed at each step", requirement=3)
    def worker_killed(self) -> None:
        for interruption in self.kill_worker_at_each_step(self.is_announced):
            self.must_settle(interruption.pledge, interruption.after_kill, interruption)
            self.must_announce(interruption.pledge, interruption.after_kill, interruption)
