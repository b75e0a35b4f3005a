"""Gives up when the connection breaks in its delete; the session lives on, and the place blocks the line."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/state_listener.py",
    (
        """\
        insist(client.delete, path)
    except NoNodeError:
""",
        """\
        client.delete(path)
    except (NoNodeError, ConnectionLoss, SessionExpiredError):
""",
    ),
)
