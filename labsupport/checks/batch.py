"""Judge many independent simulated runs at once, so that they share each round trip to the child process.

Switching between the judge and the child costs several times more than handling one event. In a *batch*, each run is a
greenlet that pauses when it needs a node's response. The judge then sends one request per run, and the child responds
with one line, in which tabs separate the responses. Each run sees the same events as it would alone: the simulation
stays in the judge, and the child learns of an event only when it happens.

A batch establishes only that runs pass. From the first run that does not, the check continues with one run at a time,
so that neither a verdict nor a limit on time or memory depends on the other runs. The work on the later runs is then
wasted, so an unusually long run pauses until all earlier runs have passed. Otherwise, an endless flood of messages
would be simulated in all runs at once.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import itertools
import operator
from collections.abc import Callable, Generator, Iterable, Sequence
from typing import Any, TypeVar

from greenlet import getcurrent, greenlet

from labsupport.checks.answer import Answer
from labsupport.checks.node_judge import BaseSession, Session
from labsupport.observe.child import Tell
from labsupport.observe.child import node_protocol as protocol
from labsupport.observe.child.failures import Gone
from labsupport.observe.child.nodes import NodeServer, connect, side_effects_forbidden
from labsupport.sim import watchdog
from labsupport.sim.core import Core

WIDTH = 48  # At most this many runs are in memory at once.
TIMEOUT_S = 5.0  # If a round trip takes longer, the batch ends.
# After this many requests, a run pauses until all earlier runs have passed. The limit grows to `LEAD_FACTOR` times the
# requests of the longest run that has passed.
MIN_LEAD = 200
LEAD_FACTOR = 1.5

T = TypeVar("T")


class _Slot(BaseSession):
    """The session of one run in a batch. Its `number` selects a simulation in the child."""

    def __init__(self, number: int, play: Callable[[], Any]) -> None:
        super().__init__({})
        self.number = number
        self.request: tuple = ()
        self.request_count = 0
        self.result: Any = None
        self._scheduler = getcurrent()
        self.task = greenlet(functools.partial(self._play, play))

    def __exit__(self, *_: object) -> None:
        while self.task:
            self.task.throw()

    def ask(self, waiting_for: str, request: protocol.Request) -> list[protocol.Action]:
        self.request = protocol.encode(request)
        self.request_count += 1
        return self._scheduler.switch()

    def _play(self, play: Callable[[], Any]) -> None:
        try:
            self.result = play()
        except (KeyboardInterrupt, SystemExit):
            raise  # A signal arrives in whichever run is active, and would not arrive again.
        except BaseException:
            return  # The check repeats a run that has no result, and reports its exception then.


class Batch(Session):
    """A session whose child process hosts the nodes of many simulations."""

    _current: _Slot

    def __init__(self, answer: Answer) -> None:
        super().__init__(answer, serve_batch)
        self._answer = answer

    def enter(self, world: Core, name: str, seed_offset: int = 0) -> BaseSession:
        return self._current.enter(world, name, seed_offset)

    def results(self, plays: Iterable[Callable[[], T]]) -> Generator[T, None, None]:
        """Call the functions concurrently, and yield their results in order, up to the first that raises an exception.

        Each function simulates nodes of `kinds`, and returns something other than None.
        """
        waiting = (_Slot(number % WIDTH, play) for number, play in enumerate(plays))
        slots: collections.deque[_Slot] = collections.deque()
        lead: float = MIN_LEAD
        try:
            with watchdog.watching([]), contextlib.suppress(Gone):
                while True:
                    for self._current in itertools.islice(waiting, WIDTH - len(slots)):
                        slots.append(self._current)
                        self._current.task.switch()
                    if not slots:
                        return
                    while slots[0].task:
                        self._advance(slots, lead)
                    if slots[0].result is None:
                        break
                    lead = max(lead, LEAD_FACTOR * slots[0].request_count)
                    yield slots.popleft().result
            # The output and the errors of this child must not appear in the verdict on a single run.
            self._child.close()
            self._answer.children.remove(self._child)
        finally:
            for slot in slots:
                slot.__exit__()

    def _advance(self, slots: Sequence[_Slot], lead: float) -> None:
        """Make one round trip for the unfinished runs before the first failed one, except those past `lead`."""
        # The limit on one run's data applies to all runs together here, which also bounds the judge's memory.
        self._received_bytes = sum(map(operator.attrgetter("_received_bytes"), slots))
        active = []
        for slot in slots:
            if not slot.task and slot.result is None:
                break
            if slot.task and (slot.request_count <= lead or slot is slots[0]):
                active.append(slot)
        requests = [(slot.number, slot.request) for slot in active]
        responses = self._exchange(requests, _decode_responses, "your nodes", TIMEOUT_S)
        for self._current, (size, actions) in zip(active, responses, strict=False):
            self._current._received_bytes += size
            self._current.task.switch(actions)
        for slot in active[len(responses) :]:
            slot.__exit__()


def _decode_responses(line: str) -> list[tuple[int, list[protocol.Action]]]:
    return [(len(text), protocol.decode_actions(protocol.parse(text))) for text in line.split("\t", WIDTH - 1)]


def serve_batch(given: Any, tell: Tell, fd: int, names: list[str]) -> None:
    """In the child process, respond to each request of a round trip from the simulation that its number selects."""
    classes = {name: getattr(given, name) for name in names}
    send_and_receive = connect(fd)
    as_json = protocol.json_writer()
    exchange = getcurrent().switch  # A handler that waits in `ctx.save` must not block the other simulations.

    def serve(request: protocol.Request) -> None:
        server = NodeServer(classes, tell, exchange)
        while True:
            request = exchange(server.respond(request))

    tasks = [greenlet(serve) for _ in range(WIDTH)]
    responses = [as_json(protocol.encode(protocol.Ready(NodeServer(classes, tell, exchange).handlers)))]
    with side_effects_forbidden(), watchdog.watching(classes.values()):
        while requests := send_and_receive("\t".join(responses)):
            responses = []
            for number, request in requests:
                actions = tasks[number].switch(protocol.decode_request(request))
                responses.append(as_json(protocol.encode_actions(actions)))
                if actions and type(actions[-1]) is protocol.HandlerFailed:
                    break  # The later runs no longer matter, and each might take seconds to fail in an endless loop.
