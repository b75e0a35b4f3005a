"""Serves with a pool of 32 threads. Breaks 'forty silent ones hold up nobody else'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    (
        """\
    TServer.TThreadedServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True).serve()
""",
        """\
    server = TServer.TThreadPoolServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True)
    server.setNumThreads(32)
    server.serve()
""",
    ),
)
