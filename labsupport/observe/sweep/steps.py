"""Recognise a message in another run, in which its IDs, times and payloads differ."""

from __future__ import annotations

import collections
import dataclasses
import re
from collections.abc import Hashable, Sequence

from labsupport.node.text import masked
from labsupport.observe.wiretap import WireEvent, one_line

MAX_NAME_LENGTH = 100  # A longer word is a payload.
TOKEN = re.compile(r"[\w+=-]+")
GENERATED = re.compile(r".*\d|(?=.*[a-z].*[A-Z]).{16}|[a-f]{6,}$")
PREFIX = re.compile(r"(?=[a-f]*[g-z])[a-z]{3,}(?=[-_=]|\d{1,2}$)")  # This tells job-1 from worker-1.
EMPTY_REPLY = re.compile(r"(nil|\[\]|\{\}|0|false)( \(.*)?|[A-Z]+( 0)+( \(no rows\))?|SELECT 1 \((NULL\W*)+.{0,6}")
COUNT_REPLY = re.compile(r"[-\d\[\], ]+(\(.*)?|(INSERT|UPDATE|DELETE)[ \d]+")


@dataclasses.dataclass(eq=False)
class Step:
    """A message at which the program can be killed.

    Attributes:
        pattern: The message without the values that vary from run to run.
        position: Its number among the run's messages with that pattern, from 1.
        sort_position: Its number among those of its `sort`.
        request: The command to which it replies, if any.
        queued: For EXEC, the transaction's commands.
        is_held: Whether the crash kept it from arriving.
    """

    event: WireEvent
    pattern: Hashable = None
    position: int = 0
    sort_position: int = 0
    request: Step | None = None
    queued: Sequence[WireEvent] = ()
    is_held: bool = False

    @property
    def sort(self) -> Hashable:
        """The type of the message, without any of its values."""
        event = self.event
        return event.peer, event.sent, event.kind, event.name or re.sub(r"[^\w.].*", "", event.label)

    @property
    def is_count(self) -> bool:
        """Whether this is a reply with only numbers, such as how many fields a command has added."""
        return bool(self.request and COUNT_REPLY.fullmatch(self.event.text))

    @property
    def takes_item(self) -> bool:
        """Whether this reply carries an item that Redis has removed, so that an equal one is another job."""
        return bool(self.request and re.search("POP|MOVE", self.event.name) and not EMPTY_REPLY.match(self.event.text))

    @property
    def arrival(self) -> str:
        """A clause such as "INCRBY total 5 reaches Redis"."""
        event = self.event
        commands = ", ".join(" ".join(command.text.split()[:2]) for command in (self.request or self).queued)
        text = one_line(masked(commands or event.text), 90)
        if commands:
            text = f"{'' if event.sent else 'the reply to '}{event.name} ({text})"
        elif event.kind == "reply":
            text = f"the reply to {event.name} ({text})" if event.name in event.words[:1] else f"the reply {text}"
        elif self.request:
            text = f"the reply {text}"
        return f"{text} reaches {event.peer if event.sent else event.who}"


class Steps(list[Step]):
    """The steps of one run."""

    def __init__(self) -> None:
        self._counts = collections.Counter[Hashable]()
        # The keys of these dicts are connections.
        self._transactions: dict[Hashable, list[WireEvent]] = {}
        self._latest: dict[Hashable, Step] = {}
        self._unanswered: dict[Hashable, list[Step]] = collections.defaultdict(list)

    def step_for(self, event: WireEvent) -> Step | None:
        """Return the step for the run's next message, or None if the message is no crash point."""
        if event.is_routine or event.kind == "leave" or event.label == "close":
            return None
        connection = event.origin[:2]
        step = Step(event)
        details: Hashable = _names(event)
        if event.kind == "command":
            if event.name in ("EXEC", "DISCARD"):
                step.queued = self._transactions.pop(connection, [])[1:]
                details = tuple(map(_names, step.queued))
            elif event.name == "MULTI" or connection in self._transactions:
                # Redis applies nothing before EXEC, so all of these crashes would leave the same state.
                self._transactions.setdefault(connection, []).append(event)
                return None
            elif event.name == "COMMIT" and connection in self._latest:
                details = _names(self._latest[connection].event)
            self._latest[connection] = step
            self._unanswered[connection].append(step)
        elif not event.sent and (request := self._take_request(event)):
            step.request = request
            details = (request.pattern, bool(EMPTY_REPLY.fullmatch(event.text)))
        step.pattern = (step.sort, details)
        self._counts.update([step.pattern, step.sort])
        step.position = self._counts[step.pattern]
        step.sort_position = self._counts[step.sort]
        return step

    def _take_request(self, event: WireEvent) -> Step | None:
        waiting = self._unanswered[event.origin[:2]]
        if not waiting or event.kind not in ("reply", "other"):
            return None
        # Only Redis names the command in its reply. With other servers, clients seldom pipeline.
        index = next((index for index, step in enumerate(waiting) if step.event.name == event.name), len(waiting) - 1)
        request = waiting[index]
        del waiting[: index + 1]
        return request


def moment_of(step: Step, steps: Sequence[Step], when: str) -> str:
    """Describe the crash at one of a run's steps, and number it if earlier ones read the same."""
    if when == "end":
        return "at the end of its work"
    arrival = step.arrival
    count = 1 + sum(earlier.arrival == arrival for earlier in steps[: steps.index(step)])
    if count == 1:
        return f"{when} {arrival}"
    suffix = "th" if count % 100 in (11, 12, 13) else {1: "st", 2: "nd", 3: "rd"}.get(count % 10, "th")
    return f"{when} {arrival} for the {count}{suffix} time"


def _names(event: WireEvent) -> tuple[str, ...]:
    """Return the words that say what a message is about, such as its command and its key."""
    if event.kind != "command":
        return tuple(map(_name, re.split(r' ["{\[(]', event.text)[0].split()[:2]))
    script = event.words[1:2] if event.name.startswith("EVAL") else ()
    return (*script, *map(_name, event.words))


def _name(word: str) -> str:
    if len(word) > MAX_NAME_LENGTH or not word.isprintable() or "\ufffd" in word or re.search(r'\{"|^\[', word):
        return "#"
    return re.sub(r"#[#.:]*", "#", TOKEN.sub(_masked_token, word))


def _masked_token(token: re.Match[str]) -> str:
    if not GENERATED.match(token[0]):
        return token[0]
    prefix = PREFIX.match(token[0])
    return f"{prefix[0] if prefix else ''}#"
