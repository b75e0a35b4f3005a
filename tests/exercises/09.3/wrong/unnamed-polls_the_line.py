"""Sets no watch: whoever waits reads the line twice a second."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/looks_each_round.py",
    ("import queue\n", ""),
    (
        """\
                woken = queue.Queue()
                if client.exists(f"/line/{line[line.index(mine) - 1]}", watch=woken.put):
                    woken.get()
""",
        """\
                time.sleep(0.5)
""",
    ),
)
