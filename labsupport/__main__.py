"""The commands of the course: ``python3 -m labsupport lab``, ``... test`` and the rest (``--help`` shows them).

Even a Python that is too old to start the course can read this file, so that it can say so. Any other Python runs
`labsupport.cli`, which continues in a supported one.
"""

import os
import sys

OLDEST = (3, 9)  # This is the oldest Python that can start the course. pyproject.toml states the supported ones.
ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))


def cannot_start(version, os_name, platform, arguments=None):
    """The three lines to print when the course cannot run here at all, or None.

    Args:
        version: (major, minor) of the running Python.
        os_name: `os.name`.
        platform: `sys.platform`.
        arguments: Those of the command to suggest. The default is this process's.
    """
    command = "-m labsupport " + (" ".join(sys.argv[1:] if arguments is None else arguments) or "lab")
    if os_name == "nt":
        return (
            "The course does not run on Windows itself.\n"
            "Likely cause: it starts and kills real servers in ways that only Linux and macOS offer.\n"
            "What to do: use WSL 2 (Linux inside Windows): run `wsl --install` once in PowerShell, open Ubuntu, "
            "clone the course there, and run `python3 %s` in it." % command
        )
    if tuple(version[:2]) < OLDEST:
        install = "curl -LsSf https://astral.sh/uv/install.sh | sh"
        python = "uv run --no-project --python '>=%d.%d' python" % OLDEST
        if platform == "darwin" and any(os.path.isfile(os.path.join(path, "brew")) for path in os.get_exec_path()):
            install, python = "brew install python", "python3"
        if os.path.isdir(os.path.join(sys.prefix, "conda-meta")):  # `python3` is conda's, whatever the system has
            install, python = "conda create -n course python && conda activate course", "python3"
        name = os.path.basename(sys.executable or "python")
        return (
            "The course needs Python %d.%d or newer to start, and this is Python %d.%d.\n"
            "Likely cause: `%s` is an older Python.\n"
            "What to do: start the course with a newer Python. To get one, run `%s`, and then `%s %s`."
            % (OLDEST[0], OLDEST[1], version[0], version[1], name, install, python, command)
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
