"""Uses the new group protocol, and allows only ten seconds between polls."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.2/right/new_group_protocol.py",
    (
        '''\
    """Call `apply` with the value of every message in `topic`, at least once. Never return."""
''',
        '''\
    """Call `apply` with the value of every message in `topic`, at least once. Never return."""
    options = {k: v for k, v in options.items() if k not in ("session.timeout.ms", "heartbeat.interval.ms")}
''',
    ),
    ('"max.poll.interval.ms": 300_000,', '"max.poll.interval.ms": 10_000,'),
)
