#!/bin/sh
# Gradescope runs this for each submission, to write results/results.json. All submissions get the same seed.
root="${{AUTOGRADER:-/autograder}}"
cd "$root/source/course" && exec python3 -m labsupport autograde {number} --root "$root" --seed {seed}
