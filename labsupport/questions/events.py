"""Name what a question's child process reports to its check, which must not import IPython."""

TESTS_FILE = "the test cell"  # Tracebacks end that cell's file name with this.
REACHED = "reached a statement"
STARTED = "started a server"
FINISHED = "ran all cells"
TESTED = "ran a test cell"
