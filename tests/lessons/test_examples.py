"""The programs in lessons/examples/ need nothing from the course, and pass their own tests in a learner's folder."""

from __future__ import annotations

import ast
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from labsupport import Nats, RabbitMQ, Redis, ZooKeeper
from pytest_labsupport import fault_lab  # noqa: F401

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


def libraries_of(program):
    nodes = list(ast.walk(ast.parse((EXAMPLES / program).read_text("utf-8"))))
    modules = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    modules += [node.module for node in nodes if isinstance(node, ast.ImportFrom)]
    packages = {module.partition(".")[0].replace("grpc_tools", "grpc") for module in modules}
    return packages - sys.stdlib_module_names


@pytest.mark.parametrize("program", LIBRARY_OF)
def test_a_program_imports_only_its_client_library(program):
    assert libraries_of(program) == {LIBRARY_OF[program]}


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


def test_a_copy_of_the_shop_takes_an_order_to_the_dashboard_without_the_course(fault_lab, tmp_path):  # noqa: F811
    assert libraries_of("shop/shop.py") == {"grpc", "nats", "pika", "redis"}
    folder = shutil.copytree(EXAMPLES / "shop", tmp_path / "my shop: a=b")
    (folder / "labsupport.py").write_text("raise ImportError('the course is not installed')")
    RabbitMQ.fetch()
    servers = [fault_lab.start(kind()) for kind in (RabbitMQ, Redis, Nats)]
    variables = {server.pin.variable: server.url for server in servers} | {"SHOP_ADDRESS": "127.0.0.1:0"}

    def shop(*arguments, **changed):
        return fault_lab.run("python", folder / "shop.py", *arguments, cwd=tmp_path, env=variables | changed)

    shop("worker")
    reporter = shop("reporter", "ann")
    dashboard = shop("dashboard")
    port = shop("api").expect(r"listening on port (\d+)")[1]
    dashboard.expect("ann counts 0")
    for count in (1, 2):  # The repeated order counts twice, because the remedy is the reader's task.
        shop("order", "order-1", "Ada", SHOP_ADDRESS=f"127.0.0.1:{port}").expect("Ada's order: accepted")
        dashboard.expect(f"ann counts {count}")

    servers[2].nodes[0].kill()
    for part, message in [
        (reporter, "Cannot use NATS"),
        (dashboard, "Cannot use NATS"),
        (shop("worker", LAB_REDIS_URL=""), "LAB_REDIS_URL is not set"),
    ]:
        assert part.wait() == 1
        assert message in part.logs() and "Traceback" not in part.logs()
