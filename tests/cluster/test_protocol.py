"""Test that a cluster runs any program that speaks the Maelstrom protocol, and reports protocol violations."""

from __future__ import annotations

import pathlib
import sys
import time

import pytest

from labsupport.cluster.cluster import Cluster
from labsupport.cluster.local_events import LocalEvent
from labsupport.cluster.report import NodeCrashed
from labsupport.errors import LearnerError, ServiceError, SetupError
from tests.cluster.test_cluster import LIMIT_S
from tests.support.waiting import until

PROGRAMS = pathlib.Path(__file__).resolve().parent / "programs"


def echo(behavior="", **options):
    return Cluster([sys.executable, str(PROGRAMS / "echo.py"), behavior], **options)


def ask(cluster, text="hello", node="n1"):
    return cluster.client().rpc(node, {"type": "echo", "echo": text}, LIMIT_S)["echo"]


def test_any_program_that_speaks_the_protocol_is_a_node():
    with echo(nodes=["n0", "n1", "n2"]) as cluster:
        assert [ask(cluster, text, text) for text in cluster.names] == ["n0", "n1", "n2"]
        until(lambda: cluster.counts["servers"]["received"] == 3, "messages with in_reply_to: null")
    assert cluster.problems == []
    assert [event.label for event in cluster.trace().of_kind("deliver") if event.peer == "n2"] == ["tick", "echo_ok"]


def test_invalid_output_lines_are_reported_and_the_node_keeps_running():
    with echo("stray", nodes=2) as cluster:
        assert ask(cluster) == "hello"
    texts = [text for text in cluster.problems if text.startswith("n1 printed a line on standard output")]
    assert len(texts) == 3 and "Hello, I am a node!" in texts[0] and "is not JSON" in texts[0]
    assert "truncated" in texts[1] and "standard error" in texts[1]
    assert "n1: 2 more of this kind (stray line)." in cluster.problems


def test_a_local_event_keeps_the_wire_format_of_earlier_releases():
    assert LocalEvent("timer", "election").as_body() == {"kind": "timer", "detail": "election"}
    assert LocalEvent.from_body({"kind": "timeout", "detail": ["n2", "read"]}) == ("timeout", ("n2", "read"))


@pytest.mark.parametrize("body", [{}, {"kind": "crash"}, {"kind": ["timer"]}])
def test_a_body_without_a_valid_kind_is_not_a_local_event(body):
    assert LocalEvent.from_body(body) is None


def test_a_request_can_be_forwarded_with_the_client_as_its_source():
    with echo("proxy", nodes=3) as cluster:
        assert ask(cluster) == "hello"
        sent = [event for event in cluster.trace().of_kind("send") if event.label == "echo"]
    assert [(event.node, event.peer) for event in sent] == [("c1", "n1"), ("n1", "n3")]
    assert cluster.problems == []


def test_a_message_without_src_is_delivered_and_reported():
    with echo("nameless", nodes=1) as cluster:
        assert ask(cluster) == "hello"
    [problem] = cluster.problems
    assert problem.startswith('n1 sent a message without "src"')


def test_a_message_sent_before_init_is_delivered_when_its_receiver_is_ready():
    with echo("talks early", nodes=2) as cluster:
        assert ask(cluster) == "hello"
        until(lambda: cluster.counts["servers"]["received"] == 4, "all ticks")
    found = sorted(text[:30] for text in cluster.problems)
    assert found == [f'{name} sent a message without "src' for name in ("n1", "n2")]


def test_a_program_can_call_a_service_before_it_responds_to_init():
    with echo("asks first", nodes=2) as cluster:
        assert ask(cluster) == "hello"
    assert cluster.problems == []


def test_a_message_to_an_unknown_destination_is_reported():
    with echo("lost", nodes=1) as cluster:
        assert ask(cluster) == "hello"
    [problem] = cluster.problems
    assert "to 'nobody', but no node or client has that name" in problem


def test_responses_that_match_no_pending_request_are_dropped():
    with echo("twice", nodes=1) as cluster:
        client = cluster.client()
        assert [client.rpc("n1", {"type": "echo", "echo": text}, LIMIT_S)["echo"] for text in "xyz"] == list("xyz")


def test_a_program_that_exits_is_reported_with_its_last_output():
    with echo("dies", nodes=2) as cluster:
        with pytest.raises(NodeCrashed, match="n2 exited unexpectedly with exit status 1") as crashed:
            ask(cluster, "nonsense", "n2")
        assert "  cannot echo nonsense" in str(crashed.value)
        assert cluster.logs("n2") == "cannot echo nonsense\n"
        assert [text for text in cluster.problems if "n2 exited unexpectedly" in text]


def test_a_program_that_exits_before_init_is_reported_with_its_exit_status():
    with pytest.raises(NodeCrashed, match="exit status 3, before it responded to init") as crashed:
        echo("dies early").start()
    assert "I have no licence" in str(crashed.value)


def test_startup_times_out_if_a_program_never_responds_to_init(monkeypatch):
    monkeypatch.setattr("labsupport.cluster.cluster.START_S", 0.5)
    cluster = echo("deaf", nodes=2)
    with pytest.raises(ServiceError, match="n1, n2 did not respond to init within"):
        cluster.start()
    assert cluster.state("n1") == "down"


def test_a_missing_or_unexecutable_program_is_a_setup_error(tmp_path):
    with pytest.raises(SetupError, match="no such file"):
        Cluster(str(tmp_path / "nowhere"))
    script = tmp_path / "node"
    script.write_text("#!/nowhere/interpreter\n")
    with pytest.raises(SetupError, match="chmod"):
        Cluster(str(script))
    script.chmod(0o700)
    with pytest.raises(SetupError, match="cannot be started"):
        Cluster(str(script)).start()
    with pytest.raises(LearnerError, match="cannot run 7"):
        Cluster(7)


def test_a_program_is_found_in_the_working_directory_or_on_the_path(tmp_path, monkeypatch):
    (tmp_path / "node").write_text("#!/bin/sh\n")
    (tmp_path / "node").chmod(0o700)
    monkeypatch.chdir(tmp_path)
    assert Cluster("node").program.command == [str(tmp_path / "node")]
    assert Cluster("sh").program.command[0].endswith("/bin/sh")


def test_a_long_log_is_truncated_to_its_most_recent_output(tmp_path):
    script = tmp_path / "loud.py"
    script.write_text(
        "import sys\n"
        "for number in range(60_000): print('line', number, file=sys.stderr)\n"
        "exec(open(sys.argv[1]).read())\n"
    )
    with Cluster([sys.executable, str(script), str(PROGRAMS / "echo.py")], nodes=1) as cluster:
        until(lambda: cluster.logs("n1").endswith("line 59999\n"), "the last line")
        assert len(cluster.logs("n1")) <= 400_000 and ask(cluster) == "hello"


def test_a_node_that_stops_reading_does_not_block_the_others():
    with echo(nodes=2) as cluster:
        cluster.pause("n2")
        client = cluster.client()
        late = [client.ask("n2", {"type": "echo", "echo": "x" * 50_000}) for _ in range(20)]
        assert ask(cluster) == "hello"
        cluster.resume("n2")
        assert ask(cluster, "there", "n2") == "there"
        assert all(each.result(LIMIT_S) for each in late)


def test_a_request_to_a_stopped_cluster_raises_a_service_error():
    with echo(nodes=1) as cluster:
        client = cluster.client()
    with pytest.raises(ServiceError, match="stopped"):
        client.rpc("n1", {"type": "echo", "echo": "x"})
    began = time.monotonic()
    assert cluster.logs("n1") == "" and time.monotonic() - began < LIMIT_S
    cluster.stop()  # Stopping is idempotent.
