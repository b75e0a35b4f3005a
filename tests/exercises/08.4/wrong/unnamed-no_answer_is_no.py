"""Returns False when the connection fails. Breaks "True if the money has been moved": only the answer was lost, the
money is gone, and the caller is told that the source has too little."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/base/1.py",
    (
        """\
def move(client, transfer, source, target, amount):
""",
        """\
from botocore.exceptions import BotoCoreError


def move(client, transfer, source, target, amount):
""",
    ),
    (
        """\
            return True
""",
        """\
            return True
        except BotoCoreError:
            return False
""",
    ),
)
