"""Carry the marks of results formats 1 to 3 into the term's record.

Those formats kept no submissions. Each old mark therefore becomes a `Carried` submission, which earns what it earned
then, and to which decisions and the policy apply as to any other. If the original file is graded again, it replaces
the carried mark and does not count as new work.
"""

from __future__ import annotations

import collections
import contextlib
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.instructor.grading import journal, migration, options
from labsupport.instructor.grading.collect import Notebook
from labsupport.instructor.grading.gradebook import NOTHING_SUBMITTED, Carried
from labsupport.instructor.grading.intake import spreadsheets
from labsupport.instructor.grading.intake.lms_names import LmsName, System
from labsupport.instructor.grading.intake.submissions import HandIn, Owner
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.instructor.grading.reports import canvas
from labsupport.instructor.grading.reports.tables import read_csv
from labsupport.instructor.grading.term.ledger import Ledger, Row, Score
from labsupport.instructor.grading.term.submitted import Submission, changed, short_hash
from labsupport.node.verdict import Outcome
from labsupport.submissions.assemble import Assembled

NOTE = (
    "An earlier release wrote this results folder. Its seed, marks and decisions were kept, and {name}/ has a copy of "
    "its files. It did not record the class list, so pass --class once more if you use one."
)


class Earlier:
    """The results that `grading.migration` has copied to format-N/. It is empty for a folder that was never migrated.

    Attributes:
        carried: One submission for each old mark.
    """

    def __init__(self, out: Path, lessons: Mapping[str, Lesson]) -> None:
        self.folder = max(out.glob("format-[0-9]"), default=out / "format-0")
        self._lessons = lessons
        self._grades = migration.read_grades(self.folder)
        self._canvas = {path.stem[-2:]: read_csv(path) for path in self.folder.glob("canvas_[0-9][0-9].csv")}
        self._papers: list[tuple[str, dict[str, Any]]] = []
        self.carried: list[Carried] = []
        learners = self._grades.get("learners", ())
        ids = [row[1] for row in read_csv(self.folder / "grades.csv")[1:]]
        canvas_rows = [row for rows in (*self._canvas.values(), read_csv(self.folder / "canvas.csv")) for row in rows]
        canvas_ids = {row[1] for row in canvas_rows if row[1].isdecimal()}
        participants = {
            (row[1], path.stem[-2:]): found[0]
            for path in self.folder.glob("moodle_[0-9][0-9].csv")
            for row in read_csv(path)
            if (found := re.search(r"\d+$", row[0]))
        }
        for position, learner in enumerate(learners):
            number = ids[position] if len(ids) == len(learners) else ""
            owner = Owner(learner["learner"].removesuffix(f" ({number})"), number)
            for paper in learner["lessons"]:
                lms = None
                if number in canvas_ids:
                    lms = LmsName(System.CANVAS, owner.name, number)
                elif participant := participants.get((learner["learner"], paper["lesson"])):
                    lms = LmsName(System.MOODLE, owner.name, participant)
                self._papers.append((learner["learner"], paper))
                self.carried.append(self._carried(owner, lms, paper))

    def _carried(self, owner: Owner, lms: LmsName | None, paper: Mapping[str, Any]) -> Carried:
        number = paper["lesson"]
        if number not in self._lessons:
            raise LearnerError(f"{self.folder} has marks for the unknown lesson {number}.", do="pass --extra")
        marks = {mark["id"]: mark for mark in paper["exercises"]}
        answers = []
        earned = {}
        for exercise in self._lessons[number].exercises:
            lacking = {"verdict": "not started", "message": "the earlier results lack this exercise", "waived": True}
            mark = marks.get(exercise.id, lacking)
            outcome = Outcome(mark["verdict"])
            summary = mark["message"] or outcome.value
            answers.append(Assembled(exercise.id, missing=summary, outcome=outcome, is_waived="waived" in mark))
            partial = max(0, mark["points"] - mark.get("adjustment", 0)) if mark.get("points") else 0
            earned[exercise.id] = exercise.points if outcome is Outcome.PASS else round(partial, 2)
        key = short_hash(owner.name, owner.id, number)
        path = str(self.folder / "index.html")
        file = HandIn(owner, bool(paper.get("late")), path=path, lms=lms, download=number, id=key, work=key)
        return Carried(
            file,
            "the mark in the earlier results",
            key,
            number,
            (),
            answers,
            earned=earned,
            misconceptions={name: mark.get("misconception", "") for name, mark in marks.items()},
            undecided=tuple(paper.get("undecided", ())),
            is_final="format" in self._grades and "undecided" not in paper,
            is_excused=bool(paper.get("excused")),
            is_absent=all(mark["message"] == NOTHING_SUBMITTED for mark in marks.values()),
        )

    @property
    def notes(self) -> list[str]:
        """What the instructor must know after the migration."""
        notes = [NOTE.format(name=self.folder.name)] if self.carried else []
        if lacking := sorted(self._canvas.keys() - {one.lesson for one in self.carried}):
            notes.append(
                f"The earlier release had dropped these lessons from its results: {', '.join(lacking)}. Their exports "
                "and verdicts are still here. To include them in the term, grade their downloads again."
            )
        return notes

    def describe(self, file: PolicyFile) -> None:
        """Write the policy that the old marks imply into a new term.toml."""
        counts = collections.Counter(one.lesson for one in self.carried)
        assigned = [paper for _, paper in self._papers if 2 * counts[paper["lesson"]] > max(counts.values())]
        options.assign(file, self._lessons, {mark["id"] for paper in assigned for mark in paper["exercises"]})
        answers = [(one, answer) for one in self.carried for answer in one.exercises]
        if any(one.earned[answer.exercise] and answer.outcome is not Outcome.PASS for one, answer in answers):
            file.set("partial", value=True)
        if percent := self._late_percent():
            file.set("late_percent", value=percent)
        for assignment in file.policy(self._lessons).assignments:
            if len(rows := self._canvas.get(assignment.name, [])) < 2:
                continue
            if spreadsheets.number(rows[1][-1]) != assignment.points:
                file.set("assignments", assignment.name, "scale", value=True)
            elif rows[0][-1] != canvas.default_title(assignment):
                file.set("assignments", assignment.name, "canvas_column", value=rows[0][-1])

    def _late_percent(self) -> float:
        """Return the roundest percentage that explains the marks of the late submissions."""
        samples = []
        for one, (_, paper) in zip(self.carried, self._papers, strict=True):
            earned = sum(one.earned.values())
            added = paper.get("adjustment", 0) + sum(mark["points"] for mark in paper["exercises"]) - earned
            if one.hand_in.late and earned and (paper["points"] or not added):
                samples.append((earned, paper["points"] - added))
        earned, kept = max(samples, default=(1, 1))
        exact = min(100, max(0, 100 * (1 - kept / earned)))
        for percent in (round(exact), round(exact, 1), round(exact, 2)):
            if all(round(before * (1 - percent / 100), 2) == round(after, 2) for before, after in samples):
                return percent
        return exact

    def ledger(self) -> Ledger:
        """Return a ledger in which the old final marks count as exported."""
        rows: dict[str, dict[str, Row]] = collections.defaultdict(dict)
        # The tables of earlier weeks remained in the folder, although grades.json had only the last run's lessons.
        for number in (self._canvas.keys() & self._lessons.keys()) - {one.lesson for one in self.carried}:
            table = self._canvas[number]
            maximum = self._lessons[number].points
            for row in table[2:]:
                with contextlib.suppress(ValueError, ZeroDivisionError):
                    points = round(float(row[-1]) * maximum / float(table[1][-1]), 2)
                    rows[row[0]][number] = Row(exported=(Score(points, maximum),))
        maxima: collections.Counter[str] = collections.Counter()
        for _, paper in self._papers:
            maxima[paper["lesson"]] = max(maxima[paper["lesson"]], paper["of"])
        percent = self._late_percent()
        for one, (name, paper) in zip(self.carried, self._papers, strict=True):
            maximum = maxima[one.lesson]
            score = Score(round(paper["points"] * maximum / (paper["of"] or 1), 2), maximum)
            state = "undecided" if one.undecided else "excused" if one.is_excused else ""
            rows[name][one.lesson] = Row(
                shown=state or str(score),
                ids=(one.hand_in.id,),
                work=() if one.is_absent else (one.hand_in.work,),
                verdicts={mark["id"]: one.earned[mark["id"]] for mark in paper["exercises"]},
                late_percent=percent if one.hand_in.late else 0,
                exported=() if state or not maximum else (score,),
                reported=0 if state else score.points,
            )
        return Ledger(dict(rows))

    def with_originals(self, everything: Sequence[Submission]) -> Sequence[Submission]:
        """Replace each carried mark by the files that it was given for, if they are on record."""
        if not self.carried:
            return everything
        old = migration.entries(self.folder / journal.FILE_NAME)
        digests = set(re.findall(r"[0-9a-f]{64}", (self.folder / journal.FILE_NAME).read_text("utf-8", "replace")))
        problems = "\n".join(self._grades.get("problems", ()))

        def passed(one: Notebook, exercise: str) -> bool:
            keys = [journal.verdict_key(key, exercise, self._grades["seed"]) for key in (one.digest, one.file_digest)]
            return any(old[key]["verdict"]["outcome"] == Outcome.PASS.value for key in keys if key in old)

        def is_original(one: Submission, mark: Carried) -> bool:
            graded = [answer for answer in mark.exercises if not answer.is_waived]
            if isinstance(one, Notebook):
                return all(passed(one, each.exercise) == (each.outcome is Outcome.PASS) for each in graded)
            return all(answer.missing.startswith(f"{one.name}: ") for answer in graded)

        known = collections.defaultdict(list)
        for one in everything:
            if one.file_digest in digests if isinstance(one, Notebook) else f": {one.name}: " in problems:
                known[one.hand_in.owner].append(one)
        replaced: dict[str, str] = {}
        for mark in everything:
            if isinstance(mark, Carried) and not mark.is_absent:
                files = [one for one in known[mark.owner] if one.lesson in (mark.lesson, "")]
                if any(is_original(one, mark) for one in files):
                    replaced |= {one.hand_in.id: mark.hand_in.work for one in (mark, *files)}
        return [
            changed(one, work=replaced[one.hand_in.id]) if one.hand_in.id in replaced else one
            for one in everything
            if not (isinstance(one, Carried) and one.hand_in.id in replaced)
        ]
