"""Generate practice problems from seeds, mark the answers, and print problems as a paper.

Only the seed and the answers are stored, in the learner's cell. A released seed must therefore keep its instance: make
every random choice through `dice`, and give a changed generator a new family name.
"""
