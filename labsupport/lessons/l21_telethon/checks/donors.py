"""Play the donors, who call the learner's API."""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from grpc import StatusCode

from labsupport.checks.answer import Answer
from labsupport.checks.rpc import beside
from labsupport.checks.run import Cited, Named, Run
from labsupport.lessons.l21_telethon.checks import focus
from labsupport.lessons.l21_telethon.checks.processes import Processes
from labsupport.lessons.l21_telethon.outside import DONORS, Reply, brief, call_api, idl
from labsupport.observe.child import Child, ChildEnded
from labsupport.observe.wiretap import Caption, WireEvent

RETRY_INTERVAL_S = 0.1


class Donors(Processes):
    """A check that makes pledges.

    Attributes:
        pledges: Each pledge by its ID, as the telethon must know it if it knows that ID at all.
        bystanders: The roles that a failure of the current test case cannot be due to, and that its card leaves out.
    """

    def __init__(self, answer: Answer, run: Run) -> None:
        super().__init__(answer, run)
        self.pledges: dict[str, Any] = {}
        self.bystanders: tuple[str, ...] = ()
        self._last_called = "api-1"

    def __exit__(self, *error: Any) -> None:
        super().__exit__(*error)
        if error[1] is None and not self.run.once:  # A pass has no card.
            return
        bystanders = ("api", "worker", "donor") if focus.SCREEN in self.about else ("reporter", *self.bystanders)
        has_ended = isinstance(error[1], ChildEnded)  # Any process can be the one that has ended.
        shown = focus.Focus(self.about, list(self.pledges), () if has_ended else bystanders)
        self.wire.shown[:] = shown.messages(self.wire.shown)
        self.run.scene.is_distraction = shown.is_distraction

    @property
    def responder(self) -> Child:
        """Return the API process of the latest call. A verdict that names it opens at the end of that call."""
        return self.processes[self._last_called]

    def new_pledge(self, **fields: Any) -> Any:
        """Return a pledge with a new ID and random values, except for `fields`."""
        random = self.run.random
        values = {"donor": random.choice(DONORS), "cents": random.randrange(100, 10_000), **fields}
        pledge = idl().Pledge(id=f"p{random.randrange(16**6):06x}", **values)
        self.pledges[pledge.id] = pledge
        return pledge

    def follow_new_pledge(self, **fields: Any) -> Any:
        """Return a new pledge, and make it the only one that a failing card shows."""
        pledge = self.new_pledge(**fields)
        self.story(pledge.id)
        return pledge

    def follow(self, *about: str) -> None:
        """Change what a failing card shows, without forgetting the events so far."""
        self.about = self.run.scene.about = about

    def begin_call(self, method: str, request: Any, who: str = "api-1") -> Future[Reply]:
        """Start a call of "Make" or "Get". It has no deadline, because it ends with the process at the latest."""

        def show(caption: Caption, *, is_response: bool) -> None:
            event = WireEvent("donor", "other", not is_response, "", (request.id,), peer=who, caption=caption)
            self.wire.shown.append(event)

        def call() -> Reply:
            reply = call_api(self.settings[who]["API_ADDRESS"], method, request, timeout_s=None)
            show(Caption(reply.code.name, str(reply)), is_response=True)
            return reply

        self._last_called = who
        show(Caption(method, f"{method}({brief(request)})"), is_response=False)
        return beside(call)

    def reply_to(self, call: Future[Reply], method: str, who: str = "api-1") -> Reply:
        self.must(self.waits(call.done), misconception="", sentence=f"{who} did not respond to {method}")
        return call.result()

    def call(self, method: str, request: Any, who: str = "api-1") -> Reply:
        return self.reply_to(self.begin_call(method, request, who), method, who)

    def get(self, pledge: Any, who: str = "api-1") -> Reply:
        return self.call("Get", idl().PledgeId(id=pledge.id), who)

    def make(self, pledge: Any, who: str = "api-1") -> Reply:
        """Make a pledge, which must be accepted."""
        reply = self.call("Make", pledge, who)
        self.must_have_code(reply, StatusCode.OK, sentence=f"{who} did not accept the valid pledge {pledge.id}")
        return reply

    def must_have_code(
        self, reply: Reply, code: StatusCode, sentence: str, misconception: Named = "", requirement: Cited = ""
    ) -> None:
        self.must(
            reply.code == code,
            misconception=misconception,
            sentence=sentence,
            expected=code.name,
            got=reply,
            at=self.responder,
            requirement=requirement,
        )

    def repeat_call(self, method: str, request: Any, is_final: Callable[[Reply], object]) -> Reply:
        """Repeat a call to api-1 until its reply is final, or "soon" is over. A card shows only the last call."""
        first = last = len(self.wire.shown)
        pending = self.begin_call(method, request)
        sent_at = time.monotonic()

        def has_final_reply() -> bool:
            nonlocal last, pending, sent_at
            if pending.done() and is_final(pending.result()):
                return True
            if pending.done() and time.monotonic() - sent_at > RETRY_INTERVAL_S:
                last = len(self.wire.shown)
                pending = self.begin_call(method, request)
                sent_at = time.monotonic()
            return False

        self.waits(has_final_reply)
        self.fold_calls(first, last)
        return self.reply_to(pending, method)

    def fold_calls(self, first: int, end: int) -> None:
        """Fold the donor's calls and the API's messages between two indexes of `wire.shown`."""
        for index in range(first, end):
            if self.wire.shown[index].who in ("api-1", "donor"):
                self.wire.shown[index] = focus.as_routine(self.wire.shown[index])
