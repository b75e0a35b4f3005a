"""Test that lessons 17 and 18 probe earlier promises after later features, and cite their milestone."""

from __future__ import annotations

import ast
import pathlib

import pytest

from labsupport.lessons import catalogue
from labsupport.lessons.l17_raft_project.checks import citations
from labsupport.node.verdict import Outcome, Verdict
from labsupport.view.cards import VerdictCard
from tests.checks.direct import failure_of, trials
from tests.lessons.edited_solution import full_source
from tests.support.exercise_folders import answer_path

PROBING_CASES = {"17": "random crashes and network faults", "18": "while the nodes that they do not need stay down"}
# This model-written server is correct while nothing restarts, which is all that 17.2 requires.
RECOGNIZES_OWN_ENTRIES = """
from tests.lessons.raft_reference import Reference
from tests.support.exercise_folders import answer_path

class RaftNode(Reference):
    def on_start(self, ctx):
        self.proposals = []
        super().on_start(ctx)

    def propose(self, content, message=None):
        self.proposals.append(content)
        super().propose({**content, "origin": self.ctx.me, "number": len(self.proposals) - 1}, message)

    def apply(self, entry, request):
        if entry.get("origin") == self.ctx.me:
            entry = {**entry, **self.proposals[entry["number"]]}
        super().apply(entry, request)
"""


@pytest.mark.parametrize(
    ("answer", "citation"),
    [
        ("17.5/unnamed-install-clears-vote", "(item 3 of 17.1)"),
        ("17.5/unnamed-compaction-erases-saved-vote", "(item 2 of 17.3)"),
        ("17.6/unnamed-removal-clears-sessions", "(item 1 of 17.4)"),
        ("18.3/unnamed-outgoing_sessions_not_in_snapshot", "(item 2)"),
    ],
)
def test_a_promise_that_a_later_feature_breaks_is_cited(answer, citation):
    exercise = catalogue.find(answer[:4])
    source = full_source(answer_path("wrong", answer))
    (trial,) = [run for run in trials(exercise.id, source, 2, factor=1) if PROBING_CASES[answer[:2]] in run.title]
    assert exercise.cite(failure_of(trial).fields["requirement"]).endswith(citation)


@pytest.mark.parametrize(
    "answer", ["17.4/applies_retry", "17.4/sessions_not_replicated", "17.5/sessions_not_in_snapshot"]
)
def test_membership_changes_do_not_require_sessions(answer):
    source = full_source(answer_path("wrong", answer))
    (trial,) = [run for run in trials("17.6", source, 2, factor=1) if PROBING_CASES["17"] in run.title]
    assert failure_of(trial) is None


def test_the_probed_server_gets_no_entries_that_name_it_as_their_creator():
    runs = [run for run in trials("17.2", RECOGNIZES_OWN_ENTRIES, 1) if run.title.startswith("two, four or five")]
    assert runs
    assert [failure_of(run) for run in runs] == [None] * len(runs)


def test_the_card_names_the_earlier_milestone():
    requirement = catalogue.find("17.5").cite("one vote")
    verdict = Verdict(exercise="17.5", outcome=Outcome.FAIL, summary="n1 voted twice", requirement=requirement)
    assert "requirement of 17.1: A server votes for at most one candidate per term." in VerdictCard(verdict).text()


def test_a_number_cites_only_the_milestones_own_requirement():
    with pytest.raises(LookupError, match="no requirement 9"):
        catalogue.find("17.5").cite(9)


def cited_names(folder):
    """Yield the strings that the code in a folder passes as a requirement."""
    for path in folder.rglob("*.py"):
        for call in (node for node in ast.walk(ast.parse(path.read_text("utf-8"))) if isinstance(node, ast.Call)):
            values = [keyword.value for keyword in call.keywords if keyword.arg == "requirement"]
            values += call.args[:1] if getattr(call.func, "attr", "") == "citing" else []
            for value in values:
                choices = [value.body, value.orelse] if isinstance(value, ast.IfExp) else [value]
                yield from (one.value for one in choices if isinstance(getattr(one, "value", None), str))


@pytest.mark.parametrize("number", PROBING_CASES)
def test_every_name_that_a_check_cites_is_listed(number):
    exercise = catalogue.lesson(number).exercises[-1]
    (folder,) = pathlib.Path(catalogue.__file__).parent.glob(f"l{number}_*")
    names = set(cited_names(folder)) - {""}
    if number == "17":
        tables = (citations.AFTER_RESTART, citations.AFTER_RESTART_WITH_SNAPSHOTS, citations.AFTER_INSTALLATION)
        names |= {name for table in (*tables, citations.AFTER_CHANGE) for pair in table.items() for name in pair}
        names |= set(citations.REQUIREMENTS.values())
    assert names
    assert [name for name in names if exercise.cite(name) == name] == []
