"""Serves one connection at a time. Breaks 'a slow client holds up nobody else'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    (
        "TServer.TThreadedServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True).serve()",
        "TServer.TSimpleServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol]).serve()",
    ),
)
