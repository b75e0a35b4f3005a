"""Load a lesson's code as a learner would copy it to work, with production versions in place of minimal solutions."""

from labsupport.lessons import catalogue
from tests.workspace.editions import sources


def cell_id_of(exercise):
    lesson = catalogue.lesson(exercise.id[:2])
    return f"x-{lesson.number}" if lesson.project_file else f"x-{exercise.id.replace('.', '-')}"


def cell(number, cell_id):
    """Return the source of a cell of a solved lesson, or its production version if it has one."""
    lesson = catalogue.lesson(number)
    production = {cell_id_of(one): catalogue.production_version_of(one) for one in lesson.exercises}
    return production.get(cell_id) or sources(catalogue.solved_notebook(lesson))[cell_id]
