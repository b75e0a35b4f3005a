"""Carry the failure of a hidden test to the instructor, apart from the verdict that the learner reads."""

from __future__ import annotations

from labsupport.checks.answer import Answer
from labsupport.node.verdict import Verdict


class GradedAnswer(Answer):
    """An answer in the grader. The check of a question reveals its hidden tests to no other answer.

    Attributes:
        hidden_failure: The verdict that a failed hidden test would have given if it were visible.
    """

    hidden_failure: Verdict | None = None
