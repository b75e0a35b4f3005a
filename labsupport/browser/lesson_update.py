"""Merge a notebook in the browser's storage with the site's current version of its lesson.

The page's script, `instructor/site/lite/lesson_update.js`, calls this module in the notebook's kernel.
"""

from __future__ import annotations

import json

from labsupport.documents import versions
from labsupport.workspace import merge


def print_merged(name: str, saved: str, published: str) -> None:
    """Print a JSON object with the merged "notebook" and a "summary". Both notebooks are passed as JSON text."""
    old = merge.parse(saved.encode(), name)
    base = old["metadata"].get("labsupport", {}).get("cells")
    if not base:  # The sites of earlier releases did not store the digests of the unedited cells in the notebook.
        path = f"lessons/{name}"
        known = versions.released()
        versions.add(known, {path: published.encode()})
        base = known[path][merge.base_version(old, known[path], preferred=[])]
    merged = merge.merge(old, merge.parse(published.encode(), name), base)
    print(json.dumps({"notebook": json.loads(merged.data), "summary": merged.summary()}))
