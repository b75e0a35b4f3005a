"""Collect the sources from which the record of a test case can be assembled later."""

from __future__ import annotations

import dataclasses
import math
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from labsupport.node.case_record import CaseEvent
    from labsupport.observe.child import Child
    from labsupport.observe.child.failures import EndedProcess
    from labsupport.observe.child.reports import Frame
    from labsupport.observe.wiretap import WireEvent, Wiretap

# This names the event that a verdict is about. See the argument `at` of `Stage.must`.
Proof: TypeAlias = "WireEvent | EndedProcess | str | tuple[str, ...] | None"


class Wait(NamedTuple):
    """A period in which the check waited for a process, on the monotonic clock.

    Attributes:
        frames: The learner's stack at the end, if the code was computing.
        awaited: The check's words for the wait, such as "`move` to return", if it was waiting for a function to return.
        overdue: The learner's stack from the function that should have returned, if there is one.
    """

    actor: Child
    began_at: float
    ended_at: float
    was_computing: bool
    frames: tuple[Frame, ...] = ()
    awaited: str = ""
    overdue: tuple[Frame, ...] = ()


@dataclasses.dataclass
class Scene:
    """The processes and wiretaps of test cases that run one after another.

    Attributes:
        children: The processes, if they are not all of the answer's.
        cases: The title of each case so far, with the time at which it began. The first includes the preparations.
        ended_at: The time at which the last case was decided. What happens later is only the clean-up.
        about: Messages that mention one of these strings are those that the check was examining.
        proof: The event that the verdict is about, if the check has named one.
        expects_exceptions: Whether the last case demands exceptions. Only a mistake that the verdict cites is blamed.
        inputs: The inputs that were generated for the last case, by name.
        ended_earlier: The processes that had already ended when the last case began.
        expired_wait: The last wait, if it timed out and the check has not gone on to another step.
        is_distraction: Returns whether to leave out a step of the learner's code, in a check with many busy processes.
    """

    children: list[Child] | None = None
    wires: list[Wiretap] = dataclasses.field(default_factory=list)
    cases: list[tuple[str, float]] = dataclasses.field(default_factory=list)
    ended_at: float = math.inf
    about: tuple[str, ...] = ()
    proof: Proof = None
    expects_exceptions: bool = False
    inputs: dict[str, str] = dataclasses.field(default_factory=dict)
    ended_earlier: list[Child] = dataclasses.field(default_factory=list)
    expired_wait: Wait | None = None
    is_distraction: Callable[[CaseEvent], bool] = lambda event: False

    def begin(self, title: str) -> None:
        """Note that a test case begins now."""
        if self.cases:
            self.ended_earlier = [child for child in self.children or () if not child.running]
        self.cases.append((title, time.monotonic() if self.cases else -math.inf))
        self.ended_at = math.inf
        self.proof = None
        self.expects_exceptions = False
        self.inputs = {}
        self.expired_wait = None

    def describe_inputs(self) -> list[str]:
        """Return the line of evidence that tells the last case's generated inputs, if it has any."""
        described = "; ".join(f"{name}: {value}" for name, value in self.inputs.items())
        return [f"check: used these inputs in this run ({described})"] if described else []

    def end(self) -> None:
        """Note that the current test case has been decided, unless that has been noted already."""
        self.ended_at = min(self.ended_at, time.monotonic())
