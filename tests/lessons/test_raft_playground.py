"""Raft's playground says whose code it runs, and ticks a challenge only when its sentence has come true."""

import random

import pytest

from labsupport.lessons import catalogue
from tests.lessons.simulated_experiments import CLICKS, click, experiment


def solutions(*parts):
    return "\n".join(catalogue.solution_of(catalogue.find(f"10.{part}")) for part in parts)


def broken(part, right, wrong):
    assert right in solutions(part)
    return solutions(part).replace(right, wrong)


def play(notebook, steps):
    """Perform the clicks, and return the numbers of the challenges that are ticked."""
    for step in steps:
        click(notebook, step)
        assert notebook.panel.notes[-1].endswith("done")
    assert '<div role="alert"></div>' in notebook.panel.controls()
    signs = [line[0] for line in notebook.panel.text().splitlines() if line.startswith(("✓", "○"))]
    assert len(signs) == len(CLICKS)
    return [number for number, sign in enumerate(signs, 1) if sign == "✓"]


@pytest.mark.parametrize(
    ("solved", "whose"),
    [((), "the supplied Raft"), ((1,), "the supplied Raft with your Elections"), ((1, 2, 3, 4, 5), "your Raft")],
)
def test_clicks_meet_the_challenges_one_by_one_and_the_panel_says_whose_code_runs(solved, whose):
    with experiment("10", solutions(*solved)) as notebook:
        assert [play(notebook, steps) for steps in ([], *CLICKS)] == [[], [1], [1, 2], [1, 2, 3]]
        assert notebook.panel.readings["C"] == "timed out, overwritten"
        assert notebook.panel.readings["committed entries lost"] == 0
        assert "✗ down: 1 1 2 2" in notebook.panel.controls()
        assert f"running: <b>{whose}</b>" in notebook.panel.controls()


@pytest.mark.parametrize("number", [1, 2, 3])
def test_the_obvious_attempt_earns_its_own_tick_alone(number):
    with experiment("10") as notebook:
        assert play(notebook, CLICKS[number - 1]) == [number]


@pytest.mark.parametrize(
    ("steps", "fate"),
    [
        pytest.param("Pause|n2, Pause|n3, Write to|n1, Run 1 s", "timed out", id="never committed"),
        pytest.param("Cut off|n1, Write to|n1, Run 1 s, Heal, Run 1 s", "timed out", id="deposed, not overwritten"),
        pytest.param("Write to|n1, Kill|n1, Run 1 s", "acknowledged, committed", id="the voter has every entry"),
        pytest.param("Cut off|n3, Write to|n1, Kill|n1, Run 1 s", "acknowledged, committed", id="no winner"),
    ],
)
def test_an_attempt_that_comes_close_earns_nothing(steps, fate):
    with experiment("10") as notebook:
        assert play(notebook, steps.split(", ")) == []
        assert notebook.panel.readings["B"] == fate


def test_a_raft_that_never_replies_earns_nothing_for_its_timeouts():
    with experiment("10", broken(5, "ctx.reply(request, result)", "pass")) as notebook:
        assert play(notebook, ["Write to|n1", "Run 1 s"]) == []
        assert notebook.panel.readings["B"] == "timed out, committed"


def test_an_entry_that_a_crash_has_erased_does_not_count_as_overwritten():
    with experiment("10", broken(3, "ctx.save(log=list(self.log))", "pass")) as notebook:
        steps = "Cut off|n1, Write to|n1, Kill|n1, Run 1 s, Write to|leader, Heal, Restart|n1, Run 1 s"
        assert play(notebook, steps.split(", ")) == []
        assert notebook.playground["n1"].state == {"x": "C"}


def test_a_voter_that_has_forgotten_an_entry_does_not_count_as_outdated():
    with experiment("10", broken(3, "ctx.save(log=list(self.log))", "pass")) as notebook:
        assert play(notebook, ["Kill|n3", "Kill|n1", "Restart|n3", "Run 1 s", "Run 1 s"]) == []
        assert notebook.playground["n2"].role == "leader"


CARELESS_VOTER = (1, "self.is_up_to_date(message)", "True")
LONE_COMMITTER = (
    5,
    "(self.current_term, request)",
    "(self.current_term, request); self.commit_index = index; self.apply_committed_entries(ctx)",
)


@pytest.mark.parametrize(
    ("mistake", "steps"),
    [
        (CARELESS_VOTER, "Cut off|n3, Write to|n1, Run 1 s, Kill|n1, Heal, Run 1 s, Restart|n1"),
        (LONE_COMMITTER, "Cut off|n1, Run 1 s, Write to|n1, Heal"),
    ],
    ids=["lost in an election", "committed by a deposed leader"],
)
def test_a_raft_that_has_lost_a_committed_entry_earns_nothing(mistake, steps):
    with experiment("10", broken(*mistake)) as notebook:
        assert play(notebook, steps.split(", ")) == []
        assert notebook.panel.readings["B"] == "acknowledged, committed, lost"
        assert notebook.panel.readings["committed entries lost"] == 1
        assert not notebook.playground.outdated_voters  # The notebooks of 1.6.0 test only this.
        assert [play(notebook, attempt) for attempt in CLICKS] == [[], [], []]
        assert notebook.playground.overwritten


@pytest.mark.parametrize("seed", range(3))
def test_no_clicks_make_a_correct_raft_lose_an_entry(seed):
    dice = random.Random(seed)
    labels = ["Kill", "Pause", "Cut off", *["Restart", "Resume", "Heal", "Run 1 s"] * 2, *["Write to"] * 8]
    with experiment("10") as notebook:
        for _ in range(150):
            click(notebook, f"{dice.choice(labels)}|n{dice.randint(1, 3)}")
            assert notebook.panel.notes[-1].endswith("done")
        assert notebook.panel.readings["committed entries lost"] == 0
