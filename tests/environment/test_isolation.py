"""Isolated kernels work like ordinary ones, and other users cannot reach the servers that they start."""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import signal
import subprocess
import sys
import urllib.request
from pathlib import Path

import psutil
import pytest
from jupyter_client import BlockingKernelClient
from tornado.web import HTTPError

from labsupport import cli
from labsupport.environment import failures, isolate, lab
from labsupport.environment.isolated_kernels import IsolatedKernelManager
from labsupport.errors import SetupError
from labsupport.processes import private_network
from labsupport.processes.owned import OwnedProcess
from labsupport.services import Etcd
from labsupport.services.network import ports
from tests.support import other_user
from tests.support.waiting import LIMIT_S, until

ROOT = Path(__file__).resolve().parents[2]
GET_VERSION = b"GET /version HTTP/1.0\r\n\r\n"
PRINT_NETWORK = "import os; print(os.readlink('/proc/self/ns/net'))"


@pytest.fixture(scope="module")
def namespaces():
    try:
        private_network.require_support()
    except SetupError as error:
        pytest.skip(error.what)


@pytest.fixture
def refused(monkeypatch):
    """Make the launcher's unshare(2) fail as it does where namespaces are forbidden."""
    program = (
        "import sys\n"
        "from labsupport.processes import linux, private_network\n"
        "def refuse(*arguments): raise PermissionError(1, 'unshare: Operation not permitted')\n"
        "linux.libc_call = refuse\n"
        "sys.exit(private_network.main(sys.argv[1:]))"
    )
    monkeypatch.setattr(private_network, "wrap", lambda command: [sys.executable, "-c", program, *command])


@pytest.fixture
def port():
    """Reserve a port outside the private network, so that no other test's server listens on it."""
    [reserved] = ports.draw(1)
    yield reserved
    ports.give_back([reserved])


class Kernel:
    """A kernel of a running JupyterLab."""

    def __init__(self, address, home):
        self.base, _, page = address.partition("/lab")
        self.token = page.partition("=")[2]
        self.path = f"/api/kernels/{self.request('/api/kernels')['id']}"
        [self.connection_file] = home.rglob("kernel-*.json")
        self.connect()

    def connect(self):
        self.client = BlockingKernelClient(connection_file=str(self.connection_file))
        self.client.load_connection_file()
        self.client.start_channels(hb=False)  # A late heartbeat would count as a crash.
        self.client.wait_for_ready(LIMIT_S)

    def request(self, path, method="POST"):
        request = urllib.request.Request(self.base + path, b"{}", {"Authorization": f"token {self.token}"})
        request.method = method
        with urllib.request.urlopen(request, timeout=LIMIT_S) as response:
            return json.loads(response.read() or "null")

    def run(self, code, on_output=lambda text: None):
        """Execute `code`, and return what it printed, followed by the name of its exception if it raised one."""
        printed = []

        def collect(message):
            if message["msg_type"] == "stream" and message["content"]["name"] == "stdout":
                printed.append(message["content"]["text"])
                on_output(printed[-1])

        reply = self.client.execute_interactive(code, output_hook=collect, timeout=LIMIT_S, stop_on_error=False)
        return "".join(printed).strip() + reply["content"].get("ename", "")


@pytest.fixture
def kernel(namespaces, tmp_path):
    """Start ``lab --isolate`` and one kernel. The home directory's path is too long to hold Unix sockets."""
    home = tmp_path / ("home" * 25)
    home.mkdir()
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("JUPYTER", "XDG_DATA"))}
    variables.setdefault("XDG_CACHE_HOME", str(Path.home() / ".cache"))
    variables["HOME"] = str(home)
    [lab_port] = ports.draw(1)
    # The command line would also install system programs, which this test does not need.
    program = (
        "from labsupport import cli; from labsupport.environment import lab; import sys\n"
        "lab.main(cli._parser().parse_args(sys.argv[1:]))"
    )
    command = [sys.executable, "-c", program, "lab", "--isolate", "--no-browser", "--port", str(lab_port)]
    with OwnedProcess(command, cwd=ROOT, env=variables, stdout=subprocess.PIPE, text=True) as server:
        try:
            started = Kernel(server.stdout.readline().split()[-1], home)
            yield started
            started.client.stop_channels()
            server.send_signal(signal.SIGINT)
            server.wait(LIMIT_S)
        finally:
            server.end()
            ports.give_back([lab_port])


def test_only_an_isolated_kernel_reaches_its_servers_and_it_can_be_interrupted_restarted_and_stopped(kernel, port):
    start_etcd = (
        "import json, urllib.request; from labsupport import Etcd\n"
        f"etcd = Etcd(port={port}).start()\n"
        "assert 'etcdserver' in json.load(urllib.request.urlopen(etcd.url + '/version'))\n"
        "print(etcd.nodes[0].pid)"
    )

    def assert_private():
        server = psutil.Process(int(kernel.run(start_etcd).split()[-1]))
        assert other_user.send(port, GET_VERSION) == "ConnectionRefusedError"
        if other_user.CAN_SWITCH_USER:
            assert other_user.send(f"{kernel.client.ip}-{kernel.client.iopub_port}") == "PermissionError"
        return server

    first_server = assert_private()

    def interrupt(text):
        if "waiting" in text:
            kernel.request(f"{kernel.path}/interrupt")

    waiting = "import time; print('waiting', flush=True)\nwhile True: time.sleep(0.1)"
    assert kernel.run(waiting, on_output=interrupt).endswith("KeyboardInterrupt")
    assert first_server.is_running()

    kernel.client.stop_channels()
    kernel.request(f"{kernel.path}/restart")
    kernel.connect()
    until(lambda: not first_server.is_running() or first_server.status() == "zombie", errors=(psutil.Error,))
    second_server = assert_private()

    kernel.request(kernel.path, method="DELETE")
    until(lambda: not second_server.is_running() or second_server.status() == "zombie", errors=(psutil.Error,))
    assert not Path(kernel.client.ip).parent.exists()


def test_without_isolation_another_user_reaches_the_same_server(port):
    with Etcd(port=port):
        assert " 200 OK" in other_user.send(port, GET_VERSION)


@pytest.mark.skipif(not other_user.CAN_SWITCH_USER, reason="the other tests already run as an ordinary user")
def test_an_ordinary_user_gets_a_private_network_and_keeps_no_privileges(namespaces):
    program = (
        "import os, sys\n"
        "from labsupport.processes import linux, private_network\n"
        f"os.setgid({other_user.OTHER_UID}); os.setuid({other_user.OTHER_UID})\n"
        "linux.libc_call('prctl', linux.PR_SET_DUMPABLE, 1, 0, 0, 0)  # A login's exec would do this.\n"
        "sys.exit(private_network.main(['/bin/sh', '-c', sys.argv[1]]))"
    )
    script = "id -u; readlink /proc/self/ns/net; grep CapEff /proc/self/status"
    variables = {**os.environ, "PATH": "/usr/bin:/bin"}
    finished = subprocess.run(
        [sys.executable, "-c", program, script], env=variables, capture_output=True, text=True, check=False
    )
    if finished.returncode == private_network.EXIT_REFUSED:
        pytest.skip(finished.stderr)
    uid, network, _, capabilities = finished.stdout.split()
    assert int(uid) == other_user.OTHER_UID
    assert network != os.readlink("/proc/self/ns/net")
    assert int(capabilities, 16) == 0


def test_isolate_run_passes_on_the_arguments_and_the_exit_status(namespaces):
    command = [sys.executable, "-m", "labsupport", "isolate", "run", sys.executable, "-c", f"{PRINT_NETWORK}; exit(7)"]
    finished = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert finished.returncode == 7
    assert finished.stdout.startswith("net:")
    assert finished.stdout.strip() != os.readlink("/proc/self/ns/net")


def test_nothing_starts_where_namespaces_are_forbidden(refused, tmp_path):
    with pytest.raises(SetupError, match="Isolation is not available"):
        lab.main(argparse.Namespace(isolate=True))

    manager = IsolatedKernelManager()
    with pytest.raises(HTTPError, match="Isolation is not available"):
        asyncio.run(manager.start_kernel())
    assert not manager.has_kernel

    # A restart goes straight to the launcher.
    launcher = subprocess.run(private_network.wrap(["touch", str(tmp_path / "ran")]), capture_output=True, check=False)
    assert launcher.returncode == private_network.EXIT_REFUSED
    assert not (tmp_path / "ran").exists()


def test_a_failed_download_in_a_private_network_advises_fetch(monkeypatch):
    monkeypatch.setenv(private_network.MARKER, "1")
    error = failures.failure("error sending request: Network is unreachable", ROOT)
    assert "private network" in error.cause
    assert "labsupport fetch" in error.do
    assert failures.failure("No space left on device", ROOT).cause == "the disk is full"


@pytest.fixture
def server_config(tmp_path, monkeypatch):
    path = tmp_path / "jupyter_server_config.json"
    monkeypatch.setattr(isolate, "SERVER_CONFIG", path)
    monkeypatch.setattr(private_network, "require_support", lambda: None)
    return path


def test_install_and_uninstall_keep_the_other_settings(server_config):
    others = {"ServerApp": {"port": 9999}, "MappingKernelManager": {"cull_idle_timeout": 3600}}
    server_config.write_text(json.dumps(others))
    assert cli.main(["isolate", "install"]) == 0
    installed = json.loads(server_config.read_text())
    assert installed["MappingKernelManager"].pop("kernel_manager_class") == isolate.KERNEL_MANAGER
    assert installed == others
    assert cli.main(["isolate", "uninstall"]) == 0
    assert json.loads(server_config.read_text()) == others


@pytest.mark.parametrize("content", ["{", "[]", '{"MappingKernelManager": {"kernel_manager_class": "site.Manager"}}'])
def test_install_does_not_overwrite_a_damaged_or_conflicting_file(server_config, content, capsys):
    server_config.write_text(content)
    assert cli.main(["isolate", "install"]) == 2
    assert str(server_config) in capsys.readouterr().err
    assert server_config.read_text() == content
