"""A panel of processes and servers shows only what it has observed, and leaves nothing behind."""

import contextlib
import random
import re
import socket
import threading
import time
import types

import ipywidgets
import pytest
import redis

from labsupport import LearnerError, LiveChart, Panel, spawn, watch_messages
from labsupport.lessons.tour.cards import cards_per_customer, count_duplicates
from labsupport.observe.patching import wrapping
from labsupport.view import open_views
from labsupport.view.charts import readings, strips
from labsupport.view.panels import experiment
from tests.support.kernels import lab_variables, started_kernel
from tests.support.waiting import until


@pytest.fixture(autouse=True)
def _close_views():
    yield
    open_views.close_all()


def echo(url):
    store = redis.Redis.from_url(url, decode_responses=True, socket_timeout=None)
    while True:
        print(store.blpop("jobs")[1])


def states(panel):
    return {row.name: row.state for row in panel.rows()}


def test_only_parts_that_have_talked_are_joined_and_their_text_stays_text(server):
    def client():
        with redis.Redis.from_url(server.url) as store:
            store.rpush("jobs", "<script>")
        return "<u>sent"

    def size():
        return {"<em>": redis.Redis.from_url(server.url).dbsize(), "note": "<q>"}

    panel = Panel([client, server, [spawn(echo, server.url, name='"<s>'), spawn(time.sleep, 600)]], readings=[size])
    panel.challenge("<h1>", lambda seen: seen["<em>"] == 0)
    panel.call(client)
    texts = ("&lt;script&gt;", "&lt;u&gt;sent", "&lt;em&gt;", "&lt;q&gt;", "✓</span> &lt;h1&gt;", "&quot;&lt;s&gt;")
    page = until(panel.controls, holds=lambda page: all(text in page for text in texts))
    assert not re.search("<(script|u|em|q|h1|s)>", page)
    until(lambda: panel.rows()[2].more == "<script>")
    assert {frozenset(wire.ends) for wire in panel._system.wires()} == {
        frozenset({"client", "Redis"}),
        frozenset({'"<s>', "Redis"}),
    }


def test_a_box_says_why_its_process_has_exited_and_everything_can_be_restarted(server):
    process = spawn(echo, server.url)
    panel = Panel([server, process], readings=[lambda: 1])
    panel.order("kill", "Redis")
    until(lambda: "ConnectionError" in panel.rows()[1].more and not process.running)
    assert "store.blpop" in panel.controls()
    panel.order("restart everything")
    until(lambda: "restart everything: done" in panel.notes)
    assert states(panel) == {"Redis": "running", "echo": "running"}
    assert [label for _, label in panel._experiment.chart.marks] == ["kill Redis", "restart everything"]

    edited = spawn(time.sleep, 600, name="echo")
    panel.order("pause", "echo")
    until(lambda: edited.state == "paused")
    panel.close()
    assert edited.state == "paused"


def test_an_experiment_that_ends_stops_its_processes_and_repairs_its_servers(server):
    connect = socket.socket.connect
    process = spawn(time.sleep, 600)
    with watch_messages():
        panel = Panel([server, process])
    panel.play(ipywidgets.Button())
    panel.order("kill", "Redis")
    until(lambda: states(panel)["Redis"] == "stopped")
    panel.order("restart", "sleep")
    panel.close()
    assert (process.state, server.nodes[0].state) == ("stopped", "running")
    assert "✗ killed" in panel.html() and "<button" not in panel.html()
    assert socket.socket.connect is connect


def test_unattended_traffic_pauses_until_a_knob_is_turned(server):
    calls = []

    def client():
        calls.append(1)

    rate = ipywidgets.IntSlider(50)
    panel = Panel([client, server])
    panel._experiment._attended_at -= experiment.UNATTENDED_S
    panel.repeat(client, per_second=rate)
    panel.play(rate)
    time.sleep(0.2)
    assert calls == [] and "Continue" in panel.controls()
    rate.value = 60
    until(lambda: len(calls) > 3)
    assert "Continue" not in panel.controls()


def test_a_reading_that_fails_or_hangs_is_a_gap_and_delays_no_other(monkeypatch):
    monkeypatch.setattr(readings, "MAX_AGE_S", 0.7)
    healthy = threading.Event()
    healthy.set()
    functions = [lambda: {"a": 1 / healthy.is_set()}, lambda: {"b": healthy.wait()}, lambda: {"c": 3}]
    with LiveChart(functions) as chart:
        until(lambda: chart.said() == "a 1, b yes, c 3")
        healthy.clear()
        until(lambda: chart.said() == "a ?, b ?, c 3" and "ZeroDivisionError" in chart.still())
        healthy.set()
        until(lambda: chart.said() == "a 1, b yes, c 3")


def test_a_gap_interrupts_the_line():
    drawing = strips.drawing([["a"]], [(0, {"a": 1}), (1, {}), (2, {"a": 0}), (3, {"a": 1})], [], 4, "")
    [line] = re.findall(r'd="([^"]*)" stroke="#', drawing)
    assert re.sub(r"[\d. ]", "", line) == "MHMHVH"


@pytest.mark.parametrize("layout", [strips.WIDE, strips.NARROW])
def test_no_line_of_a_mark_crosses_a_label(layout):
    generator = random.Random(0)
    for _ in range(200):
        marks = sorted((generator.uniform(0, 10), "x" * generator.randint(3, 30)) for _ in range(5))
        drawing = strips.drawing([["a"]], [(0, {"a": 1})], marks, 10, "", layout)
        labels = re.findall(r'<text x="([\d.]+)" y="(\d+)"[^>]*anchor="(\w+)">(x+)<', drawing)
        assert labels
        for edge, baseline, anchor, label in labels:
            length = strips.LETTER_WIDTH * len(label)
            left = float(edge) - length * (anchor == "end")
            lines = re.findall(rf"M([\d.]+) {int(baseline) - 10}v", drawing)
            assert [x for x in lines if left <= float(x) <= left + length] == []


def test_a_mistake_in_a_reading_or_a_challenge_is_shown(server):
    panel = Panel([server], readings=[lambda: {"a": 1}, lambda: 1 / 0])
    panel.challenge("Goal", lambda seen: seen["a"].size)
    until(lambda: "ZeroDivisionError" in panel.controls() and "AttributeError" in panel.controls())
    other = Panel([server], readings=[lambda: {"a": 1}])
    other.challenge("Goal", lambda seen: seen["typo"])
    until(lambda: "There is no reading" in other.controls())


def test_a_rest_is_a_gap(monkeypatch):
    monkeypatch.setattr(readings, "MAX_AGE_S", 0.7)
    with LiveChart(lambda: {"a": 1}) as chart:
        until(lambda: chart.said() == "a 1")
        chart._readings.is_resting = True
        until(lambda: chart.said() == "a ?")


def test_a_cell_that_fails_leaves_no_invisible_experiment(tmp_path):
    with started_kernel(tmp_path, lab_variables(tmp_path)) as kernel:
        kernel.run("import time; from labsupport import Panel, spawn; old = spawn(time.sleep, 600, name='old')", "a")
        assert kernel.run("new = spawn(time.sleep, 600); Panel([old, new]).play(typo)", "b").error == "NameError"
        assert kernel.run("print(old.state, new.state)", "c").stdout == "running stopped\n"


def test_bad_arguments_are_explained(server):
    for call, advice in [
        (lambda: Panel([]), "no parts"),
        (lambda: Panel([server, "ann"]), "no box for this str"),
        (lambda: Panel([server], readings=[3]), "called instead of passed"),
        (lambda: Panel([server]).repeat(print), "no box in this panel"),
        (lambda: Panel([print]).repeat(print, "fast"), "not a rate"),
        (lambda: Panel([server]).play(3), "not a widget"),
    ]:
        with pytest.raises(LearnerError, match=advice):
            call()


def test_a_process_follows_a_knob():
    def follow(knob):
        while True:
            print("value", knob.value)
            time.sleep(0.05)

    knob = ipywidgets.IntSlider(3)
    process = spawn(follow, knob)
    assert process.expect("value 3")
    knob.value = 7
    assert process.expect("value 7")


def test_the_shops_audit_counts_a_card_once_however_many_keys_hold_it(server):
    store = redis.Redis.from_url(server.url)
    store.hset("hash", "order-1", "Hello, customer 1")
    store.set("order-1", "Hello, customer 1")
    store.sadd("set", '["order-12", "Hello, customer 12"]')
    store.rpush("list", "Hello, customer 2", "Hello, customer 2")
    assert cards_per_customer(server.url) == {1: 1, 12: 1, 2: 2}


@pytest.mark.parametrize("seed", range(20))
def test_the_shops_audit_counts_each_repeated_order_and_no_namesake(server, seed):
    dice = random.Random(seed)
    names = ["Ada", "ada", "Ada Lovelace", "ann", "Zoë", "O'Neil (jr.)", "", "customer", "customer 1", "customer 12"]
    orders = [(f"order-{number}", dice.choice(names)) for number in range(8)]
    saved = [*orders, *dice.choices(orders, k=seed % 4)]
    store = redis.Redis.from_url(server.url)
    store.flushdb()
    store.set("leader", "ann")
    for order_id, name in saved:
        store.hset("by-order", order_id, f"Hello, {name}")
    assert count_duplicates(server.url, set(orders)) == 0
    store.rpush("cards", *(f"Hello, {name}" for _, name in saved))
    assert count_duplicates(server.url, set(orders)) == seed % 4


@pytest.mark.parametrize("seed", range(5))
def test_hooks_can_be_removed_in_any_order(seed):
    owner = types.SimpleNamespace(function=set)
    hooks = {}
    for number in random.Random(seed).sample([*range(5)] * 2, 10):
        if number in hooks:
            hooks.pop(number).close()
        else:
            hooks[number] = contextlib.ExitStack()
            hooks[number].enter_context(wrapping(owner, "function", lambda inner, own=number: inner() | {own}))
        assert owner.function() == set(hooks)
    assert owner.function is set


def repeating(server, mistake):
    """Return a panel whose client pings the server and then calls `mistake`."""

    def client():
        with redis.Redis.from_url(server.url) as store:
            store.ping()
            mistake(store)

    panel = Panel([client, server])
    panel.repeat(client, per_second=10)
    return panel


def has_failed(panel):
    return panel.rows()[0].more.startswith("✗")


def refuse(store):
    raise ConnectionRefusedError


@pytest.mark.parametrize(
    "mistake",
    [lambda store: store.rpsuh("jobs", 1), lambda store: store.rpush("jobs"), refuse],
    ids=["a typo", "a wrong command", "a wrong address"],
)
def test_nothing_is_ticked_until_a_broken_client_works(server, mistake):
    mistakes = [mistake]
    panel = repeating(server, lambda store: [each(store) for each in mistakes])
    until(lambda: has_failed(panel))
    panel.challenge("Goal", lambda seen: True)
    until(lambda: "No challenge is ticked while “client” fails" in panel.controls())
    assert "○ Goal" in panel.text()
    mistakes.clear()
    until(lambda: "✓ Goal" in panel.text())
    assert "No challenge" not in panel.controls()


def test_a_typo_that_a_later_call_reaches_stops_the_ticks_too(server):
    calls = []
    panel = repeating(server, lambda store: calls.append(1) or (len(calls) > 1 and store.rpsuh("jobs", 1)))
    until(lambda: has_failed(panel))
    panel.challenge("Goal", lambda seen: True)
    until(lambda: "No challenge is ticked" in panel.controls())


@pytest.mark.parametrize("has_worked", [True, False])
def test_a_client_that_fails_because_its_server_is_down_leaves_the_tick(server, has_worked):
    calls = []
    if not has_worked:
        server.nodes[0].kill()
    try:
        panel = repeating(server, calls.append)
        if has_worked:
            until(lambda: calls)
            server.nodes[0].kill()
        until(lambda: has_failed(panel))
        panel.challenge("Goal", lambda seen: True)
        until(lambda: "✓ Goal" in panel.text())
    finally:
        server.recover()
