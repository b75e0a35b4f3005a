"""Choose the messages at which the check kills or pauses a process, whatever its design.

`Stage.each_message` counts messages by position. In a telethon, polls and the duplicates of earlier pledges would use
up the positions, so that a sweep could end before it had reached a pledge's last step. Here, a message is identified by
its name and its rank among the steps of that name, and each repetition holds back the first one that is still untried.
"""

from __future__ import annotations

import collections
from collections.abc import Callable, Hashable, Iterable, Sequence

from labsupport.observe.wiretap import WireEvent

# A poll that contains the time is new every time, so only this many messages of one name can be steps without naming
# the pledge. That still reaches the steps of a design that encodes its IDs.
MAX_UNNAMED_STEPS = 3
CHARGING_WORKER = "worker"
MAX_REPLIES_OF_A_NAME = 2  # A reporter may read each pledge by itself, and all those reads are alike.
FIRST_REQUEST = "the first request"
HANDSHAKE = ("HELLO", "AUTH", "CLIENT", "SELECT")  # redis-py sends these on each new connection.


def _content(event: WireEvent) -> Hashable:
    return event.name, event.words, event.bodies


class PledgeSteps:
    """The predicate for a breakpoint at the first untried step that the process `who` takes for one pledge.

    A *step* is a message that the process has never sent before, and that names the pledge, or else follows one that
    does and names no other pledge.

    Args:
        who: The process. `CHARGING_WORKER` stands for the one that calls the bank, and for its steps after that call.
        history: The wiretap's events so far.
        tried: The fault points of the earlier repetitions. The one that matches is added.

    Attributes:
        taken: The steps before the one that has matched.
    """

    def __init__(
        self, who: str, pledge_id: str, all_ids: Sequence[str], history: Iterable[WireEvent], tried: set[Hashable]
    ) -> None:
        self.taken: list[WireEvent] = []
        self._who = who
        self._pledge_id = pledge_id
        self._all_ids = all_ids
        self._tried = tried
        self._sent = {_content(event) for event in history if event.sent and event.who.startswith(who)}
        self._counts = collections.Counter[Hashable]()
        self._has_pledge = who.startswith("api")  # The donor's call names the pledge, but bypasses the wiretap.

    def __call__(self, event: WireEvent) -> bool:
        is_named = event.concerns([self._pledge_id])
        if self._who == CHARGING_WORKER and is_named and event.name == "Charge":
            self._who = event.who
            self._has_pledge = True
            return False
        if event.who != self._who:
            return False
        self._has_pledge |= is_named
        if not event.sent or event.kind in ("other", "leave"):
            return False
        is_new = _content(event) not in self._sent
        self._sent.add(_content(event))
        follows = self._has_pledge and not event.concerns(self._all_ids)
        if not (is_new and (is_named or follows)):
            return False

        self._counts[event.name, is_named] += 1
        rank = self._counts[event.name, is_named]
        if not is_named and rank > MAX_UNNAMED_STEPS:
            return False
        point = (event.name, is_named, rank)
        if point in self._tried:
            self.taken.append(event)
            return False
        self._tried.add(point)
        return True


class _ReporterSteps:
    """The base of the predicates for a breakpoint at the first untried reply to a reporter.

    Args:
        tried: The fault points of the earlier repetitions. The one that matches is added.
    """

    def __init__(self, tried: set[Hashable]) -> None:
        self._tried = tried
        self._counts = collections.Counter[Hashable]()

    def _is_untried_reply(self, event: WireEvent) -> bool:
        if event.sent or event.kind == "other" or event.name in HANDSHAKE:
            return False
        self._counts[event.kind, event.name] += 1
        rank = self._counts[event.kind, event.name]
        point = (event.kind, event.name, rank)
        if point in self._tried or rank > MAX_REPLIES_OF_A_NAME:
            return False
        self._tried.add(point)
        return True


class LeaderSteps(_ReporterSteps):
    """Matches an untried step of the leader between two of its calls of `Show`, or else the second call itself.

    Its steps are its first request, which may renew the lease, and each reply that it receives.

    Args:
        leader: Returns the reporter whose total is on the screen.
    """

    def __init__(self, leader: Callable[[], str], tried: set[Hashable]) -> None:
        super().__init__(tried)
        self._leader = leader
        self._last_caller = ""

    def __call__(self, event: WireEvent) -> bool:
        if event.who != self._leader():
            return False
        if event.name == "Show":
            is_second_call = event.who == self._last_caller
            self._last_caller = event.who
            return is_second_call
        if event.who != self._last_caller:
            return False
        if event.sent and event.kind != "other" and FIRST_REQUEST not in self._tried:
            self._tried.add(FIRST_REQUEST)
            return True
        return self._is_untried_reply(event)


class CandidateSteps(_ReporterSteps):
    """Matches an untried reply to the new reporter `who` before its first call of `Show`, or else that call itself.

    A leader's last read before `Show`, as `history` has it, is left to `LeaderSteps` if an earlier reply precedes it.
    """

    def __init__(self, who: str, history: Iterable[WireEvent], tried: set[Hashable]) -> None:
        super().__init__(tried)
        self._who = who
        reporting = [event for event in history if event.who.startswith("reporter") and event.kind != "other"]
        calls = [event for event in reporting if event.name == "Show"]
        before_show = [event for event in reporting if calls and event.who == calls[-1].who and event.at < calls[-1].at]
        self._last_read = _content(before_show[-1]) if before_show else None

    def __call__(self, event: WireEvent) -> bool:
        if event.who != self._who:
            return False
        is_left_to_leader = bool(self._counts) and _content(event) == self._last_read
        return event.name == "Show" or (not is_left_to_leader and self._is_untried_reply(event))
