"""A test that uses `fault_lab` installs neither a Python package nor a system package."""

import sys

import pytest
from packaging import markers

from labsupport import DynamoDB, Gearman, Kafka, PostgreSQL, SetupError, Spark, environment
from labsupport.environment import frozen, installing, packages, programs
from labsupport.services.install import java, pins
from labsupport.testing.fault_lab import FaultLab


@pytest.fixture
def without_extras(monkeypatch):
    """Make every extra appear to be missing, and fail the test instead of installing it."""
    monkeypatch.setattr(packages, "has", lambda *names: False)
    monkeypatch.setattr(packages, "is_in_venv", lambda: False)
    monkeypatch.setattr(pins, "_add", environment.add)  # The original remembers the extras of earlier tests.
    monkeypatch.setattr(packages, "_installation_lock", lambda: pytest.fail("an installation has begun"))


def test_postgresql_needs_no_client_package(fault_lab, without_extras, monkeypatch):
    monkeypatch.setitem(sys.modules, "psycopg", None)
    server = fault_lab.start(PostgreSQL(superuser=True))
    assert server.create_database() != server.url


@pytest.mark.parametrize(("kind", "package"), [(DynamoDB, "moto"), (Gearman, "pygearman"), (Spark, "pyspark")])
def test_a_server_that_needs_a_package_names_it(fault_lab, without_extras, kind, package):
    with pytest.raises(SetupError, match=f"pip install .*{package}"):
        fault_lab.start(kind())


def test_a_method_that_needs_a_client_names_it(fault_lab, without_extras, monkeypatch):
    monkeypatch.setattr(Kafka, "_must_run", lambda self: None)
    with pytest.raises(SetupError, match=r"pip install .*confluent-kafka"):
        Kafka().create_topic("orders")


@pytest.mark.parametrize("platform", ["linux", "darwin"])
def test_no_package_manager_runs(fault_lab, without_extras, monkeypatch, platform):
    markers.default_environment()  # Its first result is cached for all later tests, so it must see the real platform.
    monkeypatch.setattr(sys, "platform", platform)
    monkeypatch.setattr(pins, "_offered_by_apt", lambda pin: "")
    monkeypatch.setattr(programs, "as_root", lambda: [])
    monkeypatch.setattr(programs, "on_path", lambda name: name if name in ("brew", "apt-get") else None)
    monkeypatch.setattr(installing, "run_uncut", lambda command, **_: pytest.fail(f"{command} ran"))
    absent = pins.Pin("Absent", version="1", commands=("absent",), apt="absent", brew="absent", fallback_extra="etcd")
    with pytest.raises(SetupError, match=r"(brew|apt-get) install.* absent"):
        absent.install_program()

    monkeypatch.setattr(java, "_installed", lambda: ())
    monkeypatch.setattr(java.conda_forge, "source", lambda name: None)
    with pytest.raises(SetupError, match=r"(brew|apt-get) install.* openjdk"):
        java.find(99, 99, "A server")


def test_installations_resume_after_the_last_lab_has_closed(tmp_path):
    first, second = FaultLab(tmp_path, tmp_path), FaultLab(tmp_path, tmp_path)
    first._close()
    assert frozen.is_frozen()
    second._close()
    assert not frozen.is_frozen()
