"""The workbench's cards state what was recorded, and keep the learner's text from becoming markup."""

import dataclasses
import itertools
import random

import pytest
from bs4 import BeautifulSoup

from labsupport.node.case_record import CaseEvent, EventKind
from labsupport.view.workbench import CrashRow, CrashTable, MessageDiagram
from tests.view.records import crashed_worker, record_of

MARKUP = '"><img>'


def test_the_text_of_a_diagram_leaves_out_routine_messages_lines_and_output():
    assert MessageDiagram(crashed_worker(), ["A note."]).text().splitlines() == [
        "worker starts",
        "RabbitMQ -> worker: basic.deliver job-1",
        "worker -> Redis: INCRBY total 5 (lost)",
        "worker is killed",
        "worker starts",
        "A note.",
    ]


@pytest.mark.parametrize(
    ("record", "reason"),
    [
        (None, "No messages"),
        (record_of(CaseEvent(0, EventKind.START, "worker", "worker starts")), "No messages"),
        (record_of(CaseEvent(0, EventKind.SEND, "client", "PING", "NATS", is_routine=True)), "Only routine messages"),
    ],
)
def test_a_diagram_without_arrows_says_why(record, reason):
    card = MessageDiagram(record)
    assert reason in card.text() and reason in card.html()


@pytest.mark.parametrize("seed", range(5))
def test_the_lanes_follow_the_request_whichever_process_sends_first(seed):
    path = ["client", "api", "RabbitMQ", "worker", "Redis", "ann", "NATS", "dashboard"]
    events = [CaseEvent(0, EventKind.SEND, source, "job", target) for source, target in itertools.pairwise(path)]
    random.Random(seed).shuffle(events)
    page = BeautifulSoup(MessageDiagram(record_of(*events), first="client").html(), "html.parser")
    assert [lane.text for lane in page.select(".lab-lanes b")] == path


def test_a_table_names_its_faults_and_has_one_script_for_all_runs():
    rows = [CrashRow("before GET", "5", False, crashed_worker()), CrashRow("before SET", "0", True, crashed_worker())]
    card = CrashTable("5", rows)
    assert card.text().splitlines() == [
        "1 of 2 crashes changed the result. Without a crash, the result is 5.",
        "Killed      Result",
        "before GET  5       ✓ same",
        "before SET  0       ✗ differs",
    ]
    assert card.page().count("customElements.define") == 1


def test_the_first_fault_is_drawn_without_a_click():
    record = crashed_worker()
    card = CrashTable("5", [CrashRow("before SET", "0", True, record)], first_fault=record)
    arrows = BeautifulSoup(card.html(), "html.parser").select("details[open] .lab-arrow")
    assert len(arrows) == len(MessageDiagram(record).messages()) > 0
    assert card.text().endswith(MessageDiagram(record).text())


def test_the_learners_text_stays_text():
    record = crashed_worker(name=MARKUP, job=MARKUP)
    rows = [CrashRow(MARKUP, MARKUP, True, record), CrashRow(MARKUP, MARKUP, False, None)]
    excerpt = dataclasses.replace(record, title=MARKUP)
    for card in (MessageDiagram(record, [MARKUP]), CrashTable(MARKUP, rows, [MARKUP], first_fault=excerpt)):
        page = BeautifulSoup(card.page(), "html.parser")
        assert page("img") == [] and MARKUP in page.get_text()


def test_a_table_looks_like_a_pass_only_if_the_sweep_has_passed():
    same = CrashRow("before GET", "5", False, None)
    doubtful = CrashTable("5", [same], ["Two remain."], is_inconclusive=True)
    failed = CrashTable("5", [CrashRow("before GET", "5", True, None, has_failed=True)])
    assert doubtful.text().startswith("Inconclusive")
    assert doubtful.html().count("Two remain.") == 1
    assert "✗ failed" in failed.text()
    assert CrashTable("5", [same]).accent not in (doubtful.accent, failed.accent)
