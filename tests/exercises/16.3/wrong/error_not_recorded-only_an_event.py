"""The packer records the exception, but does not set the status.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/right/attach_and_detach.py",
    (
        "from opentelemetry.trace import SpanKind, StatusCode",
        "from opentelemetry.trace import SpanKind",
    ),
    (
        """\
    except Exception:
        span.set_status(StatusCode.ERROR)
""",
        """\
    except Exception as error:
        span.record_exception(error)
""",
    ),
)
