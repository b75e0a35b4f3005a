"""Price is retried after any failure, NOT_FOUND too. Breaks 'Other failures end Buy with their own code'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/asks_the_context_each_time.py",
    (
        """\
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), "no price")
""",
        """\
            except grpc.RpcError:
                pass
""",
    ),
)
