"""On simulated native Windows, every entrance gives the advice to use WSL, and other projects are left alone."""

import os
import subprocess
import sys

import pytest

from labsupport.environment import ROOT

# Only the course's own modules see Windows, because the standard library would then need its real modules.
WINDOWS = """
import os, runpy, signal, sys
del signal.SIGKILL, signal.SIGHUP
sys.modules["fcntl"] = sys.modules["resource"] = None

class Os(type(os)):
    @property
    def name(self):
        caller = sys._getframe(1).f_globals.get("__file__", "")
        return "nt" if os.path.basename(os.path.dirname(caller)) == "labsupport" else "posix"

os.__class__ = Os
"""
PYTEST = ("-m", "pytest", "-p", "pytest_labsupport", "-p", "no:cacheprovider")


@pytest.fixture
def python(tmp_path):
    (tmp_path / "sitecustomize.py").write_text(WINDOWS)
    (tmp_path / "labsupport").write_text("import sys\nfrom labsupport.__main__ import main\nsys.exit(main())")
    variables = {**os.environ, "PYTHONPATH": f"{tmp_path}{os.pathsep}{ROOT}", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def run(*words):
        return subprocess.run([sys.executable, *words], cwd=tmp_path, env=variables, capture_output=True, text=True)

    return run


@pytest.mark.parametrize(
    "how", [["-m", "labsupport"], ["labsupport"], [ROOT / "labsupport"]], ids=["-m", "script", "dir"]
)
def test_a_command_prints_only_the_advice(python, how):
    done = python(*how, "progress")
    assert (done.returncode, len(done.stderr.splitlines())) == (2, 3), done.stderr
    assert "WSL 2" in done.stderr and "`python3 -m labsupport progress`" in done.stderr


@pytest.mark.parametrize("code", ["import labsupport", "from labsupport import check", "import labsupport.checks.run"])
def test_an_import_raises_the_advice(python, code):
    printed = python("-c", code, "-f", "kernel.json").stderr
    assert "ImportError: The course does not run on Windows" in printed
    assert printed.endswith("run `python3 -m labsupport lab` in it.\n")


@pytest.mark.parametrize("path", ["lessons", "tests/test_files.py"])
def test_pytest_on_the_course_gives_the_advice(python, path):
    done = python(*PYTEST, "--collect-only", ROOT / path)
    assert done.returncode and "WSL 2" in done.stderr


def test_another_projects_tests_run_unless_they_use_a_fixture_of_the_course(python, tmp_path):
    (tmp_path / "test_theirs.py").write_text("def test_own(): pass\ndef test_faults(fault_lab): pass")
    printed = python(*PYTEST, "test_theirs.py").stdout
    assert "1 passed, 1 error" in printed and "WSL 2" in printed


def test_a_kernel_starts_silently(python):
    startup = ROOT / "labsupport/environment/jupyter/labsupport_startup.py"
    done = python("-c", f"import runpy, sys; sys.modules['ipykernel'] = sys; runpy.run_path({str(startup)!r})")
    assert (done.returncode, done.stderr) == (0, "")
