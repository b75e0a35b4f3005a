"""The card, the course map and the hints show the same stage, and getting further never earns less."""

import dataclasses
import json
import random
import subprocess
import sys

import pytest
from IPython.core.inputtransformer2 import TransformerManager

from labsupport.checks.staircase import WEIGHTS, StagePlan, Staircase
from labsupport.documents import conversion, starters
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook import cells
from labsupport.notebook.hints import WHAT_CHANGED
from labsupport.submissions import records
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.notebooks import read
from tests.notebook.test_production_and_stages import EXERCISE as SIZE
from tests.notebook.test_slips import preamble
from tests.releases.stored import all_notebooks, files_of
from tests.support import climbing

PINGER = catalogue.find("00.2")
as_run = TransformerManager().transform_cell


@pytest.fixture(autouse=True)
def own_progress(monkeypatch, tmp_path):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))


@pytest.fixture
def check(tmp_path):
    def checked(source):
        (tmp_path / "mine.py").write_text(preamble("00.2") + source)
        return cells.check_file("00.2", tmp_path / "mine.py")

    return checked


def test_a_later_failure_never_earns_less_and_hardening_is_at_most_a_quarter():
    for seed in range(200):
        generator = random.Random(seed)
        kinds = [kind for kind in WEIGHTS for _ in range(generator.randint(kind == "idea", 3))]
        stages = {
            str(index): StagePlan(kind, [f"{index}.{case}" for case in range(generator.randint(1, 3))])
            for index, kind in enumerate(kinds)
        }
        staircase = Staircase(stages)
        titles = [title for plan in stages.values() for title in plan]
        assert staircase.ordered(generator.sample(titles, len(titles))) == titles
        credits = []
        for position, title in enumerate(titles):
            before = generator.choices(["passed", "not applicable"], k=position)
            after = generator.choices(["passed", "not reached"], k=len(titles) - position - 1)
            cases = tuple(zip(titles, [*before, "failed", *after], strict=True))
            verdict = Verdict("99.1", Outcome.FAIL, "", situations=cases, stages=staircase.results(cases, Outcome.FAIL))
            assert records.loads(Verdict, records.dumps(verdict)) == verdict
            assert verdict.stages_done == int(title.partition(".")[0])
            assert verdict.credit >= 0.75 or kinds[verdict.stages_done] != "hardening"
            credits.append(verdict.credit)
        assert credits == sorted(credits) and credits[0] == 0 and credits[-1] < 1
        assert len(set(credits)) == len(kinds)


def test_the_card_the_map_and_the_hint_follow_the_learner_up_and_down(check):
    sources = climbing.steps(PINGER)
    titles = list(PINGER.stages)
    for done, words, sign in ((1, "Stage 1 of", "→"), (2, "Stage 2 of", "→"), (1, "Stage 2 no longer passes", "✗")):
        card = check(sources[done])
        assert words in card.headline
        assert f"✓ Stage {done}: {titles[done - 1]}\n  {sign} Stage {done + 1}: {titles[done]}\n" in card.text()
        assert f"00.2 ({done} of {len(titles)} stages)" in cells.progress().text()
        hints = cells.hint("00.2")
        question = WHAT_CHANGED if sign == "✗" else PINGER.stages[titles[done]].question
        assert card.hints[0] == hints.rows[0][1] == question
        assert hints.rung == (2 if sign == "✗" else 1)


@pytest.mark.parametrize("hints", [(), "The only hint", ("First", "Second")])
@pytest.mark.parametrize("step", [0, 1], ids=["not started", "failing"])
def test_a_stage_offers_its_hint_however_many_the_exercise_has(check, monkeypatch, hints, step):
    monkeypatch.setitem(vars(PINGER), "hints", dataclasses.replace(PINGER, hints=hints).hints)
    card = check(climbing.steps(PINGER)[step])
    assert f"for stage {step + 1}" in card.html() and "labsupport hint 00.2" in card.text()
    assert cells.hint("00.2").hints == (PINGER._staircase.plans[step].question,)


def test_an_exercise_without_any_hint_says_so(monkeypatch):
    monkeypatch.setattr(cells, "_find", lambda exercise_id: dataclasses.replace(PINGER, hints=(), stages={}))
    assert "has no hints" in cells.hint("00.2").text()


def test_only_an_untouched_answer_is_not_started(check):
    starter = climbing.steps(PINGER)[0]
    assert check(f"{starter}\n    # Later.").verdict.outcome is Outcome.NOT_STARTED
    begun = check(f"{starter}\n    def resend(self, ctx):\n        pass")
    assert begun.headline.startswith("IN PROGRESS 00.2")
    assert (begun.verdict.outcome, begun.verdict.credit) == (Outcome.FAIL, 0)


def test_cases_run_in_the_order_of_their_stages_and_a_finished_part_counts(monkeypatch):
    def size(number):
        if number > 0:
            raise NotImplementedError
        return -number

    stages = {"<Negative>": StagePlan("basics", ["negative"]), "Any": StagePlan("idea")}
    monkeypatch.setattr(catalogue, "find", lambda _: dataclasses.replace(SIZE, stages=stages))
    card = cells.check("99.1", size)
    assert card.verdict.situations == (("negative", "passed"), ("positive", "not reached"))
    assert card.headline == "99.1 · Stage 1 of 2 done" and card.verdict.credit == 15 / 80
    assert "&lt;Negative&gt;" in card.html()
    assert cells.check("99.1", size, stage=1) and not cells.check("99.1", size, stage=2)


def test_the_starter_of_every_release_counts_as_untouched():
    for path in (path for path in all_notebooks() if path.name[:2].isdigit()):
        given = json.dumps(conversion.converted(path.read_text("utf-8"))).encode()
        found, _ = read(given)
        pristine = Pristine.of(catalogue.lesson(path.name[:2]))
        assert [answer.exercise for answer in pristine.assemble(found) if answer.is_begun] == [], path
        assert all(starters.is_released(cell.source) for cell in found if "exercise" in cell.tags), path


def test_no_starter_counts_as_begun_once_a_kernel_has_run_it():
    assert [one.id for one in climbing.EXERCISES if starters.is_begun(one, [as_run(climbing.steps(one)[0])])] == []


def test_an_old_starter_with_indented_blank_lines_is_not_started_in_ipython(tmp_path, monkeypatch):
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path))
    old = json.loads((files_of("57ba8c3f") / "20_replication.ipynb").read_bytes())["cells"]
    starter = next(conversion.learners_source(cell) for cell in old if cell["id"] == "x-20-1")
    script = "import IPython, sys\nfor cell in sys.argv[1:]: IPython.InteractiveShell.instance().run_cell(cell, True)"
    typed = [preamble("20.1"), starter, "from labsupport import check", catalogue.find("20.1").call]
    assert "NOT STARTED 20.1" in subprocess.check_output([sys.executable, "-c", script, *typed], text=True)
