"""Lay out problems as a printable paper and its key, each as one self-contained HTML page.

Learners have the generators, so a seed is as secret as the key. The paper therefore contains no seed.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from html import escape
from pathlib import Path
from string import ascii_lowercase

from labsupport.problems.catalogue import practice
from labsupport.problems.problem import Problem
from labsupport.problems.reasons import REASONS
from labsupport.view.cards import prose

STYLE = Path(__file__).with_suffix(".css").read_text("utf-8")
PART_POINTS = 2
POINTS = f'<b class="points">{PART_POINTS} points</b>'
SCHEME = (
    f"<p><b>Marking scheme.</b> Give {PART_POINTS} points for any correct answer. Give 1 point if the working shows "
    "the right method with one slip, such as one wrong, missing or extra item. Each explanation has two criteria. "
    "Accept any wording, and do not deduct again for a slip in the answer that it explains.</p>"
)


def problems_of(seed: int, families: Sequence[str]) -> list[Problem]:
    """Return one problem per item of `families`. Their seeds are hashed, so they differ from those in the lessons."""
    return [
        practice(family, int(_digest(f"{seed}/{family}/{families[:index].count(family)}")[:16], 16))
        for index, family in enumerate(families)
    ]


def render(seed: int, families: Sequence[str], title: str) -> dict[str, str]:
    """Return the paper and the key, by file name. Both show a code that tells which key belongs to which paper."""
    problems = problems_of(seed, families)
    code = _digest("".join(problem.statement + problem.description for problem in problems))[:6].upper()
    title = f"{title} · paper {code}"
    paper = f"<p>Total: {sum(map(_points, problems))} points. Show your working, which can earn partial credit.</p>"
    key = f'<p class="note">Keep this key and its seeds private. The seed of the paper is {seed}.</p>'
    key += f"<p>Total: {sum(map(_points, problems))} points.</p>{SCHEME}"
    # Each section has its own header, because not every browser prints text in the page's margins.
    header = f'<header>{escape(title)}<span class="name">Name:</span></header>'
    for number, problem in enumerate(problems, 1):
        heading = f"<h2>{number}. {escape(problem.title)} ({_points(problem)} points)</h2>"
        start = f"{heading}<p>{prose(problem.statement)}</p>{problem.picture}"
        paper += f"<section>{header}{start}{_questions(problem)}</section>"
        key += f"<section><header>Key: {escape(title)}</header>{start}{_answers(problem)}</section>"
    return {"key.html": _page("key", f"Key: {title}", key), "paper.html": _page("paper", title, paper)}


def _points(problem: Problem) -> int:
    return PART_POINTS * (len(problem.parts) + 1)


def _why(problem: Problem) -> str:
    reason = REASONS[problem.family]
    letter = ascii_lowercase[[part.name for part in problem.parts].index(reason.part)]
    return f"Explain why your answer to ({letter}) is correct. {reason.request}"


def _questions(problem: Problem) -> str:
    questions = [*(f"{part.question} {part.form}" for part in problem.parts), _why(problem)]
    items = "".join(f"<li><p>{POINTS}{prose(question)}</p></li>" for question in questions)
    return f'<ol type="a">{items}</ol>'


def _answers(problem: Problem) -> str:
    items = "".join(
        f"<li><p>{POINTS}{prose(part.question)}</p>"
        f"<p><b>Answer: {escape(part.key)}.</b> {prose(part.explanation)}</p></li>"
        for part in problem.parts
    )
    reason = REASONS[problem.family]
    items += (
        f"<li><p>{POINTS}{_why(problem)}</p><p><b>Rule, 1 point.</b> {escape(reason.rule)}</p>"
        f"<p><b>Application, 1 point.</b> {escape(reason.application)}</p></li>"
    )
    blanks = ", ".join(f'{part.name}=""' for part in problem.parts)
    call = f'practice("{problem.family}", seed={problem.seed}).answer({blanks})'
    return f'<ol type="a">{items}</ol><p class="note">To mark another answer: <code>{escape(call)}</code></p>'


def _page(kind: str, title: str, body: str) -> str:
    return (
        f'<!doctype html>\n<html lang="en"><head><meta charset="utf-8"><title>{escape(title)}</title>'
        f'<style>{STYLE}</style></head><body class="{kind}"><main><h1>{escape(title)}</h1>{body}</main></body></html>\n'
    )


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()
