"""Break requirement 1 or 3: a new write gives a key a value that it had before."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/first_free_timestamp_per_key.py",
    ("if message.write_id not in versions:", "if message.value not in versions:"),
    (
        """\
            versions[message.write_id] = [timestamp, message.value]
            ctx.save(**{f"key_{message.key}": versions})
        timestamp = versions[message.write_id][0]
""",
        """\
            versions[message.value] = [timestamp, message.value]
            ctx.save(**{f"key_{message.key}": versions})
        timestamp = versions[message.value][0]
""",
    ),
)
