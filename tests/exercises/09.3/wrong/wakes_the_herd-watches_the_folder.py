"""Everybody watches the folder."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/wrong/wakes_the_herd.py",
    (
        """\
                before = line[0]
                if client.exists(f"/line/{before}", watch=woken.put):
""",
        """\
                if len(client.get_children("/line", watch=woken.put)) == len(line):
""",
    ),
)
