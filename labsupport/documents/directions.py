"""Word the directions that an edition adds to a lesson, and recognize a cell's text with or without them."""

from __future__ import annotations

import functools
import re
from collections.abc import Sequence

from labsupport.checks.exercise import Lesson
from labsupport.lessons import catalogue

OPTIONAL_DEPTH = re.compile(r"\*Optional depth:\* [^.\n]*your instructor assigns[^.\n]*\. ?")
NEXT_CELL = "next"
NEXT_LABEL = r"^(?:\*\*)?Next:(?:\*\*)? "
LESSON_LINK = r"\[[^\]]+\]\((?:\.\./)?\d\d_[^)]*\.ipynb\)"
NEXT_LINK = re.compile(rf"{NEXT_LABEL}({LESSON_LINK})", re.MULTILINE)
NEXT_SENTENCE = re.compile(rf"{NEXT_LABEL}{LESSON_LINK}(?:\. *| *$| +(?=[A-Z]))", re.MULTILINE)
NOTEBOOK_LINK = re.compile(r"\[([^\[\]]+)\]\([./\w-]+\.ipynb(?:#[^()\s]*)?\)")
# These passages hold only if the lessons are taken by number. A pattern would also match an instructor's words.
PREVIEWS = (
    " begins the full course",
    " The next lesson shows how to elect one safely.",
    " The next lesson shows how etcd does that.",
    " compares Raft with two other consensus protocols, and explains how consensus differs from committing a"
    " distributed transaction",
    " distributes tasks among workers that can crash at any time",
    "The last lesson of Part I combines RPC, a replicated store, leader election and a work queue in one system.",
    " begins Part II. It runs two-phase commit on PostgreSQL, and builds a saga, a sequence of transactions that"
    " undoes its completed steps if a later one fails",
    " examines what happens when a system receives more requests than it can serve",
    ", in which you build a complete consensus implementation of your own",
    " runs several Raft groups side by side, and moves data between them while clients keep working",
    " examines how to order events and take snapshots without a shared log",
    " examines how replicas and caches stay consistent when a server fails",
    " If you came here from lesson 09, continue there.",
    ", in which you design a whole service on real servers",
    "This is the last notebook. If you came from lesson 14,"
    " [15 · Distributed transactions and sagas](15_transactions.ipynb) begins Part II.",
)
# Learners' notebooks of release 3.0.0 have these, and the recorded digests of its cells are without them.
FORMER_PREVIEWS = (
    " this is the last lesson. If you came here from lesson 09, continue with",
    ", in which the replicas choose their leader without a view service",
)
END = "You have reached the end of this edition's lessons."
PREPARED = "If this notebook was your preparation for class, continue with {link}."
HAND_IN = "To hand in your answers, save the notebooks, and run `python3 -m labsupport pack {work}` in a terminal."


def in_any_edition(markdown: str) -> str:
    """Return a cell's text without the links and the directions that an edition may add, remove or reword."""
    text = markdown
    for passage in (*PREVIEWS, *FORMER_PREVIEWS, END, " of the full course", " (full course)"):
        text = text.replace(passage, "")
    for line in _added_lines():
        text = line.sub("", text)
    text = NEXT_LINK.sub(r"See also: \1", NEXT_SENTENCE.sub("", text))
    return NOTEBOOK_LINK.sub(r"\1", text)


@functools.cache
def _added_lines() -> list[re.Pattern[str]]:
    """Return patterns for the lines that an edition adds to a notebook's closing cell."""
    visit = rf"{NOTEBOOK_LINK.pattern}(?:, exercises? (?:[T\d]+\.\d+(?:, | and )?)+)?"
    lines = ["Next: {link}.", "**Next:** {link}.", PREPARED, HAND_IN]
    patterns = [re.escape(line).replace(r"\{link\}", visit).replace(r"\{work\}", r"[\w ]+") for line in lines]
    return [re.compile(f"^{pattern}$", re.MULTILINE) for pattern in patterns]


def work(quizzes: Sequence[Lesson]) -> str:
    """Return the arguments with which ``pack`` takes the whole workshop."""
    return " ".join([catalogue.TOUR_NAME, *(one.number for one in quizzes if one.exercises)])
