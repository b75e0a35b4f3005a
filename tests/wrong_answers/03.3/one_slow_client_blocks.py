"""One thread for all."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/03.3/2.py",
    (
        "TServer.TThreadedServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True).serve()",
        "TServer.TSimpleServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol]).serve()",
    ),
)
