"""Implement ``lab``: bring the working folder up to date, and open JupyterLab where the learner stopped."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path
from typing import Any

from labsupport.environment import lab as jupyterlab
from labsupport.errors import LabError
from labsupport.lessons import catalogue
from labsupport.notebook import progress
from labsupport.services.network import kernel_ports
from labsupport.workspace import commands


def main(arguments: argparse.Namespace) -> int:
    """Serve the lessons until Ctrl-C."""
    folder = commands.folder_for_lab()
    _add_quizzes()
    page, greeting = progress.way_back(folder / "lessons")
    return jupyterlab.main(
        arguments,
        folder,
        page or jupyterlab.FIRST_LESSON,
        greeting,
        lambda notebook: progress.map_page(folder / "lessons", notebook),
        lambda server: _complete(server, folder),
    )


def extend_server(server: Any, lessons: Path) -> None:
    """Prepare a plain ``jupyter lab`` for the lessons. Installed copies of jupyter_labsupport.py call this by name."""
    _add_quizzes()
    jupyterlab.extend(server, lessons, lambda notebook: progress.map_page(lessons, notebook))
    _complete(server, lessons.parent)


def _add_quizzes() -> None:
    try:
        if catalogue.is_workshop():
            catalogue.add_editions_lessons()
    except LabError as error:  # The tour still works, so this must not lock the learner out.
        print(error, file=sys.stderr)


def _complete(server: Any, course: Path) -> None:
    # Jupyter must not be imported before its variables are set.
    from labsupport.cli import management_page, saved_text_routes

    management_page.serve(server)
    saved_text_routes.serve(server, course)
    kernel_ports.reserve_from_now_on()
