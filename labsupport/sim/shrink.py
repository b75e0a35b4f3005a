"""Shrink a failing run to the steps that matter, using delta debugging.

A failing random run may have a thousand events, of which ten are relevant. `labsupport.sim.delta_debugging` finds them
by removing steps for as long as the run still fails. Three details matter here:

- Steps are replayed without a scheduler (`labsupport.sim.steps`). A step that has become impossible, such as the
  delivery of a message that was never sent, is skipped, so any subset of steps is a valid candidate.
- Related steps are removed together first: the start of the run, all steps of one node, or all messages of one type.
- A candidate counts only if it violates the same property, so that the shrinker does not drift to another bug.

Unless the event budget runs out, no single step can be removed from the result. A shorter failing run may still exist.
"""

from __future__ import annotations

from collections.abc import Sequence

from labsupport.sim.core import Core
from labsupport.sim.delta_debugging import Shrinker
from labsupport.sim.steps import RunStep, Steps, steps_of

MOST_EVENTS = 100_000  # Shrinking one run stops after it has replayed about this many events in total.
# Shrinking first removes large chunks of steps, and then all steps of one type at a time. Its final pass starts with
# chunks of FINE steps, and halves their size down to single steps.
FINE = 16


class TraceMinimizer:
    """A tool that shrinks a failed run, by removing the steps that are not needed to cause its violation.

    Attributes:
        steps: The shortest known list of steps that causes the same violation.
        world: The world after those steps. It remains the original world if no replay reproduces the violation.
    """

    def __init__(self, failed: Core) -> None:
        self.failed, self.left = failed, MOST_EVENTS
        self.world, self.steps = failed, list[RunStep]()

    def fails(self, steps: Sequence[RunStep]) -> bool:
        """Replay `steps`, and return whether they cause the same violation as the original run. If they do, store them
        as the shortest failing run so far.
        """
        world, wanted = Steps.like(self.failed, self.failed.wanted).take(steps), self.failed.violation
        found = world.finish()
        self.left -= world.events + 5  # Creating a world costs about as much as five events.
        if found is None or wanted is None or found.name != wanted.name:
            world.discard()
            return False
        self.world, self.steps = world, steps_of(world.records, world.drawn)
        return True

    def shrink(self, steps: Sequence[RunStep]) -> None:
        """Shorten the failing run `steps` by removing large chunks first and then smaller ones. A removal is kept only
        if the run still fails. Stop when no step can be removed, or after replaying `MOST_EVENTS` events in total.
        """
        if not self.fails(steps):
            return
        shrinker = Shrinker(
            self.steps,
            reproduce=lambda candidate: self.steps if self.fails(candidate) else None,
            may_continue=lambda: self.left > 0,
        )
        size = FINE
        # First try only the last steps of the run, because the start of a long run is usually irrelevant.
        while size < len(shrinker.steps):
            shrinker.attempt(shrinker.steps[-size:])
            size = size * 3 // 2
        shrinker.remove_groups(lambda step: step.node)
        size = len(shrinker.steps) // 2
        while size >= FINE:
            shrinker.remove_chunks(size)
            size = min(size, len(shrinker.steps)) // 2
        shrinker.remove_groups(lambda step: (step.node, step.kind, _what(step)))
        shrinker.minimize(FINE)


def _what(step: RunStep) -> str:
    return step.detail[1] if step.kind in ("deliver", "timeout") else ""
