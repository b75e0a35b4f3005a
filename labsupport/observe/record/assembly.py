"""Merge the wiretap's messages and the child processes' activity into the record of one test case."""

from __future__ import annotations

import bisect
import dataclasses
import itertools
import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from labsupport.node.case_record import ACTIONS, CaseEvent, CaseRecord, EventKind, Nature, Place, Raised, Timeout
from labsupport.node.text import masked
from labsupport.observe.child import Child
from labsupport.observe.child.failures import is_named_in
from labsupport.observe.record import folding
from labsupport.observe.record.activity import CLEAN_EXIT, SIGNALS, Activity, Write, place_of
from labsupport.observe.record.calls import calls_of
from labsupport.observe.record.opening import choose_opening, ending_of, is_cited, last_mention, start_of_timeout
from labsupport.observe.record.scene import Proof, Scene, Wait
from labsupport.observe.wiretap import WireEvent

MAX_EVENTS = 2_000
MAX_SETUP_EVENTS = 200
MAX_EARLIER_MISTAKES = 2
RECENT_S = 1.0  # Code that has sent a message this shortly before a timeout was still sending.
# The clients of these servers write in the calling thread. A write from elsewhere is a framework's, such as Celery's.
SENT_BY_CALLER = ("RabbitMQ",)
END_OF_SETUP = "check: begins a later test case; the steps above are the setup from an earlier one"
START_OF_LAST_CASE = "check: begins this test case, which examines what your code did above"


class _Found(NamedTuple):
    """An event, with the process that it belongs to and the wiretap's event that it shows, as far as there are any."""

    event: CaseEvent
    owner: Activity | None
    message: WireEvent | None = None


class _Period(NamedTuple):
    """The test cases that a record shows: when the first began, the processes that ran, and the events in order."""

    began_at: float
    activities: dict[Child, Activity]
    found: list[_Found]


def assemble(
    scene: Scene,
    children: Sequence[Child],
    findings: Sequence[str],
    got: str,
    has_setup: bool = False,
    is_diagnosed: bool = False,
) -> CaseRecord | None:
    """Return the record of the scene's last test case, or None if nothing has happened.

    The record may begin with an earlier case; see `_period_to_show`.

    Args:
        findings, got: The check's own evidence, and what the verdict says that the code did.
        has_setup: Whether to add `CaseRecord.setup`. Graded feedback leaves it out.
        is_diagnosed: Whether the verdict names a misconception.
    """
    cases = scene.cases or [("", -math.inf)]
    title, last_began_at = cases[-1]
    began_at, activities, found = _period_to_show(scene, children, starts=[at for _, at in cases])
    setup = _setup(scene, activities, found, began_at) if has_setup else []
    found = _with_separate_lives(setup, found)
    if not found:
        return None
    events = [entry.event for entry in found]

    escaped: Raised | None = None
    earlier_mistakes: list[CaseEvent] = []
    if not scene.expects_exceptions:  # A case that demands exceptions blames only one that the verdict cites.
        escaped = _final_escape(_since_last_launch(found, activities))
        earlier_mistakes = _earlier_mistakes(list(activities.values()), began_at)
    timeout = _timeout(scene, activities, found)
    proof = _proof_in(found, setup, scene.proof, activities)
    proof = _traced_back(proof, scene, earlier_mistakes, got, is_diagnosed)
    opening = choose_opening(events, proof, got, scene.expects_exceptions)

    setup_events = _shortened_setup(setup, opening.event, began_at)
    first_at = (setup_events or events)[0].at_s
    if events[0].at_s < last_began_at:  # The reader must see where the earlier cases end.
        note = CaseEvent(at_s=last_began_at, kind=EventKind.NOTE, process="", text=START_OF_LAST_CASE)
        bisect.insort(events, note, key=lambda event: event.at_s)
    events = _shortened([*earlier_mistakes, *events], opening.event, MAX_EVENTS)
    _count_times_from(first_at, [*setup_events, *events])
    return CaseRecord(
        title=title,
        events=tuple(events),
        opening=opening.event,
        is_named=opening.is_named,
        findings=tuple(map(masked, findings)),
        setup=tuple(setup_events),
        escaped=escaped,
        timeout=timeout,
        is_proven=opening.is_proven,
    )


def _period_to_show(scene: Scene, children: Sequence[Child], starts: Sequence[float]) -> _Period:
    """Return the last test case, together with the earlier ones that explain it. `starts` says when each case began.

    A case in which the learner's code does nothing only examines what it did before. Its record therefore begins with
    the latest case in which the code was active. It also goes back to the event that the verdict names.
    """
    named_at = scene.proof.at if isinstance(scene.proof, WireEvent) else math.inf
    known: dict[Child, Activity] = {}  # Each tape is read once, and only if the period reaches its process.
    for began_at in reversed(starts):
        for child in children:
            if child.tape and child not in known and not child.tape.has_ended_before(began_at):
                known[child] = Activity(child.name, child.tape)
        activities = {child: known[child] for child in children if child in known}
        found = _between(scene, activities, began_at, scene.ended_at)
        if any(_is_work(entry.event) for entry in found) and named_at >= began_at:
            break
    return _Period(began_at=began_at, activities=activities, found=found)


def _traced_back(
    proof: CaseEvent | None, scene: Scene, earlier_mistakes: Sequence[CaseEvent], got: str, is_diagnosed: bool
) -> CaseEvent | None:
    """Return the event to mark: the `proof`, unless a timeout or a crash goes back to an earlier case's exception."""
    if scene.expired_wait and not is_diagnosed:
        return start_of_timeout(proof, earlier_mistakes, scene.expired_wait.actor.name)
    if isinstance(scene.proof, Child) and scene.proof.failure:  # It may have raised just before this case began.
        for mistake in reversed(earlier_mistakes):
            if is_cited(mistake, got):
                return mistake
    return proof


def _count_times_from(first_at: float, events: Sequence[CaseEvent]) -> None:
    """Change the events' times on the monotonic clock into seconds since `first_at`, as a record has them."""
    for event in events:
        event.at_s = max(0.0, event.at_s - first_at)
        if event.ended_s is not None:
            event.ended_s -= first_at


def _since_last_launch(found: Sequence[_Found], children: Iterable[Child]) -> list[_Found]:
    """Return the events after the last start of a process. The case went on until then, so nothing earlier ended it."""
    launched_at = max((child.began for child in children), default=-math.inf)
    return [entry for entry in found if entry.event.at_s > launched_at]


def _final_escape(found: Sequence[_Found]) -> Raised | None:
    """Return the last library's exception that left the learner's code, unless its process has returned since."""
    has_returned: set[Activity | None] = set()
    for event, owner, _ in reversed(found):
        if event.kind is EventKind.RETURN:
            has_returned.add(owner)
        elif event.is_escape(Nature.FAULT) and owner not in has_returned:
            return event.raised
    return None


def _timeout(scene: Scene, activities: Mapping[Child, Activity], found: Sequence[_Found]) -> Timeout | None:
    """Return the last wait if it expired while a function should have returned, or while the code was still working.

    Working code computes, sends messages or is in a `sleep`. Other code is idle, and lacked no time.
    """
    wait = scene.expired_wait
    if wait is None:
        return None
    waited_s = wait.ended_at - wait.began_at
    activity = activities.get(wait.actor)
    sending = _sending_line(found, activity, wait)
    if wait.overdue:
        # A loop of requests also uses the processor, but the requests are the better clue.
        is_computing = wait.was_computing and not sending
        return Timeout(waited_s, place_of(wait.overdue[-1]), is_computing, bool(sending), wait.overdue[0].function)
    line = activity.line_at(wait.ended_at) if activity else None
    place = line.place if line else None
    if place and is_named_in(wait.awaited, place.function.name):  # A suspended coroutine is on no thread's stack.
        return Timeout(waited_s, place, wait.was_computing, bool(sending), place.function.name)
    if sending:
        return Timeout(waited_s, sending, is_sending=True)
    if wait.frames:
        return Timeout(waited_s, place_of(wait.frames[-1]), is_computing=True)
    was_working = wait.was_computing or (place and "sleep(" in place.code)
    return Timeout(waited_s, place) if was_working else None


def _sending_line(found: Sequence[_Found], activity: Activity | None, wait: Wait) -> Place | None:
    """Return the line that kept sending messages until a wait expired. Heartbeats and polls do not count."""
    sent = [event for event, owner, _ in found if owner is activity and event.kind is EventKind.SEND]
    requests = [event for event in sent if event.is_written_there and not event.is_routine]
    during_wait = [event for event in requests if wait.began_at < event.at_s <= wait.ended_at]
    if not during_wait or during_wait[-1].at_s < wait.ended_at - RECENT_S:
        return None
    place = during_wait[-1].place
    # A line that has sent only one request may just be blocked in it.
    lines = [event.place.line for event in during_wait if event.place]
    return place if place and lines.count(place.line) > 1 else None


def _proof_in(
    found: Sequence[_Found], setup: Sequence[_Found], proof: Proof, activities: Mapping[Child, Activity]
) -> CaseEvent | None:
    if isinstance(proof, WireEvent):
        return next((one.event for one in found if one.message and one.message.at == proof.at), None)
    if isinstance(proof, str | tuple):
        return last_mention([one.event for one in (*setup, *found)], [proof] if isinstance(proof, str) else proof)
    named = [activity for child, activity in activities.items() if child is proof]
    return ending_of([one.event for one in found if one.owner in named])


def _shortened(events: Sequence[CaseEvent], opening: CaseEvent, limit: int) -> list[CaseEvent]:
    center = opening if opening in events else events[0]
    return folding.shortened(folding.folded(events, center), center, limit)


def _is_work(event: CaseEvent) -> bool:
    return event.kind not in (*ACTIONS, EventKind.FOLD) and not event.is_routine


def _between(scene: Scene, activities: Mapping[Child, Activity], began_at: float, ended_at: float) -> list[_Found]:
    """Return the events of a period, in order."""
    own = [_Found(event, one) for one in activities.values() for event in one.events]
    found = [one for one in own if began_at <= one.event.at_s <= ended_at and not scene.is_distraction(one.event)]
    found += _messages(scene, activities, began_at, ended_at)
    for event, owner, _ in found:
        if owner and not event.place:
            event.last_line = owner.last_line_at(event.at_s)
    return sorted(found, key=lambda one: one.event.at_s)


def _setup(
    scene: Scene, activities: Mapping[Child, Activity], found: Sequence[_Found], began_at: float
) -> list[_Found]:
    """Return what each surviving process did in the test case that started it, before it received its first job."""
    working = {owner for event, owner, _ in found if _is_work(event) and event.kind is not EventKind.EXIT}
    ending = {owner for event, owner, _ in found if event.kind in (EventKind.EXIT, EventKind.KILL)}
    setup: list[_Found] = []
    for activity in activities.values():
        is_from_earlier_case = any(at <= activity.began_at < began_at for _, at in scene.cases)
        if is_from_earlier_case and (activity in working or activity not in ending):
            ended_at = next(at for _, at in scene.cases if at > activity.began_at)
            own = (one for one in _between(scene, activities, activity.began_at, ended_at) if one.owner is activity)
            setup += itertools.takewhile(lambda one: not one.message or one.message.kind != "deliver", own)
    return sorted(setup, key=lambda one: one.event.at_s)


def _shortened_setup(setup: Sequence[_Found], opening: CaseEvent, began_at: float) -> list[CaseEvent]:
    if not setup:
        return []
    events = _shortened([one.event for one in setup], opening, MAX_SETUP_EVENTS)
    return [*events, CaseEvent(began_at, EventKind.NOTE, "", END_OF_SETUP)]


def _with_separate_lives(setup: Sequence[_Found], found: Sequence[_Found]) -> list[_Found]:
    """Return `found`, after renaming each process that is still active when another one starts under its name.

    A process that only has to exit by then keeps its name, and its exit is left out.
    """
    lives: dict[Activity, list[CaseEvent]] = {}
    for event, owner, _ in (*setup, *found):
        if owner and event.process == owner.name:
            lives.setdefault(owner, []).append(event)
    omitted: set[CaseEvent] = set()
    for life, events in lives.items():
        starts = [other.began_at for other in lives if other.name == life.name]
        replaced_at = min((at for at in starts if at > life.began_at), default=math.inf)
        late = [event for event in events if event.at_s > replaced_at]
        if all(event.is_routine or event.text == CLEAN_EXIT for event in late):
            omitted.update(late)
            continue
        name = f"{life.name} #{sorted(starts).index(life.began_at) + 1}"
        for event in events:
            event.process = name
            if event.kind in SIGNALS:
                event.text = event.text.replace(SIGNALS[event.kind].format(life.name), SIGNALS[event.kind].format(name))
    return [one for one in found if one.event not in omitted]


def _earlier_mistakes(activities: Sequence[Activity], began_at: float) -> list[CaseEvent]:
    """Return the last exceptions of earlier test cases that may have left a running process unable to do its work."""
    mistakes = {
        event.text: dataclasses.replace(
            event, at_s=began_at, text=f"{event.text} (in an earlier test case)", during=None, is_earlier=True
        )
        for activity in activities
        for event in activity.events
        if event.at_s < began_at and event.is_escape(Nature.MISTAKE)
    }
    return list(mistakes.values())[-MAX_EARLIER_MISTAKES:]


def _messages(scene: Scene, activities: Mapping[Child, Activity], began_at: float, ended_at: float) -> Iterator[_Found]:
    """Yield each message, call and note of a period."""
    writes = {ports: (one, found) for one in activities.values() for ports, found in one.writes.items()}
    shown: dict[float, _Found] = {}
    for message in itertools.chain(*(wire.shown for wire in scene.wires), *map(calls_of, activities)):
        if message.is_own or not began_at <= message.at <= ended_at:
            continue
        started = [one for one in activities.values() if one.name == message.who and one.began_at <= message.at]
        sender, found = writes.get(message.origin[:2], (started[-1] if started else None, []))
        if message.kind == "note":
            note = CaseEvent(message.at, EventKind.NOTE, "", masked(message.text))
            if message.subject and message.subject.at in shown:
                note.subject, sender, _ = shown[message.subject.at]
            yield _Found(note, sender, message)
            continue
        event = _event(message, scene)
        write = _write_with(found, message.origin[2]) if message.sent else None
        if write and began_at <= write.at <= message.at:
            event.at_s = write.at
        # nats-py writes these from a task of its own, so the only line on that stack is the one that runs the loop.
        is_written_by_loop = message.peer == "NATS" and message.kind != "other"
        if write and write.place and not is_written_by_loop:
            event.place = write.place
            event.during = write.during
            event.is_written_there = True
        elif sender and not (write and message.peer in SENT_BY_CALLER) and (line := sender.line_at(event.at_s)):
            event.place = line.place
            event.during = line
            event.is_written_there = message.kind == "command" and not any(message.origin)  # This is a function call.
        shown[message.at] = _Found(event, sender, message)
        yield shown[message.at]


def _event(message: WireEvent, scene: Scene) -> CaseEvent:
    if message.kind == "local":
        return CaseEvent(message.at, EventKind.LOCAL, message.who, masked(message.text), label=message.label)
    about = scene.about
    ended_at = message.passage.ended_at
    is_in_flight = ended_at is not None and ended_at > scene.ended_at  # The clean-up releases all held messages.
    return CaseEvent(
        message.at,
        EventKind.SEND if message.sent else EventKind.RECEIVE,
        message.who,
        masked(message.text),
        peer=message.peer,
        label=message.label,
        is_routine=message.is_routine,
        is_relevant=message.concerns(about) or any(text in message.text for text in about),
        request=() if message.sent else message.words,
        ended_s=math.inf if is_in_flight else ended_at,
        is_lost=message.passage.is_lost and not is_in_flight,
    )


def _write_with(writes: Sequence[Write], offset: int) -> Write | None:
    """Return the write that sent the byte at `offset` of a connection, if it was recorded."""
    index = bisect.bisect_right(writes, offset, key=lambda write: write.start)
    return writes[index - 1] if index and offset < writes[index - 1].end else None
