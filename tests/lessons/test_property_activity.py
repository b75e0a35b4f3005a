"""In lesson 10's activity, a property counts exactly if it states a guarantee that both wrong Rafts break."""

import pytest

from labsupport import LearnerError, Outcome, Property, check_activity
from labsupport.documents.conversion import without_solution
from labsupport.lessons.l10_raft.activity.rafts import RIGHT_TRIALS, WRONG_TRIALS
from labsupport.notebook import progress
from tests.lessons import raft_properties
from tests.lessons.copied import cell
from tests.lessons.raft_properties import rejecting, running


def defined(source, name):
    names = {"Property": Property}
    exec(source, names)
    return names[name]


def state():
    [lesson] = [lesson for lesson in progress.standing()["lessons"] if lesson["lesson"] == "10"]
    return lesson["activities"][0]["state"]


def test_the_learner_goes_from_the_starter_code_to_a_pass(tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    source = cell("10", "raft-property")
    card = check_activity("10", defined(without_solution(source, "raft-property"), "RaftSafety"))
    assert (card.outcome, state()) == (Outcome.NOT_STARTED, "to do")

    card = check_activity("10", defined(cell("10", "sitting-3-setup"), "ElectionSafety"))
    assert (card.outcome, state()) == (Outcome.FAIL, "tried")
    assert "Raft A in 0 of 4 runs" in card.observed and "Raft B in 0 of 4 runs" in card.observed
    assert card.reason and card.advice and card.viewer.html()[:200] in card.page()

    card = check_activity("10", defined(source, "RaftSafety"))
    assert (card.outcome, state()) == (Outcome.PASS, "done")


@pytest.mark.parametrize("honest", raft_properties.HONEST)
def test_a_true_guarantee_passes_in_any_style(honest):
    assert check_activity("10", honest())


@pytest.mark.parametrize(
    ("partial", "missed"), [(raft_properties.LogMatching, "A"), (raft_properties.LeaderCompleteness, "B")]
)
def test_a_property_that_exposes_one_raft_is_sent_to_the_other(partial, missed):
    card = check_activity("10", partial)
    assert card.outcome is Outcome.FAIL
    assert f"the run of Raft {missed}" in card.advice


@pytest.mark.parametrize(
    "condition",
    [
        lambda world, node: True,
        lambda world, node: sum(server.role == "leader" for server in running(world)) > 1,
        lambda world, node: node.role == "leader" and any(s.commit_index > len(node.log) for s in running(world)),
    ],
    ids=["always", "one leader at a time", "even a deposed leader has every committed entry"],
)
def test_a_property_that_demands_too_much_is_shown_a_correct_run(condition):
    card = check_activity("10", rejecting(condition))
    assert card.outcome is Outcome.FAIL
    assert "rejected a correct Raft" in card.observed


def test_an_error_is_not_a_rejection_even_if_only_the_wrong_rafts_cause_it():
    class Raises(raft_properties.SameAppliedCommands):
        def heard(self, *arguments):
            return super().heard(*arguments) and {}["missing"]

    card = check_activity("10", Raises)
    assert card.outcome is Outcome.FAIL
    assert '{}["missing"]`: KeyError' in card.observed


def test_returning_a_boolean_is_explained():
    class Holds(Property):
        def at_end(self, world):
            return True

    assert "at_end returned True instead of a string" in check_activity("10", Holds).observed


def test_all_rafts_look_the_same_to_a_property():
    assert not check_activity("10", raft_properties.Fingerprints)
    assert len(raft_properties.Fingerprints.seen) == 1


def test_the_order_of_the_runs_reveals_nothing():
    last_runs = range(len(RIGHT_TRIALS), len(RIGHT_TRIALS) + len(WRONG_TRIALS))
    assert not check_activity("10", raft_properties.by_run_number(last_runs))


def test_no_threshold_on_a_counter_separates_the_wrong_rafts_from_the_right_ones():
    def maxima(trial):
        world = trial.run([])
        nodes = running(world)
        return [max(map(value, nodes)) for value in (lambda n: n.current_term, lambda n: len(n.log))]

    right = list(zip(*map(maxima, RIGHT_TRIALS), strict=True))
    wrong = list(zip(*map(maxima, WRONG_TRIALS), strict=True))
    for usual, suspect in zip(right, wrong, strict=True):
        assert sum(not min(usual) <= value <= max(usual) for value in suspect) < 2


@pytest.mark.parametrize("arguments", [("10", len), ("11", Property), (10, Property), ("10", Property, 1)])
def test_a_wrong_call_says_what_to_write(arguments):
    with pytest.raises(LearnerError, match=r'check_activity\("10", RaftSafety\)'):
        check_activity(*arguments)
