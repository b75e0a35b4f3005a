"""The packer restores the previous context only if pack succeeds.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/right/attach_and_detach.py",
    (
        """\
        raise
    finally:
        context.detach(token)
""",
        """\
        raise
    else:
        context.detach(token)
    finally:
""",
    ),
)
