"""Define the base class of workloads, and the settings, steps and key pools that all workloads share."""

from __future__ import annotations

import dataclasses
import random
from collections.abc import Awaitable, Callable, Iterator, Mapping
from typing import Any, ClassVar

from labsupport.checkers.finding import Finding
from labsupport.node.history import Ending, History
from labsupport.node.messages import RequestFailed
from labsupport.workloads.replies import Fields, MalformedReply, check_reply

MALFORMED = "malformed reply"
KEY_WEIGHT_RATIO = 0.5  # Each key of a pool is chosen half as often as the previous one, which creates contention.

# An `Ask` sends the body of a request to the client's node, and returns the body of the reply.
Ask = Callable[[dict[str, Any]], Awaitable[dict[str, Any]]]


@dataclasses.dataclass(frozen=True)
class Setting:
    """The parameters of one run of a workload.

    Args:
        nodes: The names of all nodes.
        concurrency: The number of concurrent clients.
        seed: The seed from which the steps are generated.
        topology: The layout of neighbors in the broadcast workload. See `topologies.TOPOLOGIES`.
        key_count: The number of keys that the transaction and kafka workloads use at a time.
        max_txn_length: The maximum number of operations in a transaction.
        max_writes_per_key: The number of writes after which a key is replaced by a new one.
        consistency_models: The models that transactions must satisfy. See `labsupport.checkers.transactions.FORBIDDEN`.
        latency_ms: The mean message delay, from which the lin-kv workload computes its timeout.
    """

    nodes: tuple[str, ...] = ("n1", "n2", "n3", "n4", "n5")
    concurrency: int = 5
    seed: int = 0
    topology: str = "grid"
    key_count: int = 10
    max_txn_length: int = 4
    max_writes_per_key: int = 16
    consistency_models: tuple[str, ...] = ("strict-serializable",)
    latency_ms: float = 0.0


@dataclasses.dataclass(frozen=True)
class Step:
    """An operation that a client is about to invoke. The fields have the same meaning as in `Operation`."""

    kind: str
    key: Any = None
    value: Any = None


@dataclasses.dataclass(frozen=True)
class Attempt:
    """The outcome of one step.

    Args:
        ending: Whether the step took effect.
        result: The result of a successful step.
        error: The category of the error, such as `MALFORMED`, or "" if the step succeeded.
        why: The details of the error.
    """

    ending: Ending
    result: Any = None
    error: str = ""
    why: str = ""


class Seat:
    """The state of one client: the node to which it sends all requests, and what it remembers between steps.

    After a step with an unknown ending, `memory` is cleared, as if a new client had taken the old one's place.
    """

    def __init__(self, node: str) -> None:
        self.node = node
        self.memory: dict[str, Any] = {}


class Workload:
    """The base class of workloads. A subclass defines the clients' requests and checks their history.

    Args:
        setting: The parameters of the run.

    Attributes:
        name: The workload's name in Maelstrom.
        idempotent: The kinds of step that do not change the nodes' state, so that any error can count as FAILED.
        maps_errors: Whether an error can count as FAILED at all. If not, every error makes the ending UNKNOWN.
        ends_with_reads: Whether the clients perform `final_steps` after the faults have stopped.
        final_pause_s: The pause between two final steps of a client.
        final_limit_s: The time limit for the final steps, or 0 for no limit.
        timeout_s: How long a client waits for a reply.
        replies: Maps each type of request to the fields of its reply.
    """

    name = ""
    idempotent: frozenset[str] = frozenset({"read"})
    maps_errors = True
    ends_with_reads = False
    final_pause_s = 0.0
    final_limit_s = 0.0
    timeout_s = 5.0
    replies: ClassVar[Mapping[str, Fields]] = {}

    def __init__(self, setting: Setting) -> None:
        self.setting = setting
        self.random = random.Random(f"{setting.seed} {self.name}")
        self._keys = Keys(self.random, setting.key_count, setting.max_writes_per_key)

    def greeting(self, node: str) -> Step | None:
        """Return the setup step to send to `node` before the run, or None. It is not recorded in the history."""
        return None

    def step(self, seat: Seat) -> Step:
        """Generate the next step of the client in `seat`."""
        raise NotImplementedError

    async def talk(self, step: Step, seat: Seat, ask: Ask) -> Any:
        """Send the requests that make up `step` through `ask`, and return the step's result."""
        raise NotImplementedError

    async def attempt(self, step: Step, seat: Seat, ask: Ask) -> Attempt:
        """Perform a step, validate the replies, and return the outcome.

        A definite error makes the ending FAILED. A timeout, a malformed reply or an indefinite error makes it UNKNOWN.
        See `idempotent` and `maps_errors` for the exceptions.

        Args:
            step: The step to perform.
            seat: The client's state.
            ask: Sends a request and returns the reply. It may raise `TimeoutError` or `RequestFailed`.
        """

        async def ask_and_validate(request: dict[str, Any]) -> dict[str, Any]:
            reply = await ask(request)
            check_reply(request, reply, self.replies, seat.node)
            return reply

        had_no_effect = step.kind in self.idempotent
        try:
            return Attempt(Ending.OK, await self.talk(step, seat, ask_and_validate))
        except MalformedReply as malformed:
            error = MALFORMED
            details = str(malformed)
        except TimeoutError as timeout:
            error = "no answer in time"
            details = str(timeout)
        except RequestFailed as failure:
            error = f"{failure.name} (code {failure.code})"
            details = failure.text
            had_no_effect = had_no_effect or failure.definite
        ending = Ending.FAILED if self.maps_errors and had_no_effect else Ending.UNKNOWN
        return Attempt(ending, error=error, why=details)

    def heard(self, step: Step, attempt: Attempt) -> None:
        """Take note of a step's outcome. Override this if later steps depend on earlier results."""

    def final_steps(self, seat: Seat) -> Iterator[Step]:
        """Yield the steps that the client in `seat` performs after the nodes have had time to recover."""
        return iter(())

    def check(self, history: History, final_from: float | None = None) -> Finding:
        """Check the history against the property that this workload requires.

        Args:
            history: The operations of all clients.
            final_from: The time at which the final steps began, on the history's clock, or None if there were none.
        """
        raise NotImplementedError


class Keys:
    """A pool of active keys. The values written to each key are 1, 2, 3 and so on, so that none is written twice.

    Args:
        stream: The random number generator.
        count: The number of keys that are active at a time.
        most_writes: The number of writes after which a key is replaced by a new one.

    >>> keys = Keys(random.Random(1), count=2, most_writes=2)
    >>> [keys.write() for _ in range(5)]
    [(0, 1), (1, 1), (1, 2), (0, 2), (3, 1)]
    """

    def __init__(self, stream: random.Random, count: int, most_writes: int) -> None:
        self._random = stream
        self._max_writes = most_writes
        self._keys = list(range(count))
        self._weights = [KEY_WEIGHT_RATIO**rank for rank in range(count)]
        self._write_counts = dict.fromkeys(self._keys, 0)
        self._next_key = count

    def any(self) -> int:
        """Return a random active key."""
        return self._random.choices(self._keys, self._weights)[0]

    def write(self) -> tuple[int, int]:
        """Return a random active key and a value that has not been written to it yet."""
        key = self.any()
        self._write_counts[key] += 1
        value = self._write_counts[key]
        if value >= self._max_writes:
            del self._write_counts[key]
            self._keys[self._keys.index(key)] = self._next_key
            self._write_counts[self._next_key] = 0
            self._next_key += 1
        return key, value
