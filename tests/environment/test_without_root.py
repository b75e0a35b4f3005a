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
import socket
import subprocess
import sys
import tarfile
import threading
import types
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest

from labsupport.environment import ROOT, conda_forge, debian, downloads, optional_download, program_cache, programs
from labsupport.environment.installing import StatusLine
from labsupport.processes import private_network
from labsupport.services import RabbitMQ, erlang, rabbitmq_management
from labsupport.services.commands import prefetch
from labsupport.services.install import pins, tools
from labsupport.services.install.pins import Defect, Origin, Pin, ProgramMissing
from labsupport.services.lifecycle import records
from tests.support.servers import serving
from tests.support.waiting import until

DEMO = Pin(
    title="Demo",
    version="2.0.0",
    minimum="1.0",
    recommended="2.0",
    commands=("demo-server",),
    apt="demo-server",
    cached_from=(Origin.CONDA_FORGE,),
)
TWO_SOURCES = dataclasses.replace(DEMO, cached_from=(Origin.CONDA_FORGE, Origin.DISTRIBUTION))
PACKAGE = f"{conda_forge.subdirectory()}/demo-2.0.0-0.tar.bz2"

needs_apt = pytest.mark.skipif(not shutil.which("apt-get"), reason="this machine does not use apt-get")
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
    assert (DEMO.find().version, mirror.requests) == ("1.5.0", ["demo"] * 2)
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


def publish_for_apt(folder, monkeypatch, dependencies, installed=()):
    """Pack each package's directory in `folder`, and make them the only packages that apt-get knows."""
    index, status = [], []
    for name, depends in dependencies.items():
        control = f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n"
        control += depends and f"Depends: {depends}\n"
        write_program(folder / name / "DEBIAN/control", control)
        (folder / name / "DEBIAN").chmod(0o755)
        subprocess.run(["dpkg-deb", "--build", name], cwd=folder, check=True, capture_output=True)
        content = (folder / f"{name}.deb").read_bytes()
        digest = hashlib.sha256(content).hexdigest()
        index.append(f"{control}Filename: ./{name}.deb\nSize: {len(content)}\nSHA256: {digest}\n")
        if name in installed:
            status.append(f"{control}Status: install ok installed\n")
    (folder / "Packages").write_text("\n".join(index))
    for directory in ("etc/apt.conf.d", "state/lists/partial"):
        (folder / directory).mkdir(parents=True)
    (folder / "state/status").write_text("\n".join(status))
    (folder / "etc/sources.list").write_text(f"deb [trusted=yes] copy:{folder} ./\n")
    settings = {"Dir::Etc": "etc", "Dir::State": "state", "Dir::State::status": "state/status", "Dir::Cache": "cache"}
    (folder / "apt.conf").write_text("".join(f'{key} "{folder / path}";\n' for key, path in settings.items()))
    monkeypatch.setenv("APT_CONFIG", str(folder / "apt.conf"))


@needs_apt
def test_a_debian_package_is_unpacked_with_its_missing_dependency_although_the_lists_are_empty(tmp_path, monkeypatch):
    write_program(tmp_path / "demo-server/usr/sbin/demo-server", '#!/bin/sh\ncat "${LD_LIBRARY_PATH%%:*}/libdemo"\n')
    write_program(tmp_path / "libdemo/usr/lib/any-linux-gnu/libdemo", "2.1.0")
    publish_for_apt(tmp_path, monkeypatch, {"demo-server": "libdemo", "libdemo": ""})
    pin = dataclasses.replace(DEMO, cached_from=(Origin.DISTRIBUTION,))
    pin.install_program()
    assert pin.find()[1:] == ("2.1.0", "the package demo-server")
    assert os.listdir(tmp_path / "state/lists") == ["partial"]


@needs_apt
def test_a_list_that_cannot_be_fetched_is_the_reason_for_a_missing_package_but_no_obstacle(tmp_path, monkeypatch):
    write_program(tmp_path / "demo-server/usr/sbin/demo-server", script("2.1.0"))
    publish_for_apt(tmp_path, monkeypatch, {"demo-server": ""})
    sources = tmp_path / "etc/sources.list"
    working = sources.read_text()
    (tmp_path / "etc/apt.conf.d/retries").write_text('Acquire::Retries "0";')

    def download(package, attempt):
        with StatusLine("Demo") as line:
            return debian._download([package], tmp_path / attempt, line)

    with pytest.raises(program_cache.InstallError, match="Unable to locate package other"):
        download("other", "online")
    with socket.socket() as refusing:  # apt-get only warns about this, as about a name that it cannot resolve.
        refusing.bind(("127.0.0.1", 0))
        unreachable = f"deb [trusted=yes] http://127.0.0.1:{refusing.getsockname()[1]} ./\n"
        sources.write_text(unreachable)
        with pytest.raises(program_cache.InstallError, match=r"Failed to fetch.*Could not connect"):
            download("demo-server", "offline")
        sources.write_text(unreachable + working)
        assert len(download("demo-server", "partly")) == 1
        with pytest.raises(program_cache.InstallError, match=r"Failed to fetch.*Unable to locate package other"):
            download("other", "unrelated")


@needs_apt
def test_rabbitmq_is_unpacked_with_a_whole_erlang_although_the_machine_has_a_part(tmp_path, monkeypatch):
    for file in (
        "rabbitmq-server/usr/lib/rabbitmq/bin/rabbitmq-server",
        "rabbitmq-server/usr/lib/rabbitmq/plugins/rabbit-3.10.8/ebin/rabbit.app",
        "erlang-base/usr/lib/erlang/bin/erl",
        "erlang-base/usr/lib/erlang/erts-13/bin/erlexec",
        "erlang-mnesia/usr/lib/erlang/lib/mnesia/ebin/mnesia.app",
    ):
        write_program(tmp_path / file, "some content")
    packages = {"rabbitmq-server": "erlang-base, erlang-mnesia", "erlang-base": "", "erlang-mnesia": "erlang-base"}
    publish_for_apt(tmp_path, monkeypatch, packages, installed=["erlang-base"])
    monkeypatch.setattr(programs, "all_on_path", lambda names: [])
    pin = dataclasses.replace(RabbitMQ.pin, cached_from=(Origin.DISTRIBUTION,))
    pin.install_program()
    [source] = pin.sources()
    unpacked = source.prefix / "root/usr/lib/erlang"
    assert erlang.find("", pin.find().path) == str(unpacked / "erts-13/bin")
    assert source.is_intact(source.prefix)
    os.truncate(unpacked / "lib/mnesia/ebin/mnesia.app", 3)
    assert not source.is_intact(source.prefix)


@needs_apt
def test_without_conda_forge_a_cluster_runs_from_debians_rabbitmq_with_its_tools_and_plugins(monkeypatch, capsys):
    monkeypatch.setattr(conda_forge, "source", lambda program: None)
    monkeypatch.setattr(programs, "all_on_path", lambda names: [])
    with RabbitMQ(nodes=3).start(external=False) as cluster:
        assert cluster.program.source == "the package rabbitmq-server"
        cluster.cli("rabbitmqctl cluster_status")
        assert "Node: rabbit-2@localhost" in capsys.readouterr().out
        cluster.offer_to_tools()
        [record] = [each for each in records.read("rabbitmq") if each.details["erlang"] == cluster._erlang]
        _, port = rabbitmq_management.page_of(record)
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/") as page:
            assert b"RabbitMQ Management" in page.read()


@pytest.fixture
def distribution(mirror, monkeypatch):
    """Stand in for the distribution's package, and return a record of its builds. An empty version makes them fail."""
    state = types.SimpleNamespace(version="1.5.0", builds=0)

    def build(prefix, scratch, line):
        state.builds += 1
        if not state.version:
            raise program_cache.InstallError("apt-get failed")
        write_program(prefix / "bin/demo-server", script(state.version))

    source = program_cache.Source("the package", "demo-debian", build, is_locked=False)
    monkeypatch.setattr(debian, "source", lambda *_: source)
    monkeypatch.setattr(pins, "_candidate_of", lambda package: state.version)
    return state


@needs_conda_forge
@pytest.mark.parametrize("fault", ["error", "silence"])
def test_the_second_source_is_used_at_once_and_only_fetch_tries_the_first_again(
    fault, mirror, distribution, monkeypatch, capsys
):
    may_respond = threading.Event()
    mirror.is_broken = True
    if fault == "silence":
        mirror.on_request = may_respond.wait
    with monkeypatch.context() as patches:
        patches.setattr(optional_download, "MAX_SILENCE_S", 0.3)
        try:
            TWO_SOURCES.install_program()
        finally:
            may_respond.set()
    until(lambda: mirror.requests, "the first request")
    assert "LAB_CONDA_FORGE_URL" in capsys.readouterr().err
    mirror.is_broken = False
    TWO_SOURCES.install_program()
    assert (TWO_SOURCES.find().version, TWO_SOURCES.needs_download()) == ("1.5.0", False) and len(mirror.requests) <= 2
    assert "Demo" not in capsys.readouterr().err
    kind = types.SimpleNamespace(pin=dataclasses.replace(TWO_SOURCES, lessons=("tour",)), fetch=lambda: None)
    monkeypatch.setattr(prefetch.services, "kinds", lambda: [kind])
    assert prefetch.bring("tour", retry=True) == []
    assert (TWO_SOURCES.find().version, distribution.builds) == ("2.0.0", 1)


@needs_conda_forge
def test_one_error_does_not_cost_the_better_version(mirror, distribution):
    mirror.on_request = lambda: setattr(mirror, "is_broken", len(mirror.requests) == 1)
    TWO_SOURCES.install_program()
    assert (TWO_SOURCES.find().version, distribution.builds) == ("2.0.0", 0)


@needs_conda_forge
def test_the_first_source_gets_its_retries_if_the_second_fails_too(mirror, distribution):
    distribution.version = ""
    mirror.is_broken = True
    with pytest.raises(ProgramMissing, match=r"503.*apt-get failed") as caught:
        TWO_SOURCES.install_program()
    assert len(mirror.requests) == 2 + downloads.ATTEMPTS and "LAB_CONDA_FORGE_URL" in caught.value.do
    distribution.version = "1.5.0"
    mirror.is_broken = False
    TWO_SOURCES.install_program()
    assert TWO_SOURCES.find().source == "conda-forge", "a start without a network must not demote the better source"


@needs_conda_forge
def test_a_package_that_cannot_help_is_not_downloaded(mirror, distribution, tmp_path):
    mirror.is_broken = True
    distribution.version = "0.9"
    with pytest.raises(ProgramMissing):
        TWO_SOURCES.install_program()
    distribution.version = "1.5.0"
    write_program(tmp_path / "bin/demo-server", script("1.5.0"))
    TWO_SOURCES.install_program()
    assert (TWO_SOURCES.find().source, distribution.builds) == ("PATH", 0)


@needs_conda_forge
def test_apt_is_asked_only_when_its_package_is_about_to_be_downloaded(mirror, distribution, monkeypatch):
    monkeypatch.setattr(pins, "_candidate_of", lambda package: pytest.fail("apt-cache is slow"))
    refused_wheel = pins.FoundProgram("demo-server", "0.9", "wheel demo")
    with monkeypatch.context() as patches:
        patches.setattr(pins, "_from_wheel", lambda pin: refused_wheel)
        for source in TWO_SOURCES.sources():
            source.record_failure("no network")
        TWO_SOURCES.install_program()
        assert not TWO_SOURCES.needs_download()
    TWO_SOURCES.install_program()
    assert TWO_SOURCES.find().source == "conda-forge"


@needs_conda_forge
def test_a_kernel_in_a_private_network_tries_no_source_and_advises_fetch(mirror, distribution, monkeypatch):
    monkeypatch.setenv(private_network.MARKER, "1")
    with pytest.raises(ProgramMissing, match="fetch` in a terminal"):
        TWO_SOURCES.install_program()
    assert (mirror.requests, distribution.builds) == ([], 0)


@needs_conda_forge
def test_a_tool_follows_the_same_rule_and_its_error_names_the_mirror(mirror, distribution):
    tool = tools.Tool("Demo", commands=("demo-server",), apt="demo-server", conda="demo")
    mirror.is_broken = True
    distribution.version = ""
    with pytest.raises(ProgramMissing, match="LAB_CONDA_FORGE_URL"):
        tools.find(tool)
    mirror.requests.clear()
    distribution.version = "1.5.0"
    assert "demo-debian" in tools.find(tool) and len(mirror.requests) <= 2


@needs_apt
@needs_conda_forge
def test_a_silent_mirror_of_debian_is_given_up_without_updating_its_lists(mirror, tmp_path, monkeypatch):
    requests = []
    is_silent, has_ended = threading.Event(), threading.Event()

    class Handler(http.server.SimpleHTTPRequestHandler):
        def do_GET(self):
            if is_silent.is_set():
                requests.append(self.path.rpartition("/")[2])
                has_ended.wait()
            else:
                super().do_GET()

    monkeypatch.setenv("PATH", f"{os.environ['PATH']}:/usr/bin:/bin")
    monkeypatch.setattr(optional_download, "MAX_SILENCE_S", 1)
    publish_for_apt(tmp_path, monkeypatch, {"demo-server": ""})
    pin = dataclasses.replace(DEMO, minimum="1", cached_from=(Origin.DISTRIBUTION, Origin.CONDA_FORGE))
    with serving(functools.partial(Handler, directory=tmp_path)) as port:
        (tmp_path / "etc/sources.list").write_text(f"deb [trusted=yes] http://127.0.0.1:{port} ./\n")
        subprocess.run(["apt-get", "update"], check=True, capture_output=True)
        is_silent.set()
        try:
            pin.install_program()
        finally:
            has_ended.set()
    assert pin.find().source == "conda-forge"
    assert set(requests) == {"demo-server.deb"} and len(requests) <= 2  # apt-get reconnects once.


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
