"""The libraries of lessons 06 to 14 explain invalid arguments, and still accept unusual arguments that work."""

from __future__ import annotations

import io
import signal
import sys
import threading
from concurrent.futures import Future

import pytest

from labsupport import Etcd, LearnerError, Nats, RabbitMQ, Redis, ServiceError, World
from labsupport.lessons.l06_rabbitmq.comparison import compare_brokers
from labsupport.lessons.l09_leader_election.frozen import Leaders
from labsupport.lessons.l10_raft.log import Log
from labsupport.lessons.l10_raft.yours import your_raft
from labsupport.lessons.l11_paxos_zab.nodes import Member, Propose, QuorumNode
from labsupport.lessons.l14_order_system.fault_injection import run_with_faults
from labsupport.lessons.l14_order_system.pieces import lead, write_new
from labsupport.lessons.l14_order_system.shop import API_CRASHES
from labsupport.services import etcd_client as etcd
from labsupport.services.network import ports
from tests.support.waiting import LIMIT_S, until

CANDIDATE = "import sys; print(7, flush=True); sys.stdin.readline()"


@pytest.fixture
def url():
    """Return the URL of a port that this test holds and on which nothing listens, so that every request fails."""
    [port] = ports.draw(1)
    yield f"http://127.0.0.1:{port}"
    ports.give_back([port])


@pytest.fixture(scope="module")
def server():
    with Etcd().start(external=False) as service:
        yield service


@pytest.mark.parametrize(
    ("call", "expected"),
    [
        (lambda url: etcd.read(Etcd(), "a/"), "must be a string, but its type is Etcd"),
        (lambda url: etcd.read([url], "a/"), "its type is list"),
        (lambda url: etcd.read("config/", url), "'config/' is not a URL"),
        (lambda url: etcd.read(url.removeprefix("http://"), "a/"), "is not a URL"),
        (lambda url: etcd.read(f"{url},{url}", "a/"), "is not a URL"),
        (lambda url: etcd.read(url.replace("http://", "amqp://lab:secret@"), "a/"), "URL of RabbitMQ"),
        (lambda url: etcd.read(url, ""), "prefix is an empty string"),
        (lambda url: etcd.read(url, b"a/"), "prefix must be a string"),
        (lambda url: etcd.put(url, "count", 1), "value must be a string, but it is 1"),
        (lambda url: etcd.put(url, "", "value"), "key is an empty string"),
        (lambda url: etcd.put(url, "key", "value", "2"), "timeout must be"),
        (lambda url: etcd.put(url, "key", "value", -1), "timeout must be"),
        (lambda url: etcd.delete(url, ("key", "value")), "key must be a string"),
        (lambda url: etcd.compact(url, ({}, 3)), "revision must be an integer"),
        (lambda url: next(etcd.changes(url, "a/", idle_timeout_s=0)), "must be a positive number"),
        (lambda url: next(etcd.changes(url, "")), "prefix is an empty string"),
        (lambda url: next(etcd.changes(url, "a/", ({}, 3))), "revision must be an integer"),
        (lambda url: etcd.grant(url, 0.5), "TTL must be an integer"),
        (lambda url: etcd.keep_alive(url, "leader"), "lease must be an integer"),
        (lambda url: etcd.revoke(url, etcd.grant), "lease must be an integer"),
        (lambda url: etcd.create(url, "leader", 17, "ann"), "value must be a string"),
        (lambda url: etcd.create(url, "leader", "ann", "lease"), "lease must be an integer"),
        (lambda url: etcd.get(url, None), "key must be a string"),
        (lambda url: etcd.put_if_leader(url, "key", "value", 2, "leader"), "leader key must be a string"),
        (lambda url: etcd.put_if_leader(url, "key", "value", "leader", "ann"), "fencing token must be an integer"),
        (lambda url: write_new(url, {"orders/1", "paid"}), "needs a dictionary"),
        (lambda url: write_new(url, {"outbox/1": {"order": 1}}), "value of the key 'outbox/1' must be a string"),
        (lambda url: lead(url, 1, str), "name must be a string"),
        (lambda url: lead(url, "ann", "backup at 3"), "needs a function"),
    ],
)
def test_an_invalid_etcd_call_is_explained_before_a_request_is_sent(call, expected, url):
    with pytest.raises(LearnerError, match=expected) as caught:
        call(url)
    assert caught.value.do
    assert "secret" not in str(caught.value)


def test_an_unreachable_etcd_is_still_an_os_error(url):
    with pytest.raises(ConnectionRefusedError):
        etcd.read(url, "a/")


def test_etcd_still_accepts_none_and_strings_of_digits_as_integers(server):
    lease = etcd.grant(server.url, "600")
    assert etcd.keep_alive(server.url, str(lease))
    assert not etcd.keep_alive(server.url, None)
    assert etcd.create(server.url, "without a lease", "", None)
    assert etcd.get(server.url, "without a lease") == ""


def test_a_work_function_without_a_result_is_explained(server):
    with pytest.raises(LearnerError, match="but it returned None"):
        lead(server.url, "ann", lambda: None)


@pytest.mark.parametrize(
    ("services", "failure", "expected"),
    [
        (Nats(nodes=3), "leader crash", "must be a list of brokers, but its type is Nats"),
        (Future(), "leader crash", "its type is Future"),
        ("leader crash", [Nats(nodes=3)], "its type is str"),
        ([], "leader crash", "list of brokers is empty"),
        ([Nats(nodes=3)], "leader", "(?s)no failure called 'leader'.*'leader crash'"),
        ([Nats(nodes=3)], ["leader crash"], "no failure called"),
        ([Redis(nodes=3)], "leader crash", "contains a Redis object"),
        ([Nats], "leader crash", "contains the class Nats"),
        ([Nats()], "leader crash", "needs a cluster of three nodes"),
    ],
)
def test_an_invalid_broker_comparison_is_explained(services, failure, expected):
    with pytest.raises(LearnerError, match=expected):
        compare_brokers(services, failure)


def test_a_comparison_accepts_one_node_but_needs_a_running_broker():
    with pytest.raises(ServiceError, match="has not been started"):
        compare_brokers({Nats()}, "consumer crash")


def fault_injection_arguments(**changed):
    valid = {"store": Etcd(nodes=3), "broker": RabbitMQ(), "pay": print, "relay": print, "lead": lead, "seed": 1}
    return valid | changed


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ({"store": "the URL of etcd"}, "`store` must be a running Etcd, but its type is str"),
        ({"broker": Etcd()}, "`broker` must be a running RabbitMQ"),
        ({"store": Etcd()}, "needs an etcd cluster of three nodes"),
        ({"relay": None}, "`relay` must be a function"),
        ({"faults": API_CRASHES}, "trailing comma"),
        ({"faults": ()}, "one or more faults"),
        ({"faults": ["the API service crashes"]}, "one or more faults"),
        ({"orders": 2.5}, "number of orders must be an integer"),
    ],
)
def test_an_invalid_fault_injection_run_is_explained(changed, expected):
    with pytest.raises(LearnerError, match=expected):
        run_with_faults(**fault_injection_arguments(**changed))


@pytest.mark.parametrize("changed", [{}, {"faults": [API_CRASHES]}, {"faults": (), "orders": 0}])
def test_a_valid_fault_injection_run_needs_running_services(changed):
    with pytest.raises(ServiceError, match="etcd has not been started"):
        run_with_faults(**fault_injection_arguments(**changed))


@pytest.mark.parametrize(
    ("call", "expected"),
    [
        (lambda url: Leaders(print, url), "string of Python source code"),
        (lambda url: Leaders(CANDIDATE, Etcd()), "its type is Etcd"),
        (lambda url: Leaders(CANDIDATE, url).start(1), "name must be a string"),
        (lambda url: Leaders(CANDIDATE, url).pause("ann"), "no candidate 'ann'"),
        (lambda url: Leaders(CANDIDATE, url).resume("ann"), "no candidate 'ann'"),
        (lambda url: Leaders(CANDIDATE, url).work("ann"), "no candidate 'ann'"),
        (lambda url: Leaders("1 / 0", url).start("ann"), "exited without printing its fencing token"),
    ],
)
def test_an_invalid_use_of_leaders_is_explained(call, expected, url):
    with pytest.raises(LearnerError, match=expected):
        call(url)


def test_a_candidate_that_prints_no_token_is_killed(url):
    candidates = Leaders("print('elected', flush=True); input()", url)
    with pytest.raises(LearnerError, match="printed 'elected' instead of its fencing token"):
        candidates.start("ann")
    assert candidates._processes["ann"].returncode == -signal.SIGKILL


def test_an_interrupted_experiment_leaves_no_candidate_behind(url):
    with pytest.raises(KeyboardInterrupt), Leaders(CANDIDATE, url) as candidates:
        candidates.start("ann")
        candidates.work("ann")
        candidates.start("bob")
        candidates.pause("bob")
        raise KeyboardInterrupt
    assert [process.returncode for process in candidates._processes.values()] == [0, -signal.SIGKILL]


def test_a_paused_candidate_works_once_it_is_resumed_and_only_once(url, monkeypatch):
    warnings = io.StringIO()
    monkeypatch.setattr(sys, "stderr", warnings)
    candidates = Leaders(CANDIDATE, url)
    candidates.start("ann")
    candidates.pause("ann")
    working = threading.Thread(target=candidates.work, args=("ann",), daemon=True)
    working.start()
    until(lambda: "is paused" in warnings.getvalue(), "the warning")
    candidates.resume("ann")
    working.join(LIMIT_S)
    assert candidates._processes["ann"].returncode == 0
    with pytest.raises(LearnerError, match="has already exited"):
        candidates.work("ann")


def test_invalid_arguments_of_the_raft_helpers_are_explained():
    with pytest.raises(LearnerError, match=r"your_raft\(\)"):
        your_raft(globals)
    with pytest.raises(LearnerError, match=r'ctx\.load\("log", \[\]\)'):
        Log(None)


class SwapsBroadcastArguments(Member):
    def on_start(self, ctx):
        self.broadcast(ctx, Propose("red"))


class SwapsReplyArguments(Member):
    def on_start(self, ctx):
        self.waiting = [Propose("red")]
        self.reply_to_clients(ctx, "red")


class HasNoWaitingList(Member):
    def on_start(self, ctx):
        self.reply_to_clients("red", ctx)


class SwapsQuorumArguments(QuorumNode):
    async def on_start(self, ctx):
        await self.call_quorum(ctx, Propose("red"))


@pytest.mark.parametrize(
    ("kind", "expected"),
    [
        (SwapsBroadcastArguments, r"write self\.broadcast\(message, ctx\)"),
        (SwapsReplyArguments, r"write self\.reply_to_clients\(value, ctx\)"),
        (HasNoWaitingList, r"self\.waiting = \[\]"),
        (SwapsQuorumArguments, r"write self\.call_quorum\(request, ctx\)"),
    ],
)
def test_a_wrong_call_of_a_consensus_helper_is_explained(kind, expected):
    with pytest.raises(LearnerError, match=expected):
        World(kind).run(until_s=1)
