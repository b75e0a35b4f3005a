"""The controls of the lessons' simulated experiments meet their challenges, and the views show what happened."""

import itertools
import random

import pytest

from labsupport.lessons.l07_key_value.quorums import write_then_read
from labsupport.publish.site import twins
from tests.lessons.simulated_experiments import SETTINGS, experiment, extremes


def ticks(view):
    page = view.controls()
    assert '<div role="alert"></div>' in page
    return page.count('class="lab-challenge lab-met"')


def move(sliders, setting):
    """Move the sliders together, so that no setting on the way counts."""
    sliders.values |= setting
    name = min(setting)
    sliders.act(name, str(setting[name]))


@pytest.mark.parametrize("number", SETTINGS)
def test_no_extreme_meets_a_challenge_but_the_explained_settings_do(number):
    with experiment(number) as notebook:
        sliders = notebook.sliders
        initial = dict(sliders.values)
        for setting in (*extremes(sliders), initial):
            move(sliders, setting)
            assert ticks(sliders) == 0, setting
        for count, setting in enumerate(SETTINGS[number], 1):
            move(sliders, setting)
            assert ticks(sliders) == count


def test_blocking_too_few_or_too_many_users_misses_the_challenge():
    with experiment("16") as notebook:
        for percent in (50, 100):
            move(notebook.sliders, {"rate": 30, "attempts": 3, "blocked_percent": percent})
            assert ("final goodput: 0" in notebook.sliders.text()) == (percent == 50)
        assert ticks(notebook.sliders) == 0


def test_a_read_is_stale_exactly_if_the_running_replicas_allow_disjoint_quorums():
    for n, r, w in random.Random(1).sample(list(itertools.product(range(1, 8), repeat=3)), 40):
        available = [running for running in (n, n - 1, n - 2) if max(r, w) <= running]
        stale = sum(r + w <= running for running in available)
        assert write_then_read(n, r, w)[1] == {"fresh reads": len(available) - stale, "stale reads": stale}, (n, r, w)


def test_the_website_records_frames_that_differ():
    with experiment("07") as notebook:
        page = twins.sliders_twin(notebook.sliders)["text/html"]
        assert "n 5, r 4, w 4" in page and "write timed out" in page and "data-do=" not in page
    with experiment("10") as notebook:
        page = twins.performance_twin(notebook.panel._performance)["text/html"]
        assert "n1 ✗ down" in page and "leader · term 2" in page
