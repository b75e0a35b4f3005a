"""The packer restores the previous context only if pack succeeds.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/16.3/attach_and_detach.py",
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
