"""An edit that repairs the shown test case reads as progress, and nothing else does. The answers are model-written."""

import random

import pytest
from bs4 import BeautifulSoup

from labsupport.checks.run import case_requirements
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook import cells, hints, record
from labsupport.submissions import notebooks
from labsupport.view.cards import HAPPENED, as_sentence
from tests.checks.own_exercises import once_known
from tests.notebook.test_slips import preamble
from tests.support.exercise_folders import FOLDERS


@pytest.fixture
def check(tmp_path):
    """Return a function that checks some source as if in a new kernel, and returns the card."""

    def checked(exercise, source, **options):
        cards = []

        def judged():
            record._kernel_entries.clear()
            cards.append(cells.check_file(exercise, tmp_path / "mine.py", **options))
            return cards[-1].verdict

        (tmp_path / "mine.py").write_text(source)
        once_known(judged)
        return cards[-1]

    return checked


def step(exercise, number):
    return (FOLDERS / exercise / "steps" / f"{number}.py").read_text("utf-8")


def views(card):
    """Return what the plain text and the HTML show above the run and the folds."""
    return card.text().partition(HAPPENED)[0], BeautifulSoup(card.page(), "html.parser").section.text


def assert_mends(before, after):
    for shown in views(after):
        assert "· Progress" in shown and "FAIL" not in shown, shown
        assert f"now passes: {as_sentence(before.verdict.failed_case)}" in shown
        assert f"next case: {as_sentence(after.verdict.failed_case)}" in shown
    assert not after and after.verdict.stages_done == before.verdict.stages_done
    assert notebooks._verdicts([{"text": after.text()}]) == ((after.verdict.exercise, "fail"),)


def test_a_half_step_in_the_simulator(check):
    first = preamble("07.2") + step("07.2", 1)
    counting = first.replace("= [1, 0]", "= [(await self.query_newest(message.key, ctx)).version[0] + 1, 0]")
    before = check("07.2", first)
    after = check("07.2", counting)
    assert_mends(before, after)
    assert after.verdict.misconception == "accepts_older_version"
    assert "diagnosis:" not in after.text() and "Why this happens" in after.html()
    assert views(check("07.2", f"{counting}\n# Only a comment.")) == views(after)
    assert check("07.2", first).headline.startswith("FAIL")
    undone = check("07.2", counting)
    assert undone.headline.startswith("FAIL") and "diagnosis:" in undone.text()


@pytest.mark.xdist_group("12.1")
def test_a_half_step_on_a_real_server(check):
    first = step("12.1", 2)
    write = 'store.hset("sums", job_id, amount)'
    before = check("12.1", first)
    after = check("12.1", first.replace(f"{write}\n", f"if {write}:\n    "))
    assert_mends(before, after)
    assert after.verdict.misconception == "mark_and_effect_in_two_steps"


@pytest.mark.xdist_group("08.1")
def test_a_broken_stage_gets_its_slip_and_no_first_hint_that_the_answer_has_followed(check):
    record.add("check", exercise="08.1", outcome="fail", stages_done=2, code="earlier")
    card = check("08.1", step("08.1", 3).replace("OWNER, 2", "OWNER, 1"))
    assert "Stage 1 no longer passes" in card.headline and "Your script uses 2, not 1" in card.text()
    assert card.hints[0] == cells.hint("08.1").hints[0] == hints.WHAT_CHANGED
    record.add("check", exercise="08.1", outcome="not started")
    assert cells.hint("08.1").hints[0] != hints.WHAT_CHANGED


@pytest.mark.parametrize(
    ("passed", "failed", "is_broken"),
    [({"code": "a"}, "b", True), ({"code": "a"}, "a", False), ({"code": "a"}, "ab", False), ({}, "b", False)],
    ids=["an edit", "a stricter check", "a stricter check and then an edit", "a record without a digest"],
)
def test_a_hint_advises_undoing_only_if_an_earlier_version_is_known_to_pass(passed, failed, is_broken):
    record.add("check", exercise="12.2", outcome="pass", **passed)
    for version in failed:
        record.add("check", exercise="12.2", outcome="fail", stages_done=3, code=version)
    assert (cells.hint("12.2").hints[0] == hints.WHAT_CHANGED) is is_broken


def test_a_typo_in_the_simulator_is_quoted_once_and_breaks_no_requirement(check):
    shown, _ = views(check("10.2", step("10.2", 2).replace("return None", "return none")))
    assert shown.count("return none") == 1 and "NameError" in shown and "requirement:" not in shown


@pytest.mark.xdist_group("08.2")
def test_a_gain_names_the_fault_and_its_exception_but_only_a_failed_try_points_at_the_line(check):
    source = preamble("08.2") + step("08.2", 3)
    for shown in views(check("08.2", source)):
        assert shown.index("test case:") < shown.index("this case tests:") and "Look at" not in shown
    assert "Look at line" in check("08.2", f"{source}\nmirror.version = 2").text()


@pytest.mark.parametrize("exercise_id", ["00.1", "10.1"])
@pytest.mark.parametrize("seed", range(3))
def test_generated_checks_show_progress_exactly_if_an_edit_got_further_than_ever(
    exercise_id, seed, monkeypatch, tmp_path
):
    """Three cases run in two rounds, so a later case can fail in an earlier run."""
    exercise = catalogue.find(exercise_id)
    titles = list(case_requirements(exercise))[:3]
    dice = random.Random(seed)

    def checked(version, position, outcome=Outcome.FAIL, **options):
        cases = dict.fromkeys(titles, "not reached") | dict.fromkeys(titles[:position], "passed")
        cases[titles[position % 3]] = "failed"
        verdict = Verdict(exercise_id, outcome, "wrong", situations=tuple(cases.items()), runs_passed=position)
        monkeypatch.setattr(cells, "_judge", lambda *_: verdict)
        (tmp_path / "mine.py").write_text(f"class {exercise.takes[0]}:\n    version = {version}")
        return cells.check_file(exercise_id, tmp_path / "mine.py", **options)

    record.add("check", exercise=exercise_id, outcome="fail", stop="damaged")
    before = None
    positions = []
    for version in range(15):
        position = dice.randrange(min(6, 1 + version))
        card = checked(version, position)
        if before is not None and position > max(positions) and (position - before.verdict.runs_passed) % 3:
            assert_mends(before, card)
        else:
            assert card.headline.startswith("FAIL")
        assert checked(version, 5, seed=100 + version).headline.startswith("FAIL")
        assert checked(-version, 5, Outcome.UNKNOWN).headline.startswith("UNKNOWN")
        assert checked(version, position).text() == card.text()
        before = card
        positions.append(position)
    for version in dice.sample(range(14), 14):
        assert checked(version, positions[version]).headline.startswith("FAIL"), "an undo is not progress"
    # On real servers, an unchanged answer can get further by chance.
    assert all(checked(99, position).headline.startswith("FAIL") for position in (0, 5))
