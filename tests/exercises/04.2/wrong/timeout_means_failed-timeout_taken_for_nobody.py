"""Reports a timeout as 'nobody'. Breaks 'no outcome is taken for another'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.2/right/callback_and_request.py",
    (
        """\
    except nats.errors.NoRespondersError:
        return "nobody", None
    except nats.errors.TimeoutError:
        return "unknown", None
""",
        """\
    except (nats.errors.NoRespondersError, nats.errors.TimeoutError):
        return "nobody", None
""",
    ),
)
