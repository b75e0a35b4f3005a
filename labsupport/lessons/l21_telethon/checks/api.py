"""Check milestones 21.1 and 21.2: the API as one process, and as several that share their state."""

from __future__ import annotations

from typing import Any

from grpc import StatusCode

from labsupport.checks.run import Cited, Named, situation
from labsupport.lessons.l21_telethon.checks.audit import Audit, Interruption
from labsupport.lessons.l21_telethon.checks.processes import NEXT_STEP_S
from labsupport.lessons.l21_telethon.outside import PENDING, Reply, brief, idl

# A design that joins its fields into one string must survive the usual separators.
UNUSUAL_DONOR = 'Zoë O\'Neil, "Z": a|b;c'
MORE_THAN_32_BITS = 5_000_000_000
CLEARING_COMMANDS = ("FLUSHDB", "FLUSHALL")


def altered(pledge: Any, **fields: Any) -> Any:
    """Return a pledge that differs from `pledge` in these fields."""
    return idl().Pledge(**{"id": pledge.id, "donor": pledge.donor, "cents": pledge.cents, **fields})


class ApiAudit(Audit):
    def must_be_pending(
        self, reply: Reply, pledge: Any, sentence: str, misconception: Named = "", requirement: Cited = ""
    ) -> None:
        expected = idl().Status(pledge=pledge, state=PENDING)
        self.must(
            reply.status == expected,
            misconception=misconception,
            sentence=sentence,
            expected=f"OK {brief(expected)}",
            got=reply,
            at=self.responder,
            requirement=requirement,
        )


class OneApi(ApiAudit):
    passed = "the API accepted, repeated and refused pledges as specified"

    def before_each(self) -> None:
        self.story()
        self.start("api-1")

    @situation("pledges are made and read", requirement=1)
    def made_and_read(self) -> None:
        pledges = [self.new_pledge(), self.new_pledge(donor=UNUSUAL_DONOR, cents=MORE_THAN_32_BITS)]
        pledges.append(self.new_pledge(donor=pledges[0].donor, cents=1))
        for pledge in pledges:
            self.follow(pledge.id)
            self.must_be_pending(
                self.call("Make", pledge), pledge, sentence=f"Make did not return the status of {pledge.id}"
            )
        for pledge in pledges:
            self.follow(pledge.id)
            sentence = f"Get did not return the status of {pledge.id}"
            self.must_be_pending(self.get(pledge), pledge, sentence, requirement=2)

    @situation("an unknown ID is read", requirement=3)
    def unknown_id(self) -> None:
        reply = self.get(self.follow_new_pledge())
        sentence = "Get did not report that no pledge has this ID"
        self.must_have_code(reply, StatusCode.NOT_FOUND, sentence, {"no_error_code": reply.code == StatusCode.OK})

    @situation("invalid pledges are made", requirement=4)
    def invalid_pledges(self) -> None:
        flaws: dict[str, dict[str, Any]] = {
            "an empty ID": {"id": ""},
            "an empty donor": {"donor": ""},
            "an amount of 0": {"cents": 0},
            "a negative amount": {"cents": -self.run.random.randrange(1, 1000)},
        }
        for flaw, fields in flaws.items():
            self.begin_repetition()
            self.story()
            pledge = altered(self.new_pledge(), **fields)
            reply = self.call("Make", pledge)
            sentence = f"Make did not refuse a pledge with {flaw}"
            diagnosis = {"no_error_code": reply.code == StatusCode.OK}
            self.must_have_code(reply, StatusCode.INVALID_ARGUMENT, sentence, diagnosis)
            if pledge.id:
                self.must_have_code(
                    self.get(pledge), StatusCode.NOT_FOUND, sentence=f"a refused pledge with {flaw} was stored"
                )

    @situation("a pledge is repeated", requirement=5)
    def repeated(self) -> None:
        pledge = self.follow_new_pledge()
        self.make(pledge)
        reply = self.call("Make", pledge)
        sentence = f"Make did not return the status of {pledge.id} when the donor repeated the call"
        self.must_be_pending(reply, pledge, sentence, {"refuses_retry": reply.code == StatusCode.ALREADY_EXISTS})

    @situation("another pledge has the same ID", requirement=6)
    def same_id(self) -> None:
        pledge = self.follow_new_pledge()
        self.make(pledge)
        rivals = {"donor": altered(pledge, donor="Radia"), "amount": altered(pledge, cents=pledge.cents + 1)}
        for difference, rival in rivals.items():
            reply = self.call("Make", rival)
            stored = self.get(pledge)
            is_replaced = stored.status is not None and stored.status.pledge == rival
            sentence = f"a pledge with another {difference} changed {pledge.id}"
            self.must_be_pending(stored, pledge, sentence, {"overwrites": is_replaced})
            self.must(
                reply.code == StatusCode.ALREADY_EXISTS,
                misconception="",
                sentence=f"Make did not refuse a pledge with another {difference} under the ID {pledge.id}",
                expected=StatusCode.ALREADY_EXISTS.name,
                got=reply,
                at=f"Make({brief(rival)}",
            )


class SeveralApis(ApiAudit):
    passed = "two API processes agreed on every pledge, through crashes and races"

    def before_each(self) -> None:
        self.story()
        self.start("api-1", "api-2")

    @situation("a pledge is made at one API process, and read at another", requirement=1)
    def shared(self) -> None:
        pledge = self.follow_new_pledge(donor=UNUSUAL_DONOR, cents=MORE_THAN_32_BITS)
        self.get(pledge, "api-2")  # A process that caches "not found" would go on reporting that.
        self.make(pledge)
        sent = [event for event in self.events if event.who == "api-1" and event.sent and event.kind != "other"]
        sentence = f"api-2 did not return {pledge.id}, which api-1 had accepted"
        self.must_be_pending(self.get(pledge, "api-2"), pledge, sentence, {"state_in_memory": not sent})
        sentence = f"api-2 did not return the status of {pledge.id} when the donor repeated the call there"
        self.must_be_pending(self.call("Make", pledge, who="api-2"), pledge, sentence)

        pledge = self.follow_new_pledge()
        self.make(pledge)
        reply = self.call("Make", altered(pledge, donor="Radia"), who="api-2")
        sentence = f"api-2 did not refuse another pledge under the ID {pledge.id}, which api-1 had accepted"
        self.must_have_code(reply, StatusCode.ALREADY_EXISTS, sentence)
        self.must_be_pending(self.get(pledge), pledge, sentence=f"a refused pledge changed {pledge.id}")

    @situation("all API processes are killed and restarted", requirement=2)
    def restarted(self) -> None:
        pledge = self.follow_new_pledge()
        self.make(pledge)
        for who in ("api-1", "api-2"):
            self.crash(who, why=f"{pledge.id} has been accepted")
        self.start("api-1", "api-2")
        reply = self.get(pledge)
        clearings = [event for event in self.events if event.sent and event.name in CLEARING_COMMANDS]
        self.must(
            reply.code == StatusCode.OK or not clearings,
            misconception="clears_at_start",
            sentence=f"{pledge.id} was deleted when the API processes restarted",
            at=clearings[0] if clearings else None,
        )
        self.must_be_pending(reply, pledge, sentence=f"{pledge.id} did not survive the restart of the API processes")

    @situation("the API is killed at each step of Make, and the donor retries", requirement=3)
    def killed_during_make(self) -> None:
        for interruption in self.each_step("api-1"):
            self.crash("api-1", why="it is restarted at once", held=interruption.held)
            self.start("api-1")
            pledge = interruption.pledge
            stored = self.get(pledge)
            was_accepted = self.reply_to(interruption.call, "Make").code == StatusCode.OK
            self.must(
                stored.code == StatusCode.OK or not was_accepted,
                misconception="",
                sentence=f"Make accepted {pledge.id}, but Get did not find it {interruption.after_kill}",
                expected="Make responds only when the pledge is stored",
                got=stored,
                at=interruption.held.event,
                requirement=2,
            )
            if stored.code != StatusCode.NOT_FOUND:
                self._must_be_whole(stored, "Get did not return the whole pledge", interruption)
            retry = self.repeat_call("Make", pledge, lambda reply: reply.code == StatusCode.OK)
            self._must_be_whole(retry, "Make did not accept the donor's retry of", interruption)
            self._must_be_whole(self.get(pledge), "despite a retry, Get did not return the whole pledge", interruption)

    def _must_be_whole(self, reply: Reply, what_happened: str, interruption: Interruption) -> None:
        expected = idl().Status(pledge=interruption.pledge, state=PENDING)
        last_step = interruption.last_step
        self.must(
            reply.status == expected,
            misconception={"half_written": last_step is not None and last_step.sent},
            sentence=f"{what_happened} {interruption.pledge.id} {interruption.after_kill}",
            expected=f"OK {brief(expected)}",
            got=reply,
            at=last_step,
        )

    @situation("two donors race for one ID, at each step of Make", requirement=4)
    def race(self) -> None:
        for interruption in self.each_step("api-1"):
            with self.in_real_time():  # A design may rely on a lock, which a stall would let expire.
                self._race_against(interruption)

    def _race_against(self, interruption: Interruption) -> None:
        pledge = interruption.pledge
        rival = altered(pledge, donor="Radia", cents=pledge.cents + 1)
        rivals_call = self.begin_call("Make", rival, "api-2")
        self.waits(rivals_call.done, NEXT_STEP_S)  # A design with a lock makes the rival wait.
        interruption.held.release()
        first = self.reply_to(interruption.call, "Make")
        second = self.reply_to(rivals_call, "Make", "api-2")
        codes = {first.code, second.code}
        self.must(
            codes == {StatusCode.OK, StatusCode.ALREADY_EXISTS},
            misconception={"check_then_set": codes == {StatusCode.OK}},
            sentence=f"two donors raced for the ID {pledge.id}, and got {first.code.name} and {second.code.name}",
            expected="OK for one, and ALREADY_EXISTS for the other",
            got=f"{first.code.name} and {second.code.name}",
            at=interruption.last_step or interruption.held.event,
        )
        winner = pledge if first.code == StatusCode.OK else rival
        for who in ("api-1", "api-2"):
            sentence = f"after a race for the ID {pledge.id}, {who} did not return the pledge that was accepted"
            self.must_be_pending(self.get(pledge, who), winner, sentence)
