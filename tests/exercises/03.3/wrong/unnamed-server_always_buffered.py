"""The server ignores the transport that it is given. Breaks 'over the given protocol and transport'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/right/a_pool_of_a_hundred.py",
    (
        """\
    server = TServer.TThreadPoolServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True)
    server.setNumThreads(100)
    server.serve()
""",
        """\
    TServer.TThreadedServer(processor, listener, TRANSPORTS["buffered"], PROTOCOLS[protocol], daemon=True).serve()
""",
    ),
    ("except BaseException:", "except Exception:"),
)
