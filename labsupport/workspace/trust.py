"""Keep Jupyter's trust in a notebook that an update rewrites.

Jupyter shows saved diagrams only if the user's database has a signature of the whole notebook. A merged notebook is
signed only if all its outputs and its widget state come from a notebook that this user already trusts.
"""

from __future__ import annotations

import contextlib
import json
import os
import sqlite3
import warnings
from typing import Any

from labsupport.environment import container


def carry(original: bytes, merged: bytes) -> None:
    """Sign `merged` if `original` is trusted and has all its outputs. On any failure, it stays untrusted."""
    # nbformat reports a malformed notebook with many kinds of exception.
    with contextlib.suppress(OSError, sqlite3.Error, ValueError, TypeError, LookupError, AttributeError):
        outputs = _outputs(json.loads(merged))
        if outputs and outputs <= _outputs(json.loads(original)):
            _sign_if_trusted(original, merged)


def _sign_if_trusted(original: bytes, merged: bytes) -> None:
    import nbformat.sign
    from jupyter_core.paths import jupyter_data_dir

    notary = nbformat.sign.NotebookNotary(data_dir=container.kept_data(os.environ) or jupyter_data_dir())
    with contextlib.closing(notary.store), contextlib.suppress(nbformat.ValidationError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        if notary.check_signature(nbformat.reads(original.decode(), 4)):
            notary.sign(nbformat.reads(merged.decode(), 4))


def _outputs(notebook: dict[str, Any]) -> set[str]:
    """Return everything in a notebook that a signature allows to run in the browser."""
    found = [output for cell in notebook["cells"] for output in cell.get("outputs", [])]
    return {json.dumps(one, sort_keys=True) for one in [*found, notebook["metadata"].get("widgets")] if one}
