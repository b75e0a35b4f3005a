"""A fault that hits nothing says so, a graceful stop can spare the workers, and a wait knows when to go on."""

import asyncio
import concurrent.futures
import contextlib
import re
import socket

import grpc
import pika
import pytest
import redis

from labsupport import LearnerError, services
from labsupport.testing.fault_lab import FaultLab
from tests.support.waiting import LIMIT_S, until

pytestmark = pytest.mark.filterwarnings("error:.*hit nothing")

# The main process waits for its worker, whose job ends once the main process has received SIGTERM.
POOL = """
trap 'touch stopping' TERM
(echo started; until test -e stopping; do sleep 0.02; done; echo finished) &
until test -e stopping; do sleep 0.02; done
wait
"""


@pytest.fixture
def address():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"127.0.0.1:{listener.getsockname()[1]}"


@pytest.fixture
def new_lab(tmp_path):
    """Return a lab whose closing the test can observe."""
    lab = FaultLab(tmp_path, tmp_path)
    yield lab
    lab._close()


@pytest.mark.parametrize(
    ("fault", "arguments"), [("blackhole", ()), ("latency", (5,)), ("bandwidth", (5,)), ("cut_after", (5,))]
)
def test_a_fault_on_a_proxy_that_never_had_a_client_warns(new_lab, address, fault, arguments):
    network = new_lab.proxy(address)
    getattr(network, fault)(*arguments)
    network.heal()
    with pytest.warns(RuntimeWarning, match=rf"{fault}\(5?\) on the proxy to {address} hit nothing"):
        new_lab._close()


def test_removing_a_fault_does_not_warn_and_a_miss_warns_only_once(new_lab, address):
    network = new_lab.proxy(address)
    network.latency(0)
    network.bandwidth(None)
    network.heal()
    with pytest.warns(RuntimeWarning, match="no open connection"):
        network.reset()
    new_lab._close()


def test_a_client_that_only_tried_during_the_partition_counts(new_lab, address):
    new_lab.proxy(address)  # A proxy without a fault needs no client.
    network = new_lab.proxy(address)
    network.blackhole()
    with contextlib.suppress(TimeoutError):
        socket.create_connection(("127.0.0.1", network.port), 0.05).close()
    network.reset()
    until(network._has_had_client)
    new_lab._close()


@pytest.mark.parametrize("fault", ["reset", "half_open"])
def test_a_fault_of_open_connections_warns_if_there_is_none(fault_lab, address, fault):
    network = fault_lab.proxy(address)
    with pytest.warns(RuntimeWarning, match="no open connection"):
        getattr(network, fault)()
    with socket.create_connection(("127.0.0.1", network.port), LIMIT_S):
        until(lambda: network.connections)
        getattr(network, fault)()


@pytest.mark.parametrize("fault", ["kill", "terminate"])
def test_stopping_a_program_that_has_exited_warns_once_in_each_run(fault_lab, new_lab, fault):
    program = fault_lab.run("sh", "-c", "exit 3")
    for _ in range(2):
        until(lambda: not program.pids)
        with pytest.warns(RuntimeWarning, match="already exited with status 3") as caught:
            getattr(program, fault)()
        assert [each.filename for each in caught] == [__file__]
        program.kill()
        program.restart()


def test_the_report_lists_the_faults_in_order(new_lab, address):
    server = new_lab.start(services.Nats())
    program = new_lab.run("sleep", 900)
    network = new_lab.proxy(address)
    network.blackhole(toward="client")
    program.pause()
    server.nodes[0].kill()
    program.restart()
    sections = dict(new_lab._logs().values())
    assert re.findall(r" s  (.*)", sections["Captured faults"]) == [
        f"blackhole(toward='client') on the proxy to {address}",
        "pause() on `sleep 900`",
        "kill() on nats-0",
        "restart() on `sleep 900`",
        "the test failed",
    ]
    assert "no client has ever connected" in sections[f"Captured state of the proxy to {address}"]
    with pytest.warns(RuntimeWarning):
        new_lab._close()


@pytest.mark.parametrize("main_only", [True, False])
def test_a_worker_finishes_its_job_if_only_the_main_process_is_signaled(fault_lab, tmp_path, main_only):
    program = fault_lab.run("sh", "-c", POOL, cwd=tmp_path, ready="started")
    program.pause()
    program.terminate(main_only=main_only)
    assert ("finished" in program.logs()) == main_only


def test_the_workers_end_with_a_main_process_that_does_not_wait_for_them(fault_lab):
    program = fault_lab.run("sh", "-c", "trap 'exit 7' TERM; sleep 900 & echo up; wait", ready=re.compile("up"))
    assert program.terminate(main_only=True) == 7
    assert not program.pids


def test_a_daemon_has_no_main_process_to_signal(fault_lab):
    program = fault_lab.run("sh", "-c", "sleep 900 &")
    program.process.wait()
    with pytest.raises(LearnerError, match="foreground"):
        program.terminate(main_only=True)


def connect_with_grpc(port):
    with grpc.insecure_channel(f"127.0.0.1:{port}") as channel:
        channel.unary_unary("/Service/Method")(b"")


def connect_with_psycopg(port):
    import psycopg

    psycopg.connect(host="127.0.0.1", port=port)


def connect_with_redis(port):
    redis.Redis("127.0.0.1", port, retry=None).ping()


def connect_with_pika(port):
    pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port))


def connect_with_thrift(port):
    from thrift.transport.TSocket import TSocket

    TSocket("127.0.0.1", port).open()


def connect_through_a_wrapper(port):
    try:
        connect_with_redis(port)
    except redis.RedisError as error:
        raise RuntimeError from error


@pytest.mark.parametrize(
    "connect",
    [
        connect_with_grpc,
        connect_with_psycopg,
        connect_with_redis,
        connect_with_pika,
        connect_with_thrift,
        connect_through_a_wrapper,
    ],
)
def test_a_refused_connection_means_not_yet(fault_lab, connect):
    port = fault_lab.free_port()
    with pytest.raises(AssertionError, match="Its last call raised"):
        fault_lab.wait_until(lambda: connect(port), timeout_s=0)


@pytest.mark.parametrize("error", [redis.ResponseError("WRONGTYPE"), KeyError("order")])
def test_any_other_error_ends_a_wait(fault_lab, error):
    def condition():
        raise error

    with pytest.raises(type(error)):
        fault_lab.wait_until(condition)


def test_a_crash_ends_a_wait_unless_the_test_expects_it(fault_lab):
    def holds_at_third_call():
        return fault_lab.wait_until(iter([False, False, True]).__next__)

    program = fault_lab.run("sh", "-c", "echo $((6 * 7)); exit 3")
    with pytest.raises(AssertionError, match=r"did not hold\. .*\n.*exited with status 3.*\n42"):
        fault_lab.wait_until(lambda: False)
    successor = fault_lab.run("sleep", 900)
    assert holds_at_third_call()
    successor.kill()
    program.wait()
    fault_lab.run("true").process.wait()
    assert holds_at_third_call()


def test_a_future_is_no_condition_and_the_advice_works_in_an_async_test(fault_lab):
    async def main():
        task = asyncio.create_task(asyncio.sleep(0))
        for pending in (task, concurrent.futures.Future()):
            with pytest.raises(LearnerError, match="to_thread"):
                fault_lab.wait_until(lambda pending=pending: pending)
        return await asyncio.to_thread(fault_lab.wait_until, lambda: asyncio.run(asyncio.sleep(0, result=7)))

    assert asyncio.run(main()) == 7
