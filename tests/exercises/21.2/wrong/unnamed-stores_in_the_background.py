"""The API stores a pledge in another thread, and responds without waiting for it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        stored = self.store.eval(ACCEPT, 0, request.id, wanted)\n",
        """        stored = self.store.hget('pledges', request.id)
        if stored is None:
            futures.ThreadPoolExecutor().submit(self.store.eval, ACCEPT, 0, request.id, wanted)
            time.sleep(0.1)
            return pb.Status(pledge=request, state=pb.PENDING)
""",
    ),
)
