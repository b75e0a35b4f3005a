"""Takes a refusal for a broken connection and tries again: it never gets past a full queue."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    (
        "from pika.exceptions import AMQPError, NackError, UnroutableError",
        "from pika.exceptions import AMQPError, UnroutableError",
    ),
    ("except (UnroutableError, NackError):", "except UnroutableError:"),
)
