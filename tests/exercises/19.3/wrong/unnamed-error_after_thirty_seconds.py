"""Break requirement 6: the gateway replies with an error when no replica qualifies for 30 seconds.

This answer is model-written, without knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/3.py",
    (
        "from labsupport import Node, message",
        "from labsupport import Error, Node, message",
    ),
    (
        """\
        token = message.token or {}
        while True:
""",
        """\
        token = message.token or {}
        deadline = ctx.now() + 30
        while True:
            if ctx.now() > deadline:
                ctx.reply(message, Error(11, "no replica is recent enough"))
                await ctx.sleep(10000)
""",
    ),
)
