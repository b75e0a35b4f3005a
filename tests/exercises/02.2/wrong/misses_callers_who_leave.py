"""Records after the last reply and after an Exception."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/2.py",
    (
        """\
                    code = grpc.StatusCode.OK
                finally:
                    self.over(call.method, code_of(context, code))
""",
        """\
                except Exception:
                    self.over(call.method, code_of(context, code))
                    raise
                self.over(call.method, code_of(context, grpc.StatusCode.OK))
""",
    ),
)
