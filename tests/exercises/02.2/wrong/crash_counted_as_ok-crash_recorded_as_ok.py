"""A method that raises has set no code, and that is taken for OK while the caller gets UNKNOWN. Breaks 'the
StatusCode that its caller gets'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/one_context_manager.py",
    (
        """\
        except Exception:
            code = grpc.StatusCode.UNKNOWN
            raise
""",
        "",
    ),
)
