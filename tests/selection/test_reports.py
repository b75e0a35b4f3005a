"""Skips, resumed runs and processor times are reported truthfully, in real runs of pytest on a small suite."""

import os
import subprocess
import sys

import pytest

from tests.selection import tiers
from tests.selection.sources import ROOT

CONFTEST = """
from labsupport.cli import testing
pytest_plugins = [f"tests.selection.{name}" for name in ("processor_time", "resume", "skips")]
def pytest_addoption(parser):
    testing.add_options(parser.addoption, parser.addoption)
"""


@pytest.fixture
def run(tmp_path):
    (tmp_path / "tests").mkdir()
    (tmp_path / "pytest.ini").touch()
    (tmp_path / "conftest.py").write_text(CONFTEST)

    def run(code, *options):
        (tmp_path / "tests" / "test_small.py").write_text(f"import os, pytest, subprocess, sys\n{code}\n")
        env = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        command = [sys.executable, "-m", "pytest", *options]
        return subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True)

    return run


def test_a_skip_is_explained_in_the_last_lines_or_refused(run):
    code = "def test_a(): pytest.skip('no namespaces')"
    done = run(code)
    assert done.returncode == 0
    assert list(filter(None, done.stdout.splitlines()))[-3:-1] == ["1 in tests/test_small.py", "    no namespaces"]
    assert run(code, "--no-skips").returncode == 1


@pytest.mark.long
def test_all_resumes_until_it_has_passed_and_only_on_the_same_files(run, tmp_path):
    code = "@pytest.mark.xdist_group('g')\ndef test_a(): pass\ndef test_b(): assert os.path.exists('repaired')"
    options = ("--all", "-p", "xdist.plugin", "-n", "1", "--dist", "loadgroup")
    assert "1 failed, 1 passed" in run(code, *options).stdout
    (tmp_path / "repaired").touch()
    assert "2 passed" in run(f"{code}  # edited", *options).stdout
    assert "= 1 passed" in run(code, *options).stdout
    assert "2 passed" in run(code, *options).stdout


def test_a_childs_processor_time_is_charged_to_its_test(run, tmp_path):
    child = "import time\nwhile time.process_time() < 0.5: pass"
    run(f"def test_idle(): pass\ndef test_busy(): subprocess.run([sys.executable, '-c', {child!r}])")
    table = (tmp_path / ".pytest_cache/d/times/tests.tsv").read_text()
    seconds = {name: float(used) for used, name in map(str.split, table.splitlines())}
    assert seconds["tests/test_small.py::test_busy"] > 0.4


def test_every_line_of_the_second_tier_names_existing_tests():
    for prefix in tiers.listed():
        name, _, test = prefix.partition("[")[0].partition("::")
        path = ROOT / "tests" / name
        assert f"def {test}(" in path.read_text("utf-8") if test else path.exists(), prefix
