"""Record what the learner's code does in a child process, for display only.

The child writes each of its `entries` to a pipe at once, because a check ends it with SIGKILL. The pipe is not that of
its reports, so no entry can reach a check. The check's process keeps the bytes on a bounded `child.tape`, and parses
them only if a test case is shown. All processes of a machine share the monotonic clock, which orders the entries.

`recorder` writes the entries, `hooks` intercepts output, logging and sockets, `tracer` follows lines and exceptions,
and `snapshots` copies the values of variables. `relay` reaches processes that do not inherit the pipe.
"""
