"""One lock for all calls is held around the slow lookup. Breaks 'nobody waits for another one's greeting'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/right/one_shared_generator.py",
    (
        """\

import greeter_pb2_grpc""",
        """\

import threading

import greeter_pb2_grpc""",
    ),
    (
        "        self.phrase = phrase",
        """\
        self.phrase = phrase
        self.lock = threading.Lock()""",
    ),
    (
        "                phrase = self.phrase(language)",
        """\
                with self.lock:
                    phrase = self.phrase(language)""",
    ),
)
