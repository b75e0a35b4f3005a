"""Test the load simulation and the telemetry helpers of lesson 16."""

import statistics

import pytest

from labsupport import LearnerError, Node
from labsupport.lessons.l16_overload import simulation
from labsupport.lessons.l16_overload.prices import Price, PriceQuery
from labsupport.lessons.l16_overload.simulation import Phase, simulate
from labsupport.lessons.l16_overload.telemetry import install_opentelemetry, waterfall


class Forwarder(Node):
    async def on_get_price(self, message, sender, ctx):
        ctx.reply(message, await ctx.rpc("db", PriceQuery(message.item), timeout_s=600))


class Inventor(Node):
    def on_get_price(self, message, sender, ctx):
        ctx.reply(message, Price(message.item, 100))


def test_exponential_times_give_the_latency_of_an_mm1_queue():
    report = simulate(Forwarder, [Phase(200, rate=25)], exponential=True)
    network_s = 0.004
    assert statistics.mean(report.latencies()) - network_s == pytest.approx(0.02 / (1 - 0.5), rel=0.1)


def test_the_throughput_follows_the_capacity_of_each_phase():
    report = simulate(Forwarder, [Phase(4, 150), Phase(2, 0, capacity=0), Phase(8, 0, capacity=10)])
    assert report.offered_load(0, 4) == pytest.approx(150, rel=0.05)
    assert report.throughput(0, 4) == pytest.approx(50, rel=0.1)
    assert report.throughput(4.1, 6) == 0
    assert report.throughput(6, 14) == pytest.approx(10, rel=0.1)
    assert report.goodput(2) == 0


def test_invented_prices_are_not_goodput():
    report = simulate(Inventor, [Phase(2, 30)])
    assert report.requests and report.goodput() == 0 and report.latencies() == []


def test_a_window_limits_the_requests_in_flight():
    report = simulate(Forwarder, [Phase(3, 150, burst=20)], window=5)
    assert max(report.in_flight(request.sent_s) for request in report.requests) == 5


def test_a_seed_determines_the_run():
    first, again, other = (simulate(Forwarder, [Phase(1, 30)], seed=seed).latencies() for seed in (1, 1, 2))
    assert first == again != other


def test_a_chart_scales_an_incomplete_last_second():
    offered = simulate(Forwarder, [Phase(1.5, 200)]).chart().series["offered load"]
    assert offered == pytest.approx([200, 200], rel=0.1)


@pytest.mark.parametrize(
    ("call", "words"),
    [
        (lambda: Phase(0, 30), "not valid"),
        (lambda: Phase(1, -1), "not valid"),
        (lambda: Phase(1, "30"), "not valid"),
        (lambda: Phase(1, 30, burst=0), "not valid"),
        (lambda: simulate(Forwarder, []), "not a list of phases"),
        (lambda: simulate(Forwarder, Phase(1, 30)), "not a list of phases"),
        (lambda: simulate(Forwarder, [Phase(1, 30)], window=0), "window=0"),
        (lambda: simulate(Forwarder, [Phase(10**6, 30)]), "more than 100,000 requests"),
        (lambda: simulate(Forwarder(), [Phase(1, 30)]), "not a Node class"),
        (lambda: simulate(Forwarder, [Phase(1, 30)]).goodput(0, 2), "cannot be measured"),
        (lambda: simulate(Forwarder, [Phase(1, 30)]).goodput((0, 1)), "start_s=.* is not a time"),
        (lambda: simulate(Forwarder, [Phase(1, 30)]).latencies(0, "1"), "end_s='1' is not a time"),
        (lambda: simulate(Forwarder, [Phase(1, 30)]).in_flight(None), "at_s=None is not a time"),
        (lambda: waterfall(None), "needs a list of spans"),
        (lambda: waterfall(["checkout"]), "not a recorded span"),
    ],
)
def test_invalid_arguments_are_explained(call, words):
    with pytest.raises(LearnerError, match=words):
        call()


def test_a_simulation_that_is_cut_short_returns_no_report(monkeypatch):
    monkeypatch.setattr(simulation, "MOST_EVENTS", 100)
    with pytest.raises(LearnerError, match="was stopped"):
        simulate(Forwarder, [Phase(5, 30)])


def test_a_waterfall_shows_the_services_parents_and_errors_of_real_spans():
    install_opentelemetry()
    from opentelemetry.sdk.resources import Resource
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.trace import SpanKind, StatusCode

    tracer = TracerProvider(resource=Resource({"service.name": "api"})).get_tracer("test")
    with tracer.start_as_current_span("pay", kind=SpanKind.SERVER) as parent, tracer.start_span("save") as child:
        child.set_status(StatusCode.ERROR)
    rows = waterfall([child, parent]).table().rows
    assert [row[1:5] for row in rows] == [("api", "pay", "SERVER", "(none)"), ("api", "save", "INTERNAL", "pay")]
    assert [row[-1].endswith("error") for row in rows] == [False, True]
