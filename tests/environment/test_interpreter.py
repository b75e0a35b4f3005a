"""An unsupported Python continues in .venv, in a Python on PATH, or in one that uv downloads.

Most tests make the running Python report another version. The real uv downloads from a local mirror, whose archive
holds a stand-in for Python 3.14: a script that starts the running Python. One test uses conda-forge's Python 3.9.
"""

import functools
import hashlib
import http.server
import io
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import types
from pathlib import Path

import pytest

from labsupport.environment import ROOT, conda_forge, interpreter, requirements
from labsupport.environment.installing import StatusLine
from tests.support.servers import serving

REAL = os.path.realpath(sys._base_executable)
NAME = f"python3.{sys.version_info[1]}"
WANTED = f"3.{interpreter.PREFERRED_MINOR}"
SYSCONFIG_HEADER = "# system configuration generated and used by the sysconfig module"  # uv requires this line.
PRETEND = """
import runpy, sys, sysconfig
sysconfig.get_config_vars()
from labsupport import cli
from labsupport.environment import interpreter
interpreter._running_version = lambda: {!r}
runpy.run_module("labsupport", run_name="__main__")
"""


def script(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


def start(course, python, *words, **variables):
    """Run a command with a real Python, given by its path, or with one that reports the version `python`."""
    command = [python, "-m", "labsupport"] if isinstance(python, Path) else [REAL, "-c", PRETEND.format(python)]
    variables = course.variables | variables
    return subprocess.run([*command, *words], cwd=course.root, env=variables, capture_output=True, text=True)


def assert_ran_in_venv(course, result):
    assert result.returncode == 0, result.stderr
    assert json.loads(result.stdout) == [str(course.venv), 1]


@pytest.fixture
def mirror(tmp_path, course, wheels):
    """Yield a mirror of Pythons: the `variables` that select it, its `archive`, and the `requests` that it got."""
    course.lock_uv(wheels)
    archive = tmp_path / "mirror" / "1" / "python.tar.gz"
    archive.parent.mkdir(parents=True)
    files = {
        f"bin/python{WANTED}": f'#!/bin/sh\nexec "{REAL}" "$@"\n',
        f"lib/python{WANTED}/_sysconfigdata__linux.py": f"{SYSCONFIG_HEADER}\nbuild_time_vars = {{}}\n",
    }
    with tarfile.open(archive, "w:gz") as tar:
        for name, text in files.items():
            entry = tarfile.TarInfo(f"python/{name}")
            entry.size, entry.mode = len(text), 0o755
            tar.addfile(entry, io.BytesIO(text.encode()))
    # uv verifies a download against its list of Pythons, so the stand-in needs a list of its own.
    listed = {
        "name": "cpython",
        "arch": {"family": platform.machine().replace("arm64", "aarch64"), "variant": None},
        "os": sys.platform,
        "libc": "gnu" if sys.platform == "linux" else "none",
        "major": 3,
        "minor": interpreter.PREFERRED_MINOR,
        "patch": 0,
        "url": "https://github.com/astral-sh/python-build-standalone/releases/download/1/python.tar.gz",
        "sha256": hashlib.sha256(archive.read_bytes()).hexdigest(),
    }
    (tmp_path / "list.json").write_text(json.dumps({"stand-in": listed}))
    requests = []

    class Handler(http.server.SimpleHTTPRequestHandler):
        def log_request(self, *_):
            requests.append(self.path)

    with serving(functools.partial(Handler, directory=tmp_path / "mirror")) as port:
        variables = {
            "UV_PYTHON_INSTALL_MIRROR": f"http://127.0.0.1:{port}",
            "UV_PYTHON_DOWNLOADS_JSON_URL": str(tmp_path / "list.json"),
        }
        yield types.SimpleNamespace(variables=variables, archive=archive, requests=requests)


@pytest.mark.parametrize("version", ["3.9", "3.99", "4.0", "3.14t"])
def test_an_unsupported_python_continues_silently_in_a_working_venv(begun, version):
    result = start(begun, version, "progress")
    assert_ran_in_venv(begun, result)
    assert result.stderr == ""


def test_a_supported_python_on_path_replaces_the_interpreter_of_an_unsupported_venv(begun, tmp_path):
    for file in (begun.venv / "bin").glob("python*"):
        file.unlink()
        script(file, "echo cpython 3.9")
    script(begun.venv / "bin" / "python3.9", "echo cpython 3.9")
    script(tmp_path / "shims" / NAME, "exit 127")
    script(tmp_path / "shims" / f"python{WANTED}", f"echo cpython {WANTED}t")
    (tmp_path / NAME).symlink_to(REAL)
    result = start(begun, "3.99", "progress", PATH=f"{tmp_path / 'shims'}:{tmp_path}")
    assert_ran_in_venv(begun, result)
    assert result.stderr == f"The course does not support Python 3.99, so it uses {tmp_path / NAME}.\n"
    assert (begun.venv / "bin" / "python3.9").exists()


@pytest.mark.long
def test_a_python_is_downloaded_once_replaced_if_damaged_and_removed_by_clean(course, mirror):
    run = functools.partial(start, course, "3.99", **mirror.variables)
    first = run("progress")
    assert_ran_in_venv(course, first)
    assert first.stderr.startswith(f"The course does not support Python 3.99, so it uses Python {WANTED}, which uv")
    assert not (course.root / "home" / ".local").exists()

    (course.venv / "bin" / "python").unlink()
    assert_ran_in_venv(course, run("progress"))
    assert mirror.requests == ["/1/python.tar.gz"]

    (course.venv / "bin" / "python").unlink()
    programs = next((course.root / "home").glob("**/labsupport/programs"))
    script(next(programs.glob(f"*/*/bin/python{WANTED}")), "exit 1")
    assert_ran_in_venv(course, run("progress"))

    assert run("clean", "--yes").returncode == 0
    assert list(programs.iterdir()) == []
    assert "There is nothing to remove" in run("clean").stdout
    assert len(mirror.requests) == 2


@pytest.mark.parametrize(("fault", "cause"), [("missing", "404"), ("changed", "Hash mismatch")])
def test_a_failed_download_names_its_cause_and_a_command_and_can_be_repeated(begun, mirror, fault, cause):
    course = begun
    (course.venv / "bin" / "python").unlink()
    content = mirror.archive.read_bytes()
    mirror.archive.unlink()
    if fault == "changed":
        mirror.archive.write_bytes(content[:4] + b"time" + content[8:])
    script(course.root / "home" / "dnf", "")
    result = start(course, "3.99", "progress", **mirror.variables)
    what, why, do = result.stderr.splitlines()[-3:]
    assert result.returncode == 2
    assert what.startswith(f"The course needs Python {requirements.python_range()}.")
    assert cause in why
    assert "`sudo dnf install python3.12`" in do
    assert f"python-{WANTED}-" in start(course, "3.99", "clean").stdout

    mirror.archive.write_bytes(content)
    assert_ran_in_venv(course, start(course, "3.99", "progress", **mirror.variables))


def test_gradescopes_setup_grades_on_the_preferred_python_or_stops(begun, mirror, tmp_path):
    setup = (ROOT / "labsupport" / "instructor" / "grading" / "gradescope_setup.sh").read_text()
    [choice] = [line for line in setup.splitlines() if line.startswith("python=")]
    (tmp_path / "image").mkdir()
    (tmp_path / "image" / "python3").symlink_to(REAL)
    variables = begun.variables | mirror.variables | {"PATH": str(tmp_path / "image")}
    command = ["/bin/sh", "-ec", f'{choice}; echo "$python"']
    choose = functools.partial(subprocess.run, command, cwd=begun.root, env=variables, capture_output=True, text=True)
    hidden = mirror.archive.rename(tmp_path / "hidden")
    failed = choose()
    assert failed.returncode == 2 and "404" in failed.stderr and "python=python3" in failed.stderr
    hidden.rename(mirror.archive)
    python = Path(choose().stdout.strip())
    assert python.name == f"python{WANTED}" and python.is_relative_to(begun.root.resolve().parent / "python")
    shutil.rmtree(begun.root.parent / "python")


@pytest.mark.parametrize(
    ("system", "tool", "printed", "advice"),
    [
        ("darwin", "brew", "", f"brew install python@{WANTED}"),
        ("darwin", "other", "", "python.org"),
        ("linux", "mamba", "", "mamba activate course"),
        ("linux", "apt-cache", "python3.9 python3.11-dev python3.11", "`sudo apt-get install python3.11`"),
        ("linux", "apt-cache", "python3.9", "docker compose up lab"),
    ],
)
def test_the_advice_uses_only_what_the_system_offers(system, tool, printed, advice, tmp_path, monkeypatch):
    script(tmp_path / tool, f"echo {printed}")
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(sys, "platform", system)
    assert advice in interpreter._remedy()


def test_the_manual_and_the_workflow_have_the_versions_of_pyproject():
    minors = requirements.python_minors()
    assert interpreter.PREFERRED_MINOR in minors
    pages = ROOT.glob("docs/*.md")
    stated = [found for page in pages for found in re.findall(r"Python (3\.\d+ to 3\.\d+)", page.read_text("utf-8"))]
    assert stated == [requirements.python_range()]
    assert f'"3.{minors[0]}", "3.{minors[-1]}"]' in (ROOT / ".github/workflows/tests.yml").read_text("utf-8")


def test_the_modules_that_run_before_the_change_of_python_have_the_syntax_of_3_9():
    program = "import sys, labsupport.cli, labsupport.environment.clean, labsupport.environment.uv_download"
    program += "; print(*(each.__file__ for name, each in sys.modules.items() if 'labsupport' in name), sep='\\n')"
    files = subprocess.check_output([sys.executable, "-S", "-c", program], cwd=ROOT, text=True).splitlines()
    assert interpreter.__file__ in files
    # FA102 finds an annotation such as `int | None` that Python 3.9 would evaluate.
    ruff = [sys.executable, "-m", "ruff", "check", "--isolated", "--no-cache", "--target-version", "py39"]
    subprocess.run([*ruff, "--select", "FA102", *files], check=True)


@pytest.mark.long
@pytest.mark.skipif(not conda_forge.source("micromamba"), reason="nothing is locked for this platform")
def test_a_real_python_3_9_shows_the_help_downloads_a_python_and_cleans_up(course, mirror, tmp_path):
    with StatusLine("micromamba") as line:
        micromamba = shutil.which("micromamba") or conda_forge._download_micromamba(tmp_path, line)
    channel = os.environ.get(conda_forge.MIRROR_VARIABLE) or conda_forge.CHANNEL
    create = [micromamba, "create", "--yes", "--quiet", "--root-prefix", tmp_path / "mamba", "-p", tmp_path / "old"]
    subprocess.run([*create, "--override-channels", "-c", channel, "python=3.9"], check=True)
    (course.root / "uv.toml").write_text(
        f'python-install-mirror = "{mirror.variables.pop("UV_PYTHON_INSTALL_MIRROR")}"'
    )
    run = functools.partial(start, course, tmp_path / "old" / "bin" / "python3", **mirror.variables)
    assert "usage:" in run("--help").stdout
    assert_ran_in_venv(course, run("progress"))
    assert "Removed" in run("clean", "--yes").stdout
