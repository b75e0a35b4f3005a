"""The doctor names what breaks a lesson: a package, a learner's file, a limit or a kernel."""

from __future__ import annotations

import json
import resource
import subprocess
import sys
import venv

import pytest

from labsupport import cli, locations, services
from labsupport.environment import diagnosis, packages


@pytest.fixture
def lessons(tmp_path, monkeypatch):
    """Return the lessons folder of an empty working folder."""
    (tmp_path / "lessons").mkdir()
    monkeypatch.setattr(locations, "find_working_folder", lambda: tmp_path)
    monkeypatch.chdir(tmp_path)
    return tmp_path / "lessons"


def test_the_doctor_names_exactly_the_replaced_packages_and_fails(tmp_path, monkeypatch, capsys):
    # grpcio is within the course's range, but too old for the code that the installed grpcio-tools generates.
    for name, version in {"protobuf": "5.29.6", "grpcio": "1.76.0", "rich": "14.2.0", "kazoo": "1.0"}.items():
        info = tmp_path / f"{name}-{version}.dist-info"
        info.mkdir()
        (info / "METADATA").write_text(f"Name: {name}\nVersion: {version}\n")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(packages, "is_in_venv", lambda: True)
    monkeypatch.setattr(cli.environment, "enter", lambda argv: None)
    monkeypatch.setattr(services, "kinds", list)
    assert cli.main(["doctor", "--json"]) == 1
    problems = {problem["what"].split()[0]: problem for problem in json.loads(capsys.readouterr().out)["problems"]}
    errors = {name: problem["is_error"] for name, problem in problems.items()}
    assert errors == {"protobuf": True, "grpcio": True, "kazoo": True, "rich": False}
    assert "grpcio-tools needs" in problems["grpcio"]["what"]
    assert problems["protobuf"]["do"].endswith("doctor --repair")


def test_only_files_with_the_name_of_a_used_module_are_reported(lessons):
    shadowing = ["grpc.py", "google.py", "queue.py", "pika/__init__.py", "../redis.py", "labsupport.py"]
    for name in [*shadowing, "raft.py", "test.py", "sys.py", "nats/notes.py", "my (1).py", "redis.old.py"]:
        (lessons / name).parent.mkdir(exist_ok=True)
        (lessons / name).touch()
    found = {problem.what.partition(" shadows")[0] for problem in diagnosis.shadowing_files()}
    assert found == {str((lessons / name).resolve()).removesuffix("/__init__.py") for name in shadowing}


@pytest.mark.parametrize(
    ("program", "modules"),
    [
        ("from labsupport import doctor; print(doctor(start=False))", ["redis", "grpc", "pika", "nats"]),
        (
            "import sys, labsupport.__main__ as command, labsupport.services as services\n"
            "services.kinds = lambda: [services.Redis]\nsys.argv[1:] = ['doctor']\ncommand.main()",
            ["redis", "argparse"],
        ),
    ],
    ids=["notebook", "command"],
)
def test_the_doctor_itself_runs_beside_shadowing_files(tmp_path, program, modules):
    for name in modules:
        (tmp_path / f"{name}.py").write_text("raise RuntimeError('mine')")
    done = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, capture_output=True, text=True)
    assert all(f"{name}.py shadows" in done.stdout for name in modules), done.stderr


def test_a_low_limit_is_reported_but_the_default_of_macos_is_not():
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    advice = {}
    try:
        for limit in (200, 256):
            resource.setrlimit(resource.RLIMIT_NOFILE, (limit, before[1]))
            advice[limit] = "".join(problem.do for problem in diagnosis.low_limits())
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, before)
    assert "ulimit -Sn" in advice[200] and "ulimit -Sn" not in advice[256]


def test_a_notebook_that_selects_a_python_without_the_course_is_reported(lessons, tmp_path, monkeypatch):
    venv.create(tmp_path / "other", symlinks=True)
    monkeypatch.setenv("JUPYTER_PATH", str(tmp_path))
    pythons = {"ours": sys.executable, "other": f"{tmp_path}/other/bin/python", "gone": f"{tmp_path}/python"}
    for name, python in pythons.items():
        (tmp_path / "kernels" / name).mkdir(parents=True)
        (tmp_path / "kernels" / name / "kernel.json").write_text(json.dumps({"argv": [python], "display_name": name}))
        (lessons / f"00_{name}.ipynb").write_text(json.dumps({"metadata": {"kernelspec": {"name": name}}}))
    (lessons / "01_damaged.ipynb").write_text("<<<<<<<")
    gone, other = diagnosis.kernel_problems()
    assert "00_gone.ipynb" in gone.what and pythons["other"] in other.what and sys.executable in other.do


def test_a_running_kernel_of_another_copy_of_the_course_is_reported(lessons, tmp_path, monkeypatch):
    for path in (tmp_path / "labsupport/__main__.py", tmp_path / ".venv/bin/python"):
        path.parent.mkdir(parents=True)
        path.touch()
    monkeypatch.setattr(diagnosis, "ipython_shell", object)
    monkeypatch.setattr(diagnosis, "package_problems", list)
    [problem] = [problem for problem in diagnosis.problems() if problem.kind == "kernel"]
    assert "another copy" in problem.what and f"{tmp_path}/.venv/bin/python" in problem.do
