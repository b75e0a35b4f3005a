"""Catches nats.errors.Error first, so a missing worker comes out as 'unknown'. Breaks 'no outcome is taken for
another'."""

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
    except nats.errors.Error:
        return "unknown", None
    except nats.errors.NoRespondersError:
        return "nobody", None
""",
    ),
)
