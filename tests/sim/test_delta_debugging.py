"""Test the search that shrinks failing traces, Raft plans and scripts of the sharded store."""

import pytest

from labsupport.sim.delta_debugging import Shrinker


def shrinker_for(steps, fails, max_runs=1000):
    """Return a shrinker, and the list of the candidates that it has run."""
    runs = []

    def reproduce(candidate):
        runs.append(candidate)
        return candidate if fails(candidate) else None

    return Shrinker(steps, reproduce, may_continue=lambda: len(runs) < max_runs), runs


@pytest.mark.parametrize("size", [0, 1, 10, 64])
def test_only_the_necessary_steps_remain(size):
    shrinker, _ = shrinker_for(range(20), lambda steps: {3, 11} <= set(steps))
    shrinker.minimize(size)
    assert shrinker.steps == [3, 11]


def test_a_step_is_tried_again_after_an_earlier_one_has_been_removed():
    shrinker, _ = shrinker_for("abc", lambda steps: "".join(steps) in ("bc", "b"))
    shrinker.minimize(1)
    assert shrinker.steps == ["b"]


def test_shrinking_stops_when_its_budget_is_used_up():
    shrinker, runs = shrinker_for(range(64), lambda steps: 0 in steps, max_runs=1)
    shrinker.minimize(32)
    assert not shrinker.attempt([0])
    assert runs == [shrinker.steps] == [list(range(32))]


def test_a_group_is_removed_in_one_run():
    shrinker, runs = shrinker_for("aAbBaA", lambda steps: "b" in steps)
    shrinker.remove_groups(str.lower)
    assert runs == [["b", "B"], []]
    assert shrinker.steps == ["b", "B"]


def test_the_search_continues_with_the_steps_that_a_run_returns():
    runs = []

    def steps_until_failure(candidate):
        runs.append(candidate)
        return candidate[: candidate.index(1) + 1] if 1 in candidate else None

    shrinker = Shrinker(range(8), steps_until_failure, may_continue=lambda: True)
    shrinker.remove_chunks(1)
    assert runs == [list(range(7)), [0], [1]]
