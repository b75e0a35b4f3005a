"""Give a plain ``jupyter lab`` the course's settings and the course map, if it serves the lessons or the tour.

Every Jupyter server of the environment loads this extension. It is installed beside the package, because importing
`labsupport` sets environment variables, which must not reach another project's kernels. Jupyter loads extensions in
the order of their names, so this one comes before JupyterLab reads its settings.
"""

from __future__ import annotations

import importlib.util
from pathlib import Path
from typing import Any

FIRST_NOTEBOOKS = ("00_start_here.ipynb", "tour/1_why_distributed_systems.ipynb")  # A workshop has only the tour.


def _jupyter_server_extension_points() -> list[dict[str, str]]:
    return [{"module": __name__}]


def _load_jupyter_server_extension(server: Any) -> None:
    package = importlib.util.find_spec("labsupport")
    if package is None or package.origin is None:  # The course's folder has been moved or removed.
        return
    root = Path(server.root_dir).resolve()
    checkout = Path(package.origin).resolve().parents[1]
    for folder in (root, root.parent, root.parent.parent, root / "distributed-systems", checkout):
        lessons = folder / "lessons"
        if (lessons / "tour").is_relative_to(root) and any((lessons / name).is_file() for name in FIRST_NOTEBOOKS):
            importlib.import_module("labsupport.cli.lab").extend_server(server, lessons)
            return
