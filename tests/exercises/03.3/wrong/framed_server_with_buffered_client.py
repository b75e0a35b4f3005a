"""The server always puts a length before its messages."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/2.py",
    (
        "TServer.TThreadedServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True).serve()",
        'TServer.TThreadedServer(processor, listener, TRANSPORTS["framed"], PROTOCOLS[protocol], daemon=True).serve()',
    ),
    (
        "self.protocol, self.transport = PROTOCOLS[protocol], TRANSPORTS[transport]",
        'self.protocol, self.transport = PROTOCOLS[protocol], TRANSPORTS["buffered"]',
    ),
)
