"""JupyterLab opens the first lesson, requires its token, and leaves no kernel running when it stops."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import logging
import os
import shutil
import signal
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import psutil
import pytest
import tornado.httpserver
import tornado.netutil
import tornado.web
from jupyter_core import paths

from labsupport.environment import jupyter_settings, lab, launch_link
from labsupport.errors import SetupError
from labsupport.services.network import ports
from tests.support import other_user
from tests.support.waiting import until

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture
def free_port():
    [port] = ports.draw(1)
    yield port
    ports.give_back([port])


@pytest.fixture
def started(tmp_path, free_port):
    with running_lab(tmp_path, free_port) as process_and_address:
        yield process_and_address


@contextlib.contextmanager
def running_lab(tmp_path, free_port, **more):
    """Run the real `lab` command, and yield its process and the URL of its first page."""
    variables = {
        **{name: value for name, value in os.environ.items() if not name.startswith("JUPYTER")},
        "HOME": str(tmp_path),
        "LAB_PROGRESS_FILE": str(tmp_path / "progress.jsonl"),
        "PATH": os.path.dirname(sys.executable),  # This PATH keeps the system's installers out of reach.
        **more,
    }
    command = [sys.executable, "-m", "labsupport", "lab", "--port", str(free_port)]
    command += [] if "BROWSER" in more else ["--no-browser"]
    with subprocess.Popen(command, cwd=ROOT, env=variables, stdout=subprocess.PIPE, text=True) as process:
        try:
            ready = process.stdout.readline()
            assert ready.startswith("JupyterLab is ready: http")
            yield process, ready.split()[-1]
        finally:
            process.kill()


def ask(address: str, path: str, body: bytes | None = None):
    base, _, token = address.partition("/lab")
    request = urllib.request.Request(f"{base}{path}", body, {"Authorization": f"token {token.partition('=')[2]}"})
    with urllib.request.urlopen(request, timeout=60) as response:
        return response.read().decode()


def test_lab_serves_the_lessons_only_with_the_token_and_stops_cleanly_on_sigint(started):
    process, address = started
    assert "/lab/tree/tour/1_why_distributed_systems.ipynb?token=" in address

    assert json.loads(ask(address, "/api/status"))["kernels"] == 0
    assert lab.FIRST_LESSON in {entry["name"] for entry in json.loads(ask(address, "/api/contents"))["content"]}
    assert '"news": {"disabled": true}' in ask(address, "/lab")
    with pytest.raises(urllib.error.HTTPError, match="403"):
        ask("=".join([address.partition("=")[0], "guessed"]), "/api/status")

    assert "Your progress: 0 of" in ask(address, "/course-map")
    assert "Your progress" not in ask(f"{address}wrong", "/course-map")  # This is the login page.

    ask(address, "/api/kernels", b"{}")
    children = psutil.Process(process.pid).children(recursive=True)
    assert {child.environ()["PYTHONHASHSEED"] for child in children} == {"0"}
    process.send_signal(signal.SIGINT)
    printed, _ = process.communicate(timeout=60)

    assert process.returncode == 0
    assert printed.splitlines()[-1] == "JupyterLab has stopped."
    assert psutil.wait_procs(children, timeout=60)[1] == []


def test_the_browser_gets_a_link_that_logs_in_once(tmp_path, free_port):
    received = tmp_path / "received"
    browser = tmp_path / "browser"
    browser.write_text(f'#!/bin/sh\necho "$@" > {received}\n')
    browser.chmod(0o755)
    with running_lab(tmp_path, free_port, BROWSER=str(browser)) as (_, address):
        until(lambda: received.exists() and received.read_text().endswith("\n"))
        link = received.read_text().strip()
        page, _, token = address.partition("?token=")
        assert token not in link
        learner, other = (urllib.request.build_opener(urllib.request.HTTPCookieProcessor()) for _ in range(2))

        def arrives_at(client, url):
            with client.open(url, timeout=60) as response:
                return response.url

        assert "/login" in arrives_at(other, f"{link}0")
        if other_user.CAN_SWITCH_USER and sys.platform == "linux":
            request = f"GET {urllib.parse.urlsplit(link).path} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode()
            for over_ipv6 in {False, os.path.exists("/proc/net/tcp6")}:
                refusal = other_user.send(free_port, request, over_ipv6)
                assert refusal.startswith("HTTP/1.1 302") and token not in refusal
        assert arrives_at(learner, link) == address
        assert "/login" in arrives_at(other, link)
        assert arrives_at(learner, link) == page
        assert arrives_at(other, address) == address


def write_files(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))


def test_the_server_settings_of_an_earlier_course_do_no_harm_and_its_preferences_stay(tmp_path, free_port, capfd):
    conda_kernels = {"ServerApp": {"kernel_spec_manager_class": "nb_conda_kernels.CondaKernelSpecManager"}}
    theme = "@jupyterlab/apputils-extension"
    files = {
        ".jupyter/jupyter_config.json": conda_kernels,
        ".jupyter/jupyter_server_config.py": f"c.ServerApp.preferred_dir = '{tmp_path}'",
        ".jupyter/jupyter_server_config.json": {"IdentityProvider": {"hashed_password": "sha1:0:0"}},
        ".jupyter/jupyter_lab_config.py": f"c.FileContentsManager.root_dir = '{tmp_path}'\nc.LabApp.custom_css = True",
        ".jupyter/jupyter_notebook_config.py": "c.NotebookApp.token = ''",
        ".jupyter/jupyter_notebook_config.json": {"NotebookApp": {"nbserver_extensions": {"old_extension": True}}},
        ".jupyter/jupyter_server_config.d/old.json": {"ServerApp": {"jpserver_extensions": {"old_extension": True}}},
        ".jupyter/jupyter_server_terminals_config.py": "raise SystemExit(1)",
        f".jupyter/lab/user-settings/{theme}/themes.jupyterlab-settings": {"theme": "JupyterLab Dark"},
        "shared/jupyter_server_config.py": "c.ServerApp.certfile = '/missing.pem'",
        "shared/kernels/python3/kernel.json": {
            "argv": ["/missing/python"],
            "display_name": "Old",
            "language": "python",
        },
    }
    write_files(tmp_path, files)
    variables = {
        "JUPYTER_CONFIG_DIR": str(tmp_path / ".jupyter"),
        "JUPYTER_CONFIG_PATH": str(tmp_path / "shared"),
        "JUPYTER_PATH": str(tmp_path / "shared"),
        "JUPYTER_NO_CONFIG": "1",
        "JUPYTER_TOKEN_FILE": str(tmp_path / "missing"),
        "JUPYTER_DEFAULT_PROVISIONER_NAME": "missing",
        "JUPYTERLAB_DIR": str(tmp_path / "missing"),
    }
    with running_lab(tmp_path, free_port, **variables) as (_, address):
        assert len(address.partition("token=")[2]) > 30
        assert json.loads(ask(address, f"/api/contents/{lab.FIRST_LESSON}?content=0"))["type"] == "notebook"
        kernel = json.loads(ask(address, "/api/kernelspecs"))["kernelspecs"]["python3"]
        assert kernel["spec"]["display_name"] != "Old"
        assert ask(address, "/api/terminals") == "[]"  # The environment's own extensions are loaded.
        assert "custom.css" in ask(address, "/lab")
        assert json.loads(ask(address, f"/lab/api/settings/{theme}:themes"))["settings"] == {"theme": "JupyterLab Dark"}
    printed = capfd.readouterr().err
    assert "old_extension" not in printed
    assert printed.count("`lab` ignores") == 1 and "sha1" not in printed


def test_a_kernel_gateway_is_ignored_and_the_users_proxy_is_kept():
    variables = {"JUPYTER_GATEWAY_URL": "old", "JUPYTER_TOKEN": "mine", "HTTPS_PROXY": "mine"}
    jupyter_settings.drop_foreign_variables(variables)
    assert variables == {"JUPYTER_TOKEN": "mine", "HTTPS_PROXY": "mine"}


@pytest.mark.parametrize("damaged", ["", "[1]", "c.ServerApp.browser = (", "\0", '{"LabApp": {"custom_css": "x"}}'])
def test_preferences_are_read_without_running_a_file_and_despite_damaged_ones(damaged, tmp_path, monkeypatch):
    monkeypatch.setenv("JUPYTER_CONFIG_DIR", str(tmp_path))
    chosen = "raise SystemExit\nc.ServerApp.browser = 'firefox %s'\nc.ServerApp.port = 1"
    files = {"jupyter_server_config.py": chosen, "jupyter_lab_config.py": damaged, "jupyter_config.json": damaged}
    write_files(tmp_path, files)
    assert jupyter_settings.preferences() == ["--ServerApp.browser=firefox %s"]


def test_the_browser_of_the_classic_notebook_applies_unless_the_server_has_one(tmp_path, monkeypatch):
    monkeypatch.setenv("JUPYTER_CONFIG_DIR", str(tmp_path))
    write_files(tmp_path, {"jupyter_notebook_config.py": "c.NotebookApp.browser = 'old'"})
    assert jupyter_settings.preferences() == ["--ServerApp.browser=old"]
    write_files(tmp_path, {"jupyter_config.json": {"ServerApp": {"browser": "new"}}})
    assert jupyter_settings.preferences() == ["--ServerApp.browser=new"]


def test_a_missing_first_lesson_is_an_error_that_explains_how_to_restore_it(tmp_path, monkeypatch):
    monkeypatch.setattr(lab, "ROOT", tmp_path)
    with pytest.raises(SetupError, match=lab.FIRST_LESSON) as caught:
        lab.main(argparse.Namespace())
    # Restoring all of lessons/ would erase the learner's answers.
    assert f"`git checkout -- lessons/{lab.FIRST_LESSON}`" in caught.value.do


def test_shell_commands_in_a_lesson_are_those_of_the_courses_environment():
    variables = {"PATH": os.defpath}
    lab.prepare(variables)
    for command in ("python", "pip", "pytest"):
        assert shutil.which(command, path=variables["PATH"]) == os.path.join(sys.prefix, "bin", command)
    assert shutil.which("sh", path=variables["PATH"])


def test_the_course_comes_first_on_the_kernels_python_path():
    variables = {"PYTHONPATH": "/elsewhere"}
    lab.prepare(variables)
    assert variables["PYTHONPATH"] == f"{ROOT}{os.pathsep}/elsewhere"


@pytest.mark.parametrize(("user", "allowed"), [(0, "True"), (1000, "False")])
def test_allow_root_is_set_only_for_the_root_user(user, allowed, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: user)
    settings = dict(word.removeprefix("--").split("=", 1) for word in lab._settings(ROOT, None, False))
    assert settings["ServerApp.allow_root"] == allowed
    assert settings["ServerApp.ip"] == "127.0.0.1"
    assert "IdentityProvider.token" not in settings  # Jupyter generates a random token at each start.


@pytest.mark.parametrize("name", ["", lab.FIRST_LESSON], ids=["folder", "notebook"])
def test_unwritable_lessons_get_a_warning_that_names_lab_uid_only_in_the_container(name, tmp_path, monkeypatch):
    (tmp_path / lab.FIRST_LESSON).touch()
    monkeypatch.setattr(lab.locations, "IN_COMPOSE", False)
    assert "cannot be saved" not in str(lab._problems(tmp_path))
    monkeypatch.setattr(os, "access", lambda path, mode: path != tmp_path / name)  # Root can write to any file.
    warning = lab._problems(tmp_path)[-1]
    assert f"cannot be saved in {tmp_path / name}." in warning and "LAB_UID" not in warning
    monkeypatch.setattr(lab.locations, "IN_COMPOSE", True)
    assert "LAB_UID" in lab._problems(tmp_path)[-1]


@pytest.fixture
def configurations(tmp_path, monkeypatch):
    """Make `user/` and `course/` the only folders with Jupyter's configuration."""
    monkeypatch.setattr(paths, "jupyter_config_path", lambda: [str(tmp_path / "course"), str(tmp_path / "user")])
    monkeypatch.setattr(paths, "ENV_CONFIG_PATH", [str(tmp_path / "course")])
    return tmp_path


@pytest.mark.parametrize(
    ("name", "content", "kind"),
    [
        ("jupyter_server_config.json", {"IdentityProvider": {"hashed_password": "s3cret"}}, "password"),
        ("jupyter_notebook_config.py", "raise SystemExit\nc.NotebookApp.password = passwd('s3cret')", "password"),
        ("jupyter_lab_config.py", "if remote:\n    c.ServerApp.certfile = '/s3cret.pem'", "HTTPS"),
        ("jupyter_config.py", "c.ServerApp.certfile = 's3cret'\nc.ServerApp.password = 's3cret'", "HTTPS"),
    ],
)
def test_an_ignored_password_or_certificate_gets_one_line_until_the_course_has_it(name, content, kind, configurations):
    write_files(configurations / "user", {name: content})
    line = jupyter_settings.ignored_protection()
    assert f"the {kind} setting in {configurations / 'user' / name}" in line
    assert (
        line.endswith(f"{configurations / 'course' / 'jupyter_server_config.py'}.")
        and "\n" not in line
        and "s3cret" not in line
    )
    both = "c.IdentityProvider.hashed_password = 'x'\nc.ServerApp.certfile = 'x'"
    write_files(configurations / "course", {"jupyter_notebook_config.py": both})  # The server does not read this file.
    assert f"the {kind} setting" in jupyter_settings.ignored_protection()
    write_files(configurations / "course", {"jupyter_server_config.py": both})
    assert jupyter_settings.ignored_protection() == ""


@pytest.mark.parametrize(
    "content",
    [
        "c = get_config()\n# c.ServerApp.password = 'x'\n# c.ServerApp.certfile = ''",
        "c.ServerApp.password = ''\nc.ServerApp.ssl_options = {}\nc.GatewayClient.password = 'x'",
        '{"IdentityProvider": {"hashed_password": ""}}',
        "c.ServerApp.password = (",
        "\0",
        "[1]",
    ],
)
def test_a_configuration_without_protection_or_a_damaged_one_gets_no_line(content, configurations):
    write_files(configurations / "user", {"jupyter_server_config.py": content, "jupyter_server_config.json": content})
    (configurations / "user" / "jupyter_lab_config.py").mkdir()  # Not even root can read this as a file.
    assert jupyter_settings.ignored_protection() == ""


def test_widgets_use_a_subshell_although_newer_front_ends_turn_that_off(started):
    _, address = started
    plugin = json.loads(ask(address, "/lab/api/settings/@jupyterlab/apputils-extension:kernels-settings"))
    # The locked JupyterLab has this default anyway, so the file is examined too.
    overrides = json.loads((lab.CONFIGURATION / "labconfig" / "default_setting_overrides.json").read_text())
    assert plugin["schema"]["properties"]["commsOverSubshells"]["default"] == "perCommTarget"
    assert overrides[plugin["id"]] == {"commsOverSubshells": "perCommTarget"}


@pytest.mark.skipif(not other_user.CAN_SWITCH_USER or sys.platform != "linux", reason="it needs root on Linux")
@pytest.mark.parametrize("peer", ["root's relay", "outside the container"])
def test_the_link_logs_in_unless_another_user_is_known_to_follow_it(peer, monkeypatch, tmp_path):
    """The server believes that it is an ordinary user's. A connection from outside is in none of its tables."""
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    if peer == "outside the container":
        (tmp_path / "tcp").write_text("sl local_address rem_address\n")
        monkeypatch.setattr(launch_link, "SOCKET_TABLES", [tmp_path / "tcp", tmp_path / "absent"])

    async def follow():
        app = tornado.web.Application()
        link = launch_link.add(app, "/", "/lab", "/lab?token=secret", logging.getLogger("lab"))
        request = f"GET {link} HTTP/1.0\r\n\r\n".encode()
        [listener] = tornado.netutil.bind_sockets(0, "127.0.0.1")
        server = tornado.httpserver.HTTPServer(app)
        server.add_socket(listener)
        port = listener.getsockname()[1]
        try:
            if peer == "outside the container":
                return await asyncio.to_thread(other_user.send, port, request)
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            with contextlib.closing(writer):
                writer.write(request)
                return (await reader.read()).decode()
        finally:
            server.stop()

    assert "token=secret" in asyncio.run(follow())
