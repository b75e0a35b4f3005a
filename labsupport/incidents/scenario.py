"""Define what a lesson's incident must describe: its programs, its server, its orders and its causes."""

from __future__ import annotations

import dataclasses
import enum
import random
from collections.abc import Mapping
from pathlib import Path
from typing import Any, ClassVar

from labsupport.errors import LabBug
from labsupport.incidents.backend import Order
from labsupport.services.lifecycle.base import Service

# A fault that recurs is triggered by the order at this step of every burst, so the verdict meets it again.
TRIGGER_STEP = 4
# With librdkafka's default partitioner, consecutive names go to partitions 0, 1 and 2 of three.
CUSTOMERS = ("ann", "ida", "bob", "eve", "val", "dan")
# Work must resume this soon after a fault. Common defaults fit, such as Kafka's session timeout of 45 s.
FAILOVER_S = 60.0
# Periodic work, such as a commit or a stock update, may follow the last order by this long.
SETTLE_S = 30.0


class Fault(enum.Enum):
    """A fault that a repaired system must survive. The value is its name for the learner."""

    CRASH = "a crash during work"
    CLIENT_CRASH = "a crash of the client"
    MACHINE_FAILURE = "a machine failure during work"
    LEADER_PAUSE = "a paused leader"
    HUNG_CALL = "a call that hangs"
    TEMPORARY_ERROR = "a temporary error in the backend"


@dataclasses.dataclass(frozen=True)
class Cause:
    """A fault that a seed can plant, with the account that the learner reads afterwards.

    Args:
        name: Its name among the scenario's `candidates`.
        story: What happened.
        evidence: The observations that distinguish it from the other candidates.
        repair: One way to repair it.
        report: The URL of a public report of the same fault.
    """

    name: str
    story: str
    evidence: tuple[str, ...]
    repair: str
    report: str


@dataclasses.dataclass(frozen=True)
class ProgramSpec:
    """One process of a system.

    Args:
        name: The name under which the learner restarts it and reads its log.
        file: Its file in programs/.
        ready: The text that it logs once it has started.
    """

    name: str
    file: str
    ready: str = "started"


class Scenario:
    """One lesson's system, with the cause and the harmless settings that a seed selects.

    The programs are mostly the same for every seed. They have several weaknesses, and the cause is the one that this
    run's data or the server's state exposes. Reading the code therefore yields suspects, and only evidence decides.

    Attributes:
        description: How the system works, for the runbook.
        requirements: What a repair must keep true, for the runbook. The lesson's `Invariant` and `faults` test it.
        tools: Example commands for a terminal, for the runbook. `{address}` stands for the server's host and port.
        other_files: The files in programs/ that are copied besides the programs.
        candidates: The description of each cause that the learner may name, including some that never occur.
        stall_s: How long a healthy system can go without completing an order, with a margin.
        faults: The faults that the verdict injects after the recovery, in order.
        client: The program that `Fault.CLIENT_CRASH` kills.
        loss_advice: What to change if a crash or a pause loses an order.
        stall_advice: What to change if work does not resume after it.
    """

    lesson: ClassVar[str]
    description: ClassVar[str]
    requirements: ClassVar[tuple[str, ...]]
    tools: ClassVar[str]
    programs: ClassVar[tuple[ProgramSpec, ...]]
    other_files: ClassVar[tuple[str, ...]] = ()
    candidates: ClassVar[Mapping[str, str]]
    causes: ClassVar[tuple[Cause, ...]]
    stall_s: ClassVar[float] = 4.0
    faults: ClassVar[tuple[Fault, ...]] = ()
    client: ClassVar[str]
    loss_advice: ClassVar[str] = ""
    stall_advice: ClassVar[str] = "Read the logs to find out what the programs were waiting for."

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.cause = self.causes[(seed - 1) % len(self.causes)]
        self.random = random.Random(f"{self.lesson}/{seed}")
        self.server: Any = self.new_server()

    def new_server(self) -> Service | None:
        """Return the system's server, not yet started, or None if it consists only of programs."""
        return None

    def set_up(self, folder: Path, state: Path, ports: Mapping[str, int]) -> None:
        """Write settings.py and plant the cause. The server is running, and the programs have not started.

        Args:
            folder: The directory with the programs, whose files the learner then receives.
            state: The backend's directory.
            ports: A free port for each program.
        """
        raise NotImplementedError

    def variables(self) -> dict[str, str]:
        """Return the programs' additional environment variables."""
        return {}

    def order(self, number: int, step: int | None) -> Order:
        """Return the order with this number. `step` is its position in a burst, or None between bursts."""
        customer = CUSTOMERS[number % len(CUSTOMERS)]
        return {"id": f"order-{1001 + number}", "customer": customer, "items": 1 + number % 4, "source": "web"}

    def large_order_items(self) -> int:
        """Return the size of the large order that triggers the cause, or 0 if the cause has none."""
        items = self.order(0, TRIGGER_STEP)["items"]
        return items if items > self.order(0, None)["items"] else 0

    def submit(self, order: Order, number: int, step: int | None) -> None:
        """Hand an order to the server, or raise an exception. Programs can also fetch orders from the backend."""

    def disconnect(self) -> None:
        """Close the connection that `submit` uses. The same thread calls both."""

    def dead_letters(self) -> int:
        """Return how many messages have been set aside on the server, or raise `OSError` if it does not respond."""
        return 0

    def objection(self) -> str:
        """Return what is still stuck on the server although no order is waiting, or "". It must not name the cause."""
        return ""

    def tear_down(self) -> None:
        """Release whatever `set_up` has opened."""


def write_address(folder: Path, name: str, value: str | list[str]) -> None:
    """Write addresses.py. All other sources must be equal at every start of a seed, so that edits remain valid."""
    header = '"""Every start of the incident chooses new ports, and replaces this file."""'
    (folder / "addresses.py").write_text(f"{header}\n\n{name} = {value!r}\n", "utf-8")


def plant(path: Path, old: str, new: str) -> None:
    """Replace a passage in one of the learner's files before the programs start."""
    text = path.read_text("utf-8")
    if text.count(old) != 1:
        raise LabBug(f"{path.name} does not contain {old!r} exactly once.")
    path.write_text(text.replace(old, new), "utf-8")
