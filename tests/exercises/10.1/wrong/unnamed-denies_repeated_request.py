"""A candidate that already has the vote is denied when it asks again."""

from tests.lessons.edited_solution import edited

Elections = edited("x-10-1", "Elections", ("in (None, sender)", "is None"))
