"""PostgreSQL: prepared transactions across failures, access control, and what a killed server leaves behind."""

from __future__ import annotations

import os
import select
from pathlib import Path

import psutil
import pytest

from labsupport import PostgreSQL, environment
from labsupport.environment import conda_forge, programs
from labsupport.environment.program_cache import InstallError
from labsupport.errors import LearnerError, ServiceError
from labsupport.observe.wiretap import Wiretap
from labsupport.services.install import pins
from tests.services.owners import Owner
from tests.support import other_user
from tests.support.waiting import until

SEGMENTS = Path("/proc/sysvipc/shm")


@pytest.fixture(scope="module")
def psycopg():
    environment.add("postgresql")
    import psycopg

    return psycopg


@pytest.fixture(scope="module")
def servers():
    with PostgreSQL(nodes=2).start(external=False) as service:
        yield service


def family(pid):
    """Return a postmaster and its children."""
    postmaster = psutil.Process(pid)
    return [postmaster, *postmaster.children()]


def survivors(processes):
    alive = []
    for process in processes:
        try:
            if process.is_running() and process.status() != psutil.STATUS_ZOMBIE:
                alive.append(process)
        except psutil.NoSuchProcess:
            continue
    return alive


def segments_created_by(pid):
    """Return the lines that describe the System V segments of a process. Only Linux lists them."""
    lines = SEGMENTS.read_text().splitlines()[1:] if SEGMENTS.exists() else []
    return [line for line in lines if line.split()[4] == str(pid)]


def test_a_prepared_transaction_and_its_lock_survive_a_kill(servers, psycopg):
    first, second = servers.nodes
    with psycopg.connect(second.url, autocommit=True) as connection:
        connection.execute("CREATE TABLE stock AS SELECT 5 AS quantity")
        connection.execute("BEGIN; UPDATE stock SET quantity = 4; PREPARE TRANSACTION 'sale'")
    second.restart()
    with psycopg.connect(second.url, autocommit=True) as connection:
        with pytest.raises(psycopg.errors.LockNotAvailable):
            connection.execute("SELECT * FROM stock FOR UPDATE NOWAIT")
        connection.execute("COMMIT PREPARED 'sale'")
        assert connection.execute("SELECT quantity FROM stock").fetchall() == [(4,)]
    with psycopg.connect(first.url) as connection, pytest.raises(psycopg.errors.UndefinedTable):
        connection.execute("SELECT * FROM stock")


def test_kill_ends_a_busy_backend_and_frees_the_shared_memory(servers, psycopg):
    node = servers.nodes[0]
    connection = psycopg.connect(node.url, autocommit=True)
    connection.pgconn.send_query(b"DO $$ BEGIN LOOP END LOOP; END $$")
    processes = family(node.pid)
    assert connection.info.backend_pid in [process.pid for process in processes]
    assert len(segments_created_by(node.pid)) == SEGMENTS.exists()
    node.kill()
    assert survivors(processes) == []
    assert segments_created_by(processes[0].pid) == []
    connection.close()
    node.restart()


def test_pause_also_stops_an_open_connection(servers, psycopg):
    node = servers.nodes[0]
    with psycopg.connect(node.url, autocommit=True) as connection:
        backend = psutil.Process(connection.info.backend_pid)
        node.pause()
        until(lambda: backend.status() == psutil.STATUS_STOPPED, "the backend to stop")
        connection.pgconn.send_query(b"SELECT 7")
        assert select.select([connection], [], [], 0.2)[0] == []
        node.resume()
        assert connection.pgconn.get_result().get_value(0, 0) == b"7"
        assert connection.pgconn.get_result() is None


def test_terminate_does_not_wait_for_clients(servers, psycopg):
    node = servers.nodes[0]
    connection = psycopg.connect(node.url)
    node.terminate(timeout_s=120)
    assert "database system is shut down" in node.logs(5)
    connection.close()
    node.restart()


def test_access_requires_the_password_and_never_grants_superuser_rights(servers, psycopg):
    node = servers.nodes[0]
    with pytest.raises(psycopg.OperationalError, match="password authentication failed"):
        psycopg.connect(node.url, password="wrong")
    with pytest.raises(psycopg.OperationalError, match=r"no pg_hba\.conf entry"):
        psycopg.connect(node.url, user="postgres")
    with psycopg.connect(node.url) as connection:
        assert connection.execute("SHOW is_superuser").fetchone() == ("off",)
        assert connection.execute("SHOW listen_addresses").fetchone() == ("127.0.0.1",)
    postmaster = psutil.Process(node.pid)
    assert postmaster.uids().real != 0
    assert servers.password not in " ".join(postmaster.cmdline()) + node.logs(1000)
    if other_user.CAN_SWITCH_USER:
        assert other_user.read(node._log) == "PermissionError"


def test_creating_a_database_requires_a_superuser():
    with pytest.raises(LearnerError, match="superuser=True"):
        PostgreSQL().create_database()


def test_a_superuser_gets_empty_databases_and_can_create_roles(psycopg):
    with PostgreSQL(superuser=True) as server:
        for _ in range(2):
            with psycopg.connect(server.create_database()) as connection:
                connection.execute("CREATE TABLE orders (id text)")
        with psycopg.connect(server.url, dbname="postgres", autocommit=True) as connection:
            connection.execute("CREATE ROLE shop LOGIN PASSWORD 'secret'")
            connection.execute("CREATE DATABASE shop OWNER shop")
        server.nodes[0].restart()
        psycopg.connect(server.url, user="shop", password="secret", dbname="shop").close()
        for user in ("lab", "postgres"):
            with pytest.raises(psycopg.OperationalError, match="password authentication failed"):
                psycopg.connect(server.url, user=user, password="wrong")


def test_the_servers_have_no_leader(servers):
    with pytest.raises(ServiceError, match="has no leader"):
        servers.leader()


def test_the_wiretap_holds_a_statement_back_before_it_runs(servers, psycopg):
    node = servers.nodes[0]
    with Wiretap() as tap, psycopg.connect(node.url, autocommit=True) as observer:
        observer.execute("CREATE TABLE notes (note text)")
        with psycopg.connect(tap.relay(node.url, "client", server_name="bank"), autocommit=True) as connection:
            with pytest.raises(psycopg.errors.UndefinedObject):
                connection.execute("COMMIT PREPARED 'missing'")
            assert str(tap.events[-1]).startswith("bank -> client: ERROR 42704 prepared transaction")
            connection.execute("SELECT 'ann', %s::int", [7])
            assert [event.text for event in tap.shown[-2:]] == ["SELECT 'ann', $1::int with $1=7", "SELECT 1 (ann, 7)"]
            held = tap.stop_at(lambda event: event.name == "INSERT")
            connection.pgconn.send_query_params(b"INSERT INTO notes VALUES ($1)", [b"hello"])
            until(lambda: held.reached, "the statement to reach the tap")
            assert str(held.event) == "client -> bank: INSERT INTO notes VALUES ($1) with $1='hello'"
            assert observer.execute("SELECT * FROM notes").fetchall() == []
            held.release()
            # A bare `pgconn.get_result()` would block with the GIL, which the tap's thread needs to forward the reply.
            connection.wait(psycopg.generators.execute(connection.pgconn))
            assert observer.execute("SELECT * FROM notes").fetchall() == [("hello",)]


def test_a_paused_server_is_cleaned_up_when_its_owner_is_killed(tmp_path, psycopg):
    code = """
from labsupport import PostgreSQL
server = PostgreSQL().start(external=False)
import psycopg
connection = psycopg.connect(server.url)
server.nodes[0].pause()
tell([server.nodes[0].pid, str(server._directory)])
time.sleep(600)
"""
    with Owner(tmp_path, code) as owner:
        pid, directory = owner.hear()
        processes = family(pid)
        assert len(processes) > 1
        owner.kill()
        until(lambda: survivors(processes), "the processes to end", holds=lambda left: not left)
        until(lambda: not os.path.exists(directory), "the files to be removed")
        until(lambda: not segments_created_by(pid), "the shared memory to be removed")


@pytest.mark.long
@pytest.mark.skipif(not conda_forge.source("postgresql"), reason="conda-forge's build is not locked for this platform")
def test_a_machine_without_postgresql_gets_it_from_conda_forge_into_a_private_cache(tmp_path, monkeypatch, psycopg):
    tmp_path.chmod(0o700)
    monkeypatch.setenv("LAB_PROGRAMS_DIR", str(tmp_path / "programs"))
    monkeypatch.setattr(pins, "_on_path", lambda pin: [])
    monkeypatch.setattr(programs, "install_packages", lambda wanted: pytest.fail("conda-forge was not used"))
    with PostgreSQL().start(external=False) as server, psycopg.connect(server.url) as connection:
        assert (server.program.source, server.program.version) == ("conda-forge", PostgreSQL.pin.version)
        # These statements need the installation's libraries and its time zone files.
        connection.execute("DO $$ BEGIN PERFORM 1; END $$")
        connection.execute("SET timezone = 'Europe/Lisbon'")


def test_relocating_replaces_the_path_in_a_copy_of_the_program(tmp_path):
    old = tmp_path / "old"
    (old / "bin").mkdir(parents=True)
    original = b"code\0%s/share%s\0more code" % (bytes(old), bytes(10))
    (old / "bin/server").write_bytes(original)
    new = tmp_path / "longer"
    conda_forge.relocate(old, new, ["server"])
    assert (new / "bin/server").read_bytes() == b"code\0%s/share%s\0more code" % (bytes(new), bytes(7))
    assert (old / "bin/server").read_bytes() == original
    with pytest.raises(InstallError, match="too long"):
        conda_forge.relocate(old, tmp_path / ("x" * 20), ["server"])
