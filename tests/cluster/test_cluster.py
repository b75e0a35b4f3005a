"""Test a `Cluster` of real processes: the node lifecycle, fault injection, and traces that match the simulator's."""

from __future__ import annotations

import threading

import pytest

from labsupport.checkers.linearizability import linearizable
from labsupport.cluster.cluster import Cluster
from labsupport.cluster.report import NodeCrashed
from labsupport.errors import LearnerError
from labsupport.node import spacetime
from labsupport.node.contract import Node
from labsupport.node.faults import Crash, Faults, Link, Partition, Pause, Skew
from labsupport.node.messages import RequestFailed, message
from labsupport.sim.world import World
from tests.cluster.nodes import AsksTheStore, Begin, Everything, FailsAtStart, PingPong
from tests.support.waiting import until

LIMIT_S = 60.0  # This timeout is generous enough for a busy machine.


@pytest.fixture(scope="module")
def three():
    """Yield a shared cluster of three nodes, for tests that inject no faults and change no state."""
    with Cluster(Everything, nodes=3, seed=5) as cluster:
        yield cluster
    assert cluster.crashed == {} and cluster.problems == []


def ticks(cluster, client, where="n2"):
    return client.rpc(where, {"type": "count"}, LIMIT_S)["got"]


# ------------------------------------------------------------------------------------- requests and crashes


def test_a_client_receives_a_response(three):
    answer = three.client().rpc("n1", {"type": "echo", "echo": "héllo"}, LIMIT_S)
    assert (answer["type"], answer["echo"]) == ("echo_ok", "héllo")


def test_printed_output_goes_to_the_nodes_log(three):
    three.client().rpc("n3", {"type": "echo", "echo": "x"}, LIMIT_S)
    until(lambda: "this goes to the log" in three.logs("n3"), "the log")


def test_a_handler_can_await_an_rpc_to_another_node(three):
    assert three.client().rpc("n1", {"type": "ask", "number": 4, "to": "n3"}, LIMIT_S)["number"] == 8


@pytest.mark.parametrize("what, expected", [("sleep", "slept"), ("spawn", "spawned"), ("timer", "fast")])
def test_sleeps_coroutines_and_timers_work_in_real_time(three, what, expected):
    answer = three.client().rpc("n2", Begin(what, 0.05), LIMIT_S)
    assert answer["what"] == expected
    assert what != "sleep" or answer["seconds"] >= 0.045


def test_many_threads_can_share_one_client(three):
    client, found = three.client(), {}

    def ask(number):
        found[number] = client.rpc("n1", {"type": "ask", "number": number, "to": "n2"}, LIMIT_S)["number"]

    threads = [threading.Thread(target=ask, args=(number,)) for number in range(20)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert found == {number: 2 * number for number in range(20)}


def test_an_unknown_message_type_is_rejected_with_a_suggestion(three):
    with pytest.raises(RequestFailed, match="typo for 'echo'") as refused:
        three.client().rpc("n1", {"type": "ecko"}, LIMIT_S)
    assert refused.value.code == 10 and refused.value.definite


def test_a_request_with_a_missing_field_is_rejected_as_malformed(three):
    with pytest.raises(RequestFailed, match="without the field 'echo'") as refused:
        three.client().rpc("n1", {"type": "echo"}, LIMIT_S)
    assert refused.value.code == 12


def test_a_request_to_an_unknown_node_is_rejected(three):
    with pytest.raises(LearnerError, match="no node 'n9'"):
        three.client().rpc("n9", {"type": "echo", "echo": "x"})


def test_only_saved_state_survives_a_kill():
    with Cluster(Everything, nodes=2) as cluster:
        client = cluster.client()
        client.rpc("n1", Begin("ticks"), LIMIT_S)
        until(lambda: len(ticks(cluster, client)) == 100, "the messages")
        before = cluster.pid("n2")
        cluster.kill("n2")
        assert (cluster.state("n2"), cluster.pid("n2")) == ("down", None)
        with pytest.raises(TimeoutError):
            client.rpc("n2", {"type": "count"}, 0.05)
        cluster.restart("n2")
        answer = client.rpc("n2", {"type": "count"}, LIMIT_S)
        assert (answer["got"], answer["lives"]) == ([], 2) and cluster.pid("n2") != before
        assert [note["life"] for note in cluster.trace().notes("alive") if note["node"] == "n2"] == [1, 2]
        assert cluster.problems == []


def test_a_paused_node_responds_after_a_resume_or_a_restart():
    with Cluster(Everything, nodes=1) as cluster:
        client = cluster.client()
        cluster.pause("n1")
        assert cluster.state("n1") == "paused"
        with pytest.raises(TimeoutError, match="n1 did not respond to echo within"):
            client.rpc("n1", {"type": "echo", "echo": "x"}, 0.05)
        cluster.resume("n1")
        assert client.rpc("n1", {"type": "echo", "echo": "y"}, LIMIT_S)["echo"] == "y"
        cluster.pause("n1")
        cluster.kill("n1")
        cluster.restart("n1")
        assert client.rpc("n1", {"type": "echo", "echo": "z"}, LIMIT_S)["echo"] == "z"


def test_requests_to_a_crashed_node_raise_node_crashed_with_its_last_output():
    with Cluster(Everything, nodes=2) as cluster:
        client = cluster.client()
        with pytest.raises(NodeCrashed, match="n1 exited unexpectedly with exit status 1") as crashed:
            client.rpc("n1", {"type": "fail"}, LIMIT_S)
        text = str(crashed.value)
        assert "about to fail" in text and "ZeroDivisionError: on purpose" in text and "in on_fail" in text
        assert set(cluster.crashed) == {"n1"} and cluster.state("n1") == "down"
        with pytest.raises(NodeCrashed):
            client.rpc("n1", {"type": "echo", "echo": "x"}, LIMIT_S)
        assert client.rpc("n2", {"type": "echo", "echo": "x"}, LIMIT_S)
        [error] = cluster.trace().of_kind("error")
        assert error.node == "n1" and "exited unexpectedly" in error.label
        cluster.restart("n1")
        assert cluster.crashed == {} and client.rpc("n1", {"type": "echo", "echo": "x"}, LIMIT_S)


def test_every_crash_is_reported_to_a_client_whose_earlier_request_timed_out():
    with Cluster(Everything, nodes=1) as cluster:
        client = cluster.client()
        cluster.kill("n1")
        with pytest.raises(TimeoutError):
            client.rpc("n1", {"type": "count"}, 0.05)
        for _ in range(2):
            cluster.restart("n1")
            with pytest.raises(NodeCrashed):
                client.rpc("n1", {"type": "fail"}, LIMIT_S)


def test_an_exception_in_on_start_makes_the_cluster_fail_to_start():
    with pytest.raises(NodeCrashed, match="before it responded to init") as crashed:
        Cluster(FailsAtStart, nodes=2).start()
    assert "KeyError: 'no such thing'" in str(crashed.value)


def test_a_node_that_sends_to_an_unknown_node_crashes_with_an_explanation():
    with Cluster(Everything, nodes=2) as cluster:
        with pytest.raises(NodeCrashed) as crashed:
            cluster.client().rpc("n1", Begin("nowhere"), LIMIT_S)
        assert "n1 sent a message to 'n99', but there is no node with that name" in str(crashed.value)


def test_awaiting_asyncio_sleep_gets_the_same_advice_as_in_the_simulator():
    import asyncio

    @message
    class Go:
        pass

    class Foreign(Node):
        async def on_go(self, message, sender, ctx):
            await asyncio.sleep(0.1)

    with Cluster(Foreign, nodes=1) as cluster, pytest.raises(NodeCrashed, match="exited unexpectedly") as crashed:
        cluster.client().rpc("n1", {"type": "go"}, LIMIT_S)
    assert "`await ctx.sleep(seconds)` instead of asyncio.sleep" in str(crashed.value)


def test_a_class_that_uses_an_unpicklable_object_is_rejected():
    thread = threading.Thread()

    class Threaded(Node):
        def on_start(self, ctx):
            thread.start()

    with pytest.raises(LearnerError, match="Threaded cannot be sent to another process"):
        Cluster(Threaded)


# ------------------------------------------------------------------------------------------------ faults


def test_a_partition_drops_messages_between_groups_until_it_heals():
    with Cluster(Everything, nodes=3) as cluster:
        client = cluster.client()
        cluster.partition([["n1"], ["n2", "n3"]])
        with pytest.raises(RequestFailed, match="n2 did not respond to ask within"):
            client.rpc("n1", {"type": "ask", "number": 1, "to": "n2", "within_s": 0.3}, LIMIT_S)
        assert client.rpc("n2", {"type": "ask", "number": 1, "to": "n3"}, LIMIT_S)["number"] == 2
        cluster.heal()
        assert client.rpc("n1", {"type": "ask", "number": 1, "to": "n2"}, LIMIT_S)["number"] == 2
        assert {event.label for event in cluster.trace().of_kind("lose")} == {"partition"}


def send_ticks(faults):
    with Cluster(Everything, nodes=2, seed=3, faults=faults) as cluster:
        client = cluster.client()
        client.rpc("n1", Begin("ticks"), LIMIT_S)

        def settled():
            servers = cluster.counts["servers"]
            lost = len(cluster.trace().of_kind("lose"))
            return servers["sent"] == 100 and servers["received"] + lost >= 100

        until(settled, "all messages to arrive or to be lost")
        return ticks(cluster, client), cluster


def test_without_faults_every_message_arrives_once_and_in_order():
    numbers, cluster = send_ticks(Faults(link=Link(delay_ms=2, distribution="constant")))
    assert numbers == list(range(100))
    assert cluster.counts["servers"] == {"sent": 100, "received": 100}


def test_messages_are_lost_at_about_the_configured_rate():
    numbers, cluster = send_ticks(Faults(loss=0.3, link=Link(delay_ms=0)))
    assert 50 < len(numbers) < 90 and numbers == sorted(numbers)
    assert cluster.counts["servers"]["received"] == len(numbers)


def test_delays_reorder_messages_and_duplicates_are_delivered():
    faults = Faults(duplicate=0.3, link=Link(delay_ms=5, distribution="exponential"))
    with Cluster(Everything, nodes=2, seed=3, faults=faults) as cluster:
        client = cluster.client()
        client.rpc("n1", Begin("ticks"), LIMIT_S)
        until(lambda: len(set(ticks(cluster, client))) == 100 and len(ticks(cluster, client)) > 100, "all messages")
        numbers = ticks(cluster, client)
        assert numbers != sorted(numbers)
        assert cluster.counts["servers"]["sent"] == 100 < cluster.counts["servers"]["received"]


def test_link_delay_and_loss_do_not_affect_clients():
    with Cluster(Everything, nodes=2, faults=Faults(link=Link(delay_ms=100_000), loss=0.5)) as cluster:
        client = cluster.client()
        texts = [str(number) for number in range(20)]
        assert [client.rpc("n1", {"type": "echo", "echo": text}, LIMIT_S)["echo"] for text in texts] == texts


def test_planned_faults_occur_and_none_is_early():
    plan = [
        Crash("n1", at_s=0.1, restart_after_s=0.2),
        Pause("n2", at_s=0.2, for_s=0.2),
        Partition([["n3"]], at_s=0.3, for_s=0.2),
    ]
    with Cluster(Everything, nodes=3, faults=Faults(plan=plan, link=Link(delay_ms=0))) as cluster:
        until(lambda: cluster.trace().of_kind("heal"), "the end of the partition")
        until(lambda: cluster.trace().of_kind("resume"), "the end of the pause")
        until(lambda: cluster.state("n1") == "running", "the restart")
        found = [event for event in cluster.trace().of_kind("crash", "restart", "pause", "resume", "partition", "heal")]
    assert {(event.kind, event.node) for event in found} == {
        ("crash", "n1"), ("restart", "n1"), ("pause", "n2"), ("resume", "n2"), ("partition", ""), ("heal", ""),
    }  # fmt: skip
    at = {event.kind: event.at_s for event in found}
    planned = {"crash": 0.1, "pause": 0.2, "partition": 0.3, "restart": 0.3, "resume": 0.4, "heal": 0.5}
    for kind, planned_s in planned.items():
        assert at[kind] >= planned_s - 0.001, kind  # The margin allows for the rounding of event times.


def test_a_planned_fault_can_target_the_leader():
    class Leads(Node):
        def on_start(self, ctx):
            if ctx.me == "n2":
                ctx.note("leader", term=1)

    with Cluster(Leads, nodes=3, faults=Faults(plan=[Crash("leader", at_s=0.1)])) as cluster:
        until(lambda: cluster.trace().of_kind("crash"), "the crash")
        assert [event.node for event in cluster.trace().of_kind("crash")] == ["n2"]


def test_random_faults_stop_at_until_s_and_the_cluster_recovers():
    faults = Faults(crashes_per_s=20, pauses_per_s=20, partitions_per_s=20, until_s=1.0)
    with Cluster(Everything, nodes=3, seed=1, faults=faults) as cluster:
        until(lambda: cluster._router.call(lambda: cluster._router.nemesis.stopped), "the random faults to stop")
        until(lambda: all(cluster.state(name) == "running" for name in cluster.names), "all nodes to run")
        client = cluster.client()
        assert client.rpc("n1", {"type": "ask", "number": 1, "to": "n2"}, LIMIT_S)["number"] == 2
        kinds = {event.kind for event in cluster.trace()}
    # A resume is not required, because a paused node may crash before it resumes.
    assert {"crash", "restart", "pause", "partition", "heal"} <= kinds
    assert cluster.problems == []


@pytest.mark.parametrize(
    "faults", [Faults(skew=0.1), Faults(crash_at_save=0.1), Faults(plan=[Skew("n1", rate=2.0)])], ids=str
)
def test_faults_that_only_the_simulator_supports_are_rejected(faults):
    with pytest.raises(LearnerError, match="its nodes are real"):
        Cluster(Everything, faults=faults)


def test_a_fault_plan_that_names_an_unknown_node_is_rejected():
    with pytest.raises(LearnerError, match="mentions n7"):
        Cluster(Everything, nodes=1, faults=Faults(plan=[Crash("n7", at_s=1)])).start()


# --------------------------------------------------------------------------------------------- traces and histories


def comparable_events(trace):
    return [(event.kind, event.node, event.peer, event.label, event.body) for event in trace if event.kind != "start"]


def test_the_trace_matches_the_simulators_trace():
    world = World(PingPong, nodes=2, faults=Faults(link=Link(delay_ms=1)))
    world.run()
    with Cluster(PingPong, nodes=2) as cluster:
        until(lambda: len(cluster.trace().of_kind("save")) == 5, "the last message")
        trace = cluster.trace()
    assert comparable_events(trace) == comparable_events(world.trace)
    drawing = spacetime.drawn(trace)
    assert "n1 tick(number=0) to n2" in drawing.replace("sends ", "") and len(drawing.splitlines()) == len(
        spacetime.drawn(world.trace).splitlines()
    )
    assert len(trace.digest()) == 64


def test_a_full_trace_discards_old_messages_but_keeps_the_client_history(monkeypatch):
    monkeypatch.setattr("labsupport.cluster.router.MOST_RECORDS", 200)
    with Cluster(Everything, nodes=1) as cluster:
        client = cluster.client()
        for number in range(200):
            asked = client.call("read", "x")
            client.rpc("n1", {"type": "echo", "echo": str(number)}, LIMIT_S)
            client.returned(asked, None)
        assert len(cluster.trace().history()) == 200
        assert len(cluster.trace().of_kind("send")) < 200


def test_without_a_trace_messages_are_only_counted():
    with Cluster(Everything, nodes=1, trace=False) as cluster:
        cluster.client().rpc("n1", {"type": "echo", "echo": "x"}, LIMIT_S)
        assert cluster.counts["clients"] == {"sent": 2, "received": 2}
        assert cluster.trace().of_kind("send", "note") == []


def test_a_history_of_real_clients_is_checked_like_a_simulated_one():
    with Cluster(AsksTheStore, nodes=3) as cluster:

        def work(client, node):
            for number in range(20):
                if number % 2:
                    operation = client.call("read", "x")
                    try:
                        client.returned(operation, client.rpc(node, {"type": "read", "key": "x"}, LIMIT_S)["value"])
                    except RequestFailed:
                        client.returned(operation, None)
                else:
                    value = int(client.name[1:]) * 100 + number
                    operation = client.call("write", "x", value)
                    client.rpc(node, {"type": "write", "key": "x", "value": value}, LIMIT_S)
                    client.returned(operation)

        threads = [threading.Thread(target=work, args=(cluster.client(), name)) for name in cluster.names]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        history = cluster.trace().history()
        assert cluster.counts["servers"]["sent"] == 2 * 60
        assert "lin-kv" in cluster.trace().nodes
    assert len(history) == 60
    assert linearizable(history)


@pytest.mark.long
def test_twenty_five_nodes_start_and_exchange_messages():
    with Cluster(Everything, nodes=25) as cluster:
        client = cluster.client()
        for name in cluster.names:
            assert client.rpc(name, {"type": "ask", "number": 1, "to": "n25"}, LIMIT_S)["number"] == 2
        assert cluster.trace().nodes[:25] == cluster.names
    assert cluster.problems == []


@pytest.mark.parametrize("nodes", [0, 51, ["n1", "n1"], ["c1"], ["a b"]], ids=str)
def test_an_invalid_node_count_or_node_name_is_rejected(nodes):
    with pytest.raises(LearnerError, match=r"cannot have the nodes|reserved for clients"):
        Cluster(Everything, nodes=nodes)


def test_killing_a_node_before_the_cluster_starts_is_an_error():
    with pytest.raises(LearnerError, match="is not running"):
        Cluster(Everything).kill("n1")
