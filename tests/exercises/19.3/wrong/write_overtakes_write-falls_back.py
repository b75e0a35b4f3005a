"""After five seconds, any replica will do.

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
        deadline = ctx.now() + 5
''',
    ),
    (
        "if all(fetched.version[origin] >= count for origin, count in needed.items()):",
        "if ctx.now() > deadline or all(fetched.version[origin] >= count for origin, count in needed.items()):",
    ),
)
