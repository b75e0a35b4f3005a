"""Tries once and says that it does not know."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        """\
        for _ in range(attempts):
            try:
                return "done", self.stub.Deposit(request, timeout=timeout_s).balance
            except grpc.RpcError as error:
                if error.code() not in (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED):
                    return "refused", None
        return "unknown", None
""",
        """\
        try:
            return "done", self.stub.Deposit(request, timeout=timeout_s).balance
        except grpc.RpcError as error:
            if error.code() in (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED):
                return "unknown", None
            return "refused", None
""",
    ),
)
