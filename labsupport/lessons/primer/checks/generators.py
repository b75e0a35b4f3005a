"""Check task P.2 by recording the order in which items are produced and consumed."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.observe.child.returned import quote

END = "on_end()"
ERROR = "the consumer catches OSError"
FIRST_ITEM = ["items yields 0", "the consumer receives 0"]
BOTH_ITEMS = [*FIRST_ITEM, "items yields 1", "the consumer receives 1"]


def consume(given: Any, tell: Any, fails: bool = False, closes: bool = False) -> list[str]:
    """Consume a stream through the learner's generator, and return the events in order."""
    events: list[str] = []

    def items() -> Iterator[int]:
        for item in range(2):
            events.append(f"items yields {item}")
            yield item
        if fails:
            raise OSError("the connection broke")

    stream = given.watched(items(), lambda: events.append(END))
    try:
        for item in stream or ():
            events.append(f"the consumer receives {quote(item)}")
            if closes:
                stream.close()
    except OSError:
        events.append(ERROR)
    return events


def _items(events: list[str]) -> list[str]:
    return [event for event in events if event not in (END, ERROR)]


class Wrapping(Stage):
    """The test cases of task P.2."""

    passed = "your generator passed each item on, and reported all three kinds of ending"
    needs_servers = False

    @situation("the stream finishes", requirement=1)
    def finishes(self) -> None:
        self.must_produce([*BOTH_ITEMS, END])

    @situation("the stream raises an exception", requirement=3)
    def fails(self) -> None:
        self.must_produce([*BOTH_ITEMS, END, ERROR], fails=True)

    @situation("the consumer closes the stream", requirement=2)
    def is_closed(self) -> None:
        self.must_produce([*FIRST_ITEM, END], closes=True)

    def must_produce(self, order: list[str], **ending: Any) -> None:
        events = self.launch("consumer", consume, **ending).result()
        if _items(events) != _items(order):
            requirement = 1
        elif ERROR in order and ERROR not in events:
            requirement = 3
        else:
            requirement = 2
        self.must(
            events == order,
            misconception={
                "ends_before_it_starts": events[:1] == [END],
                "collects_the_stream": events[:2] == ["items yields 0", "items yields 1"],
                "misses_an_ending": ending and END not in events,
            },
            sentence="your generator did not pass each item on and then report the end once",
            expected=", ".join(order),
            got=", ".join(events) or "nothing",
            requirement=requirement,
        )
