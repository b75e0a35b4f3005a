"""List the problems of every faulty program."""

from labsupport.problems.faulty_programs import FAMILIES, read

PROGRAMS = {name: read(name, title) for title, names in FAMILIES.values() for name in names}
PROBLEMS = [problem for problems in PROGRAMS.values() for problem in problems]


def lessons_of(family):
    """Return the numbers of the lessons that a family examines."""
    _, names = FAMILIES[family]
    return {PROGRAMS[name][0].exercise[:2] for name in names}
