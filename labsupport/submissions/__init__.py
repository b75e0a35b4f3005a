"""Find a learner's answers in their files, in the same way for ``pack``, ``pytest lessons`` and the grader."""
