"""A verdict quotes the broken bullet in its statement's words, and no text cites a requirement by a hidden number."""

from __future__ import annotations

import ast
import functools
import json
import re

import pytest

from labsupport import locations
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.view.cards import VerdictCard, as_sentence
from tests.support.judging import TESTS, stored_answer

NOTEBOOKS = locations.notebooks_in(catalogue.SOLUTIONS)
EXERCISES = [exercise for lesson in (*catalogue.lessons(), *catalogue.UNGRADED) for exercise in lesson.exercises]
each_exercise = pytest.mark.parametrize("exercise", EXERCISES, ids=lambda exercise: exercise.id)
REFERENCE = re.compile(r"\b(requirement|item|rule)s?\s+(\d+)", re.IGNORECASE)


@functools.cache
def cells_of(name: str) -> list[str]:
    return ["".join(cell["source"]) for cell in json.loads(NOTEBOOKS[name].read_bytes())["cells"]]


def demands_of(exercise: Exercise) -> str:
    """Return the part of the statement that lists the requirements. The tour's tasks give it no heading."""
    marker = f"## Task {exercise.id}" if exercise.id.startswith("T") else "**Requirements.**"
    texts = (text for name in NOTEBOOKS for text in cells_of(name))
    (statement,) = [text for text in texts if marker in text and f'hint("{exercise.id}")' in text]
    return re.split(r"<details>|\*\*Production cases", statement.partition(marker)[2])[0]


def bullets_of(exercise: Exercise) -> list[tuple[int, str]]:
    """Return the stage and the text of each bullet, without its italics. Without stages, the stage is 0."""
    plain = re.sub(r"(?<!\*)\*([\w :-]+)\*", r"\1", demands_of(exercise))
    groups = re.split(r"^\*\*Stage \d+: ", plain, flags=re.M)
    return [(stage, text) for stage, group in enumerate(groups) for text in re.findall(r"^- (.+)", group, re.M)]


def first_stage(exercise: Exercise, number: int) -> int:
    return next((stage for stage, plan in enumerate(exercise._staircase.plans, 1) if number in plan.requirements), 0)


def is_quotation(text: str, bullet: str) -> bool:
    """Return whether `text` consists of whole sentences of the bullet."""
    return f". {text} " in f". {bullet} "


def card_for(exercise_id: str, citation: str) -> str:
    verdict = Verdict(exercise=exercise_id, outcome=Outcome.FAIL, summary="wrong", requirement=citation)
    return " ".join(VerdictCard(verdict).text().split())


@each_exercise
def test_the_statement_has_its_stages_and_no_numbered_list(exercise):
    text = demands_of(exercise)
    titles = [f"{number}: {title}" for number, title in enumerate(exercise.stages, 1)]
    assert re.findall(r"^\*\*Stage (\d+: .+?)\.\*\*", text, re.M) == titles
    assert re.findall(r"^\d+\. |<!--|stage=", text, re.M) == []


@each_exercise
def test_the_requirements_quote_all_bullets_under_their_stages(exercise):
    bullets = bullets_of(exercise)
    numbers = {}
    for one in exercise.requirements:
        stage = one.stage or first_stage(exercise, one.number)
        quoted = [bullet for bullet in bullets if bullet[0] == stage and is_quotation(as_sentence(one.text), bullet[1])]
        assert quoted, f"stage {stage} of the statement lacks: {one.text}"
        numbers[quoted[0]] = one.number
    assert [bullet for bullet in bullets if bullet not in numbers] == []
    for stage, plan in enumerate(exercise._staircase.plans, 1):
        assert {numbers[bullet] for bullet in bullets if bullet[0] == stage} == set(plan.requirements)


@each_exercise
def test_the_card_shows_each_quotation_without_a_number(exercise):
    for one in exercise.requirements:
        card = card_for(exercise.id, str(one))
        assert f"requirement: {as_sentence(one.text)}" in card
        assert not REFERENCE.search(card)


@each_exercise
def test_no_stage_quotes_a_part_that_a_later_stage_adds(exercise):
    for one in exercise.requirements:
        for stage in range(1, one.stage):
            cited = [exercise.cite(key, stage) for key in (one.number, *one.known_as)]
            cited += [exercise.requirement_broken_by(name, stage) for name in one.broken_by]
            assert str(one) not in cited


@pytest.mark.parametrize(
    ("exercise_id", "key", "stage", "words"),
    [
        ("11.1", 1, 2, "after a value has been chosen"),
        ("11.1", 1, 4, "ballots overlap"),
        ("11.1", 1, 5, "delayed or duplicated"),
        ("11.1", 1, 6, "after a value has been chosen"),
        ("08.2", 3, 5, "every write"),
        ("08.2", "empty value", 5, "empty string"),
        ("13.1", "no job is lost", 2, "whole worker"),
        ("13.1", "no job is lost", 4, "child process"),
        ("17.5", "earlier term", 1, "of an earlier term"),
    ],
)
def test_the_name_and_the_stage_select_the_bullet(exercise_id, key, stage, words):
    assert words in catalogue.find(exercise_id).cite(key, stage)


@pytest.mark.parametrize(("name", "words"), [("only_grows", "negative deltas"), ("sends_once", "end of a partition")])
def test_a_check_quotes_the_bullet_of_its_failing_stage(name, words):
    exercise = catalogue.find("07.4")
    answer = stored_answer(exercise, TESTS / "exercises" / "07.4" / "wrong" / f"{name}.py")
    assert words in run_check(exercise, answer, seed=2).requirement


def test_a_stored_short_form_displays_and_an_instructors_keeps_its_number():
    assert "requirement: Lose no job in a crash." in card_for("12.1", "lose no job in a crash (item 1)")
    assert "requirement 3 of 50.1: Vote once." in card_for("50.2", "vote once (item 3 of 50.1)")


@pytest.mark.parametrize("name", NOTEBOOKS)
def test_a_cell_cites_by_number_only_the_rules_that_it_lists(name):
    for text in cells_of(name):
        for found in REFERENCE.finditer(text):
            assert found[1].lower() == "rule" and f"\n{found[2]}. " in text, found[0]


def test_no_hint_verdict_or_printed_problem_cites_a_number():
    sources = [path for folder in ("lessons", "problems") for path in (locations.PACKAGE / folder).rglob("*.py")]
    texts = [
        node.value
        for path in sources
        for node in ast.walk(ast.parse(path.read_bytes()))
        if isinstance(node, ast.Constant) and isinstance(node.value, str)
    ]
    others = [path for path in catalogue.SOLUTIONS.rglob("*") if path.suffix in (".md", ".py", ".toml")]
    texts += [line for path in others for line in path.read_text("utf-8").splitlines()]
    assert list(filter(REFERENCE.search, texts)) == []
