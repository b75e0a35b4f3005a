"""Run the `site` command: record the lessons, build the book and the browser edition, and write them to one folder."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

import nbformat

from labsupport import environment, locations, services
from labsupport.checks.exercise import Lesson
from labsupport.environment import program_cache
from labsupport.errors import LearnerError, SetupError
from labsupport.instructor.edition import selection
from labsupport.instructor.site import destination, material, recordings
from labsupport.lessons import catalogue
from labsupport.processes import garbage, orphans
from labsupport.services.commands import prefetch

OLDEST_PYTHON = (3, 11)  # Sphinx needs this version.


@garbage.rarely_collected()
def main(args: argparse.Namespace) -> int:
    """Build the site in the folder `args.out`. An earlier site there is replaced only when the new one is complete."""
    _require_python()
    # Every site has the tour, which leads on to a lesson.
    lessons = [one for one in catalogue.chosen_lessons(args.lessons) if one not in catalogue.TOUR]
    lessons = lessons or [catalogue.lessons()[0]]
    out = args.out.resolve()
    cache = (args.cache or program_cache.user_cache() / "site").resolve()
    files = material.selected(lessons)
    destination.prepare(out)
    _prepare_cache(cache, out)
    environment.add("site")
    # This import comes late, because it needs the packages of the extra.
    from labsupport.instructor.site import book, lite

    tour = [lesson for lesson in catalogue.TOUR if catalogue.solved_notebook(lesson).exists()]
    recorded = [(lesson, _record(lesson, cache)) for lesson in (*tour, *lessons, catalogue.PRIMER)]
    recorded = [(lesson, material.with_directions(lesson, notebook, lessons)) for lesson, notebook in recorded]
    scratch = orphans.private_directory("site")
    try:
        built = scratch / "site"
        print("Building the book", flush=True)
        for warning in book.build(recorded, files, built, browser_edition=not args.no_browser_edition):
            print(warning, file=sys.stderr)
        if not args.no_browser_edition:
            print("Building the browser edition", flush=True)
            lite.build(recorded, files, built / "lab", cache)
        destination.replace(out, built, locations.COURSE)
    finally:
        orphans.discard(scratch)
    for line in selection.report(selection.shelf_of(locations.COURSE), files):
        print(line)
    print(f"Wrote the site to {args.out}. To view it, run: python3 -m http.server --bind 127.0.0.1 -d {args.out}")
    return 0


def _require_python() -> None:
    if sys.version_info[:2] < OLDEST_PYTHON:
        raise SetupError(
            f"Building the site needs Python 3.11 or newer, and this is Python 3.{sys.version_info[1]}.",
            cause="Sphinx no longer supports Python 3.10",
            do="remove the folder .venv, and run this command with a newer Python, such as python3.13",
        )


def _prepare_cache(cache: Path, out: Path) -> None:
    if cache.is_relative_to(out):
        raise LearnerError(
            f"The cache {cache} is inside the site's folder, so it would be published.",
            do="choose another folder with --cache",
        )
    destination.create_folder(cache, option="--cache")


def _record(lesson: Lesson, cache: Path) -> nbformat.NotebookNode:
    if recordings.is_recorded(lesson, cache):
        print(f"{catalogue.label(lesson)}: using the cached recording", flush=True)
    else:
        print(f"{catalogue.label(lesson)}: recording a run", flush=True)
        # Install the servers first, so that the progress of a download does not become part of the recording.
        if lesson in catalogue.TOUR:
            for kind in (services.Redis, services.Nats, services.RabbitMQ):
                kind.fetch()
        else:
            prefetch.bring(lesson.number, tools=True)
    return recordings.record(lesson, cache)
