"""A card says what the learner gained or lost, and shows a stage's remedy only after a failed try."""

import ast
import dataclasses
import itertools
import os
import random
import re
import types

import pytest
from bs4 import BeautifulSoup

from labsupport.checks.answer import Answer
from labsupport.checks.run import case_requirements
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook import answer_digest, cells, record
from labsupport.notebook.slips.code import Code
from labsupport.submissions import notebooks
from labsupport.view.cards import VERDICT_MIME
from tests.support import climbing

REMEDY = "Write it back."
EXERCISE = dataclasses.replace(catalogue.find("11.1"), misconceptions={"stale": REMEDY})
TITLES = list(EXERCISE.stages)
COUNT = len(TITLES)


@pytest.fixture
def check(monkeypatch, tmp_path):
    """Return a function that checks one version of an answer which passes `done` stages, as if in a new kernel."""
    monkeypatch.setattr(catalogue, "find", lambda _: EXERCISE)
    staircase = EXERCISE._staircase
    runs = itertools.count()

    def checked(done, version=0, stage=None, is_busy=False):
        def judge(attempt, answer, code, only, search):
            titles = only or case_requirements(EXERCISE)
            cases = tuple((one, "passed" if staircase.number_of(one) <= done else "failed") for one in titles)
            outcome = Outcome.UNKNOWN if is_busy else Outcome.PASS if done >= (stage or COUNT) else Outcome.FAIL
            stages = () if only else staircase.results(cases, outcome)
            mistake = "stale" * (outcome is Outcome.FAIL)
            return Verdict("11.1", outcome, "Bob read 1", mistake, situations=cases, stages=stages)

        monkeypatch.setattr(cells, "_judge", judge)
        record._kernel_entries.clear()
        (tmp_path / "mine.py").write_text(f"class Paxos:  # Run {next(runs)}.\n    version = {done, version}")
        return cells.check_file("11.1", tmp_path / "mine.py", stage=stage)

    return checked


def setbacks():
    shown = cells.progress()
    found = re.findall(r"^↓ (.*)", shown.text(), re.MULTILINE)
    assert all(sentence in shown.html() for sentence in found)
    return found


@pytest.mark.parametrize("seed", range(8))
def test_generated_sequences_of_checks_agree_with_a_model_learner(check, seed):
    generator = random.Random(seed)
    done = best = version = 0
    first_version, tried = {}, {0}
    is_gain = False
    for step in range(30):
        action = generator.choice(["gain", "gain", "try", "break", "repeat"] if step else ["try"])
        if action != "repeat":
            before = done
            done = {"gain": min(done + 1, COUNT), "try": done, "break": generator.randint(done // 2, done)}[action]
            version = generator.choice([step, first_version.get(done, step)]) if done != before else step
            is_gain = done > before and version == step  # An earlier version is an undo.
        best = max(best, done)
        if first_version.setdefault(done, version) != version:
            tried.add(done)
        stage = generator.choice([None, generator.randint(done + 1, COUNT)]) if done < COUNT else None

        card = check(done, version, stage)
        page = BeautifulSoup(card.page(), "html.parser")
        assert card.verdict.outcome is (Outcome.PASS if done == COUNT else Outcome.FAIL)
        assert card._repr_mimebundle_().get(VERDICT_MIME) == (None if stage else card.verdict.as_json())
        for shown in () if card else (card.text(), page.section.text):
            assert (f"11.1 · Stage {done} of {COUNT} done" in shown) == (f"Next: {TITLES[done]}" in shown) == is_gain
            assert ("FAIL" in shown) != is_gain
            assert (f"Stage {done + 1} no longer passes" in shown) == (done < best and not is_gain)
            assert ("An earlier check passed" in shown) == (done < best)
            assert (REMEDY in shown) == (done in tried or done < best)
            assert "Bob read 1" in shown and page.text.count(REMEDY) == 1

        # Neither of these says how far the answer gets, so they must affect nothing that follows.
        if generator.random() < 0.3:
            assert check(0, -step, is_busy=True).text().startswith("UNKNOWN")
        if done and generator.random() < 0.3:
            stage = generator.randint(1, done)
            assert check(done, -step, stage).text().startswith(f"11.1 · Stage {stage} of {COUNT} done. Next: ")
        assert bool(setbacks()) == (done < best)


def test_an_edit_after_a_passed_stage_is_a_try_of_the_next(check):
    assert check(1, stage=1)
    assert REMEDY not in check(1, stage=2).text()
    assert REMEDY in check(1, version=1, stage=2).text()
    assert cells.hint("11.1").rows[0][1] == EXERCISE.stages[TITLES[1]].question


def test_a_setback_ends_when_the_lost_stage_passes_again(check):
    assert check(COUNT) and not check(1)
    assert setbacks() == ["11.1 passed earlier, but its latest check stopped at stage 2."]
    assert check(COUNT, stage=2) and not setbacks()


def test_the_entries_of_earlier_releases_count_as_progress_but_not_as_tries(check):
    record.add("check", exercise="11.1", outcome="fail")
    record.add("check", exercise="11.1", outcome="fail", stages_done=2)
    record.add("stage", exercise="11.1", outcome="fail")
    record.add("check", exercise="11.1", outcome="fail", stages_done="damaged")
    assert not setbacks()
    assert REMEDY not in check(2).text()
    assert "Stage 2 no longer passes" in check(1).text()


def test_the_grader_reads_a_saved_gain_as_a_failure_unless_only_that_stage_was_checked(check):
    assert notebooks._verdicts([{"text": check(1, stage=1).text()}]) == ()
    assert notebooks._verdicts([{"text": check(2).text()}]) == (("11.1", "fail"),)


def test_a_card_needs_no_progress_file(check, monkeypatch):
    monkeypatch.setenv(record.ENVIRONMENT, os.devnull)
    assert check(2).text().startswith(f"11.1 · Stage 2 of {COUNT} done")


def digest_of(source, takes=("work",)):
    return answer_digest.digest(Answer(takes, "pickle", b""), Code({"cell": source}, roots=takes))


def test_only_an_edit_of_the_answers_own_code_changes_its_digest():
    source = "LIMIT = 1\ndef helper():\n    return LIMIT + 2\ndef work(job):\n    return helper() + job + 3\n"
    assert len({digest_of(source.replace(digit, "9")) for digit in "0123"}) == 4
    documented = source.replace("(job):", '( job ):  # Soon.\n    """Work."""')
    assert digest_of(f"import os\n{documented}job = 5\nprint(work(job))") == digest_of(source)


def test_each_stored_step_is_an_edit():
    for exercise in climbing.WALKED:
        sources = {ast.unparse(ast.parse(source)) for source in climbing.steps(exercise)}
        assert len({digest_of(source, exercise.takes) for source in sources}) == len(sources), exercise.id


@pytest.mark.parametrize("seed", range(5))
def test_a_guarded_cell_runs_exactly_if_the_latest_known_verdict_covers_its_stage(seed, check, capsys, monkeypatch):
    monkeypatch.setattr(cells, "ipython_shell", lambda: None)
    dice = random.Random(seed)
    done = 0
    for _ in range(8):
        for stage, title in enumerate(TITLES, start=1):
            capsys.readouterr()
            assert cells.has_passed("11.1", stage=stage) == (stage <= done)
            assert (f'stage {stage}, "{title}"' in capsys.readouterr().out) == (stage > done)
        assert cells.has_passed("11.1") == (done == COUNT)
        done = dice.randint(0, COUNT)
        check(done)
        check(0, is_busy=True)


def test_after_a_restart_a_guarded_cell_asks_for_the_exercise_cell(check, capsys, monkeypatch):
    check(COUNT)
    shell = types.SimpleNamespace(user_ns={})
    monkeypatch.setattr(cells, "ipython_shell", lambda: shell)
    assert not cells.has_passed("11.1")
    assert "first run the cell in which you solve exercise 11.1" in capsys.readouterr().out
    shell.user_ns["Paxos"] = object
    assert cells.has_passed("11.1")


def test_a_pass_in_a_project_file_does_not_admit_the_notebooks_starter(capsys, monkeypatch):
    monkeypatch.setattr(cells, "ipython_shell", lambda: None)
    record.add("check", exercise="18.3", outcome="pass")
    record.add("check", exercise="18.3", outcome="not started")
    record.add("activity", lesson="14", name="test", outcome="pass")
    assert not cells.has_passed("18.3")
    assert "import Controller, Server, Agent, Router from your file" in capsys.readouterr().out
    record.add("check", exercise="18.3", outcome="pass")
    assert cells.has_passed("18.3")


@pytest.mark.parametrize("stage", [0, COUNT + 1, "2"])
def test_a_guard_refuses_a_stage_that_does_not_exist(stage):
    with pytest.raises(LearnerError, match="has no stage"):
        cells.has_passed("11.1", stage=stage)
