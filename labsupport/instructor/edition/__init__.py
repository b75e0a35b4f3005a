"""Build the learners' edition of the course from the solved notebooks."""
