"""Keep Jupyter's signing key, settings and open tabs in the course's folder, if the course runs in its image.

Jupyter stores them in the home directory, which each new container starts afresh. The mounted folder outlasts every
container, image and volume, and its owner is already the container's user.
"""

from __future__ import annotations

import contextlib
import os
import shutil
from collections.abc import Mapping
from pathlib import Path

from labsupport import locations

FOLDER = ".lab-workspaces"  # Git, editions and updates ignore it.
# Each variable has a subfolder there, and this default below the home directory.
KEPT = {"JUPYTER_DATA_DIR": ("data", ".local/share/jupyter"), "JUPYTER_CONFIG_DIR": ("config", ".jupyter")}


def jupyter_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that Jupyter needs in the image and that `environment` lacks, and create their folders."""
    if not environment.get(locations.IMAGE_VENV_VARIABLE):
        return {}
    variables: dict[str, str] = {}
    folder = locations.COURSE / FOLDER
    if os.access(folder if folder.exists() else folder.parent, os.W_OK):  # Otherwise `lab` warns about the owner.
        variables["JUPYTERLAB_WORKSPACES_DIR"] = str(folder)
        for name, (subfolder, default) in KEPT.items():
            if name not in environment:
                _take_over(Path.home() / default, folder / subfolder)
                variables[name] = str(folder / subfolder)
        if "JUPYTER_DATA_DIR" in variables:
            # These files have tokens, and Jupyter insists on permissions that a folder of Windows cannot give them.
            variables["JUPYTER_RUNTIME_DIR"] = str(Path.home() / KEPT["JUPYTER_DATA_DIR"][1] / "runtime")
    return {name: value for name, value in variables.items() if name not in environment}


def kept_data(environment: Mapping[str, str]) -> str | None:
    """Return the folder with the signing key, once `lab` has created it. Only its container has the earlier key."""
    if (locations.COURSE / FOLDER / KEPT["JUPYTER_DATA_DIR"][0]).exists():
        return jupyter_variables(environment).get("JUPYTER_DATA_DIR")
    return None


def _take_over(earlier: Path, folder: Path) -> None:
    """Create `folder`, with anything that an earlier release has left in this container."""
    with contextlib.suppress(OSError):  # `folder` exists already, or `earlier` does not.
        shutil.copytree(earlier, folder, ignore=shutil.ignore_patterns("runtime"))
    with contextlib.suppress(OSError):
        folder.mkdir(parents=True, exist_ok=True)
