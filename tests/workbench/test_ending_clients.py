"""A panel stops only what it started: however it ends, a client's call is never cut short."""

import html
import threading
import time
import types

import pytest
import redis

from labsupport import Panel, Proxy, spawn
from labsupport.view import open_views
from labsupport.view.charts.readings import Readings
from labsupport.view.panels import system_target
from tests.support.kernels import lab_variables, started_kernel
from tests.support.waiting import until

BLOCKED = """import threading
from labsupport import Panel, clean_up
from labsupport.view.panels import system_target
system_target.CLIENT_TIMEOUT_S = 0.05
has_begun = threading.Event()
def consumer():
    has_begun.set()
    threading.Event().wait()
panel = Panel([consumer])
panel.call(consumer)
panel.play(keep_running=True)
has_begun.wait()"""


@pytest.fixture(scope="module")
def kernel(tmp_path_factory):
    folder = tmp_path_factory.mktemp("ending")
    with started_kernel(folder, lab_variables(folder)) as kernel:
        yield kernel


@pytest.fixture(autouse=True)
def _close_views():
    yield
    open_views.close_all()


def has_ended(panel, client):
    return not panel._system.client(client).thread.is_alive()


@pytest.mark.parametrize("is_played", [False, True])
@pytest.mark.parametrize("is_shared", [False, True])
@pytest.mark.parametrize("is_blocked", [False, True])
def test_a_call_that_outlasts_its_panel_finishes_its_job(server, monkeypatch, is_played, is_shared, is_blocked):
    monkeypatch.setattr(system_target, "CLIENT_TIMEOUT_S", 0.05)
    observer = redis.Redis.from_url(server.url)
    shared = redis.Redis.from_url(server.url, socket_timeout=None, single_connection_client=True)
    connection_id = shared.client_id()
    may_continue = threading.Event()

    def transfer():
        store = shared if is_shared else redis.Redis.from_url(server.url, socket_timeout=None)
        store.decrby("a", 10)
        store.blpop("go") if is_blocked else may_continue.wait()
        store.incrby("b", 10)

    panel = Panel([transfer, server])
    panel.repeat(transfer, per_second=100)
    if is_played:
        panel.play()
    until(lambda: observer.get("a"), "the debit")
    panel.close()
    observer.rpush("go", 1)
    may_continue.set()
    until(lambda: has_ended(panel, transfer), "the client's thread to end")
    assert observer.mget("a", "b") == [b"-10", b"10"]
    assert shared.client_id() == connection_id


@pytest.mark.parametrize("fault", ["none", "paused server", "blocked proxy"])
def test_an_experiment_repairs_what_a_call_needs_and_stops_it_only_afterwards(server, monkeypatch, fault):
    monkeypatch.setattr(system_target, "CLIENT_TIMEOUT_S", 60)
    network = Proxy(server.url)
    running, paused = (spawn(time.sleep, 600, name=name) for name in ("running", "paused"))
    has_begun = threading.Event()
    seen = []

    def transfer():
        with redis.Redis.from_url(network.url, socket_timeout=None) as store:
            store.decrby("a", 10)
            has_begun.set()
            until(lambda: not paused.running, "the experiment to end")
            seen.extend([store.incrby("b", 10), running.state])

    panel = Panel([transfer, network, server, [running, paused]])
    panel.play()
    paused.pause()
    panel.call(transfer)
    until(has_begun.is_set, "the debit")
    {"none": int, "paused server": server.nodes[0].pause, "blocked proxy": network.blackhole}[fault]()
    panel.close()
    assert seen == [10, "running"]
    assert has_ended(panel, transfer) and network.closed and not running.running


def test_one_deadline_covers_all_clients_and_only_those_in_a_call_are_named(monkeypatch, capsys):
    monkeypatch.setattr(system_target, "CLIENT_TIMEOUT_S", 1000)
    may_return = {name: threading.Event() for name in ("first", "<second>", "busy", "idle")}
    clients = {name: lambda name=name: may_return[name].wait() for name in may_return}
    for name, client in clients.items():
        client.__name__ = name
    panel = Panel([list(clients.values())])
    panel.play()
    parts = {name: panel._system.client(client) for name, client in clients.items()}
    for name in ("first", "<second>", "busy"):
        panel.call(clients[name])
        until(lambda name=name: parts[name].is_in_call, "the call")
    waits = []

    def join(timeout_s):
        """Let a long wait pass at once, during which the busy client returns."""
        waits.append(timeout_s)
        if timeout_s > 1:
            may_return["busy"].set()
            until(lambda: not parts["busy"].thread.is_alive(), "the busy client")

    clock = types.SimpleNamespace(monotonic=lambda: sum(waits))
    monkeypatch.setattr(system_target, "time", clock)
    for part in parts.values():
        monkeypatch.setattr(part.thread, "join", join)
    panel.close()
    assert 1000 <= sum(waits) < 1001
    names = f"had not returned: {parts['first'].name}, {parts['<second>'].name}."
    assert names in capsys.readouterr().err and names in panel.text() and html.escape(names) in panel.html()
    panel.close()
    assert capsys.readouterr().err == ""
    for event in may_return.values():
        event.set()


def test_a_client_that_ends_its_own_experiment_is_not_named(capsys):
    def last():
        panel.close()

    panel = Panel([last])
    panel.play()
    panel.call(last)
    until(lambda: has_ended(panel, last), "the client's thread to end")
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    ("code", "cell", "is_printed"),
    [
        ("pass", "next", True),
        ("pass", "live", True),
        ("panel.close()", "0123abcd", True),
        ("clean_up()", "0123abcd", True),
        ("pass", "", False),  # This is how testbook and the grader run a cell.
    ],
)
def test_the_cell_that_ends_an_experiment_names_its_blocked_client(kernel, code, cell, is_printed):
    assert not kernel.run(BLOCKED, "live").error
    output = kernel.run(code, cell)
    assert (output.stdout, output.error) == ("", "")
    assert output.stderr.count("had not returned: consumer.") == is_printed
    later = kernel.run("print(panel.text())", "later")
    assert "had not returned: consumer." in later.stdout and later.stderr == ""


@pytest.mark.parametrize("nothing", [{"value": None}, {}])
def test_a_reading_without_a_value_leaves_its_name_to_a_namesake(nothing):
    first = [nothing, {"value": 3}, nothing]
    readings = Readings([lambda: first.pop(0), lambda: {"value": 7}], on_demand=True)
    assert [readings.latest() for _ in range(3)] == [{"value": 7}, {"value": 3, "value 2": 7}, {"value": 7}]


def test_a_line_of_a_chart_stays_with_its_reading_while_a_namesake_comes_and_goes():
    first = [None, 3, None]
    readings = Readings([lambda: first.pop(0), lambda: 7], on_demand=True)
    for plotted in [{"lambda 2": 7}, {"lambda": 3, "lambda 2": 7}, {"lambda 2": 7}]:
        readings.latest()  # This calls the functions.
        assert readings.numbers() == plotted
    assert readings.groups == [["lambda"], ["lambda 2"]]
