"""Help is one ladder for the current stage, and it is the same on the card, in `hint` and in the terminal."""

import dataclasses
import random
import re

import pytest

from labsupport import cli
from labsupport.checks.run import case_requirements
from labsupport.documents import conversion
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook import cells, record
from labsupport.notebook.attempt import Attempt
from labsupport.notebook.hints import WHAT_CHANGED
from labsupport.view.cards import prose

DETECTOR = catalogue.find("01.1")
PLANS = DETECTOR._staircase.plans
TEXTS = [text for plan in PLANS for text in (plan.question, plan.hint)] + [WHAT_CHANGED]


@pytest.fixture(autouse=True)
def own_progress(monkeypatch, tmp_path):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))


def card_at(done, exercise=DETECTOR, **scope):
    """Record a check of an answer that passes `done` stages, and return the card's HTML."""
    attempt = Attempt(exercise, **scope)
    staircase = exercise._staircase
    last = attempt.stage or len(PLANS)
    titles = [title for title in staircase.ordered(case_requirements(DETECTOR)) if staircase.number_of(title) <= last]
    states = ["passed" for title in titles if staircase.number_of(title) <= done]
    cases = tuple(zip(titles, [*states, "failed", *["not reached"] * len(titles)], strict=False))
    outcome = Outcome.PASS if done >= last else Outcome.FAIL
    stages = () if attempt.scope else staircase.results(cases, outcome)
    verdict = Verdict(exercise.id, outcome, "", situations=cases, stages=stages)
    cells._record(attempt, verdict, str(done))
    return cells._report(attempt, verdict, []).html()


def hints_in(output, render=prose):
    return sorted((text for text in TEXTS if render(text) in output), key=lambda text: output.index(render(text)))


@pytest.mark.parametrize("lesson", [*catalogue.lessons(), *catalogue.UNGRADED], ids=lambda lesson: lesson.notebook)
def test_every_ladder_begins_with_a_question_and_a_heading_that_learners_have(lesson):
    notebook = conversion.cells_of(catalogue.solved_notebook(lesson).read_text("utf-8"))
    texts = [cell for cell in notebook if cell["cell_type"] == "markdown" and conversion.is_for_learners(cell)]
    headings = re.findall(r"(?m)^#+ (.*)", "\n".join("".join(cell["source"]) for cell in texts))
    for exercise in lesson.exercises:
        for done in range(len(exercise._staircase.plans) or 1):
            ladder = exercise._ladder(done)
            assert "?" in ladder.hints[0], (exercise.id, done)
            assert headings.count(ladder.passage) == 1, (exercise.id, ladder.passage)
            assert not exercise._staircase or ladder.hints == (ladder.question, ladder.remedy), exercise.id


@pytest.mark.parametrize("seed", range(5))
def test_the_card_the_function_and_the_terminal_agree_as_stages_are_gained_and_lost(seed, capsys):
    generator = random.Random(seed)
    asked = [0] * len(PLANS)
    known = best = 0
    for _ in range(12):
        done = generator.randint(0, len(PLANS))
        stage = generator.choice([None, generator.randint(1, len(PLANS))])
        card = card_at(done, stage=stage)
        known = max(known, stage) if stage and done >= stage else done
        current = min(known, len(PLANS) - 1)
        best = max(best, known)
        plan = dataclasses.replace(PLANS[current], question=WHAT_CHANGED) if known < best else PLANS[current]
        assert hints_in(card) == ([plan.question, plan.hint] if done < (stage or len(PLANS)) else [])
        for _ in range(generator.randint(0, 2)):
            asked[current] += 1
            if generator.random() < 0.5:
                output = cells.hint("01.1").text()
            else:
                assert cli.main(["hint", "01.1"]) == 0
                output = capsys.readouterr().out
            assert hints_in(output, str) == [plan.question, plan.hint][: asked[current]]
            assert plan.passage in output and f"stage {current + 1}" in output
            assert ("worked solution" in output) == (asked[current] > 1)


def test_a_single_case_gets_the_hints_of_its_own_stage():
    assert hints_in(card_at(2, case=PLANS[2][0])) == [PLANS[2].question, PLANS[2].hint]


def test_the_passage_is_a_link_except_in_a_terminals_report():
    link = '<a href="#Failure-detection"'
    assert link in card_at(1) and link in cells.hint("01.1").html()
    report = card_at(1, path="mine.py")
    assert "Failure detection" in report and link not in report


@pytest.mark.parametrize(("stored", "stage"), [({}, 0), ({"stages_done": 2}, 2)])
def test_three_hints_in_an_old_record_open_only_their_own_stage(stored, stage):
    record.add("hint", exercise="01.1", rung=3, **stored)
    for done in range(len(PLANS)):
        card_at(done)
        assert cells.hint("01.1").rung == (2 if done == stage else 1)


def test_a_particular_hint_can_be_requested_if_the_stage_has_it():
    assert hints_in(cells.hint("01.1", 2).html()) == TEXTS[:2]
    with pytest.raises(LearnerError, match="from 1 to 2"):
        cells.hint("01.1", 3)


@pytest.mark.parametrize(
    ("question", "remedy", "general", "expected"),
    [
        ("", "", ("LOOK", "DO"), ("LOOK", "DO")),
        ("", "FIX", (), ("FIX",)),
        ("", "FIX", ("LOOK", "DO"), ("FIX\nLOOK", "DO")),
        ("WHY?", "FIX", "DO", ("WHY?", "FIX", "DO")),
    ],
)
def test_an_instructors_hints_are_all_offered(monkeypatch, question, remedy, general, expected):
    changes = {"question": question, "hint": remedy, "passage": ""}
    stages = {title: dataclasses.replace(plan, **changes) for title, plan in DETECTOR.stages.items()}
    exercise = dataclasses.replace(DETECTOR, stages=stages, hints=general)
    monkeypatch.setattr(cells, "_find", lambda exercise_id: exercise)
    card = card_at(1, exercise)
    assert all(prose(text) in card for text in expected) and "Reread" not in card
    assert tuple(cells.hint("01.1").hints[-1] for _ in expected) == expected
