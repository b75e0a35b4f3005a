"""Opens outside the try, so after one refused connection the unopened stack stays and the next call fails though
the server is back. Breaks 'the next one opens another'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    (
        """\
        try:
            if self.stack is None:
                socket = TSocket.TSocket("127.0.0.1", self.port)
                socket.setTimeout(1000 * self.timeout_s)
                self.stack = self.transport.getTransport(socket)
                self.stack.open()
""",
        """\
        if self.stack is None:
            socket = TSocket.TSocket("127.0.0.1", self.port)
            socket.setTimeout(1000 * self.timeout_s)
            self.stack = self.transport.getTransport(socket)
            self.stack.open()
        try:
""",
    ),
)
