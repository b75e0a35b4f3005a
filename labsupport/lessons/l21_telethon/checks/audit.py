"""Interrupt the work on a pledge, and then compare `Get` with the bank's charges and the announcements."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Hashable, Iterator
from concurrent.futures import Future
from typing import Any

from google.protobuf.message import DecodeError

from labsupport.lessons.l21_telethon.checks import focus
from labsupport.lessons.l21_telethon.checks.donors import Donors
from labsupport.lessons.l21_telethon.checks.fault_points import PledgeSteps
from labsupport.lessons.l21_telethon.checks.processes import NEXT_STEP_S
from labsupport.lessons.l21_telethon.outside import (
    BAD_CARD,
    DECLINED,
    PAID,
    PAID_SUBJECT,
    STATE_NAMES,
    Reply,
    brief,
    idl,
)
from labsupport.observe.record.scene import Proof
from labsupport.observe.wiretap import Stop, WireEvent
from labsupport.observe.wiretap.tap import MAX_FAULT_POINTS

WITHOUT_FAULTS = "although nothing failed"


@dataclasses.dataclass
class Interruption:
    """One repetition of a sweep: a pledge, the call that made it, and the message that `held` is holding back.

    Attributes:
        last_step: The process's last message about the pledge before the held one, if there is one. A crash before
            that message did no harm in an earlier repetition, so it is where a failure begins.
    """

    pledge: Any
    call: Future[Reply]
    held: Stop
    last_step: WireEvent | None

    @property
    def after_kill(self) -> str:
        return f"after {self.held.event.who} was killed before its {self._message} reached {self._receiver}"

    @property
    def after_delay(self) -> str:
        return f"after the {self._message} of {self.held.event.who} had reached {self._receiver} late"

    @property
    def _message(self) -> str:
        message = self.held.event
        # In NATS, every request is a PUB, so only the subject tells them apart.
        return f"{message.label} {message.words[0]}" if message.peer == "NATS" and message.words else message.label

    @property
    def _receiver(self) -> str:
        return "the bank" if self.held.event.peer == "bank" else self.held.event.peer


class Audit(Donors):
    """A check that can interrupt a pledge at each of its steps, and that knows what must have become of it."""

    def each_step(self, who: str, is_done: Callable[[Any], object] | None = None) -> Iterator[Interruption]:
        """Make one pledge after another, and hold back a further step of the process `who` for each.

        The sweep ends with a pledge that has no untried step before `is_done(pledge)`, or before `Make` returns.
        """
        tried: set[Hashable] = set()
        for _ in range(MAX_FAULT_POINTS):
            interruption = self._interrupt(who, is_done, tried)
            if not self.reached("a message is held back", interruption):
                break
            assert interruption
            yield interruption

    def _interrupt(
        self, who: str, is_done: Callable[[Any], object] | None, tried: set[Hashable]
    ) -> Interruption | None:
        self.begin_repetition()
        pledge = self.follow_new_pledge()
        steps = PledgeSteps(who, pledge.id, list(self.pledges), list(self.wire.events), tried)
        held = self.wire.stop_at(steps)
        call = self.begin_call("Make", pledge)
        has_progressed = self.waits(lambda: held.reached or (is_done(pledge) if is_done else call.done()))
        self.must(
            has_progressed, misconception="", sentence=f"{pledge.id} was not finished, {WITHOUT_FAULTS} this time"
        )
        if not self.waits(lambda: held.reached, NEXT_STEP_S):
            held.release()
            return None
        # If the process has taken no step yet, the pledge can only be lost through the way in which it was handed over.
        who = held.event.who
        received = [event for event in self.events if event.who == who and not event.sent and event.at < held.event.at]
        handovers = [event for event in received if focus.names(event, [pledge.id])]
        earlier = steps.taken or handovers
        return Interruption(pledge, call, held, last_step=earlier[-1] if earlier else None)

    def delay(self, interruption: Interruption, overtaking: Any) -> bool:
        """Release a held message once others have had the time to settle `overtaking`, and return whether they did."""
        self.processes[interruption.held.event.who].may_crash = True  # Its timeouts may expire meanwhile.
        if is_overtaken := self.waits(lambda: self.is_charged(overtaking), NEXT_STEP_S):
            self.idle(NEXT_STEP_S / 2)
        interruption.held.release()
        return is_overtaken

    def kill_worker_at_each_step(self, is_done: Callable[[Any], object]) -> Iterator[Interruption]:
        """Yield each repetition of a sweep of worker-1, once that process has been killed and started again."""
        self.bystanders = ("api",)
        for interruption in self.each_step("worker-1", is_done):
            self.reply_to(interruption.call, "Make")
            self.crash("worker-1", why="it is restarted at once", held=interruption.held)
            self.start("worker-1")
            yield interruption

    # ---------------------------------------------------------------- what must become of a pledge

    def is_charged(self, pledge: Any) -> bool:
        return bool(self.bank.charges_for(pledge.id))

    def has_reached_bank(self, pledge: Any) -> bool:
        return any(request.pledge.id == pledge.id for _, request in self.bank_calls)

    def must_settle(self, pledge: Any, when: str, interruption: Interruption | None = None, at: Proof = None) -> None:
        """Require that the bank decides a known pledge soon, charges it at most once, and that `Get` says so.

        `when` ends the sentence of a failure, which `interruption` explains. Without one, its card opens `at` an event.
        """
        if pledge.id not in self.about:
            self.follow(pledge.id)
        state = DECLINED if pledge.donor == BAD_CARD else PAID
        is_decided = self.has_reached_bank if state == DECLINED else self.is_charged
        if not self.waits(lambda: is_decided(pledge) or self._shares_key(pledge)):
            self.must_not_claim_result(pledge, self.get(pledge), when)
            self._reject_unfinished(
                pledge,
                sentence=f"was never charged {when}",
                expected="one charge",
                got="none",
                interruption=interruption,
                at=at,
            )
        self.audit_bank(when)

        def is_final(reply: Reply) -> bool:
            return reply.status is not None and reply.status.state in (PAID, DECLINED)

        reply = self.repeat_call("Get", idl().PledgeId(id=pledge.id), is_final)
        self.audit_bank(when)
        self.must_not_claim_result(pledge, reply, when)
        expected = idl().Status(pledge=pledge, state=state)
        if reply.status != expected:
            self.bystanders = ()  # The API may look for the result in another place than the worker has stored it.
            sentence = f"reached the bank, but Get never returned it as {STATE_NAMES[state]} {when}"
            self._reject_unfinished(pledge, sentence, brief(expected), str(reply), interruption, at)

    def must_not_claim_result(self, pledge: Any, reply: Reply, when: str) -> None:
        state = reply.status.state if reply.status else None
        bank_calls = [event for event in self.events if event.name == "Charge" and event.concerns([pledge.id])]
        cause = bank_calls[-1] if bank_calls else None
        if state == DECLINED and not (pledge.donor == BAD_CARD and self.has_reached_bank(pledge)):
            sentence = f"{pledge.id} became DECLINED {when}, but the bank has not declined it"
            self._reject_about([pledge.id], sentence=sentence, misconception="false_decline", at=cause)
        if state == PAID and not self.is_charged(pledge):
            sentence = f"{pledge.id} became PAID {when}, but the bank has taken no money for it"
            self._reject_about([pledge.id], sentence, at=cause)

    def _shares_key(self, pledge: Any) -> str:
        """Return the ID of another pledge that has used an idempotency key of this one, if there is any."""
        requests = [request for _, request in self.bank_calls if request.idempotency_key]
        keys = {request.idempotency_key for request in requests if request.pledge.id == pledge.id}
        others = [one.pledge.id for one in requests if one.idempotency_key in keys and one.pledge.id != pledge.id]
        return others[0] if others else ""

    def audit_bank(self, when: str) -> None:
        """Require that only workers have called the bank, and that each charge is the only one for a real pledge."""
        for who, request in list(self.bank_calls):
            pledge = request.pledge
            if not who.startswith("worker"):
                self.bystanders = ()
                self._reject_about(
                    [pledge.id], sentence=f"{who} called the bank, which only a worker may do", at="Charge("
                )
            if pledge != self.pledges.get(pledge.id):
                sentence = f"the bank was asked to charge ({brief(pledge)}), which is not a pledge that was accepted"
                self._reject_about([pledge.id], sentence, at=f"Charge({brief(request)}")
            if other_id := self._shares_key(pledge):
                sentence = f"{pledge.id} and {other_id} used the same idempotency key, so the bank decided only one"
                self.bystanders = ("api",)
                self._reject_about([pledge.id, other_id], sentence=sentence, misconception="shared_key", at="Charge(")
            keys = [charge.idempotency_key for charge in self.bank.charges_for(pledge.id)]
            if len(keys) > 1:
                sentence = f"{pledge.id} was charged {len(keys)} times {when}, with the idempotency keys {keys}"
                self._reject_about(
                    [pledge.id], sentence=sentence, misconception="no_stable_key", at=("Charge(", pledge.id)
                )

    def is_announced(self, pledge: Any) -> bool:
        return pledge in [_parsed(announcement.payload) for announcement in self.announcements]

    def must_announce(self, pledge: Any, when: str, interruption: Interruption | None = None) -> None:
        """Require that a paid pledge is announced soon."""
        self.follow(pledge.id)
        is_announced = self.waits(lambda: self.is_announced(pledge))
        self.audit_announcements()
        if not is_announced:
            expected = f"a message on {PAID_SUBJECT}"
            self._reject_unfinished(
                pledge,
                sentence=f"was paid but never announced {when}",
                expected=expected,
                got="none",
                interruption=interruption,
            )

    def audit_announcements(self) -> None:
        """Require that each announcement so far is a pledge that the bank had approved."""
        for payload, charged in list(self.announcements):
            pledge = _parsed(payload)
            if pledge is None or pledge != self.pledges.get(pledge.id):
                self.must(
                    False,
                    misconception="",
                    sentence=f"a message on {PAID_SUBJECT} is not a serialized Pledge that a donor has made",
                    expected="the bytes of pledge.SerializeToString(), with the ID, the donor and the amount",
                    got=payload[:100].decode(errors="backslashreplace"),
                    at=PAID_SUBJECT,
                )
            elif pledge.id not in charged:
                sentence = f"{pledge.id} was announced, but the bank had not approved it"
                self._reject_about(
                    [pledge.id], sentence=sentence, misconception="announces_unpaid", at=(PAID_SUBJECT, pledge.id)
                )

    # ---------------------------------------------------------------- explaining a failure

    def _reject_about(self, pledge_ids: list[str], sentence: str, misconception: str = "", *, at: Proof) -> None:
        self.follow(*pledge_ids)
        self.must(False, misconception=self._if_listed(misconception), sentence=sentence, at=at)

    def _if_listed(self, misconception: str) -> str:
        """Return a misconception's ID unless it belongs to another milestone, which the answer has then broken too."""
        return misconception if misconception in self.run.exercise.misconceptions else ""

    def _reject_unfinished(
        self, pledge: Any, sentence: str, expected: str, got: str, interruption: Interruption | None, at: Proof = None
    ) -> None:
        misconception, cause = self._diagnose(interruption) if interruption else ("", at)
        self.must(
            False,
            misconception=self._if_listed(misconception),
            sentence=f"{pledge.id} {sentence}",
            expected=expected,
            got=got,
            at=cause,
        )

    def _diagnose(self, interruption: Interruption) -> tuple[str, Proof]:
        """Return the mistake that the messages prove for a pledge that a crash has left unfinished, and its place."""
        held = interruption.held.event
        last_step = interruption.last_step
        if held not in self.wire.dropped:  # The message was only delayed.
            return "", held
        killed_at = held.passage.ended_at or held.at
        later = [event for event in self.events if event.at > killed_at and event.who.startswith("worker")]
        by_workers = [event for event in later if event.concerns([interruption.pledge.id])]

        if last_step and last_step.kind == "ack" and not by_workers:
            return "early_ack", last_step
        if self._went_on_unconfirmed(interruption, killed_at) and not by_workers:
            return "unconfirmed_publish", held
        if last_step and last_step.sent and held.who.startswith("api") and not by_workers:
            return "dual_write", last_step
        acks = [event for event in by_workers if event.kind == "ack"]
        if acks and held.name not in {event.name for event in by_workers}:
            return "drops_redelivery", last_step or acks[-1]
        return "", last_step or held

    def _went_on_unconfirmed(self, interruption: Interruption, killed_at: float) -> bool:
        """Return whether the process has acted while its publish was held back, without requesting a confirmation."""
        held = interruption.held.event
        sent = [event for event in self.wire.events if event.who == held.who and event.sent]
        if held.kind != "publish":
            return False
        if held.peer == "RabbitMQ":
            has_requested = any(event.name in ("Confirm.Select", "Tx.Select") for event in sent)
        else:
            has_requested = bool(held.reply) or b"PING" in interruption.held.behind
        has_acted = any(event.kind != "other" and held.at < event.at < killed_at for event in sent)
        has_accepted = held.who.startswith("api") and interruption.call.result().status is not None
        return not has_requested and (has_acted or has_accepted)


def _parsed(payload: bytes) -> Any:
    try:
        return idl().Pledge.FromString(payload)
    except DecodeError:
        return None
