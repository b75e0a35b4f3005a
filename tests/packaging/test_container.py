"""The Dockerfile, the compose file and the dev container agree with each other and with the course."""

from __future__ import annotations

import fnmatch
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import yaml

from labsupport import cli, locations
from labsupport.environment import ROOT, lab
from labsupport.publish import edition, release
from labsupport.services import Cassandra, Etcd, Gearman, RabbitMQ, Spark, thrift
from labsupport.services.install import java

DOCKERFILE = (ROOT / "Dockerfile").read_text()
SERVICE = yaml.safe_load((ROOT / "docker-compose.yml").read_text())["services"]["lab"]
VENV = SERVICE["environment"]["LAB_IMAGE_VENV"]


def arguments_of(instruction):
    return re.findall(rf"^{instruction} (.*)$", DOCKERFILE, re.MULTILINE)


def test_the_image_serves_the_mounted_course_on_the_port_that_is_published_to_this_machine_only():
    arguments = cli._parser().parse_args(json.loads(arguments_of("CMD")[0])[3:])
    assert "--ServerApp.ip=0.0.0.0" in lab._settings(ROOT, arguments.port, browser=False, ip=arguments.ip)
    assert SERVICE["ports"] == [f"127.0.0.1:{arguments.port}:{arguments.port}"]
    assert [SERVICE["environment"]["PYTHONPATH"]] == arguments_of("WORKDIR") == [str(locations.COMPOSE_MOUNT)]
    assert SERVICE["volumes"] == [f".:{locations.COMPOSE_MOUNT}"]
    assert SERVICE["working_dir"] == f"{locations.COMPOSE_MOUNT}/lessons"  # Users' scripts have relative paths.


def test_the_image_can_be_built_from_the_learners_edition():
    copied = [path for line in arguments_of("COPY") if not line.startswith("--from") for path in line.split()[1:-1]]
    assert copied
    for path in [*copied, "Dockerfile", ".devcontainer/devcontainer.json"]:
        assert (ROOT / path).exists()
        assert path.partition("/")[0] in release.FOR_LEARNERS and not release.NOT_GIVEN_OUT.search(path)


def test_the_image_names_the_debian_packages_of_the_pins():
    for pin in (Etcd.pin, Gearman.pin, RabbitMQ.pin, thrift.PIN):
        assert pin.apt in DOCKERFILE


def test_the_image_has_a_java_for_all_systems_where_the_course_looks_for_one():
    [(version, home)] = re.findall(r"^COPY --from=eclipse-temurin:(\d+)-jdk \S+ (\S+)$", DOCKERFILE, re.MULTILINE)
    assert any(fnmatch.fnmatch(home, pattern) for pattern in java.HOMES)
    for kind in (Cassandra, Spark):
        assert kind.java_versions[0] <= int(version) <= kind.java_versions[1]


def test_the_dev_container_uses_the_images_user_and_python():
    settings = json.loads((ROOT / ".devcontainer/devcontainer.json").read_text())
    assert (ROOT / ".devcontainer" / settings["build"]["dockerfile"]).samefile(ROOT / "Dockerfile")
    assert [settings["remoteUser"]] == arguments_of("USER")
    python = settings["customizations"]["vscode"]["settings"]["python.defaultInterpreterPath"]
    assert python == f"{VENV}/bin/python"


def test_the_images_environment_is_outside_the_mounted_folder():
    assert f"LAB_IMAGE_VENV={VENV}" in DOCKERFILE and locations.IMAGE_VENV_VARIABLE == "LAB_IMAGE_VENV"
    assert not Path(VENV).is_relative_to(locations.COMPOSE_MOUNT)


def test_the_files_that_the_image_copies_are_enough_to_start_fetch(tmp_path):
    for line in arguments_of("COPY"):
        if not line.startswith("--from"):
            *sources, target = line.split()[1:]
            for source in sources:
                copy = shutil.copytree if (ROOT / source).is_dir() else shutil.copy
                copy(ROOT / source, tmp_path / target)
    command = [sys.executable, "-m", "labsupport", "fetch", "--help"]
    assert "fetch" in subprocess.check_output(command, cwd=tmp_path, text=True)


def test_every_workflow_names_the_version_of_its_runner():
    for path in [*ROOT.glob(".github/workflows/*.yml"), edition.WORKFLOW_TEMPLATE]:
        for job in yaml.safe_load(path.read_text())["jobs"].values():
            assert re.fullmatch(r"\w+-[\d.]+", job["runs-on"]), path


def test_the_images_user_can_have_the_id_of_root():
    assert re.search(r"useradd .*--non-unique", DOCKERFILE)


def test_a_grading_worker_gets_time_to_finish_its_notebooks():
    worker = yaml.safe_load((ROOT / "docker-compose.yml").read_text())["services"]["grading-worker"]
    assert worker["stop_grace_period"].endswith("h")
