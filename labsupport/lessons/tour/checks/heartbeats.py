"""Check task T.1 with recent, old and borderline heartbeats."""

from __future__ import annotations

from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.observe.child.returned import Returned, as_text, capture

TIME_LIMIT_S = 10.0  # A right answer takes microseconds, and an endless loop that appends to a list fills the memory.


def call(given: Any, tell: Any, heartbeats: dict[str, float], now: float, timeout: float) -> tuple[Returned, str]:
    """Return the result, which is compared as sorted names, and a remark."""
    argument = dict(heartbeats)
    result = given.live_workers(argument, now, timeout)
    if not isinstance(result, list | set | tuple):
        return capture(result, lambda _: None), ""
    remark = ""
    if argument != heartbeats:
        remark = "It also changes the dictionary `heartbeats`, which its caller may still need."
    elif not isinstance(result, list):
        remark = f"It returns a {type(result).__name__}, though, where its caller expects a list."
    return capture(result, lambda names: sorted(map(as_text, names))), remark


class Detecting(Stage):
    """The test cases of task T.1."""

    passed = "your failure detector tells the live workers from the silent ones"
    needs_servers = False

    @situation("the example", requirement=1)
    def example(self) -> None:
        self.require(["ann"], {"ann": 99, "bob": 90, "cy": 97}, now=100, timeout=2, if_reversed=["bob", "cy"])

    @situation("a longer timeout", requirement=1)
    def longer_timeout(self) -> None:
        now = self.run.random.randrange(200, 900)
        timeout = self.run.random.randrange(5, 30)
        self.require(["bob", "cy"], {"ann": now - timeout - 1, "bob": now, "cy": now - timeout + 1}, now, timeout)

    @situation("a heartbeat is exactly as old as the timeout", requirement=1)
    def borderline(self) -> None:
        self.require(["ann", "bob"], {"ann": 50, "bob": 47}, now=50, timeout=3)

    @situation("every worker is silent", requirement=1)
    def silence(self) -> None:
        self.require([], {"ann": 10, "bob": 11}, now=50, timeout=3)

    @situation("the times are not whole seconds", requirement=1)
    def fractions(self) -> None:
        self.require(["bob"], {"ann": 48.25, "bob": 48.75}, now=50.5, timeout=2)

    @situation("there are no workers", requirement=1)
    def no_workers(self) -> None:
        self.require([], {}, now=50, timeout=3)

    def require(
        self,
        alive: list[str],
        heartbeats: dict[str, float],
        now: float,
        timeout: float,
        if_reversed: list[str] | None = None,
    ) -> None:
        monitor = self.launch("monitor", call, heartbeats=heartbeats, now=now, timeout=timeout)
        result, remark = monitor.result(TIME_LIMIT_S)
        self.run.remark = self.run.remark or remark
        self.must(
            result.value == alive,
            misconception={"returns_the_silent": if_reversed and result.value == if_reversed},
            sentence=f"live_workers({heartbeats}, now={now}, timeout={timeout}) returned {result}",
            expected=str(alive),
            got=str(result),
            evidence=[f"{name}'s heartbeat is {now - sent_at} s old" for name, sent_at in heartbeats.items()],
        )
