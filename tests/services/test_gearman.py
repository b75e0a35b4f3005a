"""Test Gearman through the client library that the lesson uses, including crashes of its workers."""

from __future__ import annotations

import contextlib
import subprocess
import sys
import threading

import pytest

from labsupport import environment
from labsupport.errors import ServiceError
from labsupport.notebook import outages
from labsupport.services import Gearman
from labsupport.services.probes import NotYet
from tests.support.waiting import until

WAIT_S = 60.0
# This worker prints each job's data and returns it reversed. It never finishes a job that contains "poison".
WORKER = """
import sys, time, gearman
def reverse(worker, job):
    print(job.data.decode(), flush=True)
    time.sleep(3600 if b"poison" in job.data else 0)
    return job.data[::-1]
worker = gearman.GearmanWorker(sys.argv[1:])
worker.register_task(b"reverse", reverse)
worker.work(poll_timeout=0.2)
"""


@pytest.fixture(scope="module", autouse=True)
def library():
    environment.add("gearman")


@pytest.fixture(scope="module")
def server():
    with Gearman() as service:
        yield service


@contextlib.contextmanager
def working(service):
    """Run a worker process, and kill it at the end of the block."""
    process = subprocess.Popen([sys.executable, "-c", WORKER, *service.hosts], stdout=subprocess.PIPE, text=True)
    try:
        yield process
    finally:
        process.kill()
        process.wait()
        process.stdout.close()


def submit(service, text, **more):
    import gearman

    client = gearman.GearmanClient(service.hosts)
    return client.submit_job("reverse", text.encode(), poll_timeout=WAIT_S, **more)


def test_a_worker_runs_a_job_and_returns_its_result(server):
    with working(server):
        done = submit(server, "abc")
    assert (done.state, done.result) == ("COMPLETE", b"cba")


def test_a_started_server_is_ready_and_has_a_loopback_address(server):
    assert server._ask(server.nodes[0], "ping_server") < WAIT_S
    assert server.url == f"gearman://127.0.0.1:{server.port}" and server.hosts == [f"127.0.0.1:{server.port}"]
    assert server._ask(server.nodes[0], "get_version").startswith(f"OK {server.program.version}")


def test_a_job_whose_worker_is_killed_is_reassigned_to_another_worker(server):
    results = []
    asking = threading.Thread(target=lambda: results.append(submit(server, "poison first")))
    with working(server) as first:
        asking.start()
        assert first.stdout.readline() == "poison first\n"
        assert server.queues()["reverse"] == (1, 1, 1)
    with working(server) as second:
        assert second.stdout.readline() == "poison first\n", "the second worker must receive the same job"
        submit(server, "abc", background=True)
    until(lambda: server.queues()["reverse"].workers == 0)
    code = "import sys, gearman; w = gearman.GearmanWorker(sys.argv[1:]);"
    code += "w.register_task(b'reverse', lambda _, job: job.data[::-1]); w.work(poll_timeout=0.2)"
    with subprocess.Popen([sys.executable, "-c", code, *server.hosts]) as third:
        asking.join(WAIT_S)
        third.kill()
    assert [(each.state, each.result) for each in results] == [("COMPLETE", b"tsrif nosiop")]


def test_a_job_fails_after_the_configured_number_of_attempts():
    with Gearman(tries=2) as service:
        results = []
        asking = threading.Thread(target=lambda: results.append(submit(service, "poison")))
        asking.start()
        for _ in range(2):
            with working(service) as worker:
                assert worker.stdout.readline() == "poison\n"
        asking.join(WAIT_S)
        assert [each.state for each in results] == ["FAILED"]


def test_a_background_job_is_lost_in_a_server_crash():
    with Gearman() as service:
        submit(service, "abc", background=True)
        assert service.queues()["reverse"].jobs == 1
        port = service.port
        service.nodes[0].kill()
        service.nodes[0].restart()
        assert service.port == port
        assert "reverse" not in service.queues()


def test_a_paused_server_responds_after_it_is_resumed(server):
    server.nodes[0].pause()
    with pytest.raises(NotYet):
        server._ask(server.nodes[0], "ping_server", 0.2)
    with pytest.raises(ServiceError, match="paused"):
        server.queues()
    server.nodes[0].resume()
    server._ask(server.nodes[0], "ping_server", WAIT_S)


def test_the_explanation_of_a_client_error_names_the_killed_server():
    import gearman

    with Gearman() as service:
        client = gearman.GearmanClient(service.hosts)
        service.nodes[0].kill()
        with pytest.raises(gearman.errors.GearmanError) as caught:
            client.submit_job("reverse", b"in vain", poll_timeout=WAIT_S)
        shown = outages.advice(caught.value, [service], {"gearmand": service})
        assert "Gearman is not running" in shown and "gearmand.nodes[0].restart()" in shown


@pytest.mark.parametrize("durable", [False, True])
def test_a_background_job_survives_a_crash_only_on_a_durable_server(durable):
    with Gearman(durable=durable) as service:
        submit(service, "abc", background=True)
        service.nodes[0].kill()
        service.nodes[0].restart()
        assert sum(counts.jobs for counts in service.queues().values()) == (1 if durable else 0)
        if durable:
            with working(service) as worker:
                assert worker.stdout.readline() == "abc\n"


def test_several_servers_keep_separate_queues():
    with Gearman(nodes=2) as service:
        submit(service, "abc", background=True)
        assert len(service.hosts) == 2
        assert sorted("reverse" in service.queues(node) for node in service.nodes) == [False, True]
