"""The wheel and a Git URL install outside the checkout, and give a course that runs and grades like the checkout.

Each environment takes the locked dependencies from uv's cache, as hard links, so only the course itself is built. The
long tests at the end start from empty environments instead, and let the installer choose the versions.
"""

from __future__ import annotations

import contextlib
import csv
import dataclasses
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import psutil
import pytest
import yaml
from packaging.requirements import Requirement
from packaging.version import Version
from uv import find_uv_bin

from labsupport import locations
from labsupport.documents import conversion
from labsupport.environment import pip_settings, requirements
from labsupport.instructor.grading.sandbox import sandbox
from labsupport.lessons import catalogue
from labsupport.services.network import ports
from tests.environment.test_lab import ask
from tests.notebook_tests.learner import README_COMMAND, RIGHT_WRONG_AND_NONE, outcomes, save_right_wrong_and_no_answer
from tests.releases.stored import files_of
from tests.support import given
from tests.support.waiting import until
from tests.workspace.editions import edit, sources

ROOT = Path(__file__).resolve().parents[2]
LESSON = "lessons/00_start_here.ipynb"
SOLVED = sources(ROOT / "solutions" / "00_start_here.ipynb")
TIMEOUT_S = 900
WRONG_ANSWER = "class Echoer(Node):\n    def on_echo(self, message, sender, ctx):\n        pass"

# Like tests/support/independence.py, this gives the kernel ports that no other test can take while it starts.
DRAW_PORTS = """
from jupyter_client.provisioning.local_provisioner import LocalPortCache
from labsupport.services.network import ports
LocalPortCache.find_available_port = lambda self, ip: ports.draw(1)[0]
"""
RUN_NOTEBOOK = f"""{DRAW_PORTS}
import sys, nbclient, nbformat
nbclient.execute(nbformat.read(sys.argv[1], 4), startup_timeout=300, timeout=300, shutdown_kernel="immediate")
"""


def uv(*arguments, cwd):
    command = [find_uv_bin(), "--no-config", *arguments]
    done = subprocess.run(command, cwd=cwd, env=os.environ | pip_settings.for_uv(), capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


@dataclasses.dataclass
class Installation:
    """A virtual environment in which the course is installed."""

    path: Path

    @property
    def site_packages(self) -> Path:
        [found] = self.path.glob("lib/python*/site-packages")
        return found

    @property
    def variables(self) -> dict[str, str]:
        """Return an environment without the checkout, and without a PATH on which the course could install servers."""
        kept = {name: value for name, value in os.environ.items() if not name.startswith(("PYTHON", "JUPYTER", "LAB_"))}
        return kept | {"PATH": str(self.path / "bin"), "JUPYTER_PREFER_ENV_PATH": "1"}

    def run(self, program: str, *arguments, cwd: Path, status: int = 0, **variables: str) -> str:
        done = subprocess.run(
            [self.path / "bin" / program, *arguments],
            cwd=cwd,
            env=self.variables | variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
        )
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout if status == 0 else done.stdout + done.stderr

    def files(self) -> dict[Path, tuple[int, int]]:
        """Return the size and modification time of each installed file, without Python's bytecode."""
        paths = (path for path in self.site_packages.rglob("*") if path.suffix != ".pyc" and path.is_file())
        return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in paths}


@pytest.fixture(scope="module")
def scratch(tmp_path_factory):
    path = tmp_path_factory.mktemp("packaging")
    yield path
    shutil.rmtree(path)


@pytest.fixture(scope="module")
def repository(scratch):
    """Return a Git repository with the checkout's present files, committed or not."""
    path = scratch / "repository"
    for name in given.files():
        if not re.match(r"tests/exercises/(?!00)", name):
            (path / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(given.source_of(name), path / name)
    identity = ["-c", "user.name=Test", "-c", "user.email=test@example.invalid", "-c", "commit.gpgsign=false"]
    for arguments in (["init"], ["add", "."], [*identity, "commit", "-m", "Add the course"]):
        subprocess.run(["git", *arguments], cwd=path, capture_output=True, check=True)
    return path


@pytest.fixture(scope="module")
def dist(scratch, repository):
    """Return the folder with the source archive, and the wheel that was built from that archive."""
    options = ["--cache-dir", scratch / "cache", "--python", sys.executable, "--out-dir", scratch / "dist"]
    uv("build", *options, repository, cwd=scratch)
    return scratch / "dist"


def install(scratch: Path, name: str, source: str | Path) -> Installation:
    path = scratch / name
    uv("venv", "--python", sys.executable, path, cwd=scratch)
    uv("pip", "install", "--python", path, "--no-deps", "-r", requirements.BASE_LOCK, cwd=scratch)
    uv("pip", "install", "--python", path, "--cache-dir", scratch / "cache", source, cwd=scratch)
    return Installation(path)


@pytest.fixture(scope="module")
def from_wheel(scratch, dist):
    return install(scratch, "from-wheel", *dist.glob("*.whl"))


@pytest.fixture(scope="module")
def from_git(scratch, repository):
    return install(scratch, "from-git", f"git+{repository.as_uri()}")


@pytest.fixture(params=["from_wheel", pytest.param("from_git", marks=pytest.mark.long)])
def installed(request, scratch):
    """Return each installation in turn, and verify that using it wrote nothing into site-packages.

    Requesting `scratch` keeps the test in the process that has built the installation.
    """
    installation = request.getfixturevalue(request.param)
    before = installation.files()
    yield installation
    assert installation.files() == before


@pytest.fixture
def work(from_wheel, tmp_path):
    from_wheel.run("labsupport", "init", "my work", cwd=tmp_path)
    return tmp_path / "my work"


def test_no_archive_contains_a_solution(dist):
    with zipfile.ZipFile(*dist.glob("*.whl")) as wheel, tarfile.open(*dist.glob("*.tar.gz")) as sdist:
        files = {name: wheel.read(name) for name in wheel.namelist()}
        files |= {member.name: sdist.extractfile(member).read() for member in sdist if member.isfile()}
    assert f"labsupport/course_files/{LESSON}" in files
    assert [name for name in files if re.search(r"(^|/)(solutions|tests)/", name)] == []
    pages = {name: data.decode() for name, data in files.items() if name.endswith((".md", ".ipynb"))}
    assert [name for name, text in pages.items() if name.endswith(".ipynb") and catalogue.BEGIN in text] == []

    text = re.sub(r"\s+", "", "".join(page for name, page in pages.items() if name.endswith(".md")))
    for path in locations.notebooks_in(ROOT / "solutions").values():
        for cell_id, source in sources(path).items():
            for region in conversion.REGION.finditer(source):
                code = re.sub(r"#:.*|\s+", "", region["solution"])
                assert len(code) < 60 or code not in re.sub(r"#:.*", "", text), cell_id


@pytest.mark.long
def test_lesson_00_runs_in_the_users_own_kernel_and_counts_as_progress(installed, tmp_path):
    installed.run("labsupport", "init", cwd=tmp_path)
    lesson = tmp_path / "distributed-systems" / LESSON
    edit(lesson, **{cell_id: source for cell_id, source in SOLVED.items() if cell_id.startswith("x-")})
    installed.run("python", "-c", RUN_NOTEBOOK, lesson.name, cwd=lesson.parent)
    for directory in (tmp_path, lesson.parent / "idl"):
        progress = json.loads(installed.run("labsupport", "progress", "--json", cwd=directory))
        assert progress["done"] == len(catalogue.lesson("00").exercises)


def test_a_working_folder_has_the_tour_which_shares_the_lessons_files_and_progress(from_wheel, work):
    for name in (f"lessons/{lesson.notebook}.ipynb" for lesson in catalogue.TOUR):
        assert (work / name).read_bytes() == given.path(name).read_bytes()
    program = "from labsupport import course_file, hint; hint('T.1'); print(course_file('idl'))"
    assert from_wheel.run("python", "-c", program, cwd=work / "lessons/tour").endswith(f"{work}/lessons/idl\n")
    assert [path.parent for path in work.rglob(locations.PROGRESS_FILE)] == [work / "lessons"]


def test_a_working_folder_has_the_example_programs(work, repository):
    shipped = {path.relative_to(work) for path in work.glob("lessons/examples/**/*")}
    assert shipped == {path.relative_to(repository) for path in repository.glob("lessons/examples/**/*")}


def test_the_wheel_registers_the_plugin_once_even_if_a_conftest_names_it(from_wheel, tmp_path):
    test = "def test_it(fault_lab):\n    fault_lab.run('-m', 'this', ready='Zen')\n"
    (tmp_path / "test_it.py").write_text(f"import sys\nprint('imported:', 'labsupport' in sys.modules)\n{test}")
    command = ["pytest", "-s", "-Werror", f"--basetemp={tmp_path / 'runs'}"]
    assert "imported: False" in from_wheel.run(*command, cwd=tmp_path)
    shutil.copy(ROOT / "lessons" / "examples" / "conftest.py", tmp_path)
    assert "1 passed" in from_wheel.run(*command, "-p", "pytest_labsupport", cwd=tmp_path)


@pytest.mark.long
def test_the_example_programs_pass_their_tests_in_a_working_folder(scratch, dist, tmp_path):
    installation = install(scratch, "examples", *dist.glob("*.whl"))
    clients = ["celery", "confluent-kafka", "kazoo", "psycopg[binary]"]
    uv("pip", "install", "--python", installation.path, *clients, cwd=scratch)
    installation.run("labsupport", "init", "work", cwd=tmp_path)
    arguments = ["-m", "pytest", "lessons/examples", f"--basetemp={tmp_path / 'runs'}"]
    assert "9 passed" in installation.run("python", *arguments, cwd=tmp_path / "work", PATH=os.environ["PATH"])


def test_an_answer_that_imports_libraries_gets_full_marks_and_sees_no_private_file(installed, tmp_path, repository):
    (tmp_path / "marks.txt").write_text("private")
    hidden = [str(path) for path in (tmp_path / "marks.txt", tmp_path / "class", repository, ROOT / "solutions")]
    lines = ["import os, openpyxl, pika", "assert pika.BasicProperties and openpyxl.Workbook"]
    if not sandbox.weaknesses():
        lines.append(f"assert not any(map(os.path.exists, {hidden!r}))")
    header, body = SOLVED["x-00-1"].split("\n", 1)
    answer = "\n".join([header, *(f"    {line}" for line in lines), body])
    for learner, source in (("right", answer), ("wrong", WRONG_ANSWER)):
        (tmp_path / "class" / learner).mkdir(parents=True)
        edit(shutil.copy(given.path(LESSON), tmp_path / "class" / learner), **{"x-00-1": source})

    options = ["--out", "results", "--only", "00.1", "--seed", "7", "--jobs", "1", "--allow-unsandboxed"]
    installed.run("labsupport", "grade", "class", *options, cwd=tmp_path)
    with open(tmp_path / "results" / "grades.csv", encoding="utf-8-sig") as file:
        marks = {row["learner"]: float(row["00.1"]) for row in csv.DictReader(file)}
    assert marks == {"right": catalogue.find("00.1").points, "wrong": 0}


@contextlib.contextmanager
def jupyterlab(installation: Installation, cwd: Path):
    """Run `labsupport lab`, and yield what it printed until JupyterLab was ready."""
    [port] = ports.draw(1)
    command = [installation.path / "bin" / "labsupport", "lab", "--no-browser", "--port", str(port)]
    variables = installation.variables | {"HOME": str(cwd / "home")}
    with subprocess.Popen(command, cwd=cwd, env=variables, stdout=subprocess.PIPE, text=True) as process:
        try:
            printed = ""
            while "JupyterLab is ready" not in printed and (line := process.stdout.readline()):
                printed += line
            yield printed
        finally:
            process.send_signal(signal.SIGINT)
            process.communicate(timeout=TIMEOUT_S)
            ports.give_back([port])


def test_lab_creates_the_working_folder_and_later_updates_it(from_wheel, tmp_path):
    lesson = tmp_path / "distributed-systems" / LESSON
    with jupyterlab(from_wheel, tmp_path) as printed:
        assert "/lab/tree/tour/1_why_distributed_systems.ipynb?token=" in printed
    assert lesson.read_bytes() == given.path(LESSON).read_bytes()

    shutil.copy(files_of("998f4f2") / lesson.name, lesson)
    answer = sources(lesson)["x-00-1"]
    with jupyterlab(from_wheel, tmp_path) as printed:
        assert "kept 2 answer(s)" in printed
    assert sources(lesson)["x-00-1"] == answer
    assert sources(lesson)["setup"] == sources(given.path(LESSON))["setup"]


@pytest.mark.parametrize("folder", ["my work", "my work/lessons/tour", "another project"])
def test_plain_jupyter_lab_is_changed_only_if_it_serves_the_lessons(from_wheel, work, tmp_path, folder):
    (tmp_path / folder).mkdir(exist_ok=True)
    [port] = ports.draw(1)
    command = [from_wheel.path / "bin" / "jupyter-lab", "--no-browser", "--allow-root", f"--port={port}", folder]
    token = os.urandom(12).hex()
    variables = {"HOME": str(tmp_path), "PATH": os.defpath, "JUPYTER_TOKEN": token}
    address = f"http://127.0.0.1:{port}/lab?token={token}"

    def responds():
        with contextlib.suppress(OSError):
            return ask(address, "/api/status")

    with subprocess.Popen(command, cwd=tmp_path, env=variables) as server:
        try:
            until(responds, "JupyterLab to respond")
            widgets = json.loads(ask(address, "/lab/api/settings/@jupyter-widgets/jupyterlab-manager:plugin"))
            ask(address, "/api/kernels", b"{}")
            # The server's search for language servers starts children that may exit at any moment.
            children = [one for one in psutil.process_iter(["ppid", "cmdline"]) if one.info["ppid"] == server.pid]
            [kernel] = [one for one in children if "ipykernel_launcher" in (one.info["cmdline"] or ())]
            changes = [
                widgets["schema"]["properties"]["saveState"]["default"],
                "labsupport-navigation" in ask(address, "/lab"),
                *(name in kernel.environ() for name in ("PYTHONSTARTUP", "PYTHONHASHSEED", "GRPC_ENABLE_FORK_SUPPORT")),
            ]
        finally:
            for child in psutil.Process(server.pid).children():
                with contextlib.suppress(psutil.NoSuchProcess):
                    child.kill()
            server.kill()
            ports.give_back([port])
    assert changes == [folder.startswith(work.name)] * len(changes)


def test_commands_report_a_missing_working_folder_or_missing_solutions(from_wheel, tmp_path):
    for command in ("progress", "update"):
        assert "labsupport init" in from_wheel.run("labsupport", command, cwd=tmp_path, status=2)
    export = ["export", "gradescope", "00", "--out", "autograder"]
    assert "has no solutions" in from_wheel.run("labsupport", *export, cwd=tmp_path, status=2)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.long
def test_a_right_a_wrong_and_no_answer_give_a_pass_a_failure_and_a_skip(from_wheel, work):
    save_right_wrong_and_no_answer(work)
    printed = from_wheel.run(*README_COMMAND, "-v", cwd=work, status=1)
    assert outcomes(printed) == RIGHT_WRONG_AND_NONE


@pytest.mark.parametrize("path", [["test_lessons.py"], []], ids=["the command of earlier releases", "no path"])
def test_plain_pytest_tests_each_exercise_of_a_working_folder_once(from_wheel, work, path):
    printed = from_wheel.run("pytest", "-v", *path, cwd=work, status=1, LAB_REQUIRED="02")
    assert outcomes(printed) == dict.fromkeys(["02.1", "02.2", "02.3", "02.4"], "FAILED")
    assert "NOT STARTED 02.1" in printed


def test_the_workflow_installs_the_lock_and_a_wheel_with_the_same_files(work, dist):
    [job] = yaml.safe_load((work / ".github/workflows/classroom.yml").read_text())["jobs"].values()
    commands = "\n".join(step.get("run", "") for step in job["steps"])
    [repacked] = work.glob(re.search(r"pip install --no-deps (\S+\.whl)", commands)[1])
    lock = re.search(r'--require-hashes -r "\$RUNNER_TEMP/course/(\S+)"', commands)[1]
    assert zipfile.Path(repacked, lock).read_bytes() == requirements.BASE_LOCK.read_bytes()
    with zipfile.ZipFile(repacked) as copy, zipfile.ZipFile(*dist.glob("*.whl")) as original:
        assert sorted(copy.namelist()) == sorted(original.namelist())
        different = [name for name in copy.namelist() if copy.read(name) != original.read(name)]
    assert [name for name in different if not name.endswith("/RECORD")] == []


def test_a_read_only_environment_gets_its_clients_in_the_users_cache(from_wheel, tmp_path):
    # Permissions do not stop root, so the test makes site-packages look read-only instead.
    program = """
import os, subprocess, sys
access = os.access
os.access = lambda path, mode: access(path, mode) and not str(path).endswith("site-packages")
from labsupport import environment
environment.add("zookeeper")
import kazoo
subprocess.run([sys.executable, "-c", "import kazoo"], check=True)
print(kazoo.__file__, environment.has("zookeeper"))
"""
    before = from_wheel.files()
    printed = from_wheel.run("python", "-c", program, cwd=tmp_path, XDG_CACHE_HOME=str(tmp_path))
    assert printed.startswith(f"{tmp_path}/labsupport/packages/") and printed.endswith(" True\n")
    assert from_wheel.files() == before


# ------------------------------------------------------------------------------------------------ fresh environments


@pytest.fixture
def fresh(tmp_path):
    """Yield a new virtual environment that has only the pip that comes with Python."""
    subprocess.run([sys.executable, "-m", "venv", tmp_path / "fresh"], check=True)
    yield Installation(tmp_path / "fresh")
    shutil.rmtree(tmp_path / "fresh")


def pip_install(installation: Installation, *arguments, cwd: Path) -> None:
    installation.run("pip", "install", "--no-compile", *arguments, cwd=cwd, PATH=os.environ["PATH"])


def versions_in(installation: Installation) -> dict[str, Version]:
    found = (path.stem.split("-") for path in installation.site_packages.glob("*.dist-info"))
    return {requirements.name_of(name): Version(version) for name, version in found}


def assert_lessons_pass(installation: Installation, folder: Path, *numbers: str) -> None:
    """Run solved lessons in a working folder, and verify that every exercise passes and the environment is sound."""
    lessons = [catalogue.lesson(number) for number in numbers]
    for lesson in lessons:
        notebook = shutil.copy(ROOT / "solutions" / f"{lesson.notebook}.ipynb", folder / "lessons")
        installation.run("python", "-c", RUN_NOTEBOOK, notebook, cwd=folder / "lessons", PATH=os.environ["PATH"])
    progress = json.loads(installation.run("python", "-m", "labsupport", "progress", "--json", cwd=folder))
    assert progress["done"] == sum(len(lesson.exercises) for lesson in lessons), progress
    program = "from labsupport.environment import diagnosis; print(diagnosis.package_problems())"
    assert installation.run("python", "-c", program, cwd=folder) == "[]\n"


@pytest.mark.long
def test_fresh_environment_from_requirements_txt(fresh, repository, tmp_path):
    clone = tmp_path / "my clone"
    subprocess.run(["git", "clone", "-q", repository, clone], check=True)
    pip_install(fresh, "-r", "requirements.txt", cwd=clone)
    installed = versions_in(fresh)
    assert installed.keys().isdisjoint({"mypy", "playwright", "hypothesis"})
    assert_lessons_pass(fresh, clone, "00")
    fresh.run("pytest", "tests/test_locations.py", cwd=clone)
    assert not (clone / ".venv").exists()
    assert installed.items() <= versions_in(fresh).items()


@pytest.mark.long
def test_fresh_environment_keeps_its_older_packages_beside_the_wheel(fresh, dist, tmp_path):
    older = {"jupyterlab": Version("4.5.0"), "rich": Version("14.2.0"), "click": Version("8.3.1")}
    pip_install(fresh, *(f"{name}=={version}" for name, version in older.items()), cwd=tmp_path)
    pip_install(fresh, *dist.glob("*.whl"), cwd=tmp_path)
    fresh.run("labsupport", "init", "work", cwd=tmp_path)
    assert_lessons_pass(fresh, tmp_path / "work", "00")
    # pip has chosen the newest pika, which warns before it rejects the empty list of brokers.
    connect = "import pika; pika.BlockingConnection([])"
    cell = f"import ipykernel, labsupport, subprocess; subprocess.run(['python', '-c', {connect!r}]); {connect}"
    printed = fresh.run("python", "-c", cell, cwd=tmp_path, status=1)
    assert printed.count("ValueError:") == 2 and "DeprecationWarning" not in printed
    # Celery depends on click, of which the lock has a newer version.
    fresh.run("python", "-c", "from labsupport import environment; environment.add('celery')", cwd=tmp_path)

    pip_install(fresh, "protobuf==5.29.6", cwd=tmp_path)
    use_grpc = ["python", "-c", "import grpc_health.v1.health_pb2"]
    assert "VersionError" in fresh.run(*use_grpc, cwd=tmp_path, status=1)
    fresh.run("labsupport", "doctor", "--repair", cwd=tmp_path)
    fresh.run(*use_grpc, cwd=tmp_path)
    assert older.items() <= versions_in(fresh).items()


@pytest.mark.long
def test_the_engineers_guide_runs_as_printed_and_exposes_a_dual_write(dist, tmp_path):
    guide = (ROOT / "docs" / "your-service.md").read_text("utf-8")
    install_commands, test_command = re.findall(r"```sh\n(.*?)```", guide, re.S)
    service, test, _, _, conftest = re.findall(r"```python\n(.*?)```", guide, re.S)
    project = tmp_path / "my shop"
    (project / "src").mkdir(parents=True)
    (project / "tests").mkdir()
    (project / "src/shop.py").write_text(service)
    (project / "tests/test_shop.py").write_text(test)

    uv("venv", "--python", sys.executable, ".venv", cwd=project)
    uv("pip", "install", "--python", ".venv", "flask", "gunicorn", "psycopg[binary]", "confluent-kafka", cwd=project)
    create_command, install_command = install_commands.splitlines()
    subprocess.run([sys.executable, *shlex.split(create_command)[1:]], cwd=project, check=True)
    course = Installation(project / ".venv-faults")

    def run(command, status=0):
        # Without XDG_RUNTIME_DIR, a killed gunicorn would leave its control socket in the home directory.
        variables = {"PATH": os.environ["PATH"], "PIP_COMPILE": "0", "XDG_RUNTIME_DIR": str(dist.parent)}
        words = shlex.split(command.removeprefix(".venv-faults/bin/"))
        return course.run(*words, cwd=project, status=status, **variables)

    run(install_command.replace("SOURCE", shlex.quote(str(*dist.glob("*.whl")))))
    installed = course.files()
    output = run(test_command, status=1)
    assert course.files() == installed
    for expected in (*re.findall(r"^E +(.+)", guide, re.M), "Booting worker", "log of postgresql", "log of kafka"):
        assert expected in output
    assert re.findall(r" s  (\w+)\(\) on", output) == ["blackhole", "kill", "reset", "heal", "restart"]

    [retry] = re.findall(r"`(.+)` after the restart", guide)
    (project / "tests/test_shop.py").write_text(test.replace("shop.restart()\n", f"shop.restart()\n    {retry}\n"))
    assert "1 passed" in run(test_command)

    (project / "tests/conftest.py").write_text(conftest)
    use = "(database_url):\n    psycopg.connect(database_url, autocommit=True).execute('CREATE TABLE t ()')\n"
    (project / "tests/test_shared.py").write_text(f"import psycopg\ndef test_one{use}def test_two{use}")
    assert "2 passed" in run("pytest tests/test_shared.py")


@pytest.mark.long
def test_fresh_environment_from_a_git_url(fresh, repository, tmp_path):
    pip_install(fresh, f"git+{repository.as_uri()}", cwd=tmp_path)
    fresh.run("labsupport", "init", "work", cwd=tmp_path)
    assert_lessons_pass(fresh, tmp_path / "work", "00")


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_the_lower_bounds_run_jupyterlab_and_a_lesson_of_each_client(fresh, dist, tmp_path):
    lowest = {
        wanted.name: Version(bound.version)
        for wanted in map(Requirement, requirements.dependencies())
        for bound in wanted.specifier
        if bound.operator == ">="
    }
    exact = [f"{name}=={version}" for name, version in lowest.items()]
    uv("pip", "install", "--python", fresh.path, *dist.glob("*.whl"), *exact, cwd=tmp_path)
    with jupyterlab(fresh, tmp_path) as printed:
        assert "JupyterLab is ready" in printed
    assert_lessons_pass(fresh, tmp_path / "distributed-systems", "00", "02", "04", "12")
    assert lowest.items() <= versions_in(fresh).items()
