"""Fixtures for a stand-in course: the real installer code, a tiny lock, and an in-process package index."""

from __future__ import annotations

import contextlib
import hashlib
import http.server
import os
import re
import shutil
import signal
import stat
import subprocess
import sys
import threading
import zipfile
from collections.abc import Iterator
from importlib import metadata
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
PARTS = (
    "__init__.py",
    "__main__.py",
    "build.py",
    "cli",
    "environment",
    "errors.py",
    "files.py",
    "formats.py",
    "locations.py",
    "processes",
)

# The stand-in course has two commands: `progress` prints the Python prefix, and `fetch` installs the only extra.
COMMANDS = {
    "notebook/progress.py": """
import json, sys, tiny

def main(arguments):
    print(json.dumps([sys.prefix, tiny.VERSION]))
    return 0
""",
    "cli/fetch.py": "from labsupport.services.commands.prefetch import main\n",
    "services/commands/prefetch.py": """
from labsupport import environment

def main(arguments):
    environment.add("more")
    return 0
""",
}

# A shell script's background job ignores SIGINT, and the commands that these tests start would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)


def wheel(folder: Path, name: str, version: float, needs: str = "", tag: str = "py3-none-any") -> None:
    """Write a wheel with a two-line module and a console script that runs it."""
    info = f"{name}-{version}.dist-info"
    files = {
        f"{name}.py": f"VERSION = {version}\ndef main(): print(VERSION)\n",
        f"{info}/METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n",
        f"{info}/WHEEL": f"Wheel-Version: 1.0\nGenerator: by hand\nRoot-Is-Purelib: true\nTag: {tag}\n",
        f"{info}/entry_points.txt": f"[console_scripts]\n{name} = {name}:main\n",
    }
    if needs:
        files[f"{info}/METADATA"] += f"Requires-Dist: {needs}\n"
    _pack(folder / f"{name}-{version}-{tag}.whl", {name: text.encode() for name, text in files.items()}, info)


def wheel_of_uv(folder: Path) -> None:
    """Repack the installed uv as a wheel."""
    uv = metadata.distribution("uv")
    info = f"uv-{uv.version}.dist-info"
    files = {}
    for file in uv.files or ():
        if file.parts[-2] == "bin":
            files[f"uv-{uv.version}.data/scripts/{file.name}"] = file.read_binary()
        elif "__pycache__" not in file.parts and file.name not in ("RECORD", "INSTALLER", "REQUESTED"):
            files[str(file)] = file.read_binary()
    (tag, *_) = re.findall("^Tag: (.+)$", files[f"{info}/WHEEL"].decode(), re.M)
    _pack(folder / f"uv-{uv.version}-{tag}.whl", files, info)


def _pack(path: Path, files: dict[str, bytes], info: str) -> None:
    with zipfile.ZipFile(path, "w") as archive:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (stat.S_IFREG | 0o755) << 16  # Otherwise pip would install non-executable programs.
            archive.writestr(entry, data)
        archive.writestr(f"{info}/RECORD", "".join(f"{name},,\n" for name in [*files, f"{info}/RECORD"]))


class Index(http.server.ThreadingHTTPServer):
    """A package index on the loopback interface. `hold` stalls a package's download until `may_end` is set."""

    daemon_threads = True

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.downloads: list[str] = []
        self.held = "nothing"
        self.asked = threading.Event()  # This is set when a held download has started.
        self.may_end = threading.Event()
        self.may_end.set()
        super().__init__(("127.0.0.1", 0), _Handler)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_port}/simple/"

    def hold(self, package: str) -> None:
        self.held = package
        self.may_end.clear()


class _Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        index: Index = self.server
        name = self.path.strip("/").split("/")[-1]
        if self.path.startswith("/simple/"):
            found = [path.name for path in index.folder.glob(f"{name}-*.whl")]
            links = (f'<a href="/files/{each}" data-core-metadata="true">{each}</a>' for each in found)
            return self._answer("".join(links).encode(), "text/html")
        if name.endswith(".metadata"):
            with zipfile.ZipFile(index.folder / name.removesuffix(".metadata")) as archive:
                (entry,) = [each for each in archive.namelist() if each.endswith(".dist-info/METADATA")]
                return self._answer(archive.read(entry), "application/octet-stream")
        index.downloads.append(name)
        if name.startswith(index.held):
            index.asked.set()
            index.may_end.wait()
        return self._answer((index.folder / name).read_bytes(), "application/octet-stream")

    def _answer(self, body: bytes, kind: str) -> None:
        try:
            self.send_response(200)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)
        except OSError:  # The installer was killed.
            self.close_connection = True

    def log_message(self, *_words) -> None:
        pass


class Course:
    """A directory with the course's commands and two packages: `tiny` and the extra `more`."""

    def __init__(self, root: Path, index: Index) -> None:
        self.root, self.index = root, index
        self.venv = root / ".venv"
        self.lock = root / "labsupport" / "environment" / "base.txt"
        for part in PARTS:
            source, target = ROOT / "labsupport" / part, root / "labsupport" / part
            target.parent.mkdir(parents=True, exist_ok=True)
            if source.is_dir():
                # Another process may be writing bytecode, under a temporary name that vanishes during the copy.
                shutil.copytree(source, target, ignore=shutil.ignore_patterns("*.pyc.*", "everything.txt"))
            else:
                shutil.copy(source, target)
        for name, text in COMMANDS.items():
            (root / "labsupport" / name).parent.mkdir(parents=True, exist_ok=True)
            (root / "labsupport" / name).write_text(text, "utf-8")
        self.declare('[project.optional-dependencies]\nmore = ["more>=1"]\n')
        (root / "labsupport" / "environment" / "everything.txt").write_text("tiny==1\nmore==1\n", "utf-8")
        self.require("tiny==1", f"uv=={metadata.version('uv')}")
        (root / "home").mkdir()
        (root / "temporary").mkdir()

    def declare(self, text: str) -> None:
        """Write a pyproject.toml with the real course's versions of Python, followed by `text`."""
        [pythons] = re.findall(r"^requires-python.*\n", (ROOT / "pyproject.toml").read_text("utf-8"), re.M)
        (self.root / "pyproject.toml").write_text("[project]\n" + pythons + text, "utf-8")

    def require(self, *lines: str) -> None:
        self.lock.write_text("".join(f"{line}\n" for line in lines), "utf-8")

    def lock_uv(self, wheels: Path) -> None:
        """Give uv its hash in the lock, without which the course does not download it itself."""
        [file] = wheels.glob("uv-*.whl")
        digest = hashlib.sha256(file.read_bytes()).hexdigest()
        self.require("tiny==1", f"uv=={metadata.version('uv')} \\\n    --hash=sha256:{digest}")

    @property
    def packages(self) -> Path:
        """The site-packages directory of the course's virtual environment."""
        (found,) = self.venv.glob("lib/python*/site-packages")
        return found

    @property
    def variables(self) -> dict[str, str]:
        """Environment variables that hide this machine's apt-get and pip settings, and select the test's index."""
        return {
            "PATH": str(self.root / "home"),
            "HOME": str(self.root / "home"),
            "TMPDIR": str(self.root / "temporary"),
            "PIP_CONFIG_FILE": os.devnull,
            "PIP_INDEX_URL": self.index.url,
            "PIP_NO_CACHE_DIR": "1",
            "PYTHONDONTWRITEBYTECODE": "1",
        }

    def start(self, *words: str, python: str | Path = sys.executable, **variables: str) -> subprocess.Popen[str]:
        return subprocess.Popen(
            [python, self.root / "labsupport", *words],
            env=self.variables | variables,
            cwd=self.root / "home",
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def run(self, *words: str, **more: str) -> subprocess.CompletedProcess[str]:
        process = self.start(*words, **more)
        printed, said = process.communicate(timeout=240)
        return subprocess.CompletedProcess(words, process.returncode, printed, said)


@pytest.fixture(scope="session")
def wheels(tmp_path_factory):
    folder = tmp_path_factory.mktemp("index")
    wheel_of_uv(folder)
    wheel(folder, "tiny", 1)
    wheel(folder, "tiny", 2)
    wheel(folder, "more", 1)
    wheel(folder, "more", 2)
    wheel(folder, "tiny", 1.1)
    wheel(folder, "tiny", 1.5)
    wheel(folder, "demanding", 1, needs="tiny>=1.5")
    return folder


@contextlib.contextmanager
def serving(folder: Path) -> Iterator[Index]:
    server = Index(folder)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield server
    finally:
        server.may_end.set()
        server.shutdown()
        server.server_close()


@pytest.fixture
def index(wheels):
    with serving(wheels) as server:
        yield server


@pytest.fixture
def course(tmp_path, index):
    """Return a fresh stand-in course in which no command has run."""
    return Course(tmp_path / "the course", index)


@pytest.fixture(scope="session")
def environment_of_before(tmp_path_factory, wheels):
    """Yield a stand-in course in which the first command has run, and that command's result."""
    with serving(wheels) as index:
        first = Course(tmp_path_factory.mktemp("first") / "the course", index)
        yield first, first.run("progress")


@pytest.fixture
def begun(course, environment_of_before):
    """Return a stand-in course whose virtual environment is already installed."""
    shutil.copytree(environment_of_before[0].venv, course.venv, symlinks=True)
    return course
