"""A write returns the version from before the insert.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/wrong/unnamed-acknowledges_after_timeout.py",
    (
        """\
                inserted = await ctx.rpc(replica, insert, timeout_s=0.1)
            except TimeoutError:
                inserted = _
            ctx.reply(message, CommentAdded(inserted.version))
""",
        """\
                await ctx.rpc(replica, insert, timeout_s=0.1)
            except TimeoutError:
                continue
            ctx.reply(message, CommentAdded(_.version))
""",
    ),
)
