"""Lesson 14 leaves the reliable publisher to the learner, and its live shop shows only real losses."""

import random
from unittest.mock import MagicMock

import nbformat
import pytest

from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from labsupport.lessons.l14_order_system import live_shop
from tests.checks.own_exercises import once_known
from tests.lessons.kernel import ROOT, opened, scratch  # noqa: F401
from tests.lessons.test_tour_live import meddle, restart_everything
from tests.support.climbing import answer_with
from tests.support.waiting import until

EXERCISE = catalogue.find("14.1")
BORROWER = """
### BEGIN SOLUTION
def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})

def relay(store, broker):
    for key, order in read(store, "outbox/")[0].items():
        PUBLISHER(broker, order)
        delete(store, key)
### END SOLUTION
"""


def test_the_lessons_publisher_loses_an_event():
    answer = answer_with(EXERCISE, BORROWER.replace("PUBLISHER", "send_event"))
    verdict = once_known(lambda: run_check(EXERCISE, answer, seed=1))
    assert (verdict.stages_done, verdict.misconception) == (3, "marked_before_confirmed"), verdict


@pytest.mark.parametrize("seed", range(5))
def test_the_count_of_lost_orders_never_falls_and_never_exceeds_the_losses(seed, monkeypatch):
    stored = {"orders/": {}, "parcels/": {}, "outbox/": {}}
    monkeypatch.setattr(live_shop, "pika", MagicMock())
    monkeypatch.setattr(live_shop, "read", lambda store, prefix: (stored[prefix], 0))
    shop = live_shop.LiveShop("store", "broker")
    dice = random.Random(seed)
    lost = shown = 0
    for order in map(str, range(30)):
        stored["orders/"][f"orders/{order}"] = "paid"
        shop._finished.add(order)
        if dice.random() < 0.2:
            lost += 1
        else:
            stored["parcels/"][f"parcels/{order}"] = "packed"
        unrelated_events = dice.randrange(3)
        rabbitmq = MagicMock(**{"queue_depth.return_value": (unrelated_events, 0)})
        at_least = shown if unrelated_events else lost
        shown = shop.audit(rabbitmq)["lost orders"]
        assert at_least <= shown <= lost


@pytest.mark.parametrize("lag", [0, 1])  # An outage's first reading may lack a payment from just before it.
@pytest.mark.parametrize(
    ("outages", "unpacked", "is_met"),
    [([3], 0, True), ([0], 0, False), ([1], 0, False), ([1, 1, 1], 0, False), ([3], 1, False)],
)
def test_the_outboxs_tick_takes_several_payments_and_every_parcel(outages, unpacked, is_met, lag):
    cells = nbformat.read(catalogue.solved_notebook(catalogue.lesson("14")), 4).cells
    node = MagicMock()
    notebook = {"rabbitmq": MagicMock(nodes=[node]), "has_passed": lambda _: False}
    exec(next(cell.source for cell in cells if cell.id == "live-outbox"), notebook)
    paid = 1
    for payments in outages:
        node.state = "stopped"
        counts = range(paid - lag, paid + payments + 1)
        assert not any(notebook["has_caught_up"]({"paid": count, "packed": paid}) for count in counts)
        node.state = "running"
        paid += payments + 3
        assert notebook["has_caught_up"]({"paid": paid, "packed": paid - unpacked}) == is_met


# The next three functions run in the notebook's kernel, at the end of a live cell.


def crash_during_a_payment(panel, widgets):
    delay = [each for each in widgets.widget._instances.values() if isinstance(each, widgets.IntSlider)][-1]
    until(lambda: panel.readings.get("packed") and panel.readings.get("lost orders") == 0, "a parcel")
    assert "✓" not in panel.text()
    delay.value = delay.max
    parts = panel._system.parts
    until(lambda: parts["customers"].box().role, "a slow payment")
    shop = parts["customers"].subject.__self__
    paid = shop.orders()["paid"]
    until(lambda: shop.orders()["paid"] > paid, "the next payment's transaction")
    panel.order("kill", "api")
    until(lambda: parts["api"].state == "stopped", "the crash")
    delay.value = delay.min
    return shop


def lose_an_order(panel, widgets, **_):
    panel.order("kill", "packer")  # Its orders wait in the queue, which earns no tick.
    until(lambda: panel.readings, holds=lambda seen: seen.get("paid", 0) > seen.get("packed", 0) + 2)
    panel.order("restart", "packer")
    until(lambda: panel.readings, holds=lambda seen: seen.get("paid", -1) == seen.get("packed"))
    shop = crash_during_a_payment(panel, widgets)
    until(lambda: "✓" in panel.text(), "the tick")
    until(lambda: panel.readings.get("lost orders") == shop.orders()["paid"] - shop.orders()["packed"] > 0, "the loss")


def lose_no_order(seed, panel, widgets, paid_counts, **_):
    shown = set()
    panel.challenge("Note all violations", lambda seen: shown.update([seen["lost orders"], seen["free parcels"]]))
    shop = crash_during_a_payment(panel, widgets)
    panel.order("restart", "api")
    panel.order("kill", "RabbitMQ")
    until(lambda: len(paid_counts) > 3, "several payments")
    assert "✓" not in panel.text()
    meddle(panel, seed, count=6)
    panel.repeat(shop.customers, per_second=0)
    restart_everything(panel)
    until(lambda: "✓" in panel.text() and len(set(shop.orders().values())) == 1, "all parcels")
    assert shown == {0}


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in (1, 2))])
def test_the_dual_write_loses_an_order_and_the_outbox_none(seed):
    path = catalogue.solved_notebook(catalogue.lesson("14"))
    endings = {
        "setup": f"import sys; sys.path.append({str(ROOT)!r}); from tests.lessons import test_capstone",
        "tell": "",
        "save-then-tell": "",
        "play-shop": "",
        "live": "test_capstone.lose_an_order(**globals())",
        "x-14-1": "has_passed = bool",
        "live-outbox": f"test_capstone.lose_no_order({seed}, **globals())",
    }
    with opened(path, path.parent) as book:
        for index, cell in enumerate(book.nb.cells):
            if cell.id in endings:
                cell.source += f"\n{endings[cell.id]}"
                book.execute_cell(index)


@pytest.mark.long
@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize("live", ["live", "live-outbox"])
def test_the_slowest_shop_ends_without_a_warning_after_any_outage(live):
    path = catalogue.solved_notebook(catalogue.lesson("14"))
    with opened(path, path.parent) as book:
        indexes = {cell.id: index for index, cell in enumerate(book.nb.cells)}
        book.execute_cell([indexes[name] for name in ("setup", "tell", "save-then-tell", "play-shop", "x-14-1")])
        book.inject(f"import sys; sys.path.append({str(ROOT)!r}); from tests.lessons import test_tour_live")
        book.inject("has_passed = bool")
        book.nb.cells[indexes[live]].source += """
delay = [each for each in widgets.widget._instances.values() if isinstance(each, widgets.IntSlider)][-1]
delay.value = delay.max
test_tour_live.end_during_outage(panel, *outage)"""
        for outage in [("pause", "server"), ("kill", "server"), ("pause", "process")]:
            book._display_id_map.clear()
            book.inject(f"outage = {outage}")
            book.execute_cell(indexes[live])
