"""An experiment ticks only what has lasted, paces its clients, and ends when its cell runs again."""

import itertools
import queue
import types

import pytest

from labsupport import LiveChart
from labsupport.observe.traffic import Traffic
from labsupport.view import open_views
from labsupport.view.panels import experiment, parts, system_map


@pytest.fixture
def clock(monkeypatch):
    clock = types.SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    monkeypatch.setattr(experiment, "time", clock)
    monkeypatch.setattr(parts, "time", clock)
    return clock


@pytest.mark.parametrize(("is_simulated", "for_s", "needed"), [(True, 0, "y"), (False, 0, "yy"), (False, 3, "yyyy")])
def test_a_challenge_must_hold_in_a_row_and_without_a_gap(clock, is_simulated, for_s, needed):
    readings = {"y": {"holds": True}, "n": {"holds": False}, "?": {}}
    for history in map("".join, itertools.product(readings, repeat=6)):
        challenge = experiment.Challenge("Goal", lambda seen: seen["holds"], for_s=for_s)
        played = experiment.Experiment((), is_simulated)
        played.challenges.append(challenge)
        for sign in history:
            clock.now += 1
            played.latest = readings[sign].copy
            played.poll()
        assert challenge.is_met == (needed in history), history


def test_a_client_that_was_blocked_does_not_catch_up(clock):
    calls = []

    def client():
        calls.append(clock.now)
        if len(calls) == 1:
            clock.now += 60
        if len(calls) == 12:
            part.close()

    class NoCommands(queue.Queue):
        def get(self, timeout):
            clock.now += timeout + 0.001
            raise queue.Empty

    part = parts.ClientPart(client, Traffic())
    part.rate = lambda: 1
    part._work = NoCommands()
    part._serve()
    assert calls[-1] - calls[1] == pytest.approx(10, abs=1)


def test_a_view_closes_only_those_of_an_earlier_run_of_its_cell(monkeypatch):
    def chart_of(cell, run):
        monkeypatch.setattr(open_views, "this_run", lambda: (cell, run))
        return LiveChart(lambda: 1)

    with chart_of("a", 1) as earlier, chart_of("b", 2) as other, chart_of("a", 3) as first, chart_of("a", 3) as second:
        assert [chart for chart in (earlier, other, first, second) if chart._readings._closed.is_set()] == [earlier]


def test_wires_that_cross_at_their_middles_show_one_label_and_the_others_keep_theirs():
    places = {"a": (0, 0), "b": (0, 1), "c": (1, 0), "d": (1, 1)}
    labels = {("a", "d"): "GET", ("b", "c"): "PUB", ("a", "c"): "SET", ("b", "d"): "DEL"}
    wires = [system_map.Wire(ends, label, is_cut=None) for ends, label in labels.items()]
    page = system_map.SystemMap(places, clickable=True).html([], wires, [])
    assert [label for label in labels.values() if f">{label}<" in page] == ["PUB", "SET", "DEL"]
    assert page.count("<line ") == len(wires)


def test_a_wires_label_stays_text_and_can_break_before_its_arguments():
    wire = system_map.Wire(("client", "server"), 'Greet("<b>Ann</b> <wbr>")', is_cut=None)
    page = system_map.SystemMap({"client": (0, 0), "server": (1, 0)}, clickable=True).html([], [wire], [])
    arguments = "&quot;&lt;b&gt;Ann&lt;/b&gt; &lt;wbr&gt;&quot;"
    assert f'title="Greet({arguments})">Greet(<wbr>{arguments})</span>' in page
