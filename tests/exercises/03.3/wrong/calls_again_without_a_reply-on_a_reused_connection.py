"""Takes a closed connection that it has reused for a stale one, and sends the request again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/right/listens_first.py",
    (
        """\
    def call(self, method, *arguments):
""",
        """\
    def call(self, method, *arguments):
        is_reused = self.stack is not None
""",
    ),
    (
        """\
        except TTransport.TTransportException:
            self.close()
""",
        """\
        except TTransport.TTransportException as error:
            self.close()
            if is_reused and error.type == error.END_OF_FILE:
                return self.call(method, *arguments)
""",
    ),
)
