"""Guards the call that may fail often, and not the other one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/base/1.py",
    (
        """\
            self.depot.Take(order, timeout=ends - time.monotonic())
            return receipt
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
""",
        """\
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
        self.depot.Take(order, timeout=ends - time.monotonic())
        return receipt
""",
    ),
)
