"""Carry what only the instructor may learn about a failure, apart from the verdict that the learner reads."""

from __future__ import annotations

from typing import Any

from labsupport.checks.answer import Answer
from labsupport.node.verdict import Verdict
from labsupport.questions.sharing import SharedRuns


class GradedAnswer(Answer):
    """An answer in a saved notebook. The check of a question reveals its hidden tests to no other answer.

    Attributes:
        hidden_failure: The verdict that a failed hidden test would have given if it were visible.
        is_spoiled: Whether it does better without the learner's other answers and added cells that it does not use.
        runs: The runs that it shares with the notebook's other answers.
    """

    hidden_failure: Verdict | None = None
    is_spoiled = False

    def __init__(self, *arguments: Any, runs: SharedRuns | None = None, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.runs = runs or SharedRuns()
