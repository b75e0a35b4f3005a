"""The pause doubles without limit.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/1.py",
    (
        '''\
        """Wait for a replica whose version dominates the token, and return it with its response."""
''',
        '''\
        """Wait for a replica whose version dominates the token, and return it with its response."""
        pause = 0.05
''',
    ),
    ("await ctx.sleep(0.2)", "await ctx.sleep(pause := pause * 2)"),
)
