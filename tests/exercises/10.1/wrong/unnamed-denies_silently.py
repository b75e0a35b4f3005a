"""Does not respond to a candidate that it denies. Its `on_vote` handles a message, so all test cases can run."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/wrong/unnamed-empty_on_vote.py",
    ("from labsupport.lessons", "from labsupport import message\nfrom labsupport.lessons"),
    ("class Elections(", "@message\nclass Vote:\n    pass\n\n\nclass Elections("),
)
