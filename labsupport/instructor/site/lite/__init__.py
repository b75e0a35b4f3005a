"""Build the browser edition: JupyterLite with the learners' notebooks, and a Python that needs no other host."""

from __future__ import annotations

import json
import os
import shutil
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import nbformat

from labsupport import locations
from labsupport.checks.exercise import Lesson
from labsupport.documents import versions
from labsupport.environment import installing
from labsupport.errors import SetupError
from labsupport.instructor.site import material
from labsupport.instructor.site.lite import course_wheel, runtime, wording
from labsupport.processes import orphans

KERNEL_LOCK = Path(__file__).with_name("kernel.txt")
PAGE_SCRIPT = Path(__file__).with_name("lesson_update.js")
INSTALLED_JUPYTER = locations.PACKAGE / "environment" / "jupyter"
SHARED_EXTENSIONS = ("saving", "reloading", "versions", "resuming")
OWN_EXTENSIONS = Path(__file__).with_name("labextensions")
# Without a GPU, drawing a smooth spinner takes processor time from the very kernel that it waits for.
PAGE_STYLE = "<style>.jp-KernelStatus-spinner { animation-timing-function: steps(3) !important; }</style>"
KERNEL_PLUGIN = "@jupyterlite/pyodide-kernel-extension:kernel"
KERNELSPEC = {"name": "python", "display_name": "Python (Pyodide)", "language": "python"}
SETTINGS = {
    "@jupyterlab/apputils-extension:notification": {"fetchNews": "false", "checkForUpdates": False},
    "@jupyterlab/apputils-extension:themes": {"adaptive-theme": True},
    "@jupyterlab/notebook-extension:tracker": {"codeCellConfig": {"lineNumbers": True}},
    "@jupyterlab/docmanager-extension:plugin": {"defaultViewers": {"markdown": "Markdown Preview"}},
}


def build(
    recordings: Sequence[tuple[Lesson, nbformat.NotebookNode]], files: Mapping[str, bytes], out: Path, cache: Path
) -> None:
    """Write the browser edition of the recorded lessons to the new folder `out`.

    Args:
        recordings: Each lesson, with the learners' notebook and the outputs of a real run.
        files: The files that learners get.
        cache: The folder that keeps Pyodide and its packages between builds.

    Raises:
        SetupError: A download failed, or JupyterLite could not build the site.
    """
    recordings = [(lesson, wording.adapt(lesson, notebook)) for lesson, notebook in recordings]
    source = orphans.private_directory("browser-edition")
    try:
        _write_lessons(recordings, files, source / "files")
        pyodide = source / "static" / "pyodide"
        runtime.write(pyodide, cache)
        course_wheel.write(pyodide, recordings)
        runtime.write_lock(pyodide)
        _write_json(source / "jupyter-lite.json", _configuration(runtime.site_packages(pyodide)))
        _write_json(source / "overrides.json", SETTINGS)
        _write_extensions(source / "labextensions")
        _run_jupyterlite(source, out, kernel=runtime.installed(KERNEL_LOCK, cache))
        _add_page_script(recordings, out)
        _declare_icon(out)
    finally:
        orphans.discard(source)


def _write_lessons(
    recordings: Sequence[tuple[Lesson, nbformat.NotebookNode]], files: Mapping[str, bytes], folder: Path
) -> None:
    """Write the files that the learner sees. The notebooks have no outputs, which would give away the predictions."""
    beside = material.beside_notebooks(files)
    material.write(
        folder, {name.removeprefix("lessons/"): beside[name] for name in beside if name.startswith("lessons/")}
    )
    for lesson, recorded in recordings:
        notebook = nbformat.reads(nbformat.writes(recorded), 4)
        notebook.metadata.kernelspec = KERNELSPEC
        notebook.metadata.labsupport.update(revision_stamp(notebook))
        for cell in notebook.cells:
            if cell.cell_type == "code":
                cell.outputs = []
        target = folder / f"{lesson.notebook}.ipynb"
        target.parent.mkdir(exist_ok=True)
        nbformat.write(notebook, target)


def _write_extensions(folder: Path) -> None:
    """Write the browser edition's own JupyterLab extensions, and those that it shares with the installed course."""
    shutil.copytree(OWN_EXTENSIONS, folder)
    for name in SHARED_EXTENSIONS:
        shutil.copytree(INSTALLED_JUPYTER / "labextensions" / f"labsupport-{name}", folder / f"labsupport-{name}")


def revision_stamp(notebook: nbformat.NotebookNode) -> dict[str, Any]:
    """Return the metadata from which a later site can tell that a notebook is outdated, and which cells were edited."""
    cells = {cell.id: versions.cell_digest(cell) for cell in notebook.cells}
    return {"revision": versions.digest(json.dumps(cells).encode()), "cells": cells}


def _add_page_script(recordings: Sequence[tuple[Lesson, nbformat.NotebookNode]], out: Path) -> None:
    revisions = {f"{lesson.notebook}.ipynb": revision_stamp(notebook)["revision"] for lesson, notebook in recordings}
    _write_json(out / "revisions.json", revisions)
    shutil.copy(PAGE_SCRIPT, out)
    page = out / "lab" / "index.html"
    script = f'<script type="module" src="../{PAGE_SCRIPT.name}"></script>'
    page.write_text(page.read_text("utf-8").replace("</head>", f"{PAGE_STYLE}{script}</head>", 1), "utf-8")


def _declare_icon(out: Path) -> None:
    """Name the icon in each page's HTML.

    JupyterLite adds it with a script. If the page has loaded before then, the browser requests `/favicon.ico` from the
    host's root, which may belong to another site.
    """
    for page in out.rglob("index.html"):
        icon = os.path.relpath(out / "lab" / "favicon.ico", page.parent)
        link = f'<link rel="icon" href="{icon}">'
        page.write_text(page.read_text("utf-8").replace("</head>", f"{link}</head>", 1), "utf-8")


def _configuration(site_packages: str) -> dict[str, Any]:
    kernel = {
        "disablePyPIFallback": True,
        "loadPyodideOptions": {
            "packages": ["labsupport"],
            "env": {"PYTHONSTARTUP": f"{site_packages}/labsupport/browser/startup.py", "PYTHONHASHSEED": "0"},
        },
    }
    settings = {
        "appName": "Building distributed systems",
        "exposeAppInBrowser": True,  # The page's scripts and the browser tests send commands to the application.
        "litePluginSettings": {KERNEL_PLUGIN: kernel},
    }
    return {"jupyter-lite-schema-version": 0, "jupyter-config-data": settings}


def _write_json(path: Path, value: Any) -> None:
    path.write_text(json.dumps(value, indent=1), "utf-8")


def _run_jupyterlite(source: Path, out: Path, kernel: Path) -> None:
    """Build the site from the files in `source`. The folder `kernel` has the installed Pyodide kernel."""
    command = [
        *(sys.executable, "-m", "jupyterlite_core", "build"),
        *("--apps", "lab", "--no-sourcemaps", "--no-unused-shared-packages"),
        *("--lite-dir", str(source), "--output-dir", str(out)),
        f"--FederatedExtensionAddon.extra_labextensions_path={kernel / 'share' / 'jupyter' / 'labextensions'}",
        f"--FederatedExtensionAddon.extra_labextensions_path={source / 'labextensions'}",
    ]
    status, printed = installing.run(command, env=os.environ | {"PYTHONPATH": str(kernel)}, cwd=source)
    if status != 0:
        raise SetupError(
            "JupyterLite could not build the browser edition.",
            cause="\n".join(printed.strip().splitlines()[-10:]),
            do="fix that cause, or build only the book with --no-browser-edition",
        )
