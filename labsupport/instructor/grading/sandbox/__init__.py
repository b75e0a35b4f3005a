"""Run submitted code in isolation from the grader, the machine and other submissions."""
