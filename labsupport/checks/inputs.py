"""Generate the counts, names and orders of a test case on real servers, and tell them in a failing verdict.

An answer can pass a fixed example by accident, for example because the example has one account or twenty IDs. A case
therefore takes such values from `Stage.inputs`, which derives them from the seed.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TypeVar

from labsupport.checks.run import Run
from labsupport.node.text import cut

T = TypeVar("T")

MAX_TOLD_CHARACTERS = 120


class Inputs:
    """The generator of one check's inputs. Each method's `name` is the name under which a verdict tells the result."""

    def __init__(self, run: Run) -> None:
        self._run = run

    def tell(self, name: str, value: T) -> T:
        """Show `value` in the verdict if the current test case fails, and return it. It replaces an earlier value."""
        text = ", ".join(map(str, value)) if isinstance(value, list | tuple) else str(value)
        self._run.scene.inputs[name] = cut(text, MAX_TOLD_CHARACTERS)
        return value

    def forget(self, name: str) -> None:
        """Stop showing a value that no longer applies."""
        self._run.scene.inputs.pop(name, None)

    def many(self, name: str, quick: int) -> int:
        """Return `quick`, the number that the statement gives for "many". This is the same as `tell`."""
        return self.tell(name, quick)

    def several(self, name: str, candidates: Sequence[T], quick: int = 2) -> list[T]:
        """Return distinct `candidates` in random order: two or three of them, but at least `quick`."""
        count = max(quick, min(self._run.random.randint(2, 3), len(candidates)))
        return self.tell(name, self._run.random.sample(candidates, count))

    def interleaved(self, name: str, *sequences: Iterable[T]) -> list[T]:
        """Merge sequences, such as the requests of several clients, at random. Each keeps its own order."""
        remaining = [list(sequence) for sequence in sequences]
        turns = [items for items in remaining for _ in items]
        self._run.random.shuffle(turns)
        return self.tell(name, [items.pop(0) for items in turns])
