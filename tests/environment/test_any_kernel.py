"""The course works in a Python that `lab` did not start: behind a proxy, and without the clients of later lessons."""

from __future__ import annotations

import http.server
import os
import subprocess
import sys
from pathlib import Path

import pytest

from labsupport.environment import packages
from labsupport.processes import proxies
from tests.support.servers import serving

ROOT = Path(__file__).resolve().parents[2]

LOCAL_CALLS = """
import sys, urllib.request
from concurrent.futures import ThreadPoolExecutor
import grpc
import labsupport

server = grpc.server(ThreadPoolExecutor())
port = server.add_insecure_port("127.0.0.1:0")
server.start()
for host in ("127.0.0.1", "localhost"):
    urllib.request.urlopen(f"http://{host}:{sys.argv[1]}/", timeout=60).read()
    with grpc.insecure_channel(f"{host}:{port}") as channel:
        grpc.channel_ready_future(channel).result(timeout=60)
server.stop(None)
"""

# This program uses gRPC, and then counts the threads of a forked child.
FORK_AFTER_GRPC = """
import os, time
from concurrent.futures import ThreadPoolExecutor
import labsupport
import grpc

server = grpc.server(ThreadPoolExecutor())
port = server.add_insecure_port("127.0.0.1:0")
server.start()
channel = grpc.insecure_channel(f"127.0.0.1:{port}")
grpc.channel_ready_future(channel).result(timeout=60)
server.stop(None).wait()
for _ in range(5):  # gRPC skips its fork handlers while another thread is calling it.
    time.sleep(0.1)
    child = os.fork()
    if child == 0:
        os._exit(len(os.listdir("/proc/self/task")))
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
"""

# This program hides the client libraries until their extra is installed, and loads every exercise's check.
MISSING_CLIENTS = """
import sys
from labsupport.checks import run
from labsupport.environment import packages
from labsupport.lessons import catalogue

installed = set()

class HideClients:
    def find_spec(self, name, path=None, target=None):
        extra = packages.EXTRA_OF_MODULE.get(name)
        if extra and extra not in installed:
            raise ModuleNotFoundError(name, name=name)

sys.meta_path.insert(0, HideClients())
packages.add = installed.add
for lesson in catalogue.lessons():
    for exercise in lesson.exercises:
        assert callable(run.load_check(exercise))
print(*installed)
"""


def handler(status: int, requests: list[str]) -> type:
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append(self.requestline)
            self.send_response(status)
            self.end_headers()

        do_CONNECT = do_GET

        def log_message(self, *_):
            pass

    return Handler


@pytest.mark.parametrize("exceptions", [{}, {"NO_PROXY": "*"}, {"no_grpc_proxy": "example.invalid"}], ids=str)
def test_local_http_and_grpc_calls_bypass_the_proxy_after_importing_the_package(exceptions):
    proxied, direct = [], []
    with serving(handler(502, proxied)) as proxy, serving(handler(200, direct)) as port:
        variables = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        variables |= dict.fromkeys(("HTTP_PROXY", "http_proxy"), f"http://127.0.0.1:{proxy}") | exceptions
        subprocess.run([sys.executable, "-c", LOCAL_CALLS, str(port)], cwd=ROOT, env=variables, check=True)
    assert (proxied, len(direct)) == ([], 2)


def test_existing_no_proxy_entries_are_kept_and_none_is_duplicated(monkeypatch):
    monkeypatch.setattr(os, "environ", {"HTTP_PROXY": "http://proxy:3128", "NO_PROXY": "127.0.0.1, .our.org"})
    proxies.bypass_for_loopback()
    packages.call_here_directly()
    assert os.environ["no_proxy"] == os.environ["NO_PROXY"] == "localhost,127.0.0.1,.our.org"


def test_the_environment_is_unchanged_without_a_proxy(monkeypatch):
    monkeypatch.setattr(os, "environ", {"PATH": "/bin"})
    proxies.bypass_for_loopback()
    assert os.environ == {"PATH": "/bin"}


@pytest.mark.skipif(sys.platform != "linux", reason="the program counts threads in /proc")
def test_grpc_starts_no_threads_in_a_forked_child():
    """Such threads can crash the child before it has executed a server's program."""
    variables = {name: value for name, value in os.environ.items() if name != "GRPC_ENABLE_FORK_SUPPORT"}
    done = subprocess.run(
        [sys.executable, "-c", FORK_AFTER_GRPC], cwd=ROOT, env=variables, capture_output=True, text=True, timeout=120
    )
    assert done.stdout.split() == ["1"] * 5, done.stderr


def test_a_check_installs_the_client_that_it_imports():
    done = subprocess.run([sys.executable, "-c", MISSING_CLIENTS], cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert {"kafka", "zookeeper"} <= set(done.stdout.split())


def test_the_module_to_extra_table_covers_the_clients_and_names_only_real_extras():
    assert set(packages.EXTRA_OF_MODULE.values()) >= set(packages.extras()) & {
        "cassandra",
        "dynamodb",
        "kafka",
        "spark",
    }
    assert set(packages.EXTRA_OF_MODULE.values()) <= set(packages.extras())
