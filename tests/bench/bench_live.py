"""Measure the tour's open shop in Chromium, with three workers and five orders a second.

The kernel's memory and the saved notebook are compared after one period and after ten, each of 30 s (6 s with
``--quick``). A kill is timed from the click until the page shows the box as stopped.
"""

from __future__ import annotations

import json
import statistics
import time
from collections.abc import Iterator

import psutil

RATE = 5
MAX_KILL_S = 0.5
MAX_CORES = 0.25
MAX_GROWTH = 1.1
TIME_A_KILL = """button => new Promise(done => {
    const box = button.closest(".lab-box"), began = performance.now();
    const finish = () => requestAnimationFrame(() => done((performance.now() - began) / 1000));
    new MutationObserver(() => box.dataset.state === "stopped" && finish()).observe(box, {attributes: true});
    button.click();
})"""


def rows(quick: bool = False) -> Iterator[dict]:
    """Yield the kernel's load, the growth of its memory and of the notebook, and the delay of a kill."""
    from tests.view.in_jupyterlab.playing import open_shop

    period_s = 6 if quick else 30
    with open_shop() as player:
        player.page.emulate_media(reduced_motion="no-preference")
        for name in ("worker-2", "worker-3"):
            player.button("Add a worker").click()
            player.box(name).wait_for()
        player.turn("Orders per second", RATE)
        kernel = psutil.Process(player.real("__import__('os').getpid()"))

        def counters() -> tuple[float, float, int]:
            return time.monotonic(), sum(kernel.cpu_times()[:4]), player.real("len(accepted)")

        def sizes_after(periods: int) -> tuple[float, float]:
            for _ in range(periods):
                player.real("panel.act('continue', None)")  # An unattended shop would pause.
                player.page.wait_for_timeout(1000 * period_s)
            return kernel.memory_info().rss / 1e6, len(json.dumps(player.notebook.saved())) / 1e3

        before = counters()
        early = sizes_after(1)
        late = sizes_after(9)
        elapsed_s, cpu_s, orders = (end - start for start, end in zip(before, counters(), strict=True))
        yield {"case": "accepted orders", "value": orders / elapsed_s, "unit": "per s"}
        yield _at_most("the kernel's load", cpu_s / elapsed_s, "cores", MAX_CORES)
        for case, unit, first, last in zip(
            ("kernel's memory", "saved notebook"), ("MB", "kB"), early, late, strict=True
        ):
            yield {
                "case": f"the {case} after {10 * period_s} s",
                "value": last,
                "unit": unit,
                "baseline": f"after {period_s} s",
                "baseline_value": first,
                "goal": f"at most {MAX_GROWTH} times as much",
                "holds": last <= MAX_GROWTH * first,
            }
        names = ("worker", "ann", "dashboard", "NATS", "Redis", "RabbitMQ", "api")
        delays = [player.button(f"Kill {name}").evaluate(TIME_A_KILL) for name in names]
        yield _at_most("a kill shows, median of 7 parts", statistics.median(delays), "s", MAX_KILL_S)
        yield _at_most("a kill shows, slowest", max(delays), "s", MAX_KILL_S)


def _at_most(case: str, value: float, unit: str, limit: float) -> dict:
    return {"case": case, "value": value, "unit": unit, "goal": f"at most {limit}", "holds": value <= limit}
