"""`replay` shows a run on real servers, whether it passes or fails, and a breakpoint leads to that view."""

import pytest
import redis

from labsupport import LearnerError, cli, debug, environment, replay
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import production_case, situation
from labsupport.checks.stage import Stage
from labsupport.lessons import catalogue
from labsupport.notebook import cells, record
from labsupport.services import Redis
from labsupport.view.cards import PRODUCTION
from tests.support.judging import TESTS

SOURCE = """import redis
def store(url, number):
    {}
    redis.Redis.from_url(url).set("size", {})
"""


def call(given, tell, url, number):
    given.store(url, number)


class Sizes(Stage):
    def begin(self):
        self.url = self.keep_open(self.run.lend(Redis)).url

    def expect(self, number):
        self.launch("client", call, url=self.wire.relay(self.url, "client"), number=number).result()
        with redis.Redis.from_url(self.url) as client:
            self.must(int(client.get("size")) == abs(number), misconception="", sentence=f"{number} went wrong")

    @situation("negative")
    def negative(self):
        self.expect(-1)

    @situation("positive")
    def positive(self):
        self.expect(2)

    @production_case("large")
    def large(self):
        self.expect(1000)


EXERCISE = Exercise("08.9", "Sizes", 1, ("store",), f"{__name__}:Sizes", {}, ("a", "b", "c"))


@pytest.fixture(autouse=True)
def own_exercise(monkeypatch, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    monkeypatch.setattr(catalogue, "find", lambda _: EXERCISE)
    monkeypatch.setattr(environment, "enter", lambda argv: None)


@pytest.fixture
def answer(tmp_path):
    def write(size="abs(number)", first="pass"):
        (tmp_path / "mine.py").write_text(SOURCE.format(first, size))
        return str(tmp_path / "mine.py")

    return write


def test_a_passing_replay_opens_the_viewer_at_its_case_and_is_not_progress():
    def store(url, number):
        redis.Redis.from_url(url).set("size", abs(number))

    card = replay("08.9", store, case="positive")
    assert card and card.viewer and card.is_run_open and card.production is None
    assert "can differ" in card.text() and "SET size 2" in card.text() and "SET size 1" not in card.text()
    assert not record.entries("check")


def test_a_replay_without_a_case_runs_only_the_first(answer):
    card = replay("08.9", answer())
    assert card.verdict.situations == (("negative", "passed"),)
    assert card.viewer.run.steps[card.viewer.run.opening].line == 4


@pytest.mark.parametrize("exercise_id", ["00.2", "07.1"])
def test_a_replay_without_a_case_runs_the_example_of_an_exercise_without_servers(monkeypatch, exercise_id):
    [exercise] = [one for one in catalogue.lesson(exercise_id[:2]).exercises if one.id == exercise_id]
    monkeypatch.setattr(catalogue, "find", lambda _: exercise)
    path = min(TESTS.glob(f"exercises/{exercise_id}/right/*.py"))
    example = next(iter(exercise.stages.values()))[0]
    result = replay(exercise_id, path)
    if exercise.replay:
        assert result.trace.digest() == replay(exercise_id, path, case=example).trace.digest()
    else:
        assert result.verdict.situations == ((example, "passed"),) and example in result.verdict.summary
    assert not record.entries("check")


def test_a_replay_of_a_file_shows_an_earlier_case_that_fails(answer):
    card = replay("08.9", answer("number"), case="positive")
    assert not card and card.verdict.record.title == "negative" and "SET size -1" in card.text()
    assert not record.entries("check")


def test_an_unknown_title_and_the_debugger_are_refused(answer):
    with pytest.raises(LearnerError, match="choose from 'negative', 'positive', 'large'"):
        replay("08.9", answer(), case="zero")
    with pytest.raises(LearnerError, match="call `replay`"):
        debug("08.9", answer(), case="positive", seed=1, step=1)


def test_a_terminal_replays_a_case_and_reports_it(answer, tmp_path, capsys):
    assert cli.main(["check", "08.9", answer(), "--case", "large", "--report", str(tmp_path / "run.html")]) == 0
    assert "SET size 1000" in capsys.readouterr().out
    assert "Step through the run" in (tmp_path / "run.html").read_text("utf-8")


def test_a_pass_is_one_card_with_the_run_of_a_failed_production_case_folded_inside(answer):
    card = cells.check_file("08.9", answer("min(abs(number), 9)"))
    assert card and card.viewer is None and not card.production
    assert card.production.viewer and not card.production.is_run_open
    assert card.page().count('class="lab-card lab-result') == 1 and card.page().count(PRODUCTION) == 1


@pytest.mark.parametrize(("size", "advice"), [("abs(number)", "replay("), ("number", "Step through the run")])
def test_a_breakpoint_changes_no_outcome_and_leads_to_the_viewer(answer, size, advice):
    card = cells.check_file("08.9", answer(size, first="breakpoint()"))
    [note] = [text for _, text in card.remarks if "breakpoint in line 3 of mine.py" in text]
    assert advice in note and bool(card) == (size != "number") and "BdbQuit" not in card.text()
