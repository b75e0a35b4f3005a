"""any exception means a bad job: also when the store is away for a moment, the job is dead-lettered"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_flag.py",
    (
        """\
                name, total = str(job["id"]), int(job["a"]) + int(job["b"])
            except (ValueError, KeyError, TypeError):
                channel.basic_reject(method.delivery_tag, requeue=False)
            else:
                store.eval(BOOK, 2, "sums", "total", name, total)
                channel.basic_ack(method.delivery_tag)
""",
        """\
                name, value = job["id"], int(job["a"] + job["b"])
                store.eval(BOOK, 2, "sums", "total", name, value)
                channel.basic_ack(method.delivery_tag)
            except Exception:
                channel.basic_reject(method.delivery_tag, requeue=False)
""",
    ),
)
