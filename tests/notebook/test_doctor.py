"""Test the doctor's report on each system."""

from __future__ import annotations

import json
import socket

import pytest

from labsupport import cli, environment, services
from labsupport.errors import SetupError
from labsupport.notebook import doctor
from labsupport.services import CeleryWorkers, Etcd, Nats, RabbitMQ, Redis, ZooKeeper, running_services

TITLES = [*(kind.pin.title for kind in services.kinds()), "Thrift"]


@pytest.fixture
def without_rabbitmq(monkeypatch):
    def find_program(_self=None):
        raise SetupError("RabbitMQ is not installed on this machine.", do="run: sudo apt-get install rabbitmq-server")

    monkeypatch.setattr(RabbitMQ, "find_program", find_program)


@pytest.fixture
def few_systems(monkeypatch):
    """Limit the doctor to systems that start quickly, the missing RabbitMQ, and Celery, which depends on it."""
    monkeypatch.setattr(services, "kinds", lambda: [Nats, Redis, RabbitMQ, Etcd, CeleryWorkers])


@pytest.mark.long
def test_the_doctor_starts_every_system_and_leaves_none_running():
    found = list(doctor.report())
    assert [each.system for each in found] == TITLES
    for each in found:
        assert each.ok and each.version
        if each.system == "Spark" and not environment.has("spark"):
            assert not each.source, "it comes at first use"
        else:
            assert each.source and (each.system == "Thrift" or each.ready_ms > 0)
    assert running_services() == []


def test_the_report_lists_the_lessons_that_need_each_system():
    needs = {each.system: each.needs for each in doctor.report(start=False)}
    assert list(needs) == TITLES and needs["NATS"][0] == "04" and needs["etcd"][:2] == ("00", "08")
    assert {system for system, lessons in needs.items() if "tour" in lessons} == {"Redis", "NATS", "RabbitMQ"}


def test_a_missing_system_is_reported_with_its_install_command(few_systems, without_rabbitmq):
    systems = {each.system: each for each in doctor.report()}
    missing = systems["RabbitMQ"]
    assert (missing.ok, missing.ready_ms, missing.source) == (False, None, "")
    assert "sudo apt-get install rabbitmq-server" in missing.advice
    assert not systems["Celery"].ok, "it needs a broker"
    assert all(systems[title].ok for title in ("NATS", "Redis", "etcd", "Thrift"))


def test_the_printed_table_shows_each_status_and_the_advice(few_systems, without_rabbitmq, capsys):
    assert doctor.main(None) == 1
    shown = capsys.readouterr().out
    assert "missing" in shown and "ready" in shown
    assert "RabbitMQ: RabbitMQ is not installed on this machine. → run: sudo apt-get install rabbitmq-server" in shown


def test_json_output_is_one_document_with_an_entry_for_each_system(few_systems, without_rabbitmq, capsys):
    assert cli.main(["doctor", "--json"]) == 1
    systems = {entry["system"]: entry for entry in json.loads(capsys.readouterr().out)["systems"]}
    assert list(systems["NATS"]) == ["system", "ok", "version", "source", "ready_ms", "needs", "error"]
    assert systems["NATS"]["ok"] and systems["NATS"]["ready_ms"] > 0 and systems["NATS"]["error"] == ""
    assert systems["RabbitMQ"]["error"].splitlines() == [
        "RabbitMQ is not installed on this machine.",
        "run: sudo apt-get install rabbitmq-server",
    ]


def test_in_a_notebook_it_is_a_table_with_a_text_alternative(without_rabbitmq):
    checkup = doctor.doctor(start=False)
    rows = repr(checkup).splitlines()[2 : len(TITLES) + 2]
    assert all(row.startswith(title) for row, title in zip(rows, TITLES, strict=True)) and "missing" in repr(checkup)
    shown = checkup.html()
    assert shown.count("<tr>") == len(TITLES) + 1 and "<th scope" in shown
    assert f"{len(TITLES)} systems: " in shown and checkup.caption.partition(", but")[0].endswith(", 1 missing")


def test_only_a_system_that_has_started_counts_as_ready():
    reports = [
        doctor.SystemReport("Started", (), source="PATH", ready_ms=5.0),
        doctor.SystemReport("Located", (), source="PATH"),
        *[doctor.SystemReport("Later", ())] * 2,
        doctor.SystemReport("Crashed", (), ok=False, source="PATH"),
    ]
    assert doctor.table(reports).caption == "5 systems: 1 ready, 1 found, 2 to be installed at first use, 1 broken"


def test_a_system_that_is_downloaded_on_first_use_is_reported_without_fetching_it(monkeypatch):
    monkeypatch.setattr(ZooKeeper, "to_come", lambda: "96 MB of JARs")
    (found,) = [each for each in doctor.report(start=False) if each.system == "ZooKeeper"]
    assert (found.ok, found.source, found.ready_ms) == (True, "", None)
    assert "comes at first use" in found.cells()
    assert "96 MB of JARs" in found.advice and "labsupport fetch" in found.advice


def test_the_suggested_command_quotes_a_path_with_spaces(monkeypatch):
    monkeypatch.setattr(doctor.sys, "executable", "/my courses/bin/python")
    found = doctor._examine(ZooKeeper.pin, "96 MB of JARs", ZooKeeper.find_program, None)
    assert found.advice.endswith("'/my courses/bin/python' -m labsupport fetch")


@pytest.mark.parametrize("start", [False, True])
def test_an_external_server_does_not_vouch_for_the_program(without_rabbitmq, monkeypatch, start):
    monkeypatch.setattr(services, "kinds", lambda: [RabbitMQ])
    monkeypatch.setattr(RabbitMQ, "to_come", lambda: "")
    with socket.create_server(("127.0.0.1", 0)) as external:
        monkeypatch.setenv("LAB_RABBITMQ_URL", f"amqp://lab:lab@127.0.0.1:{external.getsockname()[1]}/%2F")
        assert next(doctor.report(start)).state == "missing"


def test_an_external_server_is_examined_in_addition_to_the_program(monkeypatch):
    monkeypatch.setattr(services, "kinds", lambda: [Nats])
    with Nats() as external:
        monkeypatch.setenv("LAB_NATS_URL", external.url)
        found = next(doctor.report())
        assert (found.state, found.source) == ("ready", external.program.source)
        assert "LAB_NATS_URL" in found.advice
        external.nodes[0].kill()
        found = next(doctor.report())
    assert (found.state, found.source) == ("broken", "LAB_NATS_URL") and "unset LAB_NATS_URL" in found.advice


def test_doctor_is_exported_from_the_package():
    import labsupport

    assert labsupport.doctor is doctor.doctor
