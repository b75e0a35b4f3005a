"""Keep the Jupyter server settings of the user's other projects away from the course, and keep their preferences.

Such settings can name a start folder, a password, or a class that the course's environment lacks. The course's server
therefore reads configuration files only from the Python environment that it runs in. Themes, fonts and shortcuts are
unaffected, because JupyterLab stores them elsewhere (https://jupyterlab.readthedocs.io/en/stable/user/directories.html).
"""

from __future__ import annotations

import ast
import contextlib
import json
from collections.abc import Iterator, MutableMapping
from pathlib import Path

# These variables say where the user's own files are, or which token to use. All of Jupyter's others are dropped.
KEPT_VARIABLES = (
    "JUPYTER_ALLOW_INSECURE_WRITES",
    "JUPYTER_CONFIG_DIR",
    "JUPYTER_CONFIG_PATH",
    "JUPYTER_DATA_DIR",
    "JUPYTER_PATH",
    "JUPYTER_PLATFORM_DIRS",
    "JUPYTER_RUNTIME_DIR",
    "JUPYTER_TOKEN",
    "JUPYTERLAB_SETTINGS_DIR",
    "JUPYTERLAB_WORKSPACES_DIR",
)
# These options of the configuration files concern the interface, so they are taken over.
PREFERENCES = {
    "ServerApp.browser": str,
    "LabApp.custom_css": bool,
    "LabApp.expose_app_in_browser": bool,
    "LabApp.user_settings_dir": str,
}
# A user who has set one of these options relies on it to protect the server.
PROTECTIONS = {"password": ("password", "hashed_password"), "HTTPS": ("certfile", "ssl_options")}
REMEDIES = {"password": "c.IdentityProvider.hashed_password", "HTTPS": "c.ServerApp.certfile and c.ServerApp.keyfile"}
SERVER_SECTIONS = ("ServerApp", "IdentityProvider", "PasswordIdentityProvider")
COMPUTED = object()  # This stands for a value that only running the file would give.
FILE_STEMS = ("jupyter_config", "jupyter_notebook_config", "jupyter_server_config", "jupyter_lab_config")


def drop_foreign_variables(environment: MutableMapping[str, str]) -> None:
    """Remove the variables that would redirect the server, such as the address of a kernel gateway."""
    for name in list(environment):
        if name.startswith(("JUPYTER_", "JUPYTERLAB_")) and name not in KEPT_VARIABLES:
            del environment[name]


def ignore_foreign_files() -> None:
    """Make the Jupyter applications of this process read only the configuration of their own Python environment.

    That configuration enables the installed server extensions, and holds the setting of ``isolate install``.
    """
    from jupyter_core.application import JupyterApp

    own = _own_folders()
    # The server and each of its extensions load their files through this property, for which Jupyter has no option.
    JupyterApp.config_file_paths = property(lambda app: list(own))  # type: ignore[method-assign, assignment]


def _own_folders() -> list[str]:
    import jupyterlab
    from jupyter_core import paths

    def is_own(folder: str) -> bool:
        # With `pip install --user`, or a Debian Python, packages are installed under another prefix than sys.prefix.
        prefix = folder.removesuffix("/etc/jupyter")
        is_beside_package = Path(jupyterlab.__file__).is_relative_to(Path(prefix, "lib"))
        return folder in paths.ENV_CONFIG_PATH or (prefix not in ("", folder) and is_beside_package)

    return list(filter(is_own, paths.jupyter_config_path()))


def ignored_protection() -> str:
    """Return one line about the user's password or HTTPS setting if the course's server will lack it, or else ""."""
    from jupyter_core import paths

    own = _own_folders()
    # The course's server reads neither the classic Notebook's file nor its section, even in its own folders.
    found = (protection for folder in own for protection in _protections(folder, SERVER_SECTIONS))
    applied = {kind for kind, file in found if file.stem != "jupyter_notebook_config"}
    ignored: dict[str, Path] = {}
    for folder in paths.jupyter_config_path():
        for kind, file in _protections(folder, (*SERVER_SECTIONS, "NotebookApp")):
            if kind not in applied:
                ignored.setdefault(kind, file)
    if not ignored:
        return ""
    settings = " and ".join(f"the {kind} setting in {file}" for kind, file in ignored.items())
    options = ", and ".join(REMEDIES[kind] for kind in ignored)
    return f"`lab` ignores {settings}. For the course, set {options} in {Path(own[-1], 'jupyter_server_config.py')}."


def _protections(folder: str, sections: tuple[str, ...]) -> Iterator[tuple[str, Path]]:
    for file, options in _files(folder):
        for kind, names in PROTECTIONS.items():
            if any(options.get(f"{section}.{name}") for section in sections for name in names):
                yield kind, file


def preferences() -> list[str]:
    """Return the user's values of `PREFERENCES` as command-line options."""
    from jupyter_core import paths

    found: dict[str, object] = {}
    for _, options in _files(paths.jupyter_config_dir()):
        found |= {name: value for name, value in options.items() if value is not COMPUTED}
    found.setdefault("ServerApp.browser", found.get("NotebookApp.browser"))  # This is the option's older name.
    return [f"--{name}={found[name]}" for name, kind in PREFERENCES.items() if isinstance(found.get(name), kind)]


def _files(folder: str) -> Iterator[tuple[Path, dict[str, object]]]:
    """Yield each configuration file of a folder with its options, unless it is missing or damaged."""
    for stem in FILE_STEMS:
        for suffix, read in ((".py", _assignments), (".json", _json_options)):
            file = Path(folder, stem + suffix)
            with contextlib.suppress(OSError, ValueError, SyntaxError, AttributeError, RecursionError):
                yield file, read(file.read_bytes())


def _assignments(source: bytes) -> dict[str, object]:
    """Return the options that lines such as ``c.ServerApp.browser = "firefox"`` set, without running the file."""
    module = ast.parse(source)
    options: dict[str, object] = {}
    for statement in ast.walk(module):
        if isinstance(statement, ast.Assign):
            name = ast.unparse(statement.targets[0]).removeprefix("c.")
            try:
                value = ast.literal_eval(statement.value)
            except (ValueError, TypeError):
                value = COMPUTED
            if statement in module.body and value is not COMPUTED:
                options[name] = value
            elif value and not options.get(name):  # Only running the file would tell whether this line applies.
                options[name] = COMPUTED
    return options


def _json_options(source: bytes) -> dict[str, object]:
    sections = {name: options for name, options in json.loads(source).items() if isinstance(options, dict)}
    return {f"{section}.{name}": value for section, options in sections.items() for name, value in options.items()}
