"""The capstone leaves the reliable publisher to the learner, and its live shop shows only real losses."""

import nbformat
import pytest

from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from tests.checks.own_exercises import once_known
from tests.climbing import answer_with
from tests.judging import answer_in
from tests.lessons.kernel import ROOT, opened, scratch  # noqa: F401
from tests.lessons.test_tour_live import meddle, restart_everything
from tests.releases.stored import files_of
from tests.releases.test_updated_answers import update
from tests.waiting import until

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


@pytest.mark.parametrize("is_updated", [True, pytest.param(False, marks=pytest.mark.long)])
def test_an_answer_that_calls_the_publisher_of_1_5_0_still_passes(is_updated, tmp_path):
    released = nbformat.read(files_of("6d70f25b") / "14_order_system.ipynb", 4)
    next(cell for cell in released.cells if cell.id == "x-14-1").source = BORROWER.replace("PUBLISHER", "publish_event")
    path = tmp_path / "6d70f25b" / "14_order_system.ipynb"
    path.parent.mkdir()
    nbformat.write(released, path)
    if is_updated:
        path = update(path, tmp_path / "work")
    verdict = once_known(lambda: run_check(EXERCISE, answer_in(path.read_bytes(), EXERCISE), seed=1))
    assert verdict, verdict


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
    shop = crash_during_a_payment(panel, widgets)
    until(lambda: "✓" in panel.text(), "the tick")
    until(lambda: panel.readings.get("lost orders") == shop.orders()["paid"] - shop.orders()["packed"] > 0, "the loss")


def lose_no_order(seed, panel, widgets, paid_counts, **_):
    shown = set()
    panel.challenge("Note all violations", lambda seen: shown.update([seen["lost orders"], seen["free parcels"]]))
    shop = crash_during_a_payment(panel, widgets)
    panel.order("restart", "api")
    panel.order("kill", "RabbitMQ")
    until(lambda: len(paid_counts) > 5, "five payments")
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
