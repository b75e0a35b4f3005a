"""A verdict says the same in HTML, in plain text and to programs, and nothing in it can become markup."""

from __future__ import annotations

import dataclasses
import html
import json
import sys
import types

import pytest
from bs4 import BeautifulSoup
from IPython.core.formatters import DisplayFormatter

from labsupport import Node, replay
from labsupport.instructor.grading.reports import pages
from labsupport.instructor.grading.review import views
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, StageResult, Verdict
from labsupport.notebook.slips.code import Slip
from labsupport.processes.widget_callbacks import WIDGET_MIME
from labsupport.view.cards import VERDICT_MIME, SimulatedRun, Table, VerdictCard
from labsupport.view.panels.live import Choices

FAILED = Verdict(
    exercise="12.1",
    outcome=Outcome.FAIL,
    summary="3 of 10 jobs are gone",
    misconception="auto_ack",
    expected="10 results",
    got="7 results",
    evidence=("job 4 delivered", "worker killed"),
    seed=7,
    replay='check("12.1", worker, seed=7)',
    printed="<script>alert(1)</script>",
)
CARD = VerdictCard(FAILED, title="crash-safe worker", misconception="The broker forgets it.", hints=["Look.", "Ask."])


@pytest.mark.parametrize(
    "said",
    [
        "FAIL 12.1 · crash-safe worker",
        "3 of 10 jobs are gone",
        "diagnosis",
        "The broker forgets it.",
        "10 results",
        "7 results",
        "worker killed",
    ],
)
def test_both_forms_say_all_of_it(said):
    bundle = CARD._repr_mimebundle_()
    assert said in bundle["text/plain"]
    assert said in bundle["text/html"]


def test_an_expectation_that_only_repeats_the_summary_is_left_out():
    timeout = Verdict("12.1", Outcome.FAIL, "the check timed out waiting for 2 jobs", expected="2 jobs")
    assert "expected" not in VerdictCard(timeout).text()
    assert "expected: 2 jobs" in VerdictCard(dataclasses.replace(timeout, got="1 job")).text()


def test_a_simulated_replay_shows_its_failure_and_its_messages():
    class Silent(Node):
        def on_echo(self, message, sender, ctx):
            pass

    world = replay("00.1", Silent)
    for shown in SimulatedRun(world)._repr_mimebundle_().values():
        assert world.violation.sentence[1:] in html.unescape(shown) and "sends echo" in shown


def test_programs_read_the_verdict_itself():
    assert json.loads(json.dumps(CARD._repr_mimebundle_()[VERDICT_MIME])) == FAILED.as_json()


def test_what_the_learner_printed_is_shown_as_text_not_as_markup():
    page = CARD._repr_mimebundle_()["text/html"]
    assert "<script>" not in page and "&lt;script&gt;" in page


@pytest.mark.parametrize("outcome", list(Outcome))
def test_each_outcome_has_a_word_and_a_symbol_beside_its_colour(outcome):
    card = VerdictCard(Verdict("00.1", outcome, "so it was"))
    assert outcome.value.upper() in card.text()
    assert 'aria-hidden="true"' in card.html()
    assert bool(card) is (outcome is Outcome.PASS)


def test_a_failed_run_is_drawn_beside_the_card_with_the_evidence_as_its_text(trace):
    verdict = dataclasses.replace(FAILED, trace=trace.as_json(50), again='replay("12.1", worker, seed=3)')
    bundle = VerdictCard(verdict)._repr_mimebundle_()
    card, picture = bundle["text/html"].split("</section>")
    assert "<figure" not in card and "worker killed" not in card
    assert "<script" not in VerdictCard(verdict).page(live=False)
    assert "VIOLATION" in picture and "worker killed" in picture.split("Show as text")[1]
    for form in (picture, bundle["text/plain"]):
        assert html.unescape(form).count('replay("12.1", worker, seed=3)') == 1
    assert json.loads(json.dumps(bundle[VERDICT_MIME]))["trace"]["left_out"] == len(trace) - 50


def test_only_the_result_itself_is_unfolded(trace):
    cases = (("no faults", "passed"), ("a crash", "failed"), ("a partition", "not reached"))
    verdict = dataclasses.replace(FAILED, trace=trace.as_json(50), situations=cases, requirement="no job is lost")
    page = BeautifulSoup(dataclasses.replace(CARD, verdict=verdict).page(), "html.parser")
    assert "requirement: No job is lost." in page.section.text
    assert [summary.text for summary in page.select(".lab-result > details:not([open]) > summary")] == [
        "Hint 1 of 2",
        "Test cases 1 of 3 passed",
        "Diagram of the run",
        "Run it again",
        "What your code printed",
    ]


@pytest.mark.parametrize(
    ("exercise_id", "misconception", "cases", "label"),
    [
        ("12.1", "", (("a crash", "failed"),), "this case tests"),
        ("12.1", "", (), "the check tests"),
        ("12.1", "ack_before_work", (("a crash", "failed"),), "requirement"),
        ("00.1", "", (("a crash", "failed"),), "requirement"),
    ],
)
def test_without_a_diagnosis_a_card_on_real_servers_quotes_what_is_tested(exercise_id, misconception, cases, label):
    verdict = Verdict(exercise_id, Outcome.FAIL, "wrong", misconception, situations=cases, requirement="lose no job")
    mark = types.SimpleNamespace(hidden_failure=None, exercise=catalogue.find(exercise_id), verdict=verdict)
    assert f"  {label}: Lose no job." in pages._card(mark).text()
    for page in (pages._card_markup(mark), views._verdict(mark, False), views._verdict(mark, True)):
        assert f"{label}: Lose no job." in BeautifulSoup(page, "html.parser").text


@pytest.mark.parametrize(
    ("stage", "state", "is_quoted", "is_explained"),
    [(1, "failed", True, True), (1, "not reached", False, False), (2, "failed", True, False)],
)
def test_a_ticked_stage_is_quoted_only_with_the_later_case(stage, state, is_quoted, is_explained):
    stages = (StageResult("Work", True, 0.5), StageResult("Survive", False, 0.5))
    cases = (("no faults", "passed"), ("a crash", state))
    verdict = dataclasses.replace(
        FAILED, stages=stages, situations=cases, requirement="lose no job", requirement_stage=stage
    )
    for shown in (VerdictCard(verdict).text(), VerdictCard(verdict).page()):
        assert ("Lose no job." in shown) == is_quoted
        assert ("that stage 2 adds: a crash." in shown) == is_explained


def test_a_case_that_does_not_apply_is_not_counted_as_missed():
    cases = (("no faults", "passed"), ("a crash", "not applicable"))
    verdict = dataclasses.replace(FAILED, outcome=Outcome.PASS, situations=cases)
    assert "1 of 1 passed; 1 more did not apply" in VerdictCard(verdict).html()


def test_a_table_lines_its_columns_up_in_text():
    lines = Table("Done", ("lesson", "state"), [("00", "to do"), ("a long name", "ok")]).text().splitlines()
    assert lines[0] == "Done"
    assert {line.index(word) for line, word in zip(lines[1:], ("state", "to do", "ok"), strict=True)} == {13}


def test_a_question_has_a_form_without_widgets():
    still = Choices("Which?", ["<one>", "two"], chosen=print, guess="two")._repr_mimebundle_()
    assert "&lt;one&gt;" in still["text/html"] and "(x) two" in still["text/plain"]


def test_a_question_has_the_metadata_that_colab_needs_to_draw_it(monkeypatch):
    manager = types.SimpleNamespace(_installed_url="manager.js")
    colab = types.SimpleNamespace(_widgets=manager, enable_custom_widget_manager=lambda: None)
    monkeypatch.setitem(sys.modules, "google.colab.output", colab)
    data, metadata = DisplayFormatter().format(Choices("Which?", ["one", "two"], chosen=print))
    assert metadata == {WIDGET_MIME: {"colab": {"custom_widget_manager": {"url": "manager.js"}}}}
    assert WIDGET_MIME in data and "Which?" in data["text/html"]


def test_a_hint_opens_behind_the_one_before_it_and_the_solution_comes_last():
    card = VerdictCard(FAILED, hints=["Look.", "Ask."], solution="ack()")
    places = [card.html().index(words) for words in ("Hint 1 of 2", "Look.", "Hint 2 of 2", "Ask.", "ack()")]
    assert places == sorted(places)
    assert "ack()" not in VerdictCard(FAILED, hints=["Look."]).html()


def test_an_assertions_values_keep_their_alignment_and_stay_text():
    values = "assert '`<b>`' == '`<i>`'\n  - `<i>`\n  ?   ^"
    page = BeautifulSoup(VerdictCard(Verdict("60.1", Outcome.FAIL, f"a test failed\n{values}")).html(), "html.parser")
    assert page.select_one(".lab-summary").text == "A test failed"
    assert page.select_one(".lab-summary + pre").text == values


@pytest.mark.parametrize("is_certain", [True, False])
@pytest.mark.parametrize("before", ["", "A job was lost.\n"])
def test_the_explanation_of_a_slip_is_prose_with_its_code_marked(is_certain, before):
    slip = Slip("mine.py", 6, "ack(<b>)", "This line raised `KeyError`.", is_certain)
    page = BeautifulSoup(VerdictCard(Verdict("T.6", Outcome.FAIL, f"{before}{slip}")).html(), "html.parser")
    assert [code.text for code in page.select(".lab-summary code")] == ["ack(<b>)", "KeyError"]
    assert not page.select(".lab-summary + pre")
