"""Lay out problems as a printable paper and its key, each as one self-contained HTML page.

Learners have the generators, so a seed is as secret as the key. The paper therefore contains no seed.
"""

from __future__ import annotations

import dataclasses
import difflib
import hashlib
import math
from collections.abc import Sequence
from html import escape
from pathlib import Path
from string import ascii_lowercase

from labsupport.errors import LearnerError
from labsupport.problems import catalogue, faulty_programs
from labsupport.problems.faulty_programs import FaultyProgram
from labsupport.problems.problem import Problem
from labsupport.problems.reasons import REASONS
from labsupport.view.cards import prose

STYLE = Path(__file__).with_suffix(".css").read_text("utf-8")
PART_POINTS = 2
POINTS = f'<b class="points">{PART_POINTS} points</b>'
MINUTES_PER_POINT = 2
FAMILIES = (*catalogue.FAMILIES, *faulty_programs.FAMILIES)
SCHEME = (
    f"<p><b>Marking scheme.</b> Give {PART_POINTS} points for any correct answer. Give 1 point if the working shows "
    "the right method with one slip, such as one wrong, missing or extra item. Each explanation has two criteria. "
    "Accept any wording, and do not deduct again for a slip in the answer that it explains.</p>"
)
PROGRAM_SCHEME = (
    "<p>For a faulty program, accept any requirement that the learner's sequence of events really breaks, and any "
    "repair that meets all the requirements. Ignore syntax and the exact names of calls and settings. Give 1 point "
    "for a repair that only makes the failure rarer.</p>"
)
PROGRAM_QUESTIONS = (
    "The program, shown without imports, has one mistake. Name one requirement that it breaks, and the lines where "
    "code is wrong or missing.",
    "Under which fault or timing? Give a sequence of events that ends with the requirement broken.",
    "Repair the program, in code or in precise words. You may use calls and settings that are not shown; their exact "
    "names do not matter.",
)


@dataclasses.dataclass(frozen=True, kw_only=True)
class Section:
    """One problem as it is printed.

    Attributes:
        title: The heading, as text.
        identity: Text that distinguishes this problem from the others of its family.
        parts: The number of questions.
        statement, questions, answers: The HTML for both pages, for the paper, and for the key.
    """

    title: str
    identity: str
    parts: int
    statement: str
    questions: str
    answers: str


def problems_of(seed: int, families: Sequence[str]) -> list[Problem | FaultyProgram]:
    """Return one problem per item of `families`. Their seeds are hashed, so they differ from those in the lessons."""
    problems: list[Problem | FaultyProgram] = []
    for index, family in enumerate(families):
        earlier = families[:index].count(family)
        if family in faulty_programs.FAMILIES:
            problems.append(faulty_programs.choose(family, seed, earlier))
        elif family in catalogue.FAMILIES:
            problems.append(catalogue.practice(family, int(_digest(f"{seed}/{family}/{earlier}")[:16], 16)))
        else:
            choices = ", ".join(FAMILIES)
            raise LearnerError(f"There is no family of problems named {family!r}.", do=f"choose from {choices}")
    return problems


def render(seed: int, families: Sequence[str], title: str, minutes: int | None = None) -> dict[str, str]:
    """Return the paper and the key, by file name. Both show a code that tells which key belongs to which paper."""
    problems = problems_of(seed, families)
    sections = [_theory_section(one) if isinstance(one, Problem) else _program_section(one) for one in problems]
    code = _digest("".join(section.identity for section in sections))[:6].upper()
    title = f"{title} · paper {code}"
    points = PART_POINTS * sum(section.parts for section in sections)
    minutes = minutes or 5 * math.ceil(points * MINUTES_PER_POINT / 5)
    totals = f"Duration: {minutes} minutes. Total: {points} points."
    paper = f"<p>{totals} Show your working, which can earn partial credit.</p>"
    key = f'<p class="note">Keep this key and its seeds private. The seed of the paper is {seed}.</p>'
    key += f"<p>{totals}</p>{SCHEME}"
    if any(isinstance(problem, FaultyProgram) for problem in problems):
        key += PROGRAM_SCHEME
    # Each section has its own header, because not every browser prints text in the page's margins.
    fields = '<span class="name">Name:</span><span class="number">Student number:</span>'
    for number, section in enumerate(sections, 1):
        start = f"<h2>{number}. {escape(section.title)} ({PART_POINTS * section.parts} points)</h2>{section.statement}"
        paper += f"<section><header>{escape(title)}{fields}</header>{start}{section.questions}</section>"
        key += f"<section><header>Key: {escape(title)}</header>{start}{section.answers}</section>"
    return {"key.html": _page("key", f"Key: {title}", key), "paper.html": _page("paper", title, paper)}


def _program_section(problem: FaultyProgram) -> Section:
    requirements = "".join(
        f'<p class="requirement"><b>R{number}.</b> {prose(requirement.text)}</p>'
        for number, requirement in enumerate(problem.requirements, 1)
    )
    listing = "\n".join(f"{number:2}  {line}" for number, line in enumerate(problem.printed.splitlines(), 1))
    mistake = problem.mistake
    answers = (
        f"<p><b>Requirement, 1 point: R{mistake.breaks}.</b> {prose(mistake.alternative)} "
        "<b>Lines, 1 point:</b> where a correct repair changes or adds code, as in (c).</p>",
        f"<p><b>Fault, 1 point.</b> {prose(mistake.fault)}</p><p><b>Effect, 1 point.</b> {prose(mistake.effect)}</p>",
        f"<p><b>Answer.</b> {prose(mistake.repair)}</p><pre>{escape(_repair(problem))}</pre>",
    )
    items = "".join(
        f"<li><p>{POINTS}{question}</p>{answer}</li>"
        for question, answer in zip(PROGRAM_QUESTIONS, answers, strict=True)
    )
    return Section(
        title=problem.title,
        identity=problem.printed,
        parts=len(PROGRAM_QUESTIONS),
        statement=f"<p>{prose(problem.statement)}</p>{requirements}<pre>{escape(listing)}</pre>",
        questions=_questions(PROGRAM_QUESTIONS),
        answers=f'<ol type="a">{items}</ol><p class="note">Based on exercise {escape(problem.exercise)}.</p>',
    )


def _repair(problem: FaultyProgram) -> str:
    """Return the difference between the printed program and the correct one, with the printed line numbers."""
    printed = problem.printed.splitlines()
    correct = problem.program.splitlines()
    lines: list[str] = []
    for group in difflib.SequenceMatcher(a=printed, b=correct).get_grouped_opcodes(1):
        if lines:
            lines.append("...")
        for kind, start, end, new_start, new_end in group:
            sign = " " if kind == "equal" else "-"
            lines += [f"{index + 1:2} {sign} {printed[index]}" for index in range(start, end)]
            if kind != "equal":
                lines += [f"   + {line}" for line in correct[new_start:new_end]]
    return "\n".join(lines)


def _theory_section(problem: Problem) -> Section:
    questions = [*(f"{part.question} {part.form}" for part in problem.parts), _why(problem)]
    return Section(
        title=problem.title,
        identity=problem.statement + problem.description,
        parts=len(questions),
        statement=f"<p>{prose(problem.statement)}</p>{problem.picture}",
        questions=_questions(questions),
        answers=_answers(problem),
    )


def _why(problem: Problem) -> str:
    reason = REASONS[problem.family]
    letter = ascii_lowercase[[part.name for part in problem.parts].index(reason.part)]
    return f"Explain why your answer to ({letter}) is correct. {reason.request}"


def _questions(questions: Sequence[str]) -> str:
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
