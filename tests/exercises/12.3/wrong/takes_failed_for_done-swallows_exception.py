"""The worker catches what label raises and reports success: the text is neither printed nor in the list."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    (
        """\
        label(job.data.decode())
""",
        """\
        try:
            label(job.data.decode())
        except Exception as error:
            print(error)
""",
    ),
)
