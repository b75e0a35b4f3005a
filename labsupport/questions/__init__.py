"""Make an ordinary `Exercise` of a *question*: a cell of asserts below a cell with a marked solution.

1. `reading` finds the questions in an instructor's notebook, and gives their cells the form that any exercise has.
   `links` tells which answer each one tests.
2. ``release`` runs the solutions, and stores each question's `script` beside the lesson, without the hidden tests
   (`question`). A script is the instructor's cells down to the tests.
3. `check` starts a process (`trying`) in which `driver` puts the learner's cells between the instructor's (`merging`),
   runs them in IPython (`running`), and reports every test. So one run serves a notebook's questions (`sharing`).
4. A failed test is tried again without the learner's experiments (`attempts`).
5. The grader tries an answer that still fails below the solutions of the other questions, and without the added cells
   that it does not use (`replacing`). If it then passes, the instructor decides.

The answer travels as source code: the cells that a kernel has run, or those of a submitted notebook. The tests and
everything that the lesson gives always come from the instructor.
"""
