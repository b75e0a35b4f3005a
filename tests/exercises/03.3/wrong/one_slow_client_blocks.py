"""One thread for all."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/2.py",
    (
        "TServer.TThreadedServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True).serve()",
        "TServer.TSimpleServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol]).serve()",
    ),
)
