"""Assemble the record of a test case on real servers, after its verdict has been decided.

A `scene` collects the sources while the check runs. `activity` reads what each child process has recorded, `assembly`
merges that with the wiretap's messages and the reported `calls`, `opening` finds the event to read first, `folding`
shortens the result, and `text` turns it into lines. `output` collects the prints and logs of all test cases.
"""
