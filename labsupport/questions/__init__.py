"""Make an ordinary `Exercise` of a *question*: a cell of asserts below a cell with a marked solution.

1. `reading` finds the questions in an instructor's notebook, and gives their cells the form that any exercise has.
2. `steps` works out which of the instructor's statements the tests need, and which names the learner must supply.
3. ``release`` stores the result beside the lesson, without the hidden tests (`question`).
4. `check` starts a process in which `driver` runs those statements, the learner's definitions and the tests.

The answer travels as source code: the cells that a kernel has run, or those of a submitted notebook. The tests and
everything that the lesson gives always come from the instructor.
"""
