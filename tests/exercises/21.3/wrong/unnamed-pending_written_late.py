"""The API writes the state PENDING when a worker may already have finished."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/right/blind_rabbitmq.py",
    (
        '        self.store.set(f"pledge:{request.id}", request.SerializeToString(), nx=True)\n',
        '        if self.store.set(f"pledge:{request.id}", request.SerializeToString(), nx=True):\n'
        '            self.store.set(f"state:{request.id}", pb.PENDING)\n',
    ),
)
