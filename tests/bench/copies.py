"""Export a commit of the course, for benchmarks that measure a fresh copy or the latest release."""

import contextlib
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from platformdirs import user_cache_path

from labsupport.environment import ROOT
from tests.support.exercise_folders import FOLDERS

RELEASE = "26eb0237"  # This is release 1.4.0.
# Nothing should cost more than in the release. The margin is for the difference between two runs of the same commit.
MAX_COST_RATIO = 1.1


def export(commit: str, folder: Path | str) -> None:
    """Write the files of `commit` into the existing `folder`."""
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, check=True, capture_output=True).stdout
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)


def answers_in(root: Path, exercise_id: str, kind: str) -> Path:
    """Return the folder of an exercise's "right" or "wrong" answers in this course, or in a copy of `RELEASE`."""
    return FOLDERS / exercise_id / kind if root == ROOT else root / "tests" / f"{kind}_answers" / exercise_id


def compile_package(root: Path) -> None:
    """Compile the modules of a copy, as a learner's first start does."""
    subprocess.run([sys.executable, "-m", "compileall", "-q", "labsupport"], cwd=root, check=True)


@contextlib.contextmanager
def released_copy(commit: str = RELEASE) -> Iterator[Path]:
    """Yield a temporary copy of the release. Both it and the current copy have compiled modules."""
    # Grading is slower below the temporary directory, because the sandbox cannot preload its checks there. So the
    # release goes there only if the current copy has the same handicap.
    parent = None if ROOT.is_relative_to(tempfile.gettempdir()) else user_cache_path(ensure_exists=True)
    with tempfile.TemporaryDirectory(prefix="bench-release-", dir=parent) as name:
        export(commit, name)
        for root in (ROOT, Path(name)):
            compile_package(root)
        yield Path(name)


def against_release(cost: float, released_cost: float) -> dict:
    """Return the keys of a row that require a time or a size to be no larger than the release's."""
    return {
        "baseline": RELEASE,
        "baseline_value": released_cost,
        "goal": f"ratio at most {MAX_COST_RATIO}",
        "holds": cost <= MAX_COST_RATIO * released_cost,
    }
