"""Convert the ledger of a results folder in format 4 to 8. After an interruption, it runs again on its own result.

Those formats packed every exported mark's feedback page, and recorded neither that nor the tables that they wrote.
"""

from __future__ import annotations

from pathlib import Path

from labsupport.instructor.generated import Guard
from labsupport.instructor.grading import record_paths
from labsupport.instructor.grading.term.ledger import Ledger
from labsupport.submissions import records


def convert(folder: Path) -> None:
    """Note the pages and the tables that the last run has left in the folder."""
    ledger = Ledger.read(folder)
    if not ledger:
        return
    for rows in ledger.rows.values():
        for name, row in rows.items():
            if row.exported and str(row.exported[-1]) == row.shown and not row.is_unchosen:
                rows[name] = records.replace(row, packed=row.page, packed_with=ledger.class_list)
    outputs = Guard(folder, record_paths.OUTPUTS, folder).listed
    ledger.tables = tuple(digest for name, digest in outputs.items() if name.startswith(("canvas_", "moodle_")))
    ledger.save(folder)
