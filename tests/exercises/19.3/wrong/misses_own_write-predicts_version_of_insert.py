"""Break requirement 2 or 4: another session inserts between the probe and the insert, and replication copies only
that write."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/2.py",
    (
        """\
                inserted = await ctx.rpc(replica, Insert(message.topic, message.comment), timeout_s=0.1)
            except TimeoutError:
                continue
            ctx.reply(message, CommentAdded(encode(inserted.version)))
""",
        """\
                await ctx.rpc(replica, Insert(message.topic, message.comment), timeout_s=0.1)
            except TimeoutError:
                continue
            version = {**fetched.version, replica: fetched.version[replica] + 1}
            ctx.reply(message, CommentAdded(encode(version)))
""",
    ),
)
