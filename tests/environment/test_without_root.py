"""Programs are installed into the user's cache by the real micromamba and apt-get, from small local repositories."""

from __future__ import annotations

import dataclasses
import functools
import hashlib
import http.server
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from labsupport.environment import ROOT, conda_forge, downloads, program_cache, programs
from labsupport.environment.installing import StatusLine
from labsupport.services.commands import prefetch
from labsupport.services.install import pins
from labsupport.services.install.pins import Defect, Origin, Pin, ProgramMissing
from tests.servers import serving

DEMO = Pin(
    title="Demo",
    version="2.0.0",
    minimum="1.0",
    recommended="2.0",
    commands=("demo-server",),
    apt="demo-server",
    cached_from=(Origin.CONDA_FORGE,),
)
PACKAGE = f"{conda_forge.subdirectory()}/demo-2.0.0-0.tar.bz2"

needs_conda_forge = pytest.mark.skipif(
    not conda_forge.source("micromamba"), reason="nothing is locked for this platform"
)


def script(version):
    return f"#!/bin/sh\necho demo {version}\n"


def write_program(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


def write_conda_package(path):
    index = {"name": "demo", "version": "2.0.0", "build": "0", "build_number": 0, "depends": []}
    files = {
        "bin/demo-server": script("2.0.0"),
        "info/files": "bin/demo-server\n",
        "info/index.json": json.dumps(index),
    }
    with tarfile.open(path, "w:bz2") as archive:
        for name, text in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(text)
            entry.mode = 0o700
            archive.addfile(entry, io.BytesIO(text.encode()))


@pytest.fixture(autouse=True)
def ordinary_user(tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_PROGRAMS_DIR", str(tmp_path / "my programs"))
    monkeypatch.setattr(programs, "as_root", lambda: None)
    pins._announce_fallback.cache_clear()


@pytest.fixture(scope="module")
def channel(tmp_path_factory):
    """Return a directory with the locked micromamba from conda-forge, and a package named demo."""
    scratch = tmp_path_factory.mktemp("conda")
    conda_forge._download_micromamba(scratch, StatusLine("micromamba"))
    write_conda_package(scratch / "channel" / PACKAGE)
    return scratch / "channel"


@dataclasses.dataclass
class Mirror:
    requests: list[str] = dataclasses.field(default_factory=list)
    is_broken: bool = False
    on_request: object = lambda: None


@pytest.fixture
def mirror(channel, tmp_path, monkeypatch):
    """Serve the channel, lock its demo package, and put micromamba on PATH."""
    state = Mirror()
    monkeypatch.setattr(downloads, "FIRST_BACKOFF_S", 0)

    class Handler(http.server.SimpleHTTPRequestHandler):
        def do_GET(self):
            state.requests.append(self.path.rpartition("/")[2].partition("-")[0])
            state.on_request()
            self.send_error(503) if state.is_broken else super().do_GET()

        def log_message(self, *_):
            pass

    lock = tmp_path / "lock.txt"
    digest = hashlib.sha256((channel / PACKAGE).read_bytes()).hexdigest()
    lock.write_text(f"{conda_forge.LOCK.read_text()}demo {PACKAGE} {digest}\n")
    monkeypatch.setattr(conda_forge, "LOCK", lock)
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{channel.parent}")
    with serving(functools.partial(Handler, directory=channel)) as port:
        monkeypatch.setenv("LAB_CONDA_FORGE_URL", f"http://127.0.0.1:{port}")
        yield state


def directories_in_cache():
    return [path.name for path in program_cache.directory().iterdir() if any(map(os.path.isfile, path.rglob("*")))]


@needs_conda_forge
def test_concurrent_first_uses_download_once_and_leave_a_program_that_all_users_can_run(mirror):
    assert DEMO.needs_download()
    with ThreadPoolExecutor() as threads:
        list(threads.map(lambda _: DEMO.install_program(), range(3)))
    found = DEMO.find()
    assert (found.version, found.source, mirror.requests) == ("2.0.0", "conda-forge", ["demo"])
    assert os.stat(found.path).st_mode & 0o777 == 0o755
    assert directories_in_cache() == [DEMO.sources()[0].name]
    assert not DEMO.needs_download()


@needs_conda_forge
def test_micromamba_is_downloaded_if_the_installer_on_path_does_not_work(mirror, tmp_path):
    write_program(tmp_path / "bin/micromamba", "#!/bin/sh\nexit 1\n")
    DEMO.install_program()
    assert mirror.requests == ["demo", "micromamba"]
    assert DEMO.find().version == "2.0.0"


@needs_conda_forge
def test_a_package_with_the_wrong_checksum_is_not_installed(mirror):
    conda_forge.LOCK.write_text(f"demo {PACKAGE} {'0' * 64}\n")
    with pytest.raises(ProgramMissing, match="does not have the expected checksum"):
        DEMO.install_program()
    assert directories_in_cache() == []


@needs_conda_forge
def test_an_installation_whose_process_was_killed_is_not_used_and_is_replaced(mirror):
    requested = threading.Event()
    killed = threading.Event()
    mirror.on_request = lambda: (requested.set(), killed.wait(120))
    code = f"""
import pathlib
from labsupport.environment import conda_forge, program_cache
conda_forge.LOCK = pathlib.Path({str(conda_forge.LOCK)!r})
program_cache.install(conda_forge.source("demo"), "Demo", verify=str)
"""
    with subprocess.Popen([sys.executable, "-c", code], cwd=ROOT) as process:
        assert requested.wait(120)
        process.kill()
    killed.set()
    write_program(DEMO.sources()[0].prefix / "bin/demo-server", "a partly written program")
    with pytest.raises(ProgramMissing):
        DEMO.find()
    DEMO.install_program()
    assert pins.version_told(DEMO.find().path) == "2.0.0"


@needs_conda_forge
def test_an_outdated_program_is_used_with_one_notice_until_a_download_succeeds(mirror, tmp_path, capsys):
    write_program(tmp_path / "bin/demo-server", script("1.5.0"))
    mirror.is_broken = True
    DEMO.install_program()
    DEMO.install_program()
    printed = capsys.readouterr().err
    assert printed.count("Using Demo 1.5.0 (PATH)") == 1 and "503" in printed and "labsupport fetch" in printed
    assert (DEMO.find().version, mirror.requests) == ("1.5.0", ["demo"] * downloads.ATTEMPTS)
    mirror.is_broken = False
    DEMO.install_program(retry=True)
    assert DEMO.find().version == "2.0.0"


@needs_conda_forge
def test_without_a_fallback_the_error_names_the_cause_and_the_next_start_tries_again(mirror):
    mirror.is_broken = True
    with pytest.raises(ProgramMissing) as caught:
        DEMO.install_program()
    assert "conda-forge: demo-2.0.0-0.tar.bz2 could not be downloaded" in caught.value.cause
    assert DEMO.install_line() in caught.value.do
    mirror.is_broken = False
    DEMO.install_program()
    assert DEMO.find().source == "conda-forge"


@needs_conda_forge
def test_a_download_with_a_known_defect_is_refused(mirror):
    pin = dataclasses.replace(DEMO, defects=(Defect("2.0.0", "2.0.3", problem="loses data"),))
    with pytest.raises(ProgramMissing, match=r"is version 2\.0\.0, which loses data"):
        pin.install_program()
    assert not pin.sources()[0].prefix.exists()
    DEMO.install_program()
    assert mirror.requests == ["demo"], "a failed installation keeps its downloads"


@needs_conda_forge
def test_fetch_replaces_a_damaged_program_and_keeps_an_intact_one(mirror, monkeypatch):
    monkeypatch.setattr(prefetch, "_pins", lambda: [DEMO])
    monkeypatch.setattr(prefetch.services, "kinds", list)
    monkeypatch.setattr(prefetch.native_tools, "find", lambda tool: tool.title)
    monkeypatch.setattr(prefetch.environment, "add", lambda *extras: None)
    assert prefetch.main(None) == prefetch.main(None) == 0
    assert mirror.requests == ["demo"]
    os.truncate(DEMO.find().path, 12)
    assert prefetch.main(None) == 0
    assert pins.version_told(DEMO.find().path) == "2.0.0"


def test_a_cache_that_cannot_be_created_is_reported(tmp_path, monkeypatch):
    monkeypatch.setattr(Pin, "sources", lambda pin: [program_cache.Source("a source", "demo", build=print)])
    (tmp_path / "my programs").touch()
    with pytest.raises(ProgramMissing, match="my programs"):
        DEMO.install_program()


@pytest.mark.skipif(not shutil.which("apt-get"), reason="this machine does not use apt-get")
def test_a_debian_package_is_unpacked_with_its_missing_dependency_although_the_lists_are_empty(tmp_path, monkeypatch):
    write_program(tmp_path / "demo-server/usr/sbin/demo-server", '#!/bin/sh\ncat "${LD_LIBRARY_PATH%%:*}/libdemo"\n')
    write_program(tmp_path / "libdemo/usr/lib/any-linux-gnu/libdemo", "2.1.0")
    index = []
    for name, depends in (("demo-server", "Depends: libdemo\n"), ("libdemo", "")):
        control = f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n{depends}"
        write_program(tmp_path / name / "DEBIAN/control", control)
        (tmp_path / name / "DEBIAN").chmod(0o755)
        subprocess.run(["dpkg-deb", "--build", name], cwd=tmp_path, check=True, capture_output=True)
        content = (tmp_path / f"{name}.deb").read_bytes()
        digest = hashlib.sha256(content).hexdigest()
        index.append(f"{control}Filename: ./{name}.deb\nSize: {len(content)}\nSHA256: {digest}\n")
    (tmp_path / "Packages").write_text("\n".join(index))
    for folder in ("etc/apt.conf.d", "state/lists/partial"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "state/status").touch()
    (tmp_path / "etc/sources.list").write_text(f"deb [trusted=yes] copy:{tmp_path} ./\n")
    settings = {"Dir::Etc": "etc", "Dir::State": "state", "Dir::State::status": "state/status"}
    (tmp_path / "apt.conf").write_text("".join(f'{key} "{tmp_path / path}";\n' for key, path in settings.items()))
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "apt.conf"))

    pin = dataclasses.replace(DEMO, cached_from=(Origin.DISTRIBUTION,))
    pin.install_program()
    assert pin.find()[1:] == ("2.1.0", "the package demo-server")
    assert os.listdir(tmp_path / "state/lists") == ["partial"]


@pytest.mark.parametrize("deaths", [1, 2])
def test_an_unpacker_that_is_killed_is_retried_once_and_then_reported(deaths, tmp_path, monkeypatch):
    """apt-get and dpkg-deb are stand-ins."""
    log = tmp_path / "attempts"
    apt_get = 'for word; do case $word in Dir::Cache::Archives=*) : > "${word#*=}/demo.deb";; esac; done'
    write_program(tmp_path / "bin/apt-get", f"#!/bin/sh\n{apt_get}\n")
    write_program(tmp_path / "tree/usr/bin/demo-server", script("2.0.0"))
    unpack = f'echo >> {log}; [ $(wc -l < {log}) -gt {deaths} ] || kill -KILL $$; cp -R {tmp_path}/tree/usr "$3"'
    write_program(tmp_path / "bin/dpkg-deb", f"#!/bin/sh\n{unpack}\n")
    monkeypatch.setenv("PATH", f"{tmp_path / 'bin'}:{os.environ['PATH']}")
    pin = dataclasses.replace(DEMO, cached_from=(Origin.DISTRIBUTION,))
    if deaths == 2:
        with pytest.raises(ProgramMissing, match="dpkg-deb was killed twice by signal SIGKILL") as raised:
            pin.install_program()
        assert "memory" in raised.value.do and "network" not in raised.value.do
    pin.install_program()
    assert pin.find().version == "2.0.0"
    assert log.read_text().count("\n") == deaths + 1


def test_an_installation_that_micromamba_left_unfinished_when_it_crashed_is_started_afresh(tmp_path):
    """The stand-in crashes once, and like micromamba refuses a prefix that holds other files."""
    write_program(tmp_path / "tree/bin/demo-server", script("2.0.0"))
    crashed = tmp_path / "crashed"
    steps = f'/bin/mkdir "$6" || exit; [ -e {crashed} ] || {{ : > {crashed}; kill -KILL $$; }}'
    write_program(tmp_path / "bin/crashing", f'#!/bin/sh\n{steps}\n/bin/cp -R {tmp_path}/tree/bin "$6"\n')
    with StatusLine("Demo") as line:
        conda_forge._create(str(tmp_path / "bin/crashing"), tmp_path / "prefix", tmp_path / "explicit.txt", line)
    assert (tmp_path / "prefix/bin/demo-server").exists()
