"""Own the course's hooks into IPython: what runs around a cell and in which order, and how a traceback is shown.

The course's kernels import `labsupport` before their first cell (`environment.kernel_startup`). The last lines of
labsupport/__init__.py list the effects of that import. Other features, such as live experiments, add their hooks on
first use: give the hook a slot in `hooks`, and call ``hooks.add(shell, slot, function)`` from the feature's module.

Only `hooks` and `tracebacks` register with IPython's events and exceptions, which tests/kernel/test_hooks.py enforces.
"""
