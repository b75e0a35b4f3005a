"""Each API process has a dictionary of its own."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        self.store = open_store(env)\n",
        "        self.pledges = {}\n",
    ),
    (
        "        stored = self.store.eval(ACCEPT, 0, request.id, wanted)\n",
        "        stored = self.pledges.setdefault(request.id, wanted)\n",
    ),
    (
        "        return status_of(self.store, request.id)\n",
        "        return pb.Status(pledge=request, state=pb.PENDING)\n",
    ),
    (
        "        return status_of(self.store, request.id) or context",
        """        if request.id in self.pledges:
            donor, cents = json.loads(self.pledges[request.id])
            return pb.Status(pledge=pb.Pledge(id=request.id, donor=donor, cents=cents), state=pb.PENDING)
        context""",
    ),
)
