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
MAX_REPLIES_OF_A_NAME = 2  # A reporter may read each pledge by itself, and all those reads are alike.


def _content(event: WireEvent) -> Hashable:
    return event.name, event.words, event.bodies


class PledgeSteps:
    """The predicate for a breakpoint at the first untried step that the process `who` takes for one pledge.

    A *step* is a message that the process has never sent before, and that names the pledge, or else follows one that
    does and names no other pledge.

    Args:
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
        self._sent = {_content(event) for event in history if event.sent and event.who == who}
        self._counts = collections.Counter[Hashable]()
        self._has_pledge = who.startswith("api")  # The donor's call names the pledge, but bypasses the wiretap.

    def __call__(self, event: WireEvent) -> bool:
        if event.who != self._who:
            return False
        is_named = event.concerns([self._pledge_id])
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


class LeaderSteps:
    """The predicate for a breakpoint at the first untried reply to the leader between two of its calls of `Show`.

    If all of them have been tried, it matches the second call itself.

    Args:
        leader: Returns the reporter whose total is on the screen.
        tried: The fault points of the earlier repetitions. The one that matches is added.
    """

    def __init__(self, leader: Callable[[], str], tried: set[Hashable]) -> None:
        self._leader = leader
        self._tried = tried
        self._last_caller = ""
        self._counts = collections.Counter[str]()

    def __call__(self, event: WireEvent) -> bool:
        if event.who != self._leader():
            return False
        if event.name == "Show":
            is_second_call = event.who == self._last_caller
            self._last_caller = event.who
            return is_second_call
        if event.who != self._last_caller or event.sent or event.kind == "other":
            return False
        self._counts[event.name] += 1
        point = (event.name, self._counts[event.name])
        if point in self._tried or self._counts[event.name] > MAX_REPLIES_OF_A_NAME:
            return False
        self._tried.add(point)
        return True
