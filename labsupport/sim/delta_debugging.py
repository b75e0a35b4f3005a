"""Shorten any failing list of steps, using delta debugging.

The shrinker removes a chunk of steps and keeps the result if it still fails. It then tries smaller chunks, down to
single steps (A. Zeller and R. Hildebrandt, *Simplifying and Isolating Failure-Inducing Input*, IEEE TSE 28, 2002).

The caller decides what a step is, and in which order to try the removals. Single events suit a safety property (see
`labsupport.sim.shrink`). They do not suit a failure to make progress, because removing a delivery causes that in any
system. For such a failure, a step must be a whole request, or a fault together with its repair.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Generic, TypeVar

Step = TypeVar("Step")


class Shrinker(Generic[Step]):
    """A search for a shorter list of steps that causes the same failure.

    Args:
        steps: A list of steps that fails. Every subsequence must be valid to run.
        reproduce: Runs a candidate. Returns None unless it fails in the same way, and otherwise the steps to continue
            with. Those can be fewer than the candidate's, such as only the steps before the failure.
        may_continue: Returns whether the budget allows another run.

    Attributes:
        steps: The shortest failing list so far.
    """

    def __init__(
        self,
        steps: Sequence[Step],
        reproduce: Callable[[list[Step]], Sequence[Step] | None],
        may_continue: Callable[[], bool],
    ) -> None:
        self.steps = list(steps)
        self._reproduce = reproduce
        self._may_continue = may_continue

    def attempt(self, candidate: list[Step]) -> bool:
        """Run a candidate if it is new and the budget allows it. Keep it if it fails, and return whether it did."""
        if candidate == self.steps or not self._may_continue():
            return False
        failing = self._reproduce(candidate)
        if failing is None:
            return False
        self.steps = list(failing)
        return True

    def remove_groups(self, key: Callable[[Step], str | tuple[str, ...]]) -> None:
        """Group the steps by `key`, and try removing each group in turn."""
        for group in sorted({key(step) for step in self.steps}):
            self.attempt([step for step in self.steps if key(step) != group])

    def remove_chunks(self, size: int) -> None:
        """Try removing each chunk of `size` consecutive steps, starting at the end."""
        end = len(self.steps)
        while end > 0 and self._may_continue():
            start = max(end - size, 0)
            self.attempt(self.steps[:start] + self.steps[end:])
            end = min(start, len(self.steps))

    def minimize(self, size: int) -> None:
        """Remove chunks of `size` steps and then ever smaller ones, until no single step can be removed.

        The result can be longer if the budget runs out first.
        """
        while size > 1:
            self.remove_chunks(size)
            size //= 2
        while True:
            length_before = len(self.steps)
            self.remove_chunks(1)
            if len(self.steps) == length_before:
                return
