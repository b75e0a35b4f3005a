"""Ignores what exists returns: if the neighbour has just left, it waits for a watch that never fires."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/looks_each_round.py",
    (
        """\
                if client.exists(f"/line/{line[line.index(mine) - 1]}", watch=woken.put):
                    woken.get()
""",
        """\
                client.exists(f"/line/{line[line.index(mine) - 1]}", watch=woken.put)
                woken.get()
""",
    ),
)
