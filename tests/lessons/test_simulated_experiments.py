"""The controls of the lessons' simulated experiments meet their challenges, and the views show what happened."""

import itertools
import random

import pytest

from labsupport.instructor.site import twins
from labsupport.instructor.site.scenes import SETTINGS
from labsupport.lessons.l07_key_value.quorums import write_then_read
from tests.lessons.simulated_experiments import experiment, extremes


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


@pytest.mark.parametrize(
    ("number", "setting"),
    [
        ("01", {"timeout_ms": 175, "misses": 3}),
        ("01", {"timeout_ms": 175, "misses": 2}),  # It is fast enough, with one false positive.
        ("01", {"timeout_ms": 350, "misses": 3, "delay_ms": 50}),
        ("01", {"timeout_ms": 600, "misses": 3, "delay_ms": 60}),  # A timeout is already running at the crash.
        ("01", {"timeout_ms": 325, "misses": 5, "delay_ms": 60}),  # A reply arrives after its timeout.
        ("07", {"n": 4, "r": 2, "w": 2}),
        ("07", {"n": 4, "r": 2, "w": 3}),
        ("16", {"rate": 17, "attempts": 3}),
        ("16", {"rate": 12, "attempts": 4, "blocked_percent": 100}),
        ("16", {"rate": 30, "attempts": 3, "blocked_percent": 80}),
        ("16", {"rate": 29, "attempts": 3, "blocked_percent": 70}),
    ],
)
def test_a_near_miss_earns_nothing(number, setting):
    with experiment(number) as notebook:
        move(notebook.sliders, setting)
        assert ticks(notebook.sliders) == 0


def readings_at(number, count):
    """Yield the sliders' values and the readings at `count` random settings, or at all if it is None."""
    with experiment(number) as notebook:
        sliders = notebook.sliders
        settings = list(itertools.product(*(range(low, top + 1, *step) for low, top, *step in sliders.ranges.values())))
        for values in random.Random(1).sample(settings, count or len(settings)):
            yield values, sliders.run(*values)[1]


sampled_and_all = pytest.mark.parametrize("count", [10, pytest.param(None, marks=pytest.mark.long)])


@sampled_and_all
def test_detection_takes_the_timeout_times_the_misses(count):
    for (timeout_ms, misses, _), seen in readings_at("01", count):
        if seen["false positives"]:  # The client may then have suspected the server since before its crash.
            assert seen["ms to detect"] >= timeout_ms * misses
        else:
            assert seen["ms to detect"] == timeout_ms * misses and misses > 1


@sampled_and_all
def test_a_storm_lasts_only_if_its_attempts_fill_the_database(count):
    for (rate, attempts, blocked_percent), seen in readings_at("16", count):
        if rate * attempts < 50:
            assert seen["final goodput"] == pytest.approx(rate, rel=0.25), (rate, attempts, blocked_percent)
        elif rate * attempts * (1 - blocked_percent / 100) > 50:
            assert seen["final goodput"] == 0, (rate, attempts, blocked_percent)


@pytest.mark.parametrize("count", [40, pytest.param(7**3, marks=pytest.mark.long)])
def test_a_read_is_stale_exactly_if_the_quorums_need_not_overlap(count):
    for n, r, w in random.Random(1).sample(list(itertools.product(range(1, 8), repeat=3)), count):
        available = sum(max(r, w) <= n - down for down in range(3))
        stale = available if r + w <= n else 0
        assert write_then_read(n, r, w)[1] == {"fresh reads": available - stale, "stale reads": stale}, (n, r, w)


@pytest.mark.parametrize("number", SETTINGS)
def test_the_website_records_the_sliders_up_to_the_last_tick(number):
    with experiment(number) as notebook:
        bundle, metadata = twins.sliders_twin(notebook.sliders, number)
    first, *_, last = bundle["text/html"].split('<div class="lab-frame"')[1:]
    assert [frame.count("lab-challenge lab-met") for frame in (first, last)] == [0, 2]
    assert metadata == {twins.UNMET: []} and "data-do=" not in last


def test_the_website_records_raft_up_to_the_last_tick():
    with experiment("10") as notebook:
        bundle, metadata = twins.performance_twin(notebook.panel._performance, "10")
    frames = bundle["text/html"].split('<div class="lab-frame"')[1:]
    assert [frame.count("lab-challenge lab-met") for frame in frames] == [0, 0, 1, 1, 2, 2, 3]
    assert metadata == {twins.UNMET: []}
    assert "✗ down" in frames[-1] and "leader · term 2" in frames[3]
