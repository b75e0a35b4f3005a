"""Rejects with pika's default, which puts the message back. Breaks 'Dead-letter a body that is no JSON or lacks one
of the three'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    (
        "channel.basic_reject(method.delivery_tag, requeue=False)",
        "channel.basic_reject(method.delivery_tag)",
    ),
)
