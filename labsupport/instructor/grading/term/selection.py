"""Resolve the arguments of ``--accept``, ``--reconfirm`` and ``--remove``, which name learners and assignments."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake.names import Match
from labsupport.instructor.grading.intake.submissions import Owner, index_of
from labsupport.submissions.file_names import printable

ALL = "all"


class Selection:
    """A set of marks, each named as "all", "ASSIGNMENT", "LEARNER" or "LEARNER:ASSIGNMENT".

    Args:
        is_all: Whether term.toml selects every mark, including those that `asked` does not name.

    Raises:
        LearnerError: A name fits no learner, or several.
    """

    def __init__(
        self,
        option: str,
        asked: Sequence[str],
        owners: Iterable[Owner],
        assignments: Collection[str],
        is_all: bool = False,
    ) -> None:
        self._is_all = is_all
        self._pairs: set[tuple[str, str]] = set()
        index = index_of(owners if asked else ())
        for text in asked:
            learner, _, assignment = text.rpartition(":")
            if assignment not in (*assignments, ALL):
                learner = text
                assignment = ALL
            _, found = index.find(printable(learner), Match.WORD_ORDER)
            if not text or (learner and len(found) != 1):
                raise LearnerError(
                    f"{option} {text} fits {'several learners' if found else 'nothing in these results'}.",
                    do="name a learner, an assignment, or both as LEARNER:ASSIGNMENT; submissions.csv lists them",
                )
            self._pairs.add((found[0].name if learner else "", assignment))

    def includes(self, learner: str, assignment: str) -> bool:
        """Return whether one learner's mark for one assignment is selected."""
        return self._is_all or self.names(learner, assignment)

    def names_only(self, learner: str, assignment: str) -> bool:
        """Return whether the option selects that mark as LEARNER:ASSIGNMENT."""
        return (learner, assignment) in self._pairs

    def names_learner(self, learner: str, assignment: str) -> bool:
        """Return whether the option selects that mark by the learner's name, and not along with everybody's."""
        return not self._pairs.isdisjoint([(learner, assignment), (learner, ALL)])

    def names(self, learner: str, assignment: str) -> bool:
        """Return whether the option itself selects that mark."""
        return not self._pairs.isdisjoint([(learner, assignment), (learner, ALL), ("", assignment), ("", ALL)])
