"""Returns False when the connection fails: the money may have moved all the same."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/right/one_transaction_too.py",
    (
        """\
import time
""",
        """\
import time

from botocore.exceptions import BotoCoreError
""",
    ),
    (
        """\
            time.sleep(0.02)
""",
        """\
            time.sleep(0.02)
        except BotoCoreError:
            return False
""",
    ),
)
