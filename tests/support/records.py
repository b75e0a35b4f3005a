"""Record which files and which text are the course's own. Contributors run this, and commit the result.

An edition trusts both records: it hands out every listed file, and takes recorded text for the course's. So an
instructor's fork, which has the file for-learners.txt, must keep them as they came.
"""

import argparse
import sys
from pathlib import Path

import nbformat

from labsupport.documents import shipped, versions
from labsupport.instructor.edition import selection
from labsupport.instructor.site import scene_cells
from labsupport.lessons import catalogue
from tests.support import given

COMMAND = ".venv/bin/python -m tests.support.records"
IS_FORK = (given.ROOT / selection.LIST).exists()


def course_files():
    """Return the names that the list of shipped files must have."""
    return [name for name in given.files() if name.partition("/")[0] in shipped.FOLDERS]


def unedited_lessons():
    """Return the files of lessons/ as learners get them, whatever answers this clone has in that folder."""
    return versions.files_in(given.lessons().parent, "lessons")


def scene_digest(number):
    """Return the digest of the present code of the experiment that a scene of the website plays."""
    [lesson] = [one for one in catalogue.assignable() if one.number == number]
    notebook = nbformat.read(catalogue.solved_notebook(lesson), 4)
    ids, _ = scene_cells.WRITTEN_FOR[number]
    return scene_cells.digest([cell for cell in notebook.cells if cell.id in ids])


def main():
    parser = argparse.ArgumentParser(prog=COMMAND, description=__doc__)
    words = "also confirm that this lesson's scene fits its changed experiment"
    parser.add_argument("--scene", choices=scene_cells.WRITTEN_FOR, help=words)
    scene = parser.parse_args().scene
    if IS_FORK:
        sys.exit(
            f"This clone has {selection.LIST}, so nothing was recorded.\n"
            "Likely cause: it is an instructor's fork, whose private files these records would hand out.\n"
            f"What to do: name the files that learners should get in {selection.LIST}."
        )
    if scene:
        table = Path(scene_cells.__file__)
        _, recorded = scene_cells.WRITTEN_FOR[scene]
        table.write_text(table.read_text("utf-8").replace(recorded, scene_digest(scene)), "utf-8")
    names = course_files()
    for name in sorted(set(names) - shipped.listed()):
        print(f"Learners now get {name}")
    shipped.LIST.write_text("".join(f"{name}\n" for name in names), "utf-8")
    known = versions.released()
    versions.add(known, unedited_lessons())
    versions.RELEASED_FILE.write_text(versions.dumps(known), "utf-8")


if __name__ == "__main__":
    main()
