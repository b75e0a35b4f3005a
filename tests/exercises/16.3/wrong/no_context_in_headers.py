"""Send the context in the body instead of the headers."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        """\
            body=json.dumps({"order": record["order"]}).encode(),
            properties=pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent, headers=headers),
""",
        """\
            body=json.dumps({"order": record["order"], "context": headers}).encode(),
            properties=pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent),
""",
    ),
)
