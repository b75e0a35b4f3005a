"""An overwritten request keeps its index, so the next request there gets no reply."""

from tests.lessons.edited_solution import edited

Clients = edited(
    "x-10-5",
    "Clients",
    (
        "self.waiting[index] = (self.current_term, request)",
        "self.waiting.setdefault(index, (self.current_term, request))",
    ),
)
