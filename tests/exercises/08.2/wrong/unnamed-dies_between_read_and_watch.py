"""Reads everything again after each break, and nobody catches Compacted: it ends when the history between a read and
its watch is forgotten."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/reads_again_at_each_break.py",
    (
        "from labsupport.services.etcd_client import Compacted, changes, read",
        "from labsupport.services.etcd_client import changes, read",
    ),
    ("except (OSError, Compacted):", "except OSError:"),
)
