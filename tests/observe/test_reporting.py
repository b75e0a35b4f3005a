"""A signal that asks a process for its stack does not disturb the code that it interrupts."""

import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

from labsupport.observe.child import reports
from labsupport.observe.child.reporting import Tell


def test_a_report_from_a_signal_handler_follows_the_one_that_it_interrupts():
    reads, writes = os.pipe()
    tell = Tell(writes)
    text = "x" * 2_000_000  # No pipe holds this much, so the signal arrives in the middle of the write.

    def interrupt_and_read():
        with open(reads, "rb", buffering=0) as pipe:
            first = pipe.read(1)
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
            return (first + pipe.readall()).decode()

    previous = signal.signal(signal.SIGUSR1, lambda *_: tell("stands"))
    try:
        with ThreadPoolExecutor() as pool, tell._stream:
            received = pool.submit(interrupt_and_read)
            tell("long", text=text)
    finally:
        signal.signal(signal.SIGUSR1, previous)
    sent = [reports.Event("long", {"text": text}), reports.Event("stands", {})]
    is_complete = received.result().splitlines() == list(map(reports.encode, sent))
    assert is_complete
