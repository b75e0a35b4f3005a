"""JupyterLab on the lessons: started in this process, stopped by Ctrl-C without a question, no kernel left behind."""

from __future__ import annotations

import argparse
import os
import signal
import sys
import sysconfig
import urllib.parse
from collections.abc import Callable, MutableMapping
from pathlib import Path
from typing import Any

from labsupport import locations
from labsupport.environment import (
    container,
    diagnosis,
    isolate,
    jupyter_settings,
    kernel_startup,
    launch_link,
    terminal,
)
from labsupport.environment.packages import ROOT
from labsupport.errors import SetupError
from labsupport.processes import private_network

FIRST_LESSON = "00_start_here.ipynb"
HOST = "127.0.0.1"
CONFIGURATION = Path(__file__).parent / "jupyter"
ONLY_THE_TOUR = (
    "JupyterLab was started in the tour's folder, so it cannot open the lessons, the figures or the course map. "
    "Start it in the course's folder instead."
)
SANITIZED_EXPORT = "labsupport.environment.sanitized_export.SanitizedExport"
DISABLED_EXTENSIONS = (
    "notebook_shim",  # It would load the server extensions that the user once enabled for the classic Notebook.
    "jupyter_labsupport",  # It would repeat what `main` does.
)


def main(
    arguments: argparse.Namespace,
    folder: Path | None = None,
    page: str = FIRST_LESSON,
    greeting: str = "",
    course_map: Callable[[str], str] | None = None,
    add_pages: Callable[[Any], None] | None = None,
) -> int:
    """Serve the lessons of a working folder, by default those of this checkout, until Ctrl-C.

    The browser opens `page`, a URL relative to the lessons, and `greeting` is printed below its address.
    `course_map` returns the HTML that the button of that name shows, given the path of the open notebook.
    `add_pages` is called with the server.
    """
    lessons = (folder or ROOT) / "lessons"
    if page == FIRST_LESSON and not (lessons / FIRST_LESSON).exists():
        raise SetupError(
            f"{lessons / FIRST_LESSON} is missing.",
            cause="it was moved or removed",
            do=f"restore this file with `git checkout -- lessons/{FIRST_LESSON}`, or from the course's zip file",
        )
    is_isolated = getattr(arguments, "isolate", False)
    if is_isolated:
        private_network.require_support()
    prepare(os.environ)
    for problem in _problems(lessons):
        print(f"Warning: {problem}", file=sys.stderr)

    from jupyterlab.labapp import LabApp

    opens_browser = not arguments.no_browser and _has_screen()
    ip = getattr(arguments, "ip", None) or HOST
    # On a shared machine, another user could follow a launch link first, but cannot read Jupyter's redirect file.
    uses_redirect_file = opens_browser and is_isolated
    settings = _settings(lessons, arguments.port, uses_redirect_file, is_isolated, ip, page)
    preferences = jupyter_settings.preferences()
    if notice := jupyter_settings.ignored_protection():
        print(f"Warning: {notice}", file=sys.stderr)
    jupyter_settings.ignore_foreign_files()
    app = LabApp.initialize_server(argv=[*preferences, *settings])
    if course_map:
        _serve_map(app, course_map)
    if add_pages:
        add_pages(app)
    terminal.configure(app, lessons)
    _configure_export(app)
    app.log.addFilter(lambda record: "To access the server" not in record.getMessage())  # our own line says it
    # A closed terminal stops the course as Ctrl-C does; kernels end with it.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: app.stop(from_signal=True))
    app.io_loop.add_callback(_say_ready, app, greeting)
    if opens_browser and not uses_redirect_file:
        link = launch_link.add(app.web_app, app.base_url, app.default_url, _with_token(app), app.log)
        app.io_loop.add_callback(launch_link.open_browser, app, _origin(app) + link)
    app.start()
    print("JupyterLab has stopped.")
    return 0


def extend(server: Any, lessons: Path, course_map: Callable[[str], str]) -> None:
    """Add the course's defaults and its map to a server that the user has started, and keep their configuration."""
    _add_defaults(os.environ)
    terminal.configure(server, lessons)
    _configure_export(server)
    manager = server.kernel_manager
    is_configured = any("transport_encryption" in server.config.get(name, {}) for name in manager.section_names())
    if manager.has_trait("transport_encryption") and not is_configured:
        manager.transport_encryption = "auto"
    root = Path(server.root_dir).resolve()
    if lessons.is_relative_to(root):
        _serve_map(server, course_map, "".join(f"{part}/" for part in lessons.relative_to(root).parts))
    else:
        _serve_map(server, lambda notebook: f"<p>{ONLY_THE_TOUR}</p>")
        server.log.warning(ONLY_THE_TOUR)
    for problem in _problems(lessons):
        server.log.warning(problem)


def prepare(environment: MutableMapping[str, str]) -> None:
    """Let kernels import labsupport, prefer this environment's kernel to others of its name, and add our defaults."""
    jupyter_settings.drop_foreign_variables(environment)
    environment.update(container.jupyter_variables(environment))
    if "JUPYTER_PATH" in environment:  # Its kernels would come before this environment's.
        _prepend(environment, "JUPYTER_PATH", Path(sys.prefix, "share", "jupyter"))
    if not locations.INSTALLED:
        _prepend(environment, "PYTHONPATH", ROOT)
    environment["JUPYTER_PREFER_ENV_PATH"] = "1"
    _add_defaults(environment)


def _add_defaults(environment: MutableMapping[str, str]) -> None:
    """Set the variables through which JupyterLab finds our settings and extension, and kernels our startup file.

    A learner's own settings still come first (https://jupyterlab.readthedocs.io/en/stable/user/directories.html).
    """
    _prepend(environment, "JUPYTER_CONFIG_PATH", CONFIGURATION)
    _prepend(environment, "JUPYTER_PATH", CONFIGURATION)
    environment.setdefault("PATH", os.defpath)
    _prepend(environment, "PATH", Path(sysconfig.get_path("scripts")))  # `!pip` and `!pytest` are this environment's.
    kernel_startup.add_to_variables(environment)
    environment["PYTHONHASHSEED"] = "0"  # As in a check, so that `replay` iterates over a set in the same order.


def _prepend(environment: MutableMapping[str, str], variable: str, folder: Path) -> None:
    environment[variable] = os.pathsep.join(filter(None, [str(folder), environment.get(variable)]))


def _problems(lessons: Path) -> list[str]:
    """Return the warnings that a learner must see before starting to work."""
    problems = list(map(str, diagnosis.shadowing_files()))
    paths = [lessons, *locations.notebooks_in(lessons).values()]
    if unwritable := [path for path in paths if not os.access(path, os.W_OK)]:
        cause = "it is read-only, or belongs to another user"
        remedy = "make it writable, or work in your own copy of the course"
        if locations.IN_COMPOSE:
            cause = f"the container's user has the ID {os.getuid()}, and your files have another owner"
            remedy = "stop the container, and run `LAB_UID=$(id -u) docker compose up --build lab`"
        problems.append(str(SetupError(f"Your work cannot be saved in {unwritable[0]}.", cause=cause, do=remedy)))
    return problems


def _settings(
    lessons: Path, port: int | None, browser: bool, is_isolated: bool = False, ip: str = HOST, page: str = FIRST_LESSON
) -> list[str]:
    settings = {
        "ServerApp.root_dir": lessons,
        "ServerApp.ip": ip,
        "ServerApp.port": port or 8888,
        "ServerApp.port_retries": 0 if port else 50,
        "ServerApp.open_browser": browser,
        "ServerApp.use_redirect_file": True,  # Otherwise Jupyter puts the token on the browser's command line.
        "ServerApp.allow_root": os.geteuid() == 0,
        "ServerApp.answer_yes": True,
        # On a machine with several users, nobody else on it can listen to a kernel; without this, each kernel warns.
        "MappingKernelManager.transport_encryption": "auto",
        "ServerApp.log_level": "WARN",
        "LabApp.log_level": "WARN",
        "LabApp.default_url": f"/lab/tree/{page}",
        # No calls home.
        "LabApp.news_url": None,
        "LabApp.check_for_updates_class": "jupyterlab.handlers.announcements.NeverCheckForUpdate",
    }
    if is_isolated:
        settings[f"{isolate.SECTION}.{isolate.OPTION}"] = isolate.KERNEL_MANAGER
    # The course's open tabs are stored apart from those of the learner's other JupyterLab sessions.
    if locations.INSTALLED:
        settings["LabApp.workspaces_dir"] = lessons.parent / ".lab-workspaces"
    elif os.access(sys.prefix, os.W_OK) and "JUPYTERLAB_WORKSPACES_DIR" not in os.environ:
        settings["LabApp.workspaces_dir"] = Path(sys.prefix, "share", "labsupport", "workspaces")
    disabled = [f"--ServerApp.jpserver_extensions={name}=False" for name in DISABLED_EXTENSIONS]
    return [f"--{name}={value}" for name, value in settings.items()] + disabled


def _configure_export(server: Any) -> None:
    """Add our step to the server's HTML exports. It is given by name, so that nothing imports nbconvert before then."""
    exporter = server.web_app.settings["config"].HTMLExporter
    if isinstance(exporter.preprocessors, (list, tuple)):
        exporter.preprocessors = [*exporter.preprocessors, SANITIZED_EXPORT]
    else:  # This lazy value extends whatever the user has configured for all exporters.
        exporter.preprocessors.append(SANITIZED_EXPORT)


def _serve_map(app: Any, course_map: Callable[[str], str], folder: str = "") -> None:
    """Serve the map. `folder` leads from the server's root to the lessons, and is empty or ends with a slash."""
    from jupyter_server.base.handlers import JupyterHandler
    from tornado.web import authenticated

    class MapHandler(JupyterHandler):
        @authenticated
        def get(self) -> None:
            self.set_header("Lessons-Folder", urllib.parse.quote(folder))
            self.finish(course_map(self.get_argument("notebook", "")))

    app.web_app.add_handlers(".*$", [(f"{app.base_url}course-map", MapHandler)])


def _origin(app: Any) -> str:
    # Jupyter would show a container's own host name, which the browser outside cannot resolve.
    return f"http://{HOST}:{app.port}" if app.ip == "0.0.0.0" else app.connection_url.removesuffix(app.base_url)


def _with_token(app: Any) -> str:
    """Return the path of the first page, with the token that logs a browser in."""
    path, mark, fragment = app.default_url.partition("#")
    token = urllib.parse.quote(app.identity_provider.token, safe="")
    return f"{path}?token={token}{mark}{fragment}"


def _say_ready(app, greeting: str) -> None:
    ready = f"JupyterLab is ready: {_origin(app)}{_with_token(app)}"
    print("\n".join(filter(None, [ready, greeting, "Stop it with Ctrl-C."])), flush=True)


def _has_screen() -> bool:
    """Whether a browser would open in a window; without one, a text browser would take the terminal over."""
    return sys.platform == "darwin" or any(
        map(os.environ.get, ("DISPLAY", "WAYLAND_DISPLAY", "BROWSER", "WSL_DISTRO_NAME"))
    )
