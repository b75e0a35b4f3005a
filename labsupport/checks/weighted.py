"""Spend a simulated check's repeated runs on its random cases, and confirm a time limit that such a run has missed."""

from __future__ import annotations

import math
import random
from collections.abc import Callable
from typing import ClassVar

from labsupport.checks.run import Decided, Run, all_cases
from labsupport.checks.trial import SEEDS, ReplayEnded, Trial

EXTENDED_LIMIT_FACTOR = 4
# A late but otherwise correct run fails the answer only if at least CONFIRMING_FAILURES of these further runs fail.
CONFIRMING_RUNS = 10
CONFIRMING_FAILURES = 2


def weight(multiple: int) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Give a test case a multiple of the usual number of runs, such as 20 for a search with short runs."""

    def mark(method: Callable[..., None]) -> Callable[..., None]:
        method.weight = multiple  # type: ignore[attr-defined]
        return method

    return mark


def opening(method: Callable[..., None]) -> Callable[..., None]:
    """Mark a check's first test case as one that passes while the later parts of the answer are still stubs."""
    method.is_opening = True  # type: ignore[attr-defined]
    return method


def _is_opening(check: type[Trial], title: str) -> bool:
    return hasattr(getattr(check, all_cases(check)[title]), "is_opening")


class WeightedTrial(Trial):
    """A trial that repeats only the methods named ``random_…`` and those with a `weight`.

    A fixed script gains nothing from more seeds.

    Attributes:
        confirms_limits: Whether a time limit that a repeated case misses has to be confirmed. See `play_case`.
        limit_factor: The factor by which such a check must extend its time limits in this run.
    """

    confirms_limits: ClassVar[bool] = False
    limit_factor = 1

    @classmethod
    def runs_of(cls, title: str, times: int) -> int:
        return 0 if _is_opening(cls, title) else cls._weight_of(title) * times or 1

    @classmethod
    def _seeds(cls, run: Run, times: int, generator: random.Random) -> dict[str, list[int]]:
        # The opening case runs once with a fixed seed, so that it does not shift the seeds of the other cases.
        seeds = super()._seeds(run, times, generator)
        return {title: [0] if _is_opening(cls, title) else seeds[title] for title in seeds}

    def sample_rank(self, seed: int) -> float:
        """Avoid the opening case, which runs too little of an answer to reveal state that its nodes share."""
        return math.inf if _is_opening(type(self), self.title) else super().sample_rank(seed)

    @classmethod
    def _weight_of(cls, title: str) -> int:
        """Return a case's multiple of the usual number of runs, or 0 if it is not repeated."""
        return getattr(getattr(cls, all_cases(cls)[title]), "weight", 0 if cls.is_directed(title) else 1)

    def play_case(self) -> None:
        """Run the case, and excuse a time limit that was missed by bad luck, such as a series of colliding retries.

        The failure stands if the same run also fails with extended limits, or if further seeds fail too.
        """
        try:
            self.play_once()
        except (Decided, ReplayEnded):
            if not (self.confirms_limits and self._weight_of(self.title) and self.has_missed_limit):
                raise
            extended = self._passing_run(self.seed, EXTENDED_LIMIT_FACTOR)
            if extended is None or self._fails_often():
                raise
            self.world = extended.world

    def play_once(self) -> None:
        """Run the case, and reject the answer at any failure."""
        super().play_case()

    def _fails_often(self) -> bool:
        seeds = random.Random(f"confirm/{self.seed}").sample(range(SEEDS), CONFIRMING_RUNS)
        return sum(self._passing_run(seed, 1) is None for seed in seeds) >= CONFIRMING_FAILURES

    def _passing_run(self, seed: int, limit_factor: int) -> WeightedTrial | None:
        trial = type(self)(self.kinds, self.title, seed)
        trial.limit_factor = limit_factor
        trial.explains = False
        try:
            trial.play_once()
        except ReplayEnded:
            return None
        return trial
