"""Plot a benchmark that compares several systems with a baseline on a few metrics."""

from __future__ import annotations

import math
from collections.abc import Sequence
from pathlib import Path

BLUE, ORANGE = "#0072B2", "#D55E00"
LABEL_MARGIN = 10  # The logarithmic axis is extended by this factor to leave room for the labels.


def compare(rows: Sequence[dict], path: Path, measures: Sequence[str]) -> None:
    """Draw one panel per metric and one line per system, with a dot for labsupport and a ring for the baseline.

    Args:
        rows: The benchmark's rows. Only those with a baseline and a case of the form "system: metric" are drawn.
        path: The output file, ending in .svg or .png.
        measures: The metrics, which are also the panels' titles.
    """
    from matplotlib.figure import Figure
    from matplotlib.ticker import NullFormatter

    drawn = [row for row in rows if row["baseline_value"] and ": " in row["case"]]
    systems = list(dict.fromkeys(_system(row) for row in drawn))
    figure = Figure(figsize=(4 * len(measures), 1.4 + 0.34 * len(systems)), layout="constrained")
    panels = figure.subplots(1, len(measures), sharey=True)
    for panel, measure in zip(panels, measures, strict=True):
        panel_rows = [row for row in drawn if row["case"].endswith(f": {measure}")]
        lines = [systems.index(_system(row)) for row in panel_rows]
        panel.plot([row["baseline_value"] for row in panel_rows], lines, "o", mfc="none", mec=ORANGE, ms=11, mew=1.6)
        panel.plot([row["value"] for row in panel_rows], lines, "o", color=BLUE, ms=5)
        for row, line in zip(panel_rows, lines, strict=True):
            position = max(row["value"], row["baseline_value"]), line
            text = f"{row['value']:,.{0 if row['value'] >= 10 else 1}f} · {row['ratio']:.2f}×"
            panel.annotate(text, position, (9, 0), textcoords="offset points", va="center", fontsize=8)
        numbers = [row[key] for row in panel_rows for key in ("value", "baseline_value")] or [1]
        lower, upper = 10 ** math.floor(math.log10(min(numbers))), 10 ** math.ceil(math.log10(max(numbers)))
        panel.set(xscale="log", xlim=(lower, upper * LABEL_MARGIN), ylim=(len(systems) - 0.4, -0.6))
        panel.xaxis.set_major_formatter("{x:,.9g}")
        panel.xaxis.set_minor_formatter(NullFormatter())
        panel.set_title(f"{measure} ({panel_rows[0]['unit']})" if panel_rows else measure, fontsize=10)
        panel.grid(axis="y", color="#dddddd", lw=0.7)
        panel.spines[["top", "right", "left"]].set_visible(False)
        panel.tick_params(axis="y", length=0)
        panel.tick_params(axis="x", labelsize=8)  # With a larger font, the labels of adjacent decades overlap.
    panels[0].set_yticks(range(len(systems)), systems)
    title = f"● labsupport   ○ {drawn[0]['baseline']}   (labels: labsupport's value and its ratio to the baseline)"
    figure.suptitle(title, fontsize=10)
    figure.savefig(path, dpi=150, metadata={"Title": title, "Description": "; ".join(map(_describe, drawn))})


def _system(row: dict) -> str:
    return row["case"].rpartition(": ")[0]


def _describe(row: dict) -> str:
    """Return a row as text, for the image's accessible description."""
    return f"{row['case']}: {row['value']} {row['unit']}, {row['baseline']}: {row['baseline_value']} {row['unit']}"
