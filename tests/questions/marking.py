"""Mark a learner's notebook in this process, as `grade` and as ``%%check`` would."""

import dataclasses
import json
from unittest import mock

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Lesson
from labsupport.checks.run import Run, run_check
from labsupport.grading.assembly import notebooks
from labsupport.grading.assembly.assemble import Pristine
from labsupport.publish import conversion
from labsupport.questions import planning, reading
from labsupport.questions.hidden import GradedAnswer
from labsupport.questions.script import Work
from tests.questions.authoring import NAME, code, save


class Quiz:
    """An instructor's notebook. `cells` are the learners', and `answers` are the indexes of those to fill in."""

    def __init__(self, root, lesson, forks):
        save(root / "solutions" / NAME, lesson)
        self.solved = reading.read((root / "solutions" / NAME).read_text(), root / "lessons/lab_checks/l60_quiz")
        self.questions = self.solved.public.questions
        self.forks = forks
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

    def grade(self, cells):
        """Return the points for each question."""
        marks = []
        found = self._pristine.assemble(self._pristine.recognized(self._parsed(cells)))
        for question, answer in zip(self.questions, found, strict=True):
            attempts = [] if answer.missing else [answer, *answer.alternatives]
            verdicts = [self._judged(question, [Work(*part) for part in one.parts], False) for one in attempts]
            assert all(one.outcome.value != "unknown" for one in verdicts), verdicts
            marks.append(question.points * max((one.credit for one in verdicts), default=0))
        return marks

    def results(self, cells):
        """Return the points for each question, or "queue" if other answers have spoiled it."""
        results = []
        endless = set()
        found = self._pristine.assemble(self._pristine.recognized(self._parsed(cells)))
        for question, answer in zip(self.questions, found, strict=True):
            tried = []
            for attempt in [] if answer.missing else [answer, *answer.alternatives]:
                plain = question.answer([Work(*part) for part in attempt.parts], is_history=False)
                graded = GradedAnswer(plain.takes, plain.kind, plain.data, launch=self.forks.launch, endless=endless)
                verdict = run_check(question, graded, seed=1)
                assert verdict.outcome.value != "unknown", verdict
                tried.append((verdict.credit, graded.is_spoiled))
            credit = max((credit for credit, _ in tried), default=0)
            is_spoiled = credit < 1 and any(is_spoiled for _, is_spoiled in tried)
            results.append("queue" if is_spoiled else question.points * credit)
        return results

    def plan(self, question):
        answer = Answer((), "source", b"", launch=self.forks.launch)
        run = Run(question, 1, answer.interrupted, lend=lambda kind: kind().start(external=False))
        return planning.planned(self.solved.visible[question.id], {}, answer, run)

    def check(self, cells, has_ids):
        """Return the points that each test cell shows when the notebook runs from top to bottom."""
        history = [Work(cell["id"] if has_ids else "", cell["source"]) for cell in cells]
        marks = []
        for question in self.questions:
            end = next(index for index, one in enumerate(history) if one.source.startswith(f"%%check {question.id}\n"))
            released = dataclasses.replace(question, script=self.plan(question).script)
            marks.append(question.points * self._judged(released, history[: end + 1], True).credit)
        return marks
