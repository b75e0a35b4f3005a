"""A live chart polls in the background, keeps a bounded history, has a text form, and stops with its broker."""

from __future__ import annotations

import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
import pika
import pytest

from labsupport import LiveChart, RabbitMQ
from labsupport.view.charts import live_chart, live_picture
from labsupport.view.charts.readings import described
from tests.support.waiting import until


class Tank:
    """A fake service with a gauge."""

    title, nodes = "Tank", ("tank-0",)

    def __init__(self) -> None:
        self.level = 0

    def gauge(self, what):
        return self.look

    def look(self):
        return {"full": self.level, "<empty>": 9 - self.level}


def test_the_chart_polls_until_it_is_closed_and_its_text_and_html_agree(monkeypatch):
    monkeypatch.setattr(live_picture, "LOOK_S", 0.001)
    tank = Tank()
    with LiveChart(tank, "water") as chart:
        until(lambda: chart.changes, "a look")
        tank.level = 7
        chart.mark("a <leak>")
        until(lambda: chart.changes[-1][1]["full"] == 7, "another look")
        tank.level = 5
    ended, after_s = len(chart.changes), chart.after_s
    assert chart.changes[-1][1]["full"] == 5  # The chart takes a final sample when it is closed.
    assert "5 full (peak 7), 4 <empty> (peak 9)" in chart.text() and "a <leak>" in chart.text()
    page = chart.page()
    for told in ("5 full", "4 &lt;empty&gt;", "a &lt;leak&gt;", 'role="img"', "Show as a table"):
        assert told in page
    assert "<leak>" not in page and "<empty>" not in page
    time.sleep(0.02)
    assert (len(chart.changes), chart.after_s) == (ended, after_s)


def test_a_long_running_chart_keeps_a_bounded_number_of_changes(monkeypatch):
    monkeypatch.setattr(live_picture, "LOOK_S", 0.0001)
    monkeypatch.setattr(live_picture, "MOST_CHANGES", 20)
    tank = Tank()
    with LiveChart(tank, "water") as chart:
        for level in range(1, 30):
            tank.level = level
            until(lambda level=level: chart.changes and chart.changes[-1][1]["full"] == level, "the change")
    assert [seen["full"] for _, seen in chart.changes] == list(range(10, 30))


def test_a_displayed_chart_is_redrawn_and_its_final_version_has_a_table(monkeypatch):
    shown = []

    class Handle:
        def update(self, bundle, raw):
            shown.append(bundle)

    monkeypatch.setattr("IPython.display.display", lambda bundle, raw, display_id: shown.append(bundle) or Handle())
    with LiveChart(Tank(), "water") as chart:
        chart._ipython_display_()
        until(lambda: len(shown) > 3, "some pictures")
    assert "<details>" not in shown[1]["text/html"] and "<details>" in shown[-1]["text/html"]
    assert shown[-1]["text/plain"] == chart.text()


def test_line_labels_do_not_overlap():
    places = live_chart._ends([100.0, 100.0, 101.0, 30.0])
    assert places == [88.0, 75.0, 101.0, 30.0]


@pytest.mark.own_process
@pytest.mark.long
def test_a_chart_of_a_real_queue_shows_its_jobs_and_stops_with_the_broker():
    before = set(threading.enumerate())
    with RabbitMQ() as rabbit, pika.BlockingConnection(pika.URLParameters(rabbit.url)) as connection:
        channel = connection.channel()
        channel.queue_declare("jobs")
        channel.basic_publish("", "jobs", b"one")
        chart = LiveChart(rabbit, "jobs")
        until(lambda: chart.changes and chart.changes[-1][1] == {"ready": 1, "unacked": 0, "redelivered": 0}, "the job")
    until(lambda: not chart._thread.is_alive(), "the chart to notice the end")
    until(lambda: set(threading.enumerate()) <= before, "its threads to end")
    assert re.search(r"^RabbitMQ · jobs after \d+\.\d s: ", chart.summary)


def test_a_handlers_exception_is_named_beside_the_status_that_hides_it():
    handler = grpc.method_handlers_generic_handler("S", {"M": grpc.unary_unary_rpc_method_handler(lambda *_: 1 / 0)})
    server = grpc.server(ThreadPoolExecutor(1), [handler])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        with grpc.insecure_channel(f"127.0.0.1:{port}") as channel:
            errors = [channel.unary_unary(f"/S/{method}").future(b"").exception() for method in ("M", "Absent")]
    finally:
        server.stop(None).wait()
    assert list(map(described, errors)) == ["UNKNOWN: the server raised an exception", "UNIMPLEMENTED"]
