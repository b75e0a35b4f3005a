"""Drop the excess without a response."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/production/unnamed-database_error_escapes.py",
    (
        '''\
    """Serve as many requests as the database can finish in time, and reject the others."""

    # The second query keeps the database busy while the first one's response is on the network.
''',
        "",
    ),
    ('ctx.reply(request, Error(UNAVAILABLE, "too little time is left"))', "continue"),
)
