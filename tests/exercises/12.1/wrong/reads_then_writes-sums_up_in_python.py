"""the total can be computed from the sums in Python and set: two workers with different jobs overwrite each other"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_flag.py",
    (
        'name, total = str(job["id"]), int(job["a"]) + int(job["b"])',
        'name, value = job["id"], int(job["a"] + job["b"])',
    ),
    (
        """\
                store.eval(BOOK, 2, "sums", "total", name, total)
""",
        """\
                store.hset("sums", name, value)
                store.set("total", sum(map(int, store.hvals("sums"))))
""",
    ),
)
