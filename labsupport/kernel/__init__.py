"""Own the course's hooks into IPython: what runs around a cell and in which order, and how a traceback is shown."""
