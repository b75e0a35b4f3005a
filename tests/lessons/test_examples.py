"""The programs in lessons/examples/ need nothing from the course, and pass their own tests in a learner's folder."""

from __future__ import annotations

import ast
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest
from pexpect.popen_spawn import PopenSpawn

from labsupport import RabbitMQ, ZooKeeper
from labsupport.services.network import ports
from tests.waiting import until

ROOT = Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "lessons" / "examples"
LIBRARY_OF = {
    "rpc_inventory.py": "grpc",
    "pubsub_audit.py": "nats",
    "kv_links.py": "redis",
    "leader_scheduler.py": "kazoo",
    "queue_word_count.py": "pika",
}
# These servers can need a Python package or a system package, which `fault_lab` does not install.
SERVER_OF = {"leader_scheduler.py": ZooKeeper, "queue_word_count.py": RabbitMQ}


@pytest.mark.parametrize("program", LIBRARY_OF)
def test_a_program_imports_only_its_client_library(program):
    nodes = list(ast.walk(ast.parse((EXAMPLES / program).read_text("utf-8"))))
    modules = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    modules += [node.module for node in nodes if isinstance(node, ast.ImportFrom)]
    packages = {module.partition(".")[0].replace("grpc_tools", "grpc") for module in modules}
    assert packages - sys.stdlib_module_names == {LIBRARY_OF[program]}


@pytest.mark.parametrize("program", LIBRARY_OF)
def test_a_copy_of_a_program_passes_its_test(program, tmp_path, monkeypatch):
    if program in SERVER_OF:
        SERVER_OF[program].fetch()
    folder = shutil.copytree(EXAMPLES, tmp_path / "examples", ignore=shutil.ignore_patterns("__pycache__"))
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    command = [sys.executable, "-m", "pytest", "-q", f"--basetemp={tmp_path / 'runs'}", f"test_{program}"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.fixture
def terminal(tmp_path):
    """Return a function that runs a lesson's command for one of its programs in a new process."""
    shutil.copytree(EXAMPLES / "two_terminals", tmp_path / "examples" / "two_terminals")
    started = []

    def start(lesson, program, *arguments):
        path = re.search(rf"python (\S+/{program})", (ROOT / "solutions" / f"{lesson}.ipynb").read_text("utf-8"))[1]
        # pexpect.spawn runs Python code after a fork, which can deadlock if earlier tests have left gRPC's threads.
        child = PopenSpawn(
            [sys.executable, "-u", path, *map(str, arguments)],
            cwd=tmp_path,
            env={**os.environ, "PYTHONPATH": str(ROOT)},
            encoding="utf-8",
            timeout=120,
        )
        started.append(child)
        return child

    # A test run in the background ignores SIGINT, and its children would inherit that.
    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield start
    signal.signal(signal.SIGINT, handler)
    for child in started:
        child.proc.kill()
        child.wait()
        child.sendeof()


def press_ctrl_c(child):
    # If a signal arrives just before `time.sleep` blocks, Python handles it only after the sleep.
    until(lambda: psutil.Process(child.pid).status() == psutil.STATUS_SLEEPING, "the program to wait")
    child.kill(signal.SIGINT)
    output = child.read()
    assert child.wait() == 0 and "Traceback" not in output, output


def test_an_rpc_client_fails_after_ctrl_c_in_the_servers_terminal_and_reconnects(terminal):
    (port,) = ports.draw(1)
    server = terminal("02_grpc", "hello_server.py", port)
    server.expect("listening")
    client = terminal("02_grpc", "hello_client.py", port)
    client.expect("Hello, visitor")
    press_ctrl_c(server)
    client.expect("failed with UNAVAILABLE")
    terminal("02_grpc", "hello_server.py", port)
    client.expect("Hello, visitor")
    press_ctrl_c(client)
    ports.give_back([port])


def test_no_job_is_lost_after_ctrl_c_in_the_workers_terminal(terminal, monkeypatch):
    with RabbitMQ().start(external=False) as broker:
        broker.offer_to_tools()
        monkeypatch.setenv("LAB_RABBITMQ_NODE", str(broker.port))  # Other tests run brokers too.
        producer = terminal("12_work_queues", "jobs_producer.py")
        worker = terminal("12_work_queues", "jobs_worker.py", 600)
        worker.expect("started job 1")
        press_ctrl_c(worker)
        producer.expect("sent job 2")
        until(lambda: broker.queue_depth("terminal-jobs", 60).unacked == 0, "the job to be requeued")
        worker = terminal("12_work_queues", "jobs_worker.py", 0)
        for line in ("started job 1 (redelivered)", "finished job 1", "finished job 2"):
            worker.expect_exact(line)
        press_ctrl_c(producer)
        press_ctrl_c(worker)
