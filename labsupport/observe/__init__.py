"""Observe a program from outside, for the checks, the workbench and the pytest fixtures.

`child` runs the program, `wiretap` records and holds its messages, and `record` merges what the two have seen.
"""
