"""Skips, samples, resumed runs and processor times are reported truthfully, in real runs of pytest on a small suite."""

import http.server
import os
import re
import subprocess
import sys

import pytest

from tests.selection import sample
from tests.selection.sources import ROOT, reads_manual
from tests.support.servers import serving

CONFTEST = """
from labsupport.cli import testing
pytest_plugins = [f"tests.selection.{name}" for name in ("processor_time", "resume", "sample", "skips")]
def pytest_addoption(parser):
    testing.add_options(parser.addoption, parser.addoption)
"""
FIFTY_LONG_TESTS = "@pytest.mark.long\n@pytest.mark.parametrize('n', range(50))\ndef test_a(n): pass"
# This leaves RabbitMQ without any source, in the process that runs it.
WITHOUT_RABBITMQ = """
import dataclasses
from labsupport import RabbitMQ
RabbitMQ.pin = dataclasses.replace(RabbitMQ.pin, commands=("no-such-program",), cached_from=(), apt="", brew="")
"""
CRASHING_NATS = """
from labsupport import Nats
from labsupport.services.install.pins import FoundProgram
Nats.find_program = lambda self: FoundProgram(__import__("shutil").which("false"), Nats.pin.version, "PATH")
"""
STARTS = """
import nbformat, testbook
from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from tests.checks.own_exercises import once_known
{setup}
def test_here():
    {kind}().start()

def test_in_a_kernel():
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell({setup!r} + "{kind}().start()")])
    with testbook.testbook(notebook, timeout=600, startup_timeout=600) as book:
        book.execute_cell(0)
"""
JUDGES = """
def test_in_a_verdict():
    exercise = catalogue.find("06.1")
    answer = Answer(exercise.takes, "source", catalogue.solution_of(exercise).encode())
    assert once_known(lambda: run_check(exercise, answer, seed=1))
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


def test_a_server_that_cannot_be_installed_skips_its_tests_and_the_last_line_names_its_notebooks(run):
    code = STARTS.format(setup=WITHOUT_RABBITMQ, kind="RabbitMQ") + JUDGES
    done = run(code)
    *_, count, last = done.stdout.splitlines()
    assert done.returncode == 0 and "= 3 skipped" in count, done.stdout
    assert "3 in tests/test_small.py" in done.stdout and "no no-such-program on PATH" in done.stdout
    assert last.startswith("RabbitMQ could not") and "not work: tour 6, tour 7, lesson 06, lesson 12," in last
    assert "= 3 failed" in run(code, "--no-skips").stdout


def test_a_server_that_is_installed_fails_its_tests_if_it_crashes_or_is_said_to_be_missing(run):
    claim = "def test_claim(): raise AssertionError('NATS is not installed on this machine.')"
    done = run(STARTS.format(setup=CRASHING_NATS, kind="Nats") + claim)
    assert "= 3 failed" in done.stdout.splitlines()[-1] and "ServiceError" in done.stdout, done.stdout


def test_a_missing_server_does_not_excuse_another_failure(run):
    code = "def test_a():\n    print('RabbitMQ is not installed on this machine.')\n    assert 1 == 2"
    assert "= 1 failed" in run(WITHOUT_RABBITMQ + code).stdout.splitlines()[-1]


def test_a_server_that_a_test_only_pretends_to_lack_does_not_excuse_its_failure(run):
    code = """
import dataclasses
from labsupport import Nats
def test_a(monkeypatch):
    monkeypatch.setattr(Nats, "pin", dataclasses.replace(Nats.pin, commands=("none",), wheel="", cached_from=()))
    with pytest.raises(Exception) as caught:
        Nats.pin.find()
    assert caught.value.what == "another sentence", caught.value.what
"""
    done = run(code)
    assert "= 1 failed" in done.stdout.splitlines()[-1] and "NATS is not installed" in done.stdout, done.stdout


def test_jar_files_that_cannot_be_downloaded_skip_their_test(run, tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_CACHE_DIR", str(tmp_path / "cache"))
    code = "from labsupport import ZooKeeper\nfrom labsupport.services.install import jars\n"
    with serving(http.server.BaseHTTPRequestHandler) as port:  # This handler refuses every request.
        monkeypatch.setenv("LAB_MAVEN_URL", f"http://127.0.0.1:{port}")
        done = run(f"{code}def test_a(): jars.class_path(ZooKeeper.pin)")
    assert done.returncode == 0 and done.stdout.endswith("will not work: lesson 09, lesson 11.\n"), done.stdout


@pytest.mark.long
def test_all_resumes_until_it_has_passed_and_only_on_the_same_files(run, tmp_path):
    code = "@pytest.mark.xdist_group('g')\ndef test_a(): pass\ndef test_b(): assert os.path.exists('repaired')"
    options = ("--all", "-p", "xdist.plugin", "-n", "1", "--dist", "loadgroup")
    assert "1 failed, 1 passed" in run(code, *options).stdout
    (tmp_path / "repaired").touch()
    assert "2 passed" in run(f"{code}  # edited", *options).stdout
    assert "= 1 passed" in run(code, *options).stdout
    assert "2 passed" in run(code, *options).stdout


def test_an_edit_to_the_manual_repeats_only_the_tests_that_read_it(run, tmp_path):
    (tmp_path / "tests/test_page.py").write_text('def test_page(): assert "wrong" not in open("README.md").read()')
    for text, expected in [
        ("a", "= 2 passed"),
        ("wrong", "= 1 failed, 50 des"),
        ("b", "= 1 passed"),
        ("b", "= 2 passed"),
    ]:
        (tmp_path / "README.md").write_text(text)
        assert expected in run(FIFTY_LONG_TESTS, "--all").stdout


def test_a_test_may_read_the_manual_through_a_helper_or_the_package():
    readers = ["test_manual.py", "test_projects.py", "publish/site/test_lesson_update.py"]
    others = ["checks/test_answers.py", "lessons/test_lessons.py", "releases/test_updated_answers.py"]
    assert [name for name in readers + others if reads_manual(ROOT / "tests" / name)] == readers


def test_a_sample_is_reported_and_repeated_by_its_seed_and_a_path_runs_everything(run, tmp_path):
    def passed(printed):
        return set(re.findall(r"^PASSED (\S+)", printed, re.MULTILINE))

    first = run(FIFTY_LONG_TESTS, "--all", "-rp", "-p", "xdist.plugin", "-n", "2").stdout
    seed = int(re.search(r"--seed (\d+) left out 49 long tests", first)[1])
    left_out = set((tmp_path / ".pytest_cache/d/sample/left_out.txt").read_text().splitlines())
    edited = f"{FIFTY_LONG_TESTS}  # edited"
    assert passed(run(edited, "--all", "-rp", f"--seed={seed}").stdout) == passed(first)
    assert passed(run(edited, "--all", "-rp", f"--seed={seed + 1}").stdout) & left_out
    assert passed(run(edited, "--all", "-rp", "tests").stdout) == passed(first) | left_out


def test_a_childs_processor_time_is_charged_to_its_test(run, tmp_path):
    child = "import time\nwhile time.process_time() < 0.5: pass"
    run(f"def test_idle(): pass\ndef test_busy(): subprocess.run([sys.executable, '-c', {child!r}])")
    table = (tmp_path / ".pytest_cache/d/times/tests.tsv").read_text()
    seconds = {name: float(used) for used, name in map(str.split, table.splitlines())}
    assert seconds["tests/test_small.py::test_busy"] > 0.4


def test_the_first_tier_does_not_list_its_costliest_tests(run):
    assert "costliest tests" not in run("def test_a(): pass").stdout
    assert "costliest tests" in run("def test_a(): pass", "--second").stdout


def test_ci_gets_the_time_of_each_folder_with_the_costliest_first(run, tmp_path):
    (tmp_path / "tests/busy/below").mkdir(parents=True)
    busy = "import time\ndef test_a():\n    end = time.process_time() + 0.5\n    while time.process_time() < end: pass"
    (tmp_path / "tests/busy/test_one.py").write_text(busy)
    (tmp_path / "tests/busy/below/test_two.py").write_text(busy)
    rows = re.findall(r"(\d+) s +(\d+) tests  (\S+)", run("def test_a(): pass", "--no-skips").stdout)
    assert rows == [("1", "2", "tests/busy/"), ("0", "1", "tests/")]


def test_every_line_of_the_sample_sizes_names_existing_tests():
    for prefix in sample.sizes():
        name, _, test = prefix.partition("[")[0].partition("::")
        path = ROOT / "tests" / name
        assert f"def {test}(" in path.read_text("utf-8") if test else path.exists(), prefix
