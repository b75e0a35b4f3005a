"""Mark a learner's notebook in this process, as `grade` and as ``%%check`` would."""

import json
from unittest import mock

from labsupport.checks.exercise import Lesson
from labsupport.checks.run import run_check
from labsupport.documents import conversion
from labsupport.instructor.edition.solution_runs import SolutionRuns
from labsupport.questions import reading
from labsupport.questions.hidden import GradedAnswer
from labsupport.questions.script import Work
from labsupport.questions.sharing import SharedRuns, Submitted
from labsupport.submissions import notebooks
from labsupport.submissions.assemble import Pristine
from tests.questions.authoring import NAME, code, save


def _lend(kind):
    return kind().start(external=False)


class Quiz:
    """An instructor's notebook. `cells` are the learners', and `answers` are the indexes of those to fill in."""

    def __init__(self, root, lesson, forks):
        save(root / "solutions" / NAME, lesson)
        self.solved = reading.read((root / "solutions" / NAME).read_text(), root / "lessons/lab_checks/l60_quiz")
        self.forks = forks
        self.runs = SolutionRuns(self.solved, self.solved.public.questions, {}, forks.launch, _lend)
        self.questions = self.runs.questions({})
        with mock.patch.object(conversion.catalogue, "find", {one.id: one for one in self.questions}.get):
            self._given = conversion.converted(self.solved.text)
        self.cells = self._given["cells"]
        self.answers = [
            index for index, cell in enumerate(self.cells) if "exercise" in cell["metadata"].get("tags", ())
        ]
        lesson = self.solved.public.added_to(Lesson("", "60_quiz", ()))
        self._pristine = Pristine.of_cells(lesson, self._parsed(self.cells))

    def _parsed(self, cells):
        return notebooks.read(json.dumps(self._given | {"cells": cells}).encode())[0]

    def filled(self, *answers):
        """Return a learner's cells. An answer is a source, or the sources above, in and below the answer's cell."""
        cells = list(self.cells)
        for index, answer in reversed(list(zip(self.answers, answers, strict=True))):
            above, own, below = ([], answer, []) if isinstance(answer, str) else answer
            cells[index : index + 1] = [*map(code, above), cells[index] | {"source": own}, *map(code, below)]
        return cells

    def _judged(self, question, work, is_history):
        answer = question.answer(work, is_history)
        answer.launch = self.forks.launch
        return run_check(question, answer, seed=1, interactive=is_history)

    def judged(self, cells):
        """Return the verdict and the `GradedAnswer` of each attempt at each question, as the grader's rounds do."""
        found = self._pristine.assemble(self._pristine.recognized(self._parsed(cells)))
        left = [[] if answer.missing else [answer, *answer.alternatives] for answer in found]
        tried = [[] for _ in found]
        while any(left):
            submitted = {
                index: Submitted(question, [Work(*part) for part in attempts.pop(0).parts], {})
                for index, (question, attempts) in enumerate(zip(self.questions, left, strict=True))
                if attempts
            }
            runs = SharedRuns(submitted.values())
            for index, (question, work, _) in submitted.items():
                plain = question.answer(work, is_history=False)
                graded = GradedAnswer(plain.takes, plain.kind, plain.data, launch=self.forks.launch, runs=runs)
                verdict = run_check(question, graded, seed=1)
                assert verdict.outcome.value != "unknown", verdict
                tried[index].append((verdict, graded))
        return tried

    def grade(self, cells):
        """Return the points for each question."""
        credits = [max((verdict.credit for verdict, _ in tried), default=0) for tried in self.judged(cells)]
        return [question.points * credit for question, credit in zip(self.questions, credits, strict=True)]

    def results(self, cells):
        """Return the points for each question, or "queue" if other answers have spoiled it."""
        results = []
        for question, tried in zip(self.questions, self.judged(cells), strict=True):
            credit = max((verdict.credit for verdict, _ in tried), default=0)
            is_spoiled = credit < 1 and any(answer.is_spoiled for _, answer in tried)
            results.append("queue" if is_spoiled else question.points * credit)
        return results

    def check(self, cells, has_ids):
        """Return the points that each test cell shows when the notebook runs from top to bottom."""
        history = [Work(cell["id"] if has_ids else "", cell["source"]) for cell in cells]
        marks = []
        for question in self.questions:
            end = next(index for index, one in enumerate(history) if one.source.startswith(f"%%check {question.id}\n"))
            marks.append(question.points * self._judged(question, history[: end + 1], True).credit)
        return marks
