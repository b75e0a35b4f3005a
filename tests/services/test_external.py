"""The LAB_*_URL variables are ignored wherever the course must control the server's processes."""

from __future__ import annotations

import pytest

from labsupport.errors import ServiceError
from labsupport.instructor.grading.execution.server_pool import Servers
from labsupport.services import Cassandra, Gearman, Redis, start_all
from labsupport.services.network import ports
from tests.support.kernels import lab_variables, started_kernel


@pytest.fixture(autouse=True)
def closed_port(monkeypatch):
    [port] = ports.draw(1)
    for system in ("redis", "gearman"):
        monkeypatch.setenv(f"LAB_{system.upper()}_URL", f"{system}://127.0.0.1:{port}")
    yield
    ports.give_back([port])


def test_the_variable_is_used_by_default():
    with pytest.raises(ServiceError, match="LAB_REDIS_URL"):
        Redis().start()


def test_a_server_started_with_external_false_can_be_restarted():
    [server] = start_all(Redis(), external=False)
    with server:
        old_pid = server.nodes[0].pid
        server.nodes[0].restart()
        assert server.nodes[0].pid not in (None, old_pid)


@pytest.mark.parametrize("create", [lambda: Redis(partitions=True), lambda: Gearman(tries=1)])
def test_options_that_an_external_server_would_ignore_start_a_local_one(create):
    with create() as server:
        assert server.nodes[0].pid is not None


def test_cassandra_needs_its_own_processes_only_for_custom_settings():
    assert Cassandra(settings={"hinted_handoff_enabled": False})._needs_own_processes()
    assert not Cassandra()._needs_own_processes()


def test_the_grader_lends_local_servers():
    with Servers() as servers, servers.lend(Redis) as server:
        assert server.nodes[0].pid is not None


def test_a_cell_reports_an_ignored_variable_but_a_check_does_not(tmp_path):
    with started_kernel(tmp_path, lab_variables(tmp_path)) as kernel:

        def printed(code):
            output = kernel.run(code)
            assert not output.error
            return output.stdout

        printed("import os\nfrom labsupport import Redis, start_all")
        assert "ignores LAB_REDIS_URL" in printed("Redis.shared().start(external=False).stop()")
        assert "needs to control" in printed("start_all(Redis(partitions=True))[0].stop()")
        assert "needs 3 nodes, and the variable lists 1" in printed("Redis(nodes=3).start().stop()")
        printed("from labsupport.instructor.grading.execution.server_pool import Servers")
        assert printed("with Servers() as servers, servers.lend(Redis): pass") == ""
        assert printed("del os.environ['LAB_REDIS_URL']\nRedis().start(external=False).stop()") == ""
