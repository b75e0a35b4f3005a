"""Catches everything that goes wrong with a language, its own abort included."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/base/1.py",
    (
        """\
        if not request.name:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
""",
        "",
    ),
    (
        """\
                yield f"{self.phrase(language)}, {request.name}!"
            except KeyError:""",
        """\
                if not request.name:
                    context.abort(grpc.StatusCode.INVALID_ARGUMENT, "a name is needed")
                yield f"{self.phrase(language)}, {request.name}!"
            except Exception:""",
    ),
)
