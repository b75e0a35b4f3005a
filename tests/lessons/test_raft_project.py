"""Test lesson 17 beyond its stored answers: the contract, shrinking, the score card, and real processes."""

from __future__ import annotations

import ast
import json
import pathlib
import random
import re
import runpy
import subprocess
import sys

import pytest

from labsupport import LearnerError, Node, Outcome, locations, replay
from labsupport.checks.answer import Answer
from labsupport.checks.in_process import InProcessAnswer
from labsupport.checks.run import production_cases, run_check
from labsupport.lessons import catalogue
from labsupport.lessons.l17_raft_project import contract, scores
from labsupport.lessons.l17_raft_project.checks import random_faults
from labsupport.sim import scripted_faults
from labsupport.sim.scripted import ScriptedWorld, StandIn
from tests.lessons.edited_solution import full_source
from tests.lessons.raft_reference import SOURCE, Reference
from tests.support import given
from tests.support.judging import TESTS, answer_files, stored_answer

MILESTONES = catalogue.lesson("17").exercises
FOUND_ONLY_AT_RANDOM = TESTS / "exercises" / "17.3" / "wrong" / "unnamed-truncates-when-reordered.py"


def verdict_on(exercise, path):
    return run_check(exercise, stored_answer(exercise, path), seed=1, interactive=True)


def starter_code():
    cells = json.loads(given.path("lessons/17_raft_project.ipynb").read_bytes())["cells"]
    return next("".join(cell["source"]) for cell in cells if cell["id"] == "x-17")


# ------------------------------------------------------------------------------------------------ the contract


def test_a_snapshot_of_the_store_survives_json_and_replaces_the_whole_state():
    store = contract.KeyValueStore()
    store.apply(["write", 1, "integer"])
    store.apply(["write", "1", "string"])
    replica = contract.KeyValueStore()
    replica.apply(["write", "obsolete", 0])
    replica.restore(json.loads(json.dumps(store.snapshot())))
    assert [replica.apply(["read", key]) for key in (1, "1", "obsolete")] == ["integer", "string", None]


@pytest.mark.parametrize("invalid", [None, "read", ["read"], ["write", ["a", "list"], 1], ["delete", "x"]])
def test_an_invalid_command_gets_an_error_result_and_changes_nothing(invalid):
    store = contract.KeyValueStore()
    assert "is not a read, write or cas command" in store.apply(invalid)["error"]
    assert store.snapshot() == []


@pytest.mark.parametrize(
    ("mistake", "explanation"),
    [
        (lambda: contract.KeyValueStore().restore(None), "not a snapshot"),
        (lambda: contract.as_client_request(["read", "x"]), "not a message"),
        (lambda: contract.result_response(1, contract.ReadKey("x")), "pass the request first"),
        (lambda: contract.not_leader_response("n2", contract.ReadKey("x")), "pass the request first"),
    ],
)
def test_the_contract_explains_a_wrong_argument(mistake, explanation):
    with pytest.raises(LearnerError, match=explanation):
        mistake()


# ------------------------------------------------------------------------------------------------ the checks


def test_an_answer_that_stops_at_a_milestone_passes_the_earlier_ones_and_fails_the_next():
    path = TESTS / "exercises" / "17.3" / "right" / "through_persistence.py"
    outcomes = [verdict_on(exercise, path).outcome for exercise in MILESTONES[:4]]
    assert outcomes == [Outcome.PASS, Outcome.PASS, Outcome.PASS, Outcome.FAIL]


def test_the_starter_code_counts_as_not_started():
    answer = Answer(["RaftNode"], "source", starter_code().encode())
    assert run_check(MILESTONES[1], answer, seed=1, interactive=True).outcome is Outcome.NOT_STARTED


def test_the_checks_run_without_child_processes_as_in_the_browser():
    wrong = full_source(TESTS / "exercises" / "17.4" / "wrong" / "applies_retry.py")
    answers = [InProcessAnswer(["RaftNode"], "source", source.encode()) for source in (SOURCE, wrong)]
    verdicts = [run_check(MILESTONES[3], answer, seed=1, interactive=True) for answer in answers]
    assert [(verdict.outcome, verdict.misconception) for verdict in verdicts] == [
        (Outcome.PASS, ""),
        (Outcome.FAIL, "applies_retry"),
    ]


@pytest.mark.parametrize("exercise", list(filter(production_cases, MILESTONES)), ids=lambda exercise: exercise.id)
def test_the_reference_solution_passes_the_production_cases(exercise):
    runs = [(title, seed) for title in production_cases(exercise) for seed in range(5)]
    assert {replay(exercise.id, Reference, case=title, seed=seed).violation for title, seed in runs} == {None}


def test_the_reference_solution_keeps_a_malformed_session_out_of_its_log():
    world = ScriptedWorld(Reference, nodes=1, clients={"c1": StandIn})
    world.run(until_s=1)
    for client_id, sequence in (("ann", None), ("ann", "2"), (["ann"], 1), ("ann", 1)):
        world.send("c1", "n1", contract.ClientRequest(["write", "x", 1], client_id, sequence))
        world.run(until_s=world.now_s + 0.1)
    responses = [packet.type for packet in world.packets.values() if packet.receiver == "c1"]
    assert responses == ["error", "error", "error", "client_response"]


def test_a_violation_names_the_message_that_broke_the_rule():
    class Usurper(Node):
        def on_start(self, ctx):
            for peer in ctx.peers:
                ctx.send(peer, contract.AppendEntries(1, 0, 0, entries=[], leader_commit=0))

    world = replay("17.1", Usurper, case="three servers start, and nothing fails", seed=1)
    assert world.violation.event == world.trace.of_kind("send")[0].index


def test_a_malformed_entry_is_explained():
    class TuplesAsEntries(Reference):
        def replicate(self, peer):
            self.ctx.send(peer, contract.AppendEntries(self.term, 0, 0, [(self.term, "no-op")], 0))

    world = replay("17.1", TuplesAsEntries, case="three servers start, and nothing fails", seed=1)
    assert 'is not a dictionary with an integer under "term"' in world.violation.sentence


def test_servers_whose_messages_multiply_are_stopped():
    class Echoing(Reference):
        def record_response(self, response, follower):
            self.broadcast()

    world = replay("17.1", Echoing, case="three servers start, and nothing fails", seed=1)
    assert "4,000 messages" in world.violation.sentence


def test_at_least_18_wrong_answers_cite_different_bug_reports():
    sources = [path.read_text("utf-8") for exercise in MILESTONES for path in answer_files(exercise.id)]
    reports = [url for source in sources for url in re.findall(r"^Reported in: (https://\S+)$", source, re.M)]
    assert len(set(reports)) == len(reports) >= 18


# ------------------------------------------------------------------------------------------------ shrinking


def test_shrinking_keeps_only_the_actions_that_the_failure_needs():
    plan = random_faults.generate(random.Random(1), random_faults.REQUESTS, scripted_faults.NETWORK_FAULTS)
    needed = [plan[5].choice, plan[-3].choice]

    def failing_prefix(candidate):
        return candidate if {action.choice for action in candidate} >= set(needed) else None

    shrunk = scripted_faults.shrink(plan, failing_prefix, may_continue=lambda: True)
    assert [action.choice for action in shrunk] == needed
    assert shrunk[-1].at_s <= 0.2


def test_a_random_failure_is_shrunk_and_replay_reproduces_the_shrunk_run():
    verdict = verdict_on(MILESTONES[2], FOUND_ONLY_AT_RANDOM)
    original, kept = map(int, re.findall(r"\d+", verdict.evidence[0]))
    assert original > 10 and kept <= 5
    call = ast.parse(verdict.again.removesuffix(".trace"), mode="eval").body
    arguments = {keyword.arg: keyword.value.value for keyword in call.keywords}
    world = replay("17.3", runpy.run_path(str(FOUND_ONLY_AT_RANDOM))["RaftNode"], **arguments)
    assert world.violation.sentence == verdict.summary
    assert world.now_s == verdict.trace["events"][-1][0] < 2.0


# ------------------------------------------------------------------------------------------------ the score card


def test_the_stored_scores_are_those_of_the_reference_solution():
    assert scores.measure(Reference) == scores.REFERENCE


def test_the_score_card_shows_the_gain_and_the_cost_of_batching():
    batching = runpy.run_path(str(TESTS / "exercises" / "17" / "right" / "async_batching.py"))["RaftNode"]
    rows = {label: (float(yours), float(reference)) for label, yours, reference in scores.score_card(batching).rows}
    yours, reference = rows["messages per write, 16 at a time"]
    assert yours < reference / 4
    yours, reference = rows["time to commit a write (ms)"]
    assert yours > reference


def test_the_score_card_explains_why_the_starter_code_has_no_scores():
    namespace = {"__name__": "starter"}
    exec(starter_code(), namespace)
    card = scores.score_card(namespace["RaftNode"])
    assert "must first pass 17.2" in card.caption
    assert {yours for _, yours, _ in card.rows} == {"-"}


def test_the_score_card_refuses_an_object_that_is_not_a_node_class():
    with pytest.raises(LearnerError, match="is not a Node class"):
        scores.score_card(Node())


# ------------------------------------------------------------------------------------------------ real processes


@pytest.mark.long
def test_the_reference_solution_is_linearizable_as_real_processes(tmp_path: pathlib.Path):
    path = tmp_path / "raft.py"
    path.write_text(SOURCE, "utf-8")
    options = ["run", "-w", "lin-kv", "--bin", f"{path}:RaftNode", "--node-count", "3", "--rate", "80", "--json"]
    # The result is unknown unless each kind of operation has succeeded, which can take longer on a busy machine.
    for time_limit_s in (4, 16, 64):
        # The command gets its own process, because this one knows other tests' messages with the same names.
        limits = ["--time-limit", str(time_limit_s), "--recovery", "1", "--seed", "1"]
        command = [sys.executable, "-m", "labsupport", "maelstrom", *options, *limits]
        done = subprocess.run(command, cwd=locations.COURSE, capture_output=True, text=True)
        results = json.loads(done.stdout)
        if results["valid"] != "unknown":
            break
    assert (done.returncode, results["valid"]) == (0, True), done.stdout
