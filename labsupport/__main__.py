"""The commands of the course: ``python3 -m labsupport lab``, ``... test`` and the rest (``--help`` shows them).

Old Pythons can read this file, too: the first thing it does is to say so when a Python is too old, or too new.
"""

import os
import sys

OLDEST, NEWEST = (3, 10), (3, 14)  # for a newer one some of the pinned packages are not made
ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))


def cannot_start(version, os_name, platform):
    """The three lines to print when the course cannot run here at all, or None.

    Args:
        version: (major, minor) of the running Python.
        os_name: `os.name`.
        platform: `sys.platform`.
    """
    command = "-m labsupport " + (" ".join(sys.argv[1:]) or "lab")
    if os_name == "nt":
        return (
            "The course does not run on Windows itself.\n"
            "Likely cause: it starts and kills real servers in ways that only Linux and macOS offer.\n"
            "What to do: use WSL 2 (Linux inside Windows): run `wsl --install` once in PowerShell, open Ubuntu, "
            "clone the course there, and run `python3 %s` in it." % command
        )
    this = "%d.%d" % tuple(version[:2]) + getattr(sys, "abiflags", "")  # "3.14t" has no global lock, and no gRPC
    is_old = tuple(version[:2]) < OLDEST
    if is_old or tuple(version[:2]) > NEWEST or this.endswith("t"):
        install = "brew install python@3.13" if platform == "darwin" else "sudo apt-get install python3"
        if os.path.isdir(os.path.join(sys.prefix, "conda-meta")):  # `python3` is conda's, whatever the system has
            install = "conda create -n course python=3.13 && conda activate course"
        name = os.path.basename(sys.executable or "python")
        return (
            "The course needs Python 3.10 %s, and this is Python %s.\n"
            "Likely cause: %s.\n"
            "What to do: run `python3.13 %s`, or the same with another Python from 3.10 to 3.14; on a current system "
            "`%s` brings one."
            % (
                "or newer" if is_old else "to 3.14",
                this,
                "`%s` is an older Python" % name
                if is_old
                else "some of the course's packages are not available for `%s`" % name,
                command,
                install,
            )
        )
    return None


def main():
    """Run one command; the exit status is its answer."""
    problem = cannot_start(sys.version_info, os.name, sys.platform)
    if problem:
        sys.stderr.write(problem + "\n")
        return 2
    if not __package__:  # started as `python3 path/to/labsupport`, from any directory
        sys.path[0] = ROOT
    if sys.argv[1:2] == ["doctor"]:  # It must report a learner's random.py or redis.py, and not import it.
        __import__("labsupport")  # After the sorting, Python could find another copy of the course first.
        sys.path.sort(key=lambda entry: entry in ("", os.getcwd(), ROOT))
    from labsupport.cli import main as run_command

    return run_command(sys.argv[1:])


if __name__ == "__main__":
    sys.exit(main())
