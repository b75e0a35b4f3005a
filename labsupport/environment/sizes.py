"""Say how much disk space an installation will take, from the measurements in sizes.json."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable
from pathlib import Path

RECORD = Path(__file__).with_suffix(".json")  # `python -m tests.support.measure_sizes` writes this file.
BASE = "base packages"


def recorded() -> dict[str, int]:
    """Return the size in MB of each part that the course installs. A part that is an extra has the extra's name."""
    return json.loads(RECORD.read_bytes())


def announce(subject: str, parts: Iterable[str]) -> None:
    """Print one line with the total size of `parts`, unless there are none. It names those without a measurement."""
    known = recorded()
    wanted = set(parts)
    total_mb = sum(known.get(part, 0) for part in wanted)
    size = f"{total_mb / 1000:.1f} GB" if total_mb >= 1000 else f"{total_mb} MB"
    others = ", ".join(sorted(wanted - known.keys()))
    if total_mb:
        print(f"{subject} will store about {size}{others and f', plus {others}'}.", file=sys.stderr, flush=True)
    elif others:
        print(f"{subject} will install {others}.", file=sys.stderr, flush=True)
