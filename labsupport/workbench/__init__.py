"""Let learners run, watch and crash their own code in a notebook.

A process has the same recording as a check's child, but not its fixed hash seed and abrupt exit. `driver` is its main
program, and `copying.main_module` rebuilds the notebook as its ``__main__``. A sweep forks its processes from two
servers in turn (`launching`), so that a restart changes the hash seed.
"""
