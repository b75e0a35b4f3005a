"""Production cases never affect a mark, and a passed stage never counts as a passed exercise."""

import pytest
from bs4 import BeautifulSoup

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import production_case, run_check, situation
from labsupport.checks.stage import Stage
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.notebook import cells, record
from labsupport.submissions.notebooks import HEADLINE
from labsupport.view.cards import PRODUCTION, VERDICT_MIME


def call(given, tell, number):
    return given.size(number)


class Size(Stage):
    needs_servers = False

    def expect(self, number):
        result = self.launch("size", call, number=number).result()
        self.must(result == abs(number), misconception="", sentence=f"size({number}) returned {result}")

    @situation("positive")
    def positive(self):
        self.expect(1)

    @production_case("large")
    def large(self):
        self.expect(1000)

    @situation("negative")
    def negative(self):
        self.expect(-1)


STAGES = {"One sign": ("positive",), "Both signs": ("negative",)}
EXERCISE = Exercise("99.1", "Size", 1, ("size",), f"{__name__}:Size", {}, ("a", "b", "c"), STAGES)


@pytest.fixture(autouse=True)
def own_exercise(monkeypatch, tmp_path):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    monkeypatch.setattr(catalogue, "find", lambda _: EXERCISE)


def test_an_answer_that_fails_a_production_case_has_passed():
    card = cells.check("99.1", lambda number: 1)
    assert card and not card.production
    assert f"{PRODUCTION}: optional, and not met yet" in card.text() and "returned 1" in card.page()
    assert HEADLINE.findall(card.text()) == [("PASS", "99.1")]
    assert [entry["outcome"] for entry in record.entries("check")] == ["pass"]


def test_a_pass_is_one_card_with_its_production_cases_in_one_folded_line():
    [card] = BeautifulSoup(cells.check("99.1", lambda number: 1).page(), "html.parser").select(".lab-card")
    [line] = [one for one in card.select(":scope > details:not([open]) > summary") if PRODUCTION in one.text]
    assert "not met yet" in line.text and "returned 1" in line.parent.text


def test_production_cases_run_only_after_a_pass():
    assert cells.check("99.1", abs).production.verdict.situations == (("large", "passed"),)
    assert cells.check("99.1", int).production is None


def test_a_pass_stands_if_the_learner_interrupts_the_production_cases(monkeypatch, capsys):
    def interrupt(self, situations):
        if "large" in situations:
            raise KeyboardInterrupt

    monkeypatch.setattr(cells.NowPlaying, "tell", interrupt)
    with pytest.raises(LearnerError, match="You stopped"):
        cells.check("99.1", abs)
    assert [entry["outcome"] for entry in record.entries("check")] == ["pass"]
    shown = "".join(capsys.readouterr())
    assert "PASS 99.1" in shown and "did not finish" in shown


def test_grading_runs_no_production_case():
    verdict = run_check(EXERCISE, Answer.of(["size"], [lambda number: 1]), seed=1)
    assert verdict.situations == (("positive", "passed"), ("negative", "passed"))


def test_a_passed_stage_is_neither_recorded_nor_read_as_a_pass():
    card = cells.check("99.1", int, stage=1)
    assert card and "Stage 1 of 2 done. Next: Both signs" in card.text()
    assert not HEADLINE.search(card.text()) and VERDICT_MIME not in card._repr_mimebundle_()
    assert not list(record.entries("check"))
    assert not cells.check("99.1", int, stage=2)


@pytest.mark.parametrize("stage", [0, 3, "1", True])
def test_an_unknown_stage_is_refused(stage):
    with pytest.raises(LearnerError, match="from 1 to 2"):
        cells.check("99.1", abs, stage=stage)
