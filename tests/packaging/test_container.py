"""The Dockerfile, the compose file and the dev container agree with each other and with the course."""

from __future__ import annotations

import contextlib
import fnmatch
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import nbformat.sign
import pytest
import yaml

from labsupport import cli, locations
from labsupport.documents import edition_files
from labsupport.environment import ROOT, container, lab, terminal
from labsupport.instructor.edition import shelf
from labsupport.instructor.grading import review_advice
from labsupport.services import Cassandra, Etcd, Gearman, RabbitMQ, Spark, thrift
from labsupport.services.install import java
from labsupport.workspace import trust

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
        assert path.partition("/")[0] in edition_files.FOR_LEARNERS and not shelf.NOT_GIVEN_OUT.search(path)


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
    for path in ROOT.glob(".github/workflows/*.yml"):
        for job in yaml.safe_load(path.read_text())["jobs"].values():
            assert re.fullmatch(r"\w+-[\d.]+", job["runs-on"]), path


def test_the_images_user_can_have_the_id_of_root():
    assert re.search(r"useradd .*--non-unique", DOCKERFILE)


def test_a_grading_worker_gets_time_to_finish_its_notebooks():
    worker = yaml.safe_load((ROOT / "docker-compose.yml").read_text())["services"]["grading-worker"]
    assert worker["stop_grace_period"].endswith("h")


@pytest.fixture
def in_image(tmp_path, monkeypatch):
    """Return the variables of a container whose home and course are in `tmp_path`."""
    (tmp_path / "course").mkdir()
    monkeypatch.setattr(locations, "COURSE", tmp_path / "course")
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    return {locations.IMAGE_VENV_VARIABLE: VENV}


def test_jupyter_keeps_its_files_in_the_course_but_its_tokens_in_the_container(in_image, tmp_path):
    lab.prepare(in_image)
    for name in ("JUPYTER_DATA_DIR", "JUPYTER_CONFIG_DIR", "JUPYTERLAB_WORKSPACES_DIR"):
        assert Path(in_image[name]).is_dir() and Path(in_image[name]).is_relative_to(
            locations.COURSE / container.FOLDER
        )
    assert Path(in_image["JUPYTER_RUNTIME_DIR"]).is_relative_to(tmp_path / "home")
    assert f"{container.FOLDER}/" in (ROOT / ".gitignore").read_text().split()
    assert shelf.NOT_GIVEN_OUT.search(f"{container.FOLDER}/data/notebook_secret")


def test_the_files_that_an_earlier_release_left_in_the_container_are_taken_over_once(in_image, tmp_path):
    earlier = tmp_path / "home/.local/share/jupyter"
    (earlier / "runtime").mkdir(parents=True)
    for key in ("first", "second"):
        (earlier / "notebook_secret").write_text(key)
        kept = Path(container.jupyter_variables(in_image)["JUPYTER_DATA_DIR"])
        assert {path.name: path.read_text() for path in kept.iterdir()} == {"notebook_secret": "first"}


def test_an_update_in_another_container_leaves_the_earlier_files_to_lab_and_then_uses_them(
    in_image, tmp_path, monkeypatch
):
    monkeypatch.setattr(os, "environ", in_image | {"HOME": str(tmp_path / "home")})
    output = nbformat.v4.new_output("display_data", {"text/html": "<svg></svg>"})
    old, new = (nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(text, outputs=[output])]) for text in "ab")
    texts = [nbformat.writes(one).encode() for one in (old, new)]
    trust.carry(*texts)

    os.environ["HOME"] = str(tmp_path / "earlier")
    earlier = tmp_path / "earlier/.local/share/jupyter"
    earlier.mkdir(parents=True)
    with contextlib.closing((notary := nbformat.sign.NotebookNotary(data_dir=str(earlier))).store):
        notary.sign(old)
    kept = container.jupyter_variables(in_image)["JUPYTER_DATA_DIR"]

    os.environ["HOME"] = str(tmp_path / "later")
    trust.carry(*texts)
    with contextlib.closing((notary := nbformat.sign.NotebookNotary(data_dir=kept)).store):
        assert notary.check_signature(old) and notary.check_signature(new)


def test_jupyters_folders_stay_outside_the_image_and_if_they_are_chosen_or_cannot_be_moved(in_image, monkeypatch):
    assert container.jupyter_variables({}) == {}
    chosen = container.jupyter_variables(in_image | {"JUPYTER_DATA_DIR": "/data"})
    assert set(chosen) == {"JUPYTER_CONFIG_DIR", "JUPYTERLAB_WORKSPACES_DIR"}
    monkeypatch.setattr(os, "access", lambda path, mode: False)
    assert container.jupyter_variables(in_image) == {}
    assert "SHELL=/bin/bash" in arguments_of("ENV")[-1]


@pytest.mark.parametrize("shell", ["bash", "sh"])
def test_a_terminal_starts_in_a_clone_with_windows_line_endings(shell, tmp_path, monkeypatch):
    for path in terminal.STARTUP_FILES.iterdir():
        (tmp_path / path.name).write_text(path.read_text(), newline="\r\n")
    monkeypatch.setattr(terminal, "STARTUP_FILES", tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    command = [*terminal.shell_command([shell], tmp_path), "-i"]
    shown = subprocess.run(command, input=b"echo $PATH\n", capture_output=True, start_new_session=True).stdout
    assert f"{tmp_path}:".encode() in shown and b"\r" not in shown


def test_git_for_windows_checks_out_unix_line_endings_and_keeps_a_spreadsheets(tmp_path):
    files = {"README.md": b"a\nb\n", "grades.csv": b"a\r\nb\r\n", "picture.png": b"\0\r\n"}
    shutil.copy(ROOT / ".gitattributes", tmp_path)
    for name, data in files.items():
        (tmp_path / name).write_bytes(data)
    for words in ("init", "-c core.autocrlf=false add .", "-c core.autocrlf=true checkout-index --all --prefix=new/"):
        subprocess.run(["git", *words.split()], cwd=tmp_path, check=True, capture_output=True)
    assert {name: (tmp_path / "new" / name).read_bytes() for name in files} == files


def test_the_command_for_a_review_is_the_manuals_and_fits_the_next_container(tmp_path, monkeypatch):
    assert review_advice.command_for(Path("my results")) == "python3 -m labsupport review 'my results'"
    (tmp_path / "lessons").mkdir()
    monkeypatch.setattr(locations, "IN_COMPOSE", True)
    monkeypatch.setattr(locations, "COMPOSE_MOUNT", tmp_path)
    monkeypatch.setattr(Path, "is_mount", lambda path: path in (tmp_path, Path("/term"), Path("/")))
    monkeypatch.chdir(tmp_path / "lessons")
    assert review_advice.command_for(Path("results")) in (ROOT / "docs/install.md").read_text().splitlines()
    assert " -v YOUR_FOLDER:/term lab " in review_advice.command_for(Path("/term/results"))
    monkeypatch.chdir(tmp_path)
    assert f" review {tmp_path}/results " in review_advice.command_for(Path("results"))
