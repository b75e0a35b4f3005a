"""List the files of the quick tier. They start no server or browser, and most take a second or two."""

import functools
from pathlib import Path

from tests.selection.sources import ROOT

PATTERNS = (
    "test_tidy.py",
    "checkers/test_*.py",
    "checks/test_misconceptions.py",
    "observe/test_node_protocol.py",
    "checks/test_structure.py",
    "observe/test_wire_properties.py",
    "grading/test_assemble.py",
    "grading/test_attempts.py",
    "grading/test_fingerprint.py",
    "grading/test_gradebook.py",
    "grading/test_identities.py",
    "grading/test_judging.py",
    "grading/test_lms_exports.py",
    "grading/test_policy.py",
    "grading/test_records.py",
    "grading/test_similarity.py",
    "grading/test_spreadsheets.py",
    "grading/test_submissions.py",
    "node/test_*.py",
    "notebook/test_right_code.py",
    "releases/test_adapters.py",
    "releases/test_moved_modules.py",
    "releases/test_progress_record.py",
    "selection/test_changes.py",
    "sim/test_*.py",
    "cli/test_cli.py",
    "test_files.py",
    "test_manual.py",
    "test_suite.py",
    "view/test_by_hand.py",
    "view/test_cards.py",
    "view/test_exploration.py",
    "view/test_hash_ring.py",
    "view/test_history_picture.py",
    "view/test_latencies.py",
    "view/test_logs.py",
    "view/test_panel_of_world.py",
    "view/test_sliders.py",
    "view/test_spacetime_picture.py",
    "view/test_stripped.py",
    "view/test_time_series.py",
    "view/test_waterfall.py",
    "workloads/test_simulated.py",
    "workloads/test_workloads.py",
    "workspace/test_update.py",
)


@functools.cache
def quick_files() -> list[Path]:
    """Return the test files that ``test --quick`` runs."""
    return [path for pattern in PATTERNS for path in sorted((ROOT / "tests").glob(pattern))]
