"""The tour's plain testbook tests pass on the solutions, and each of them fails on a wrong answer."""

import shutil

from labsupport.instructor.edition import edition
from labsupport.lessons import catalogue
from tests.notebook_tests.learner import run
from tests.support.given import ROOT
from tests.support.manual import commands
from tests.workspace.editions import edit

FILE = "lessons/tour/test_with_testbook.py"
MISSES_THE_BOUNDARY = "def live_workers(seen, now, timeout): return [one for one in seen if now - seen[one] < timeout]"
LEADS_FOREVER = "def campaign(store, name): return store.set('leader', name)"
# Other tests run meanwhile, and could take the ports that plain testbook chooses for a kernel.
RESERVE_PORTS = "\nfrom labsupport.services.network import kernel_ports\nkernel_ports.reserve_from_now_on()\n"


def test_a_copy_beside_the_solutions_passes_outside_the_course(tmp_path):
    folder = shutil.copytree(ROOT / "solutions/tour", tmp_path / "notebooks")
    (folder / "test_mine.py").write_text((ROOT / FILE).read_text() + RESERVE_PORTS)
    done = run(tmp_path, "-m", "pytest", PYTHONPATH=str(ROOT))
    assert done.returncode == 0 and "= 3 passed" in done.stdout, done.stdout + done.stderr


def test_the_guides_command_fails_wrong_answers_in_a_workshop(tmp_path):
    course = tmp_path / "workshop"
    edition.write(course, catalogue.chosen_lessons("tour"))
    edit(course / "lessons/tour/1_why_distributed_systems.ipynb", **{"x-T-1": MISSES_THE_BOUNDARY})
    edit(course / "lessons/tour/5_leader_election.ipynb", **{"x-T-5": LEADS_FOREVER})
    (course / FILE).write_text((course / FILE).read_text() + RESERVE_PORTS)
    [command] = [words for words in commands(course / "docs/learning.md") if FILE in words]
    done = run(course, *command[1:])
    assert done.returncode == 1 and "= 3 failed" in done.stdout, done.stdout + done.stderr
    for values in ("[] == ['bob']", "[True, True, True] == [True, False, True]", "0 <= -1"):
        assert f"assert {values}" in done.stdout
