"""Run a child process: ``python -m labsupport.observe.child FD``."""

import os
import sys

from labsupport.observe.child.main import main

if __name__ == "__main__":
    code = main(int(sys.argv[1]))
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(code)  # Threads that the learner's code left running must not keep the process alive.
