"""Whatever a reader does to a live experiment, the shop loses no order and the notebook's other cells still work."""

import os
import random
import threading
import time

import psutil
import pytest

from labsupport.lessons import catalogue
from labsupport.view.panels.parts import ClientPart
from tests.lessons.kernel import ROOT, opened, scratch  # noqa: F401
from tests.lessons.shown import complaints
from tests.lessons.test_tour import assert_as_described, cells_of
from tests.lessons.tour_attempts import NEEDS
from tests.support.waiting import until

pytestmark = pytest.mark.usefixtures("scratch")
ACTIONS = {
    "running": ["kill", "kill", "pause"],
    "paused": ["resume", "kill"],
    "stopped": ["restart"],
    "starting": ["kill"],
}


# The next four functions run in the notebook's kernel, at the end of its live cell.


def meddle(panel, seed, count):
    choice = random.Random(seed)
    for _ in range(count):
        box = choice.choice([box for box in panel._system.boxes({}) if box.actions])
        panel.order(choice.choice(ACTIONS[box.state]), box.name)
        time.sleep(choice.uniform(0, 0.6))


def restart_everything(panel):
    panel.notes.clear()
    panel.order("restart everything")
    until(lambda: "restart everything: done" in panel.notes, "the restart")


def end_during_outage(panel, action, kind):
    """Inject a fault into every box of one kind, and end the experiment once each client has run into it."""
    for box in panel._system.boxes({}):
        if box.kind == kind:
            panel._apply(action, box.name)
    for client in panel._system._of(ClientPart):
        has_begun = threading.Event()
        client.submit(lambda client=client, has_begun=has_begun: (has_begun.set(), client.call()))
        until(lambda client=client, has_begun=has_begun: has_begun.is_set() or client.is_in_call, "a call")
    panel.close()
    assert "had not returned" not in panel.text(), (action, kind, panel.text())


def try_to_lose_an_order(seed, panel, accepted, store, customers, waiting, **_):
    losses = []
    panel.challenge("Note every loss that is shown", lambda seen: losses.append(seen["lost"]))
    for turn in range(3):
        panel.repeat(customers, per_second=3)
        wanted = len(accepted) + 2
        until(lambda wanted=wanted: len(accepted) >= wanted, "new orders")
        meddle(panel, f"{seed} {turn}", count=6)
        panel.repeat(customers, per_second=0)
        restart_everything(panel)
    until(lambda: panel._system.client(customers)._began is None and waiting() == 0, "the last order")
    assert {row.state for row in panel.rows()} == {"running"}
    cards = store.lrange("cards", 0, -1)
    assert {f"Hello, customer {number}" for number in accepted} <= set(cards)
    until(lambda: panel.readings.get("duplicates") == len(cards) - len(set(cards)), "the duplicates")
    assert set(losses) == {0}

    store.lrem("cards", 0, "Hello, customer 1")
    store.rpush("cards", "Hello, customer 2")
    until(lambda: panel.readings.get("lost") == 1, "a real loss, which no duplicate may hide")


def with_ending(book, call):
    """Append a call of this module to the live cell, and return the indexes of the code cells by ID."""
    indexes = {cell.id: index for index, cell in enumerate(book.nb.cells) if cell.cell_type == "code"}
    imports = f"import sys; sys.path.append({os.fspath(ROOT)!r}); from tests.lessons import test_tour_live"
    book.nb.cells[indexes["live"]].source += f"\n{imports}\ntest_tour_live.{call}"
    return indexes


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(1, 6))])
def test_random_faults_lose_no_accepted_order_and_show_no_false_loss(seed):
    path = catalogue.solved_notebook(catalogue.TOUR[-1])
    with opened(path, path.parent) as book:
        indexes = with_ending(book, f"try_to_lose_an_order({seed}, **globals())")
        for name in (*NEEDS[7].split(), "live"):
            book.execute_cell(indexes[name])


@pytest.mark.parametrize("number", [3, *(pytest.param(each, marks=pytest.mark.long) for each in (1, 2, 4, 5, 6, 7))])
def test_all_cells_work_after_a_wrecked_experiment_which_returns_after_clean_up(number):
    stop = catalogue.TOUR[number - 1]
    path = catalogue.solved_notebook(stop)
    with opened(path, path.parent) as book:
        indexes = with_ending(book, f"meddle(panel, {number}, count=6)")

        def run(*names):
            book._display_id_map.clear()  # Otherwise nbclient would update the outputs of the previous run.
            book.execute_cell([indexes[name] for name in names])

        names = list(indexes)
        run(*names[: names.index("live") + 1])
        run(*names[1:])
        assert_as_described([book.nb.cells[index] for index in indexes.values()], stop, "pass")
        assert book.value("panel._system.unfinished") == []

        live = book.nb.cells[indexes["live"]]
        live.source = cells_of(stop)[indexes["live"]].source + (
            "\ntest_tour_live.until(lambda: panel.readings and not panel._experiment.errors)"
            "\nassert '✗' not in panel.text(), panel.text()"
        )
        run("live")
        pids = book.value("[getattr(part.subject, 'pid', None) for part in panel._system.parts.values()]")
        run("cleanup")
        assert [pid for pid in pids if pid and psutil.pid_exists(pid)] == []
        threads = "[each.name for each in __import__('threading').enumerate()]"
        until(
            lambda: not [name for name in book.value(threads) if name.startswith(("panel", "reading"))], "the threads"
        )


@pytest.mark.parametrize("number", [1, *(pytest.param(each, marks=pytest.mark.long) for each in range(2, 8))])
def test_an_experiment_ends_without_a_warning_after_any_outage(number):
    path = catalogue.solved_notebook(catalogue.TOUR[number - 1])
    with opened(path, path.parent) as book:
        indexes = with_ending(book, "end_during_outage(panel, *outage)")
        book.execute_cell([indexes[name] for name in NEEDS[number].split()])
        outages = [("pause", "server"), ("kill", "server"), ("pause", "process")]
        for outage in outages + [("cut off", "server")] * (number == 4):
            book._display_id_map.clear()
            book.inject(f"outage = {outage}", pop=True)
            book.execute_cell(indexes["live"])
            assert complaints([book.nb.cells[indexes["live"]]]) == []
