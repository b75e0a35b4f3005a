"""Record which files and which text are the course's own. Contributors run this, and commit the result.

An edition trusts both records: it hands out every listed file, and takes recorded text for the course's. So an
instructor's fork, which has the file for-learners.txt, must keep them as they came. Another fork looks like the public
course, so a new file is listed only if it is named with --add.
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
    words = "hand out these new files to all learners from now on"
    parser.add_argument("--add", nargs="+", action="extend", default=[], metavar="FILE", help=words)
    arguments = parser.parse_args()
    if IS_FORK:
        sys.exit(
            f"This clone has {selection.LIST}, so nothing was recorded.\n"
            "Likely cause: it is an instructor's fork, whose private files these records would hand out.\n"
            f"What to do: name the files that learners should get in {selection.LIST}."
        )
    names = course_files()
    if unknown := sorted(set(arguments.add) - set(names)):
        parser.error(f"{unknown[0]} is no file of the course; name it from the top folder, and `git add` it first")
    if unnamed := sorted(set(names) - shipped.listed() - set(arguments.add)):
        sys.exit(
            f"These files are new, so nothing was recorded: {' '.join(unnamed)}\n"
            "What to do: name those that belong to the public course with --add, and move the others out of this clone."
        )
    if scene := arguments.scene:
        table = Path(scene_cells.__file__)
        _, recorded = scene_cells.WRITTEN_FOR[scene]
        table.write_text(table.read_text("utf-8").replace(recorded, scene_digest(scene)), "utf-8")
    shipped.LIST.write_text("".join(f"{name}\n" for name in names), "utf-8")
    known = versions.released()
    versions.add(known, unedited_lessons())
    versions.RELEASED_FILE.write_text(versions.dumps(known), "utf-8")
    print("The records are up to date.")


if __name__ == "__main__":
    main()
