"""Provide a Python that has the course's packages, and install the extras that later lessons need.

A course that the user installed, from a wheel or with ``pip install -r requirements.txt``, got its packages from the
installer, and any version within the declared ranges will do. Any other checkout uses the Python at hand if that has
every locked package. Otherwise it creates an empty ``.venv`` and continues there: it downloads uv, which installs the
lock. Every step can be repeated, so the next command completes an interrupted installation. Outside ``.venv``, only
``doctor --repair`` replaces an installed package. An unsupported Python first hands the command to a supported one.

Two kinds of marker files record the state of an environment:

    labsupport-requirements.txt   a copy of the base lock, written after all of its packages were installed
    labsupport-unfinished-NAME    the extra NAME is being installed, or its installation was interrupted
"""

from __future__ import annotations

import argparse
import contextlib
import importlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
import threading
import urllib.parse
import venv
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from labsupport import locations
from labsupport.environment import (
    frozen,
    installing,
    interpreter,
    pure_wheels,
    requirements,
    sizes,
    uv_settings,
    venv_hooks,
)
from labsupport.environment.failures import VersionConflict, failure, without_links
from labsupport.environment.requirements import BASE_LOCK, FULL_LOCK, extras, installed_version
from labsupport.errors import SetupError
from labsupport.processes import cancellation, orphans, proxies, user_packages
from labsupport.processes.owned import OwnedProcess

ROOT = locations.COURSE
VENV = locations.venv_of(ROOT)
INSTALLED_LOCK = "labsupport-requirements.txt"
RELOCATABLE = "relocatable = true\n"  # With this in pyvenv.cfg, uv writes scripts that survive moving the course.
PACKAGES = Path(sysconfig.get_path("purelib"))  # The site-packages of the running Python.

LOCKED_COMMANDS = {"test", "bench", "site"}  # These use the locks even if the user has an environment of their own.
MISLEADING = {"PIP_USER", "PIP_TARGET", "PIP_PREFIX", "PIP_ROOT"}  # These would send packages elsewhere.

# PyPI has only PySpark's source. Most of its build would compress the JARs again, for a wheel that is unpacked at once.
UNCOMPRESSED_SPARK = ("--config-settings-package", "pyspark:--build-option=--compression=stored")

# The extra that provides each top-level module that a check may import.
EXTRA_OF_MODULE = {
    "boto3": "dynamodb",
    "botocore": "dynamodb",
    "cassandra": "cassandra",
    "celery": "celery",
    "confluent_kafka": "kafka",
    "gearman": "gearman",
    "kazoo": "zookeeper",
    "opentelemetry": "opentelemetry",
    "psycopg": "postgresql",
    "pyspark": "spark",
    "thrift": "thrift",
}
TOOL_EXTRAS = ("dev", "playwright", "site")  # The tests and the website need these, but no lesson does.
# The lanes of a check call `has` at the same time. It parses requirements with `ast`, which can raise SystemError in
# two threads of Python 3.11: https://github.com/python/cpython/issues/106905
_PARSING = threading.RLock()


def enter(argv: Sequence[str]) -> None:
    """Return only in a Python that has every package of the course.

    If that is not the running Python, it replaces this process and starts the same command again.

    Args:
        argv: The command's arguments.

    Raises:
        SetupError: No such Python can be provided.
    """
    call_here_directly()
    if locations.INSTALLED:
        _require_dependencies(remedy="install labsupport again, without --no-deps")
    elif not interpreter.is_supported():
        python = VENV / "bin" / "python"
        _continue_in(python if interpreter.works(python) else interpreter.provide(), argv)
    elif is_in_venv():
        if not _is_up_to_date():
            if "lab" in argv[:1]:
                _fetch_first_server()
            _install_lock()
        venv_hooks.install(VENV, PACKAGES)
    elif LOCKED_COMMANDS.isdisjoint(argv[:1]) and _is_editable_install():
        _require_dependencies(remedy=f"run `pip install -r requirements.txt` in {ROOT}")
    elif any(installed_version(name) != version for name, version in pins().items()):
        _continue_in(_python_of_venv(), argv)


def _continue_in(python: Path | str, argv: Sequence[str]) -> None:
    """Replace this process with the same command in another Python."""
    sys.stdout.flush()
    sys.stderr.flush()
    orphans.finish()
    cancellation.check()  # The new program would not know about an interruption.
    os.execv(python, [str(python), str(locations.PACKAGE), *argv])


def call_here_directly() -> None:
    """Make urllib, gRPC and boto3 connect to local servers directly, in this process and its children."""
    proxies.bypass_for_loopback(system_settings=True)


def add(*names: str) -> None:
    """Install the missing ones of some extras, into the running environment or else into the user's cache.

    Args:
        names: Extras of pyproject.toml, such as ``"kafka"``.

    Raises:
        SetupError: They cannot be installed.
    """
    if has(*names):
        return
    if frozen.is_frozen():
        raise _refusal_in_test([name for name in names if not has(name)])
    with _installation_lock():
        missing = [name for name in names if not has(name)]
        if not missing:
            return  # The command that held the lock has installed them.
        _marker_directory().mkdir(parents=True, exist_ok=True)
        for name in missing:
            _unfinished(name).touch()
        title = f"Packages for {', '.join(missing)}" if len(missing) < 4 else f"Packages of {len(missing)} extras"
        wanted = [requirement for name in missing for requirement in extras()[name]]
        if is_in_venv() or user_packages.are_needed():
            _install_requirements(title, wanted)
        else:
            _install_without_replacing(title, list(filter(requirements.applies, wanted)))
        if "spark" in missing and not locations.INSTALLED:  # uvx locks the cache for as long as the course runs.
            _run_uv([*_uv(), "cache", "clean", "pyspark"])  # Its source and build files take 2 GB.
        for name in missing:
            _unfinished(name).unlink()
    user_packages.activate()


def has(*names: str) -> bool:
    """Return whether the running Python has the packages of some extras."""
    with _PARSING:
        return _has(names)


def _has(names: tuple[str, ...]) -> bool:
    user_packages.activate()  # Another process may have created the directory since this one started.
    table = extras() if names else {}
    if unknown := sorted(set(names) - set(table)):
        raise ValueError(f"no such extra in pyproject.toml: {', '.join(unknown)}")
    if any(_unfinished(name).exists() for name in names):
        return False
    wanted = [requirement for name in names for requirement in table[name] if requirements.applies(requirement)]
    if not is_in_venv():
        # The user cannot upgrade a read-only environment, and gets the tested versions in their cache instead.
        return all(map(requirements.is_usable if os.access(PACKAGES, os.W_OK) else requirements.is_met, wanted))
    versions = requirements.locked_versions()
    return all(installed_version(name) == versions.get(name, "") for name in map(requirements.name_of, wanted))


def require_tested_versions(*names: str) -> None:
    """Raise `SetupError` if `add` would keep an untested version of a package of these extras."""
    for name in names:
        wanted = list(filter(requirements.applies, extras()[name]))
        older = [each for each in wanted if installed_version(each) and not requirements.is_met(each)]
        if older and os.access(PACKAGES, os.W_OK):
            raise SetupError(
                f"This lesson's checks need {older[0].partition(';')[0]}.",
                cause=f"your environment has version {installed_version(older[0])}, which the course does not replace",
                do=f"restart the kernel after running: {install_command(older)}",
            )


def repair(arguments: argparse.Namespace) -> int:
    """Run ``doctor --repair``: restore the locked versions in .venv, or supported versions in another environment."""
    if user_packages.are_needed():
        raise SetupError(
            f"The course does not change the packages of {sys.executable}.",
            cause="this Python is shared, read-only or managed by another program",
            do="install labsupport again, in the way that it was first installed",
        )
    with _installation_lock():
        wanted = needed_requirements()
        if is_in_venv():
            _install("Course environment", "--no-deps", "-r", BASE_LOCK)
            wanted = [requirement for requirement in wanted if requirement not in requirements.dependencies()]
        if wanted:
            _install_requirements("The lessons' packages", wanted)
    print("The packages are repaired. Restart any running kernels.")
    return 0


def pins() -> dict[str, str]:
    """Return the version of each package in the base lock that every platform and every Python needs."""
    return {entry.name: entry.version for entry in requirements.read_lock(BASE_LOCK) if not entry.marker}


# ------------------------------------------------------------------------------------------ inspecting an environment


def is_in_venv() -> bool:
    """Return whether the running Python is that of the checkout's .venv, which follows the locks."""
    return not locations.INSTALLED and Path(sys.prefix).resolve() == VENV.resolve()


def needed_requirements() -> list[str]:
    """Return the course's dependencies, and the requirements of the lessons' extras that are already installed."""
    wanted = list(filter(requirements.applies, requirements.dependencies()))
    for name, extra in extras().items():
        applicable = list(filter(requirements.applies, extra))
        if name not in TOOL_EXTRAS and all(map(installed_version, applicable)):
            wanted += applicable
    return wanted


def _is_editable_install() -> bool:
    """Return whether the user has installed this checkout into the running Python, as requirements.txt does."""
    for distribution in requirements.distributions(name="labsupport"):
        origin = json.loads(distribution.read_text("direct_url.json") or "{}")
        folder = urllib.parse.unquote(urllib.parse.urlsplit(origin.get("url", "")).path)
        if origin.get("dir_info", {}).get("editable") and Path(folder).resolve() == ROOT:
            return True
    return False


def missing_dependencies() -> list[str]:
    """Return the names of the course's direct dependencies that the running Python lacks."""
    names = [requirements.name_of(line) for line in requirements.dependencies() if ";" not in line]
    return [name for name in names if not any(requirements.distributions(name=name))]


def _require_dependencies(remedy: str) -> None:
    """Raise `SetupError` if a course that the user installed lacks one of its direct dependencies."""
    # Only a sanitized export needs nh3, and it says so itself. An update must not stop every command for that.
    if missing := [name for name in missing_dependencies() if name != "nh3"]:
        raise SetupError(
            f"The course needs packages that are not installed: {', '.join(missing)}.",
            cause="labsupport was installed or updated without its dependencies, or they were removed",
            do=remedy,
        )


def _marker_directory() -> Path:
    """Return where marker files go. The site-packages of an installed course belong to its installer alone."""
    if user_packages.are_needed():
        return user_packages.directory()
    return Path(sys.prefix, "share", "labsupport") if locations.INSTALLED else PACKAGES


def _unfinished(name: str) -> Path:
    return _marker_directory() / f"labsupport-unfinished-{name}"


def _is_up_to_date() -> bool:
    """Return whether the current lock has been installed. Later changes by the learner are left alone."""
    installed = PACKAGES / INSTALLED_LOCK
    return installed.exists() and installed.read_bytes() == BASE_LOCK.read_bytes()


# -------------------------------------------------------------------------------------------- building an environment


def _python_of_venv() -> Path:
    """Return the Python of .venv, creating an empty environment if there is no working one."""
    python = VENV / "bin" / "python"
    if not interpreter.works(python):
        with _installation_lock():
            if not interpreter.works(python):
                _make_venv()
                # uv's Pythons cannot find their library through their link in ~/.local/bin.
                if not interpreter.works(python):
                    sys._base_executable = os.path.realpath(sys._base_executable)  # type: ignore[attr-defined]
                    _make_venv()
                if not interpreter.works(python):
                    raise without_links(ROOT) or SetupError(
                        f"{python} does not start.",
                        cause="this disk does not allow programs to run, or this Python cannot create environments",
                        do="copy the course to your home directory, or start it with another Python",
                    )
                with open(VENV / "pyvenv.cfg", "a", encoding="utf-8") as settings:
                    settings.write(RELOCATABLE)
    return python


def _make_venv() -> None:
    """Create an environment for the running Python, replacing an interpreter that is gone or unsupported."""
    # Any other regular file may be the only copy of an interpreter, as in a conda environment.
    replaced = ("python", "python3", f"python3.{sys.version_info[1]}")
    for file in (VENV / "bin").glob("python*"):
        if file.is_symlink() or file.name in replaced:
            file.unlink()
    try:
        venv.create(VENV, symlinks=True)
    except OSError as error:
        raise without_links(ROOT) or _failure(str(error)) from error


def _fetch_first_server() -> None:
    """Start to install the first notebook's server, in a process that ends with this one at the latest.

    A thread might import a package that is half installed. If the process fails, the server's first start takes over.
    """
    command = [sys.executable, "-E", "-S", "-B", "-m", "labsupport.services.commands.ahead"]
    with contextlib.suppress(OSError):
        silent = subprocess.DEVNULL
        process = OwnedProcess(command, cwd=ROOT, stdin=silent, stdout=silent, stderr=silent)
        threading.Thread(target=process.wait, name="first server", daemon=True).start()


def _install_lock() -> None:
    """Install the base lock, make labsupport importable in kernels, and record that the environment is complete."""
    with _installation_lock():
        if not _is_up_to_date():
            if "jupyterlab" in missing_dependencies():  # Otherwise this is an update, or pip has filled .venv.
                sizes.announce("Creating the course's environment", [sizes.BASE])
            _install("Course environment", "--no-deps", "-r", BASE_LOCK)  # The lock lists all dependencies.
            (PACKAGES / "labsupport.pth").write_text(f"{os.path.relpath(ROOT, PACKAGES)}\n", "utf-8")
            os.sync()  # The marker must not reach the disk before the packages do.
            shutil.copyfile(BASE_LOCK, PACKAGES / INSTALLED_LOCK)


def install_command(wanted: Sequence[str]) -> str:
    """Return the shell command that installs requirements into the running Python."""
    installer = ["pip"] if installed_version("pip") else ["uv", "pip"]
    return shlex.join([sys.executable, "-m", *installer, "install", *wanted])


def _refusal_in_test(names: Sequence[str]) -> SetupError:
    wanted = [each.partition(";")[0] for name in names for each in extras()[name] if requirements.applies(each)]
    # The course's own environment needs the locked versions, which pip might not choose.
    command = "python3 -m labsupport fetch" if is_in_venv() else install_command(wanted)
    return SetupError(
        f"This test needs {' and '.join(wanted)}.",
        cause="a test that uses fault_lab never installs or replaces a package",
        do=f"run: {command}",
    )


def _install_without_replacing(title: str, wanted: Sequence[str]) -> None:
    """Add packages to the user's own environment, or raise a `SetupError` if one of theirs would have to change."""

    def refusal(cause: str) -> SetupError:
        return SetupError(
            f"{title} were not installed, because they would replace packages in your environment.",
            cause=cause,
            do=f"use a separate environment for the course, or replace them by running: {install_command(wanted)}",
        )

    relaxed = []
    for requirement in wanted:
        version = installed_version(requirement)
        if version and not requirements.is_usable(requirement):
            needed = requirement.partition(";")[0]
            raise refusal(f"{requirements.name_of(requirement)} {version} is installed, but the course needs {needed}")
        relaxed.append(re.split("[<>~=;]", requirement)[0] if version else requirement)
    try:
        _install_requirements(title, relaxed, constraints=requirements.installed_pins())
    except VersionConflict as error:
        raise refusal(error.cause) from error


def _install_requirements(title: str, wanted: Sequence[str], constraints: Sequence[str] = ()) -> None:
    """Install requirements in their locked versions. A user's own packages follow `constraints` and not the lock."""
    entries = requirements.read_lock(FULL_LOCK)
    if not is_in_venv() and not user_packages.are_needed():
        entries = [entry for entry in entries if not installed_version(entry.name)]
    scratch = orphans.private_directory("constraints")
    try:
        listing = scratch / "constraints.txt"
        listing.write_text("\n".join([*constraints, *(entry.text for entry in entries)]), "utf-8")
        # uv splits the value of -c at spaces, and a file URL has none.
        limits = ["-c", listing.as_uri()]
        for requirement in wanted:
            if earlier := pure_wheels.python_of(requirement, _destination()):
                _install(title, *limits, "--no-deps", "--python-version", earlier, requirement, is_last=False)
                pure_wheels.make_pure(requirement, _destination())
        has_spark = "pyspark" in map(requirements.name_of, wanted)
        _install(title, *limits, *(UNCOMPRESSED_SPARK if has_spark else ()), *wanted)
    finally:
        orphans.discard(scratch)


def _destination() -> Path:
    return user_packages.directory() if user_packages.are_needed() else PACKAGES


def _undo_interrupted() -> list[str]:
    """Make the next installation replace any partly installed packages. Return the options that uv needs for that."""
    options = []
    # Installers write INSTALLER last. A package without it was interrupted, and uv would consider it complete.
    for package in _destination().glob("*.dist-info"):
        if (package / "INSTALLER").exists():
            continue
        if not is_in_venv():
            options += ["--reinstall-package", package.name.partition("-")[0]]
        else:
            shutil.rmtree(package)
    return options


def _install(title: str, *wanted: str | Path, is_last: bool = True) -> None:
    """Install packages for the running Python with uv, and show a line of progress.

    Args:
        title: The beginning of that line.
        wanted: Requirements, and options of ``uv pip install``.
        is_last: Whether this step completes the installation that `title` names.
    """
    options: list[str | Path] = ["--python", sys.executable, *_undo_interrupted()]
    if user_packages.are_needed():
        options += ["--target", _destination()]
    with installing.StatusLine(title) as line:
        if _lacks_uv():
            line.phase("downloading the installer")
            _install_uv()
        line.phase("installing:")
        command = [*_uv(), "pip", "install", *options, *wanted]
        _run_uv(command, on_line=lambda text: line.detail(text.strip()), before_retry=_undo_interrupted)
        if is_last:
            line.say(f"{title}: installed.")
    importlib.invalidate_caches()


def install_into(folder: Path, options: Sequence[str]) -> None:
    """Install packages into a folder of their own, for another Python. `options` are those of ``uv pip install``."""
    command = [*_uv(), "pip", "install", "--python", sys.executable, "--target", str(folder), *options]
    _run_uv(command, before_retry=lambda: ["--reinstall"])


def _lacks_uv() -> bool:
    if is_in_venv():
        return not any(PACKAGES.glob("uv-*.dist-info"))
    return not installed_version("uv")


def _uv() -> list[str]:
    """Return the command that runs uv."""
    if is_in_venv():
        return [sys.executable, "-I", "-m", "uv"]
    from uv import find_uv_bin  # An isolated Python would not find a uv that was installed with --user.

    return [find_uv_bin()]


def _install_uv() -> None:
    """Install the locked version of uv into the running Python, and verify its hash."""
    from labsupport.environment import uv_download  # Its imports are slow, and most commands install nothing.

    requirement = requirements.locked_uv()
    scratch = orphans.private_directory("uv")
    try:
        listing = scratch / "requirements.txt"
        listing.write_text(f"{requirement}\n", "utf-8")
        if uv := uv_download.try_before_pip(requirement, scratch):
            wanted = ["--no-index", "--find-links", scratch.as_uri(), "-r", str(listing)]
            _run_uv([uv, "pip", "install", "--python", sys.executable, *wanted], before_retry=_undo_interrupted)
        else:
            variables = {name: value for name, value in os.environ.items() if name not in MISLEADING}
            variables["PIP_USER"] = "0"  # With "user" in its configuration, pip refuses to use a virtual environment.
            python = [sys.executable, "-I", "-m"]
            _run([*python, "ensurepip", "--default-pip"], env=variables, before_retry=_undo_interrupted)
            # pip reports why a connection failed only when it retries.
            options = ["--disable-pip-version-check", "--no-input", "--retries", "2", "--ignore-installed"]
            _run([*python, "pip", "install", *options, "-r", listing], env=variables)
    finally:
        orphans.discard(scratch)


def _run_uv(command: Sequence[str | Path], **options: Any) -> None:
    """Run uv with the user's network settings. See `_run`."""
    with uv_settings.environment() as variables:
        _run(command, env=variables, **options)


def _run(command: Sequence[str | Path], **options: Any) -> None:
    """Run an installer. The options are those of `installing.run`.

    Raises:
        SetupError: The installer failed.
    """
    status, printed = installing.run(command, **options)
    if status != 0:
        raise _failure(printed)


def _failure(printed: str) -> SetupError:
    root = _marker_directory() if locations.INSTALLED else ROOT
    return failure(printed, root, installed=locations.INSTALLED, settings=uv_settings.files())


@contextlib.contextmanager
def _installation_lock() -> Iterator[None]:
    """Let one process at a time change the environment, and turn operating system errors into a `SetupError`."""
    try:
        lock_file = ROOT / "pyproject.toml"
        if locations.INSTALLED:  # The users of a shared environment must not wait for each other.
            lock_file = _marker_directory() / "labsupport.lock"
            lock_file.parent.mkdir(parents=True, exist_ok=True)
        waiting = "Course environment: waiting for another command that is installing it"
        with cancellation.locked(lock_file, on_busy=lambda: print(waiting, file=sys.stderr, flush=True)):
            yield
    except OSError as error:
        raise _failure(str(error)) from error
