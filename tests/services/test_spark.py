"""Test Spark's access control, and the recomputation of tasks after an executor or a worker crashes."""

from __future__ import annotations

import os
import struct
import subprocess
import sys
import threading
from pathlib import Path

import psutil
import pytest

from labsupport.errors import ServiceError, SetupError
from labsupport.services import Spark, running_services, spark
from labsupport.services.install import java
from tests.support import other_user
from tests.support.waiting import until

WAIT_S = 180.0
SETTINGS = {"spark_sql_shuffle_partitions": 7}


@pytest.fixture(scope="module")
def cluster():
    with Spark(nodes=2) as service:
        service.session(**SETTINGS)
        until(lambda: all(node.executors for node in service.nodes))
        yield service


@pytest.fixture
def job(cluster, tmp_path):
    """Start a job whose 8 tasks wait for a file, and yield a function that releases them and returns the outcome."""
    ran, go, results = tmp_path / "ran", tmp_path / "go", []
    paths = str(ran), str(go)

    def double(number):
        import os
        import time

        with open(paths[0], "a") as file:
            file.write(f"{number}\n")
        while not os.path.exists(paths[1]):
            time.sleep(0.02)
        return 2 * number

    numbers = cluster.session(**SETTINGS).sparkContext.parallelize(range(8), 8).map(double)
    thread = threading.Thread(target=lambda: results.append(numbers.sum()))
    thread.start()
    # Wait until a task has started on each of the two workers.
    until(lambda: ran.exists() and len(ran.read_text().split()) >= 2)

    def finish():
        go.touch()
        thread.join(WAIT_S)
        return results, ran.read_text().split()

    yield finish
    finish()


def processes_of(cluster):
    """Return the master, the workers, the executors and the driver, once the executors have registered."""
    context = cluster.session(**SETTINGS).sparkContext
    until(lambda: context._jsc.sc().getExecutorMemoryStatus().size() > cluster.size)
    pids = [cluster.master.pid, context._gateway.proc.pid]
    for node in cluster.nodes:
        pids += [node.pid, *node.executors]
    return [psutil.Process(pid) for pid in pids]


def test_every_port_rejects_another_user_and_the_owner_can_run_a_job(cluster):
    context = cluster.session(**SETTINGS).sparkContext
    body = b"hello"
    # The header holds the frame length, the message type, the request ID and the body length.
    rpc_request = struct.pack(">qbqi", 21 + len(body), 3, 1, len(body)) + body
    rejections = []
    for process in processes_of(cluster):
        is_daemon = "--webui-port" in (argv := process.cmdline())
        ui_port = int(argv[argv.index("--webui-port") + 1]) if is_daemon else None
        for port in [each.laddr.port for each in process.net_connections("tcp") if each.status == "LISTEN"]:
            if port == ui_port:
                for path in ("/", "/json/", "/metrics/json/", "/logPage/"):
                    request = f"GET {path} HTTP/1.0\r\n\r\n".encode()
                    assert " 403 " in other_user.send(port, request), path
                rejections.append("web UI")
            elif port == context._gateway.gateway_parameters.port:
                assert "Authentication error" in other_user.send(port, b"r\nu\nSystem\nrj\ne\n")
            else:
                assert "Expected SaslMessage" in other_user.send(port, rpc_request)
                rejections.append("RPC")
    assert rejections.count("web UI") == 3
    assert rejections.count("RPC") == 7  # The master, two workers, two executors, and the driver with two ports.
    assert context.parallelize(range(8), 2).map(lambda n: (n % 2, n)).reduceByKey(max).values().sum() == 13


def test_the_secrets_are_on_no_command_line_and_in_no_readable_file(cluster):
    settings = cluster._credentials.rpc_settings | cluster._credentials.ui_settings
    secrets = [value for name, value in settings.items() if "secret" in name]
    assert len(secrets) == 2
    for process in processes_of(cluster):
        assert not any(secret in " ".join(process.cmdline()) for secret in secrets)
    for path in cluster._directory.rglob("spark-defaults.conf"):
        assert path.stat().st_mode & 0o077 == 0
    assert Path(os.environ["SPARK_CONF_DIR"]) == cluster.conf_dir


@pytest.mark.long
def test_work_is_shared_by_the_executors_of_both_workers(cluster, job):
    results, ran = job()
    assert results == [56] and sorted(map(int, ran)) == list(range(8))


@pytest.mark.long
def test_the_tasks_of_a_killed_executor_are_recomputed(cluster, job):
    victim = cluster.nodes[0]
    (lost,) = victim.executors
    victim.kill_executors()
    until(lambda: victim.executors and lost not in victim.executors)
    results, ran = job()
    assert results == [56] and len(ran) > 8, "some tasks must have run twice"


@pytest.mark.long
def test_the_tasks_of_a_killed_worker_are_recomputed_and_the_worker_can_restart(cluster, job):
    victim = cluster.nodes[1]
    victim.kill()
    results, ran = job()
    assert results == [56] and len(ran) > 8
    with pytest.raises(ServiceError, match="not running"):
        victim.kill_executors()
    victim.restart()
    until(lambda: victim.executors)


@pytest.mark.long
def test_the_master_drops_a_paused_worker_and_registers_it_again_after_it_is_resumed(cluster):
    node = cluster.nodes[0]

    def known():
        try:
            cluster._probe(node, 5.0)
        except spark.NotYet:
            return False
        return True

    node.pause()
    until(lambda: not known())
    node.resume()
    until(known)


@pytest.mark.long
def test_a_process_has_only_one_session(cluster):
    assert cluster.session(**SETTINGS) is cluster.session(**SETTINGS)
    with Spark(nodes=1) as second, pytest.raises(ServiceError, match="already"):
        second.session()
    assert cluster.url == cluster.master.url


@pytest.mark.long
def test_the_session_has_the_given_settings_and_the_master_is_the_leader(cluster):
    assert cluster.session(**SETTINGS).conf.get("spark.sql.shuffle.partitions") == "7"
    assert cluster.leader() is cluster.master
    assert cluster.port == cluster.master.port


@pytest.mark.long
def test_a_driver_that_the_learner_builds_from_the_url_is_accepted(cluster):
    program = (
        "import sys; from pyspark import SparkContext\n"
        "context = SparkContext(sys.argv[1]); print(context.applicationId); context.stop()"
    )
    variables = os.environ | spark.variables(cluster._runtime.path, cluster._directory)
    finished = subprocess.run(
        [sys.executable, "-c", program, cluster.url], env=variables, capture_output=True, text=True, check=True
    )
    assert finished.stdout.split()[-1].startswith("app-")


def test_stop_ends_the_driver_and_removes_the_files(cluster):
    from pyspark import SparkContext

    driver, directory = SparkContext._gateway.proc, cluster._directory
    cluster.stop()
    assert driver.poll() is not None and SparkContext._gateway is None
    assert "SPARK_CONF_DIR" not in os.environ
    assert not directory.exists() and cluster not in running_services()


def test_a_java_without_the_required_modules_is_rejected(monkeypatch):
    monkeypatch.setattr(java, "_modules", lambda path: "java.base")
    monkeypatch.setattr(java, "_all", lambda newest, complete, limit_s: iter([java.Java("/small/java", "17.0.2")]))
    with pytest.raises(SetupError, match="full installation of Java 17 to 25") as caught:
        Spark.find_java()
    assert "17.0.2 at /small/java" in caught.value.cause and "openjdk" in caught.value.do
