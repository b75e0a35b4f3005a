"""Remember what each report was made from, so that one late file does not redraw a whole term's diagrams."""

from __future__ import annotations

import contextlib
import hashlib
import json
import marshal
import operator
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from labsupport.files import write_atomically
from labsupport.instructor.grading import record_paths
from labsupport.instructor.grading.intake.instructor import NO_CHANGE
from labsupport.instructor.grading.results import Learner, Paper
from labsupport.node.verdict import Verdict

# These fields of a `Paper` are hashed separately, or appear only on the class page.
NESTED = ("lesson", "marks", "parts", "files", "submissions", "change", "others")
_PAPER_FIELDS = operator.attrgetter(*sorted(Paper.__dataclass_fields__.keys() - NESTED))
_VERDICT_FIELDS = operator.attrgetter(
    *sorted(Verdict.__dataclass_fields__.keys() - {"outcome", "cause", "trace", "summary", "stages", "runs_passed"})
)


class Stamps:
    """A cache that tells whether a report is up to date. Losing it only costs time.

    Args:
        version: Changes with anything that affects all reports, such as the course and the seed.
    """

    def __init__(self, folder: Path, version: str) -> None:
        self._path = folder / record_paths.STAMPS
        templates = [path.read_bytes() for path in sorted(Path(__file__).with_name("templates").glob("*.html"))]
        self._version = _hash([version, templates])
        self._stored: dict[str, object] = {}
        self._current: dict[str, object] = {}
        self._papers: dict[int, tuple[Paper, str]] = {}
        with contextlib.suppress(OSError, ValueError, TypeError):
            self._stored = dict(json.loads(self._path.read_bytes()))

    def refresh(self, path: Path, learners: Iterable[Learner], write: Callable[[], object]) -> None:
        """Call `write`, unless the file is unchanged since it was written for the same results of these learners."""
        inputs = [(one.name, one.percent, one.total, *map(self._of_paper, one.papers)) for one in learners]
        source = _hash([self._version, inputs])

        def stamp() -> list[object]:
            status = path.stat()
            return [source, status.st_size, status.st_mtime_ns]

        if not path.exists() or self._stored.get(path.name) != stamp():
            write()
        self._current[path.name] = stamp()

    def save(self) -> None:
        """Store the stamps of this run's reports."""
        write_atomically(self._path, json.dumps(self._current), durable=False)

    def _of_paper(self, paper: Paper) -> str:
        if id(paper) not in self._papers:
            assignment = paper.lesson
            inputs = [
                (
                    assignment.name,
                    assignment.title,
                    assignment.rules.optional,
                    assignment.rules.lms_deducts,
                    assignment.rules.points,
                    assignment.points,
                ),
                _PAPER_FIELDS(paper),
                [(file.reply, file.name) for file in paper.files],
                [None if change is NO_CHANGE else change for change in paper.changes],
                [(one.points, one.problems, one.review, one.is_waived) for one in paper.marks],
                [(one.written and one.written.digest, one.hidden_failure) for one in paper.marks],
                [
                    (one.verdict.outcome.value, one.verdict.cause, one.verdict.trace, one.verdict.stages)
                    for one in paper.marks
                ],
                list(map(self._of_paper, paper.parts)),
                [(one.label, one.points) for one in paper.others],
            ]
            texts = [(one.code, str(one.verdict.summary), _VERDICT_FIELDS(one.verdict)) for one in paper.marks]
            self._papers[id(paper)] = paper, _hash(inputs, texts)  # Holding the paper keeps its ID from being reused.
        return self._papers[id(paper)][1]


def _hash(value: object, plain: Any = None) -> str:
    """Hash any value together with plain data, for whose long strings `repr` would be slow."""
    return hashlib.sha256(marshal.dumps((repr(value), plain), 2)).hexdigest()[:20]
