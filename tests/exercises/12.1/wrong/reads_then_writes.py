"""read total, add in Python, write it back, in one pipeline with the mark"""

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
                if not store.hexists("sums", name):
                    total = int(store.get("total") or 0)
                    store.pipeline().hset("sums", name, value).set("total", total + value).execute()
""",
    ),
)
