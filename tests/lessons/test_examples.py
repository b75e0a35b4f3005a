"""The programs in lessons/examples/ need nothing from the course, and pass their own tests in a learner's folder."""

from __future__ import annotations

import ast
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from labsupport import RabbitMQ, ZooKeeper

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
