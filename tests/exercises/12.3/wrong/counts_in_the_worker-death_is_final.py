"""Retries only errors that the worker reports, and takes FAILED for the server's last word: a text that kills
its worker once is given up without its three tries."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    (
        "        label(job.data.decode())",
        '''\
        try:
            label(job.data.decode())
        except Exception:
            return b"error"''',
    ),
    ('if request.state == "COMPLETE":', 'if request.result == b"printed":'),
    (
        "                failures += 1",
        """\
                failures = 3
            elif request.result == b"error":
                failures += 1""",
    ),
)
