"""Find the faults of a Python environment that break lessons: packages, shadowed modules, limits and kernels.

Nothing here imports a lesson's libraries or a learner's files, so it works when those are broken.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Collection, Iterator
from importlib import metadata
from importlib.machinery import PathFinder
from pathlib import Path
from typing import NamedTuple

from labsupport import locations
from labsupport.environment import packages, requirements
from labsupport.processes.notebook_kernel import ipython_shell

MIN_FREE_MB = 300
PROBE_TIMEOUT_S = 30
# Each row has the resource, what it counts, its option of `ulimit`, and the lowest value that is not reported.
LIMITS = (
    ("RLIMIT_NOFILE", "open files", "n", 256),
    ("RLIMIT_NPROC", "processes and threads", "u", 512),
    ("RLIMIT_AS", "bytes of virtual memory", "v", 8 << 30),  # Java and Erlang reserve far more than they use.
    ("RLIMIT_FSIZE", "bytes per file", "f", 1 << 30),
)


class Problem(NamedTuple):
    """A fault of the environment.

    Attributes:
        kind: "package", "file", "limit" or "kernel".
        what: A sentence that describes it.
        do: The remedy.
        is_error: False for a deviation that is not known to break a lesson.
    """

    kind: str
    what: str
    do: str
    is_error: bool = True

    def __str__(self) -> str:
        return f"{self.what} → {self.do}"


def problems() -> list[Problem]:
    """Return all faults of the running Python's environment."""
    of_packages = package_problems()
    of_kernels = _running_kernel(bool(of_packages)) if ipython_shell() else kernel_problems()
    return [*of_kernels, *shadowing_files(), *of_packages, *low_limits()]


# ---------------------------------------------------------------------------------------------------------- packages


def package_problems() -> list[Problem]:
    """Return the packages that are missing or outside their range, and in .venv those that differ from the lock."""
    repair = f"run: {shlex.join([sys.executable, '-m', 'labsupport', 'doctor', '--repair'])}"
    if not requirements.installed_version("packaging"):
        return [Problem("package", "packaging is not installed, but the course needs it.", repair)]
    locked = requirements.locked_versions()
    errors: dict[str, Problem] = {}
    deviations: dict[str, Problem] = {}
    for owner, requirement in _all_requirements():
        name = requirements.name_of(requirement)
        version = requirements.installed_version(name)
        if version is None and name not in locked:
            continue  # pyproject.toml excludes a dependency that nothing uses.
        if not requirements.is_met(requirement):
            state = f"{name} {version} is installed" if version else f"{name} is not installed"
            what = f"{state}, but {owner} needs {requirement.partition(';')[0].strip()}."
            errors.setdefault(name, Problem("package", what, repair))
        elif version != locked.get(name, version) and packages.is_in_venv():
            what = f"{name} {version} is installed, but the course is tested with {locked[name]}."
            deviations[name] = Problem("package", what, repair, is_error=False)
    return list((deviations | errors).values())


def _all_requirements() -> Iterator[tuple[str, str]]:
    """Yield the course's requirements and those of its installed packages, each after the name of its owner.

    Indirect requirements matter: the code that grpcio-tools generates refuses to run on an older grpcio or protobuf.
    """
    queue = [("the course", requirement) for requirement in packages.needed_requirements()]
    seen = set()
    while queue:
        owner, requirement = queue.pop(0)
        yield owner, requirement
        name = requirements.name_of(requirement)
        brackets = re.search(r"\[(.*?)\]", requirement)
        for extra in re.findall(r"[\w.-]+", brackets[1]) if brackets else [""]:
            if (name, extra) not in seen:
                seen.add((name, extra))
                with contextlib.suppress(metadata.PackageNotFoundError):
                    lines = metadata.requires(name) or ()
                    queue += [(name, line) for line in lines if requirements.applies(line, extra)]


# -------------------------------------------------------------------------------------------------- shadowed modules


def shadowing_files(modules: Collection[str] | None = None) -> list[Problem]:
    """Return the learner's files and packages that Python can import in place of a module that the course uses.

    Args:
        modules: The top-level modules to consider. The default is all of them.
    """
    folders = {Path.cwd()}
    if working := locations.find_working_folder():
        lessons = working.resolve() / "lessons"
        folders |= {lessons.parent, lessons, lessons / locations.TOUR_FOLDER}
    elsewhere = [entry for entry in sys.path if Path(entry).resolve() not in folders]
    found = []
    for folder in sorted(folders):
        for path in sorted([*folder.glob("*.py"), *(init.parent for init in folder.glob("*/__init__.py"))]):
            name = path.name.removesuffix(".py")
            is_course = path.name == "labsupport" and locations.is_checkout(folder)
            if not is_course and (modules is None or name in modules) and _is_used_module(name, elsewhere):
                what = f"{path} shadows the module {name}, so `import {name}` can load your code instead."
                found.append(Problem("file", what, f"rename it, for example to my_{path.name}, and restart the kernel"))
    return found


def _is_used_module(name: str, search_path: list[str]) -> bool:
    """Return whether a top-level module belongs to the standard library, the course or one of its packages."""
    if name in sys.builtin_module_names:
        return False  # Python finds these before any file.
    if name in sys.stdlib_module_names or name in packages.EXTRA_OF_MODULE or name == "labsupport":
        return True
    if not name.isidentifier() or name == "tests" or PathFinder.find_spec(name, search_path) is None:
        return False
    for package in requirements.locked_versions():
        for distribution in metadata.distributions(name=package):
            if re.search(rf"^{name}(/.*)?\.py,", distribution.read_text("RECORD") or "", re.M):
                return True
    return False


# ------------------------------------------------------------------------------------------------------------ limits


def low_limits() -> list[Problem]:
    """Return the resource limits of this process that are too low for some lessons, and a lack of temporary space."""
    import resource  # The browser edition has no such module.

    found = []
    for name, unit, option, needed in LIMITS:
        soft, hard = resource.getrlimit(getattr(resource, name))
        if soft == resource.RLIM_INFINITY or soft >= needed:
            continue
        if hard == resource.RLIM_INFINITY or hard >= needed:
            do = f"run `ulimit -S{option} hard` in a terminal, and start the course or your editor from there"
        else:
            do = f"ask the administrator to raise the hard limit, which `ulimit -H{option}` shows"
        found.append(Problem("limit", f"The limit is {soft:,} {unit}, and lessons may need {needed:,}.", do))
    do = "free some disk space, or set TMPDIR to a writable directory that has enough space"
    try:
        free_mb = shutil.disk_usage(tempfile.gettempdir()).free >> 20
    except OSError:
        return [*found, Problem("limit", "No writable temporary directory was found.", do)]
    if free_mb < MIN_FREE_MB:
        what = f"Only {free_mb} MB are free in {tempfile.gettempdir()}, where the servers store their data."
        found.append(Problem("limit", what, do))
    return found


# ----------------------------------------------------------------------------------------------------------- kernels


def _running_kernel(has_package_problems: bool) -> list[Problem]:
    """Report a kernel that belongs to another copy of the course, or an unsuitable one that should be .venv's."""
    checkout = next(filter(locations.is_checkout, (Path.cwd(), *Path.cwd().parents)), None)
    if checkout is None or not (python := locations.venv_of(checkout) / "bin" / "python").exists():
        return []
    do = f"select {python} as the notebook's kernel"
    if checkout != locations.COURSE:
        return [Problem("kernel", f"This kernel imports another copy of the course, {locations.PACKAGE}.", do)]
    if has_package_problems and not packages.is_in_venv():
        return [Problem("kernel", f"This kernel runs {sys.executable}, which is not the course's Python.", do)]
    return []


def kernel_problems() -> list[Problem]:
    """Return the Jupyter kernels that the lessons' notebooks select, and that cannot import the course."""
    try:
        from jupyter_client.kernelspec import KernelSpecManager

        installed = KernelSpecManager().get_all_specs()
    except Exception:  # A broken Jupyter can raise anything, and the other tests report the reason.
        return []
    register = shlex.join([sys.executable, "-m", "ipykernel", "install", "--user", "--name", "labsupport"])
    do = f"select a kernel that runs {sys.executable}; to add one to Jupyter's list, run: {register}"
    found = []
    for name, notebook in _selected_kernels().items():
        kernel = f"The kernel {name!r}, which {notebook} selects,"
        if name not in installed:
            found.append(Problem("kernel", f"{kernel} is not installed.", do, is_error=False))
        elif (command := installed[name]["spec"]["argv"]) and _lacks_course(command[0]):
            found.append(Problem("kernel", f"{kernel} runs {command[0]}, which cannot import the course.", do))
    return found


def _selected_kernels() -> dict[str, str]:
    """Map the name of each kernel that the learner's notebooks select to the first such notebook."""
    selected: dict[str, str] = {}
    notebooks = locations.notebooks_in((locations.find_working_folder() or locations.COURSE) / "lessons")
    for path in (path for path in notebooks.values() if path.name[0].isdigit()):
        with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
            name = json.loads(path.read_bytes())["metadata"]["kernelspec"]["name"]
            selected.setdefault(str(name).lower(), path.name)
    return selected


def _lacks_course(program: str) -> bool:
    """Return whether a kernel's program is a Python that is gone or cannot import the course."""
    # Jupyter replaces a bare "python" with its own interpreter, and a wrapper script cannot be examined.
    if program == sys.executable or not os.path.isabs(program) or not Path(program).name.startswith("python"):
        return False
    command = [program, "-E", "-c", "import labsupport.errors"]
    try:
        return subprocess.run(command, cwd="/", capture_output=True, timeout=PROBE_TIMEOUT_S).returncode != 0
    except subprocess.TimeoutExpired:
        return False
    except OSError:
        return True
