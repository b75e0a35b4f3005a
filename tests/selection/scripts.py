"""List the tests that exercise each of the package's scripts. No import leads from a test to a script."""

from __future__ import annotations

from pathlib import Path

from tests.selection.sources import ROOT


def _in_jupyterlab(*names: str) -> tuple[str, ...]:
    return tuple(f"view/in_jupyterlab/test_{name}.py" for name in names)


EXTENSIONS = "environment/jupyter/labextensions/labsupport"
SAVING = _in_jupyterlab("saving", "walk", "next_day")
BOOK = ("publish/site/test_book.py", "publish/site/test_book_files.py")
LITE = ("publish/site/test_lite.py", "publish/site/test_lesson_update.py", "publish/site/test_lite_saving.py")
REVIEW = ("grading/review/test_in_browser.py", "grading/review/test_keys_in_browser.py")
RUN_VIEWER = (*_in_jupyterlab("run_viewer", "real_run", "workbench_views", "walk"), "view/test_stripped.py")
DIAGRAM = (
    *_in_jupyterlab("spacetime", "time_axis", "logs", "by_hand", "export"),
    "view/test_spacetime_picture.py",
    "view/test_stripped.py",
)
TWINS = (*BOOK, "publish/site/test_recordings.py")
# The scripts lie below labsupport/, and the tests below tests/. test_changes.py requires an entry for every script.
TESTS_OF_SCRIPT = {
    f"{EXTENSIONS}-kernels/kernels.js": (*SAVING, *_in_jupyterlab("saved_views")),
    f"{EXTENSIONS}-navigation/navigation.js": _in_jupyterlab("navigation", "resuming", "saved_views", "saving", "walk"),
    f"{EXTENSIONS}-reloading/reloading.js": (*SAVING, *LITE),
    f"{EXTENSIONS}-resuming/resuming.js": (*_in_jupyterlab("resuming", "walk"), *LITE),
    f"{EXTENSIONS}-saving/saving.js": (*SAVING, *LITE),
    f"{EXTENSIONS}-versions/versions.js": (*SAVING, *LITE),
    "instructor/grading/reports/templates/class.js": _in_jupyterlab("grades"),
    "instructor/grading/review/templates/drafts.js": REVIEW,
    "instructor/grading/review/templates/review.js": REVIEW,
    "instructor/site/book/static/book.js": BOOK,
    "instructor/site/book/static/search.js": BOOK,
    "instructor/site/lite/labextensions/labsupport-guide/guide.js": LITE,
    "instructor/site/lite/labextensions/labsupport-storage/storage.js": LITE,
    "instructor/site/lite/lesson_update.js": LITE,
    "instructor/site/lite/python_loader.js": (*LITE, "publish/site/test_lite_python.py"),
    "instructor/site/twins.js": TWINS,
    "view/exported.js": _in_jupyterlab("export"),
    "view/keep_in_view.js": _in_jupyterlab("climb", "stop_and_advice", "walk", "workbench", "*challenges"),
    "view/panels/live.js": _in_jupyterlab(
        "*challenges", "assignment", "by_hand", "export", "next_day", "panel*", "questioning", "saved_views", "walk"
    ),
    "view/player/controls.js": (*DIAGRAM, *RUN_VIEWER, *TWINS),
    "view/player/elements.js": (*DIAGRAM, *RUN_VIEWER, *TWINS),
    "view/run/full_window.js": RUN_VIEWER,
    "view/run/handler.js": RUN_VIEWER,
    "view/run/join_card.js": RUN_VIEWER,
    "view/run/logs.js": RUN_VIEWER,
    "view/run/messages.js": RUN_VIEWER,
    "view/run/model.js": RUN_VIEWER,
    "view/run/timeline.js": RUN_VIEWER,
    "view/run/variables.js": RUN_VIEWER,
    "view/run/viewer.js": RUN_VIEWER,
    "view/spacetime/diagram.js": (*DIAGRAM, *RUN_VIEWER),
    "view/spacetime/player.js": DIAGRAM,
}


def is_script(name: str) -> bool:
    """Return whether a file is JavaScript that the project maintains. Released files stay as they were."""
    return name.endswith((".js", ".mjs", ".cjs")) and not name.startswith("tests/releases/")


def tests_of(name: str) -> set[Path]:
    """Return the test files that are listed for a script, whose path is relative to the repository."""
    patterns = TESTS_OF_SCRIPT.get(name.removeprefix("labsupport/"), ())
    return {file for pattern in patterns for file in (ROOT / "tests").glob(pattern)}
