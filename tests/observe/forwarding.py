"""Observe what the wiretap really forwards, and compare a run's diagram with that.

The observation uses the tap's writes to its sockets, and not the times from which the diagram is drawn.
"""

from __future__ import annotations

import time

import pytest

from labsupport.node.case_record import CaseEvent, CaseRecord
from labsupport.observe.record import assembly
from labsupport.observe.wiretap import Stop, WireEvent, Wiretap, tap
from labsupport.view.run import diagram
from labsupport.view.run.real_run import recording_of


class Forwarding:
    """The messages and calls that all wiretaps have passed on. `WireEvent.at` serves only to identify them."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self._positions: dict[float, tuple[tap._TappedStream, int]] = {}  # This is where each message ends.
        self._writes: dict[tuple[object, int], float] = {}
        self._released: dict[float, float] = {}
        self._admitted: dict[float, float] = {}
        self._messages: dict[CaseEvent, WireEvent] = {}
        shown: dict[object, list[WireEvent]] = {}

        def spy(owner, name, before=lambda *_: None, after=lambda *_: None):
            original = getattr(owner, name)

            def call(*arguments):
                before(*arguments)
                result = original(*arguments)
                after(result, *arguments)
                return result

            monkeypatch.setattr(owner, name, call)

        def decoded(_, stream, data, events):
            self._positions.update({event.at: (stream, stream.offset + len(data)) for event in shown.pop(stream, [])})

        def writing(stream, data):
            if not stream.sink.writer.is_closing():
                self._writes[stream, stream.offset] = time.monotonic()

        def releasing(stop):
            if stop.event and not stop._released.is_set():
                self._released.setdefault(stop.event.at, time.monotonic())

        spy(tap._TappedStream, "_for_display", lambda stream, event, _: shown.setdefault(stream, []).append(event))
        spy(tap._TappedStream, "_captioned", after=decoded)
        spy(tap._TappedStream, "send", writing)
        spy(Stop, "_let_go", releasing)
        spy(Wiretap, "admit", after=lambda _, wire, event: self._admitted.setdefault(event.at, time.monotonic()))
        spy(assembly, "_event", after=lambda event, message, scene: self._messages.setdefault(event, message))

    def assert_drawn(self, record: CaseRecord) -> None:
        """Require that the arrows end in the order of forwarding, and that no dropped message arrives."""
        run = recording_of(record, "it failed")
        events = record.setup + record.events
        event_of_mark = [event for event, step in zip(events, run.steps, strict=False) for _ in step.marks]
        flights = diagram.content(run)["flights"]
        last_writes: dict[Wiretap, float] = {}  # Each tap has its own thread, so only its own writes have an order.
        last_call = 0.0
        for flight in sorted(flights, key=lambda flight: (flight.ended is None, flight.ended)):
            message = self._messages[event_of_mark[flight.sent]]
            if message.at in self._positions:
                stream, end = self._positions[message.at]
                written = self._writes.get((stream, end))
                last_write = last_writes.get(stream.tap, 0.0)
                if flight.ended is None:  # The clean-up may have forwarded it after the verdict.
                    assert written is None or written >= last_write, f"{message} is drawn as still in flight"
                    continue
                assert (written is None) == (flight.fate == "lost"), f"{message} is drawn as '{flight.fate}'"
                if written is not None:
                    assert written >= last_write, f"{message} is drawn after a message that was forwarded later"
                    last_writes[stream.tap] = written
            elif flight.ended is not None and not any(message.origin):
                # Calls pass in several threads, so only an interval is known for each.
                assert self._admitted.get(message.at, message.at) >= last_call, f"{message} is drawn too late"
                last_call = max(last_call, self._released.get(message.at, message.at))


@pytest.fixture
def observed(monkeypatch: pytest.MonkeyPatch) -> Forwarding:
    return Forwarding(monkeypatch)
