"""Test that a verdict depends on the mistake, and neither on the design around it nor on luck."""

import pytest

from labsupport import Node
from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check, situation
from labsupport.checks.trial import RUNS_FACTOR, ReplayEnded
from labsupport.checks.weighted import WeightedTrial
from labsupport.lessons import catalogue
from labsupport.node.letters import letter
from labsupport.sim.evidence import Deadline
from labsupport.sim.scripted import ScriptedWorld
from tests.checks import mistakes
from tests.checks.direct import failure_of, trials
from tests.checks.mistakes import MISTAKES, mistaken_source
from tests.lessons.edited_solution import edited_source
from tests.support.exercise_folders import answer_path
from tests.support.judging import TESTS, stored_answer

SEARCH_CASE = "random faults, after which only a majority recovers"
MATRIX = [(exercise, mistake, design) for (exercise, mistake), designs in MISTAKES.items() for design in designs]


def first_failure(exercise, source, case="", seed=1, *, factor=1):
    """Return the first rejection in the cases whose titles contain `case`, or None."""
    runs = [trial for trial in trials(exercise, source, seed, factor=factor) if case in trial.title]
    assert runs
    return next(filter(None, map(failure_of, runs)), None)


@pytest.mark.long
@pytest.mark.parametrize(("exercise", "mistake", "design"), MATRIX)
def test_a_safety_mistake_fails_in_every_design_and_with_every_seed(exercise, mistake, design):
    for seed in (1, 2, 3):
        assert first_failure(exercise, mistaken_source(exercise, mistake, design), seed=seed, factor=RUNS_FACTOR)


def test_every_edit_of_the_matrix_applies():
    for cell in MATRIX:
        assert mistaken_source(*cell) != edited_source(answer_path("right", cell[2]))


@pytest.mark.parametrize(
    ("exercise", "mistake", "design", "case", "words"),
    [
        ("11.1", "counts its own refusal", mistakes.LOCAL, "is overtaken", "two different values"),
        ("11.1", "accepting is no promise", mistakes.FLAGS, "an older ballot", "two different values"),
        ("11.1", "promise not saved", mistakes.RENAMED, "restarted after promising", "two different values"),
        (
            "15.1",
            "announces an abort without recording it",
            mistakes.COOPERATIVE,
            "each timeout",
            "the coordinator announced commit for t1 after the hotel had announced abort",
        ),
        ("17.3", "own vote not saved", mistakes.PRE_VOTE, "a candidate restarts", "voted for itself and then"),
        ("17.6", "latest members in the snapshot", mistakes.RAFT_RPC, "takes a snapshot", "none became a leader"),
        ("20.2", "acknowledges the view early", mistakes.CHUNKS, "a large state", "which lacks"),
        ("20.4", "a renewal keeps the old value", mistakes.RENEWING, "a busy cache", "which lacks"),
        ("20.4", "accepts an old acknowledgement", mistakes.RENEWING, "old acknowledgements", "which lacks"),
        ("11.1", "counts a promise as a vote", mistakes.RENAMED, "arrives again", "two different values"),
        ("15.3", "timeout not saved", mistakes.SWEEP, "has given up", "no stock reserved"),
        ("17.1", "a candidate keeps its votes", mistakes.BATCHES, "one vote per term", "not a majority"),
        ("17.2", "read confirmed in an earlier term", mistakes.PRE_VOTE, "deposed twice", "which lacks"),
        ("17.5", "recovers a conflicting log", mistakes.BATCHES, "entries crashes", "had acknowledged"),
        ("18.4", "forwards its own decision", mistakes.DELAYED, "only one group", "of c1"),
        ("20.2", "a get uses an old checkpoint", mistakes.CHECKPOINTS, "a stalled primary", "which lacks"),
        ("20.4", "saves only the first lease", mistakes.DURABLE, "a second lease", "which lacks"),
    ],
)
def test_a_directed_case_tells_an_unusual_design_from_its_mistake(exercise, mistake, design, case, words):
    assert words in first_failure(exercise, mistaken_source(exercise, mistake, design), case).summary
    assert not first_failure(exercise, edited_source(answer_path("right", design)), case)


def test_the_paxos_invariants_follow_messages_with_further_fields():
    source = edited_source(answer_path("right", mistakes.FLAGS), ("if message.ballot < self.promised:", "if False:"))
    failures = filter(None, (failure_of(trial) for trial in trials("11.1", source, 1) if trial.title == SEARCH_CASE))
    assert any("although it had promised" in failure.summary for failure in failures)


def test_the_paxos_invariants_do_not_take_a_first_refusal_for_consent():
    source = edited_source(
        answer_path("right", mistakes.FLAGS),
        ("ctx.save(round=ballot[0])", "self.promised = ballot\n            ctx.save(acceptor=[ballot, self.accepted])"),
        ("False, self.promised[0])", "False, 0)"),
        ("True, self.promised[0])", "True, 0)"),
        ("[ctx.me, *ctx.peers]:", "[*ctx.peers, ctx.me]:"),
    )
    trial = next(trials("11.1", source, 1))
    # With this seed, a node refuses because of a ballot that it had saved but never sent.
    assert not failure_of(type(trial)(trial.kinds, SEARCH_CASE, 909347, trial.run))


def test_a_request_provokes_the_recovery_of_a_lazy_store():
    runs = trials("18.4", edited_source(answer_path("right", mistakes.PUSH)), 1)
    trial = next(trial for trial in runs if "start to recover" in trial.title)
    assert not failure_of(trial)
    assert trial.has_reached_goals


@pytest.mark.parametrize("is_active", [True, False])
def test_a_fault_reaches_its_goal_only_if_it_takes_effect(is_active):
    class Sender(Node):
        def on_start(self, ctx):
            if is_active and not ctx.load("has_sent", False):
                ctx.send(ctx.peers[0], letter("greeting", {}))
                ctx.save(has_sent=True)

    world = ScriptedWorld(Sender, nodes=2)
    fault = world.hold("all messages", lambda packet: True)
    world.crash_at_save("n1", 1)
    world.run()
    world.redeliver("them", fault.held)
    assert list(world.goals.values()) == [is_active] * 3


def test_a_diagnosed_mistake_cites_its_own_requirement():
    exercise = catalogue.find("20.4")
    source = mistaken_source("20.4", "saves only the first lease", mistakes.DURABLE)
    only = ["the origin restarts after it has granted a cache a second lease"]
    verdict = run_check(exercise, Answer(exercise.takes, "source", source.encode()), seed=1, only=only)
    assert verdict.requirement.endswith("(item 4)")


def test_a_snapshot_may_have_several_chunks():
    assert not first_failure("17.5", edited_source(answer_path("right", mistakes.RAFT_CHUNKS)), "nothing but Install")


def test_read_index_fails_with_the_restriction_of_the_statement():
    failure = first_failure("10.5", edited_source("exercises/10.5/wrong/unnamed-read_index.py"), "a partitioned leader")
    assert "Define no messages of your own" in failure.summary
    assert "ScriptedPeer" not in failure.summary
    assert failure.fields["events"]


def test_a_lost_append_is_reported_with_its_requirement_and_servers():
    exercise = catalogue.find("20.2")
    source = mistaken_source("20.2", "answers when it is deposed", mistakes.CHUNKS)
    only = ["a command is in flight when its primary is deposed, and that server later returns"]
    verdict = run_check(exercise, Answer(exercise.takes, "source", source.encode()), seed=1, only=only)
    assert verdict.summary.startswith("n2 answered")
    assert "lacks c1's append(x, 'a'), although n1 had already acknowledged it" in verdict.summary
    assert verdict.requirement.endswith("(item 2)")


@pytest.mark.parametrize("interactive", [True, False])
def test_a_case_whose_situation_never_arises_is_not_applicable(interactive):
    exercise = catalogue.find("15.1")
    expected = {"all items are free": "passed", "an abort overtakes its Prepare": "not applicable"}
    answer = stored_answer(exercise, TESTS / "exercises/15.1/right/decision_only_on_inquiry.py")
    verdict = run_check(exercise, answer, seed=1, interactive=interactive, only=list(expected))
    assert verdict
    assert dict(verdict.situations) == expected


@pytest.mark.long
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_a_rare_duel_of_proposers_costs_no_points(seed):
    assert not first_failure(
        "11.1", edited_source(answer_path("right", mistakes.FLAGS)), SEARCH_CASE, seed, factor=RUNS_FACTOR
    )


@pytest.mark.parametrize(
    ("method", "first_s", "usual_s", "about", "is_excused"),
    [
        pytest.param("random_faults", 2.0, 0.5, Deadline(), True, id="late once"),
        pytest.param("random_faults", 2.0, 2.0, Deadline(), False, id="always late"),
        pytest.param("random_faults", 99.0, 0.5, Deadline(), False, id="stuck once"),
        pytest.param("random_faults", 2.0, 0.5, None, False, id="not a time limit"),
        pytest.param("fixed_script", 2.0, 0.5, Deadline(), False, id="not random"),
    ],
)
def test_only_a_rare_delay_in_a_random_run_is_excused(method, first_s, usual_s, about, is_excused):
    @situation("a title")
    def case(self):
        self.play(1, 0.1)
        taken_s = first_s if self.seed == 0 else usual_s
        self.must(taken_s <= self.limit_factor, misconception="", sentence="too late", about=about)

    timed = type("Timed", (WeightedTrial,), {"confirms_limits": True, method: case})
    trial = timed({"Node": Node}, "a title", 0)
    if is_excused:
        trial.play_case()
        assert trial.world.violation is None
    else:
        with pytest.raises(ReplayEnded):
            trial.play_case()
