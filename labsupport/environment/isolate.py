"""Implement ``isolate``: turn isolated kernels on or off for a whole environment, or isolate a single command."""

from __future__ import annotations

import argparse
import json
import os
import sys
from pathlib import Path
from typing import Any, NoReturn

from labsupport.errors import LearnerError, SetupError
from labsupport.files import write_atomically
from labsupport.processes import orphans, private_network

SECTION = "MappingKernelManager"
OPTION = "kernel_manager_class"
KERNEL_MANAGER = "labsupport.environment.isolated_kernels.IsolatedKernelManager"
SERVER_CONFIG = Path(sys.prefix, "etc", "jupyter", "jupyter_server_config.json")


def install(arguments: argparse.Namespace) -> int:
    """Make every Jupyter server of this Python environment isolate its kernels, including those of JupyterHub."""
    private_network.require_support()
    config = _read_config()
    section = config.setdefault(SECTION, {})
    if section.setdefault(OPTION, KERNEL_MANAGER) != KERNEL_MANAGER:
        raise SetupError(
            f"{SERVER_CONFIG} already names another kernel manager, {section[OPTION]}.",
            do=f"remove {SECTION}.{OPTION} from that file, or install the course into an environment of its own",
        )
    _write_config(config)
    print(f"Jupyter servers of this environment will isolate their kernels from their next start ({SERVER_CONFIG}).")
    return 0


def uninstall(arguments: argparse.Namespace) -> int:
    """Undo `install`, and keep all other settings."""
    config = _read_config()
    if config.get(SECTION, {}).get(OPTION) == KERNEL_MANAGER:
        del config[SECTION][OPTION]
        if not config[SECTION]:
            del config[SECTION]
        _write_config(config)
    print("Jupyter servers of this environment will not isolate their kernels from their next start.")
    return 0


def run(arguments: argparse.Namespace) -> NoReturn:
    """Replace this process with a command that runs in a private network."""
    command = arguments.command[1:] if arguments.command[:1] == ["--"] else arguments.command
    if not command:
        raise LearnerError("`isolate run` needs a command.", do="add one, as in `isolate run bash`")
    private_network.require_support()
    orphans.finish()
    launcher = private_network.wrap(command)
    os.execv(launcher[0], launcher)


def _read_config() -> dict[str, Any]:
    try:
        config = json.loads(SERVER_CONFIG.read_text("utf-8"))
        if not isinstance(config, dict) or not isinstance(config.get(SECTION, {}), dict):
            raise ValueError("it is not a JSON object with one object for each class")
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        raise SetupError(f"{SERVER_CONFIG} cannot be read.", cause=str(error), do="repair or remove it") from error
    return config


def _write_config(config: dict[str, Any]) -> None:
    """Replace the file atomically. Jupyter ignores a file that it cannot read, and would then isolate nothing."""
    is_new = not SERVER_CONFIG.exists()
    try:
        SERVER_CONFIG.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(SERVER_CONFIG, json.dumps(config, indent=2) + "\n")
        if is_new:
            SERVER_CONFIG.chmod(0o644)
    except OSError as error:
        raise SetupError(
            f"{SERVER_CONFIG} cannot be written: {error.strerror}.",
            do="run this command as the environment's owner, or use `lab --isolate` for your own JupyterLab",
        ) from error
