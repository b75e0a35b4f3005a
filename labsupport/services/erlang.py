"""Find the Erlang runtime, prepare the applications that RabbitMQ loads, and query a running node.

The `rabbitmq-server` script starts extra Erlang virtual machines to discover settings that the course already knows.
The course therefore starts the broker's virtual machine directly, which is faster.
"""

from __future__ import annotations

import functools
import glob
import itertools
import os
import re
import shutil
import subprocess
from pathlib import Path

from labsupport.environment import programs
from labsupport.errors import ServiceError, SetupError
from labsupport.formats import version_numbers
from labsupport.services.lifecycle.node import environment

RABBITMQ_HOMES = ("/usr/lib/rabbitmq/lib/rabbitmq_server-*", "/opt/homebrew/opt/rabbitmq", "/usr/local/opt/rabbitmq")
# Homebrew does not link a versioned formula such as erlang@28 into its `lib` or `bin`.
ERLANG_HOMES = (
    "/usr/lib/erlang",
    "/opt/homebrew/opt/erlang@*/lib/erlang",
    "/opt/homebrew/lib/erlang",
    "/usr/local/opt/erlang@*/lib/erlang",
    "/usr/local/lib/erlang",
)
# For these RabbitMQ versions, `prepare` speeds up the boot by shortening the module lists in Erlang's .app files. That
# is safe, because these versions are known to scan the listed modules only for rabbit_* attributes.
SHORTENED = ("3.10.",)
# For other versions, this expression loads, in batches, the applications of which the boot needs most modules. Erlang
# then copies its table of exported functions once per batch instead of once per module. Larger batches would need more
# memory. A module that is not loaded here is still loaded when it is first called.
LOAD_IN_BATCHES = """
Modules = [list_to_atom(filename:basename(File, ".beam")) ||
    Application <- [rabbit, rabbit_common, rabbitmq_prelaunch, ra, khepri, mnesia],
    Directory <- [code:lib_dir(Application)], is_list(Directory),
    File <- filelib:wildcard("ebin/*.beam", Directory)],
[code:ensure_modules_loaded(lists:sublist(Modules, First, 16)) || First <- lists:seq(1, length(Modules), 16)]
"""

_asked = itertools.count()


@functools.cache
def find(path: str, rabbitmq: str = "") -> str:
    """Return the directory of Erlang's virtual machine, ROOT/erts-VERSION/bin.

    Args:
        path: the value of PATH.
        rabbitmq: the path of `rabbitmq-server`. The Erlang that was installed with it is preferred, because each
            release of RabbitMQ runs on only a few versions of Erlang.
    """
    roots = _named_in_defaults(rabbitmq)
    for erl in (shutil.which("erl", path=os.path.dirname(rabbitmq)), programs.on_path("erl", path)):
        if erl:
            roots.append(os.path.dirname(os.path.dirname(os.path.realpath(erl))))
    # Also search the usual installation directories. With a version manager such as asdf or mise, `erl` is a wrapper
    # script outside the Erlang installation.
    for pattern in (*map(glob.escape, roots), *ERLANG_HOMES):
        if found := glob.glob(f"{pattern}/erts-*/bin"):
            return max(found, key=lambda directory: version_numbers(Path(directory).parent.name))
    raise SetupError(
        "RabbitMQ is installed, but the Erlang runtime that it needs is not on PATH.",
        do="add the directory of `erl` to PATH, or reinstall the RabbitMQ package, which also installs Erlang",
    )


def _named_in_defaults(rabbitmq: str) -> list[str]:
    """Return the Erlang installations that the script `rabbitmq-defaults` names. Homebrew writes its own there."""
    if not rabbitmq:
        return []
    try:
        script = Path(rabbitmq_home(rabbitmq), "sbin", "rabbitmq-defaults").read_text("utf-8", errors="replace")
    except OSError:
        return []
    return re.findall(r'^CLEAN_BOOT_FILE="?(/.+)/bin/start_clean', script, re.MULTILINE)


def rabbitmq_home(file: str) -> str:
    """Return RabbitMQ's installation directory, which contains `plugins`, or "" if it cannot be found.

    `file` is the path of RabbitMQ's start script.
    """
    beside = os.path.dirname(os.path.dirname(os.path.realpath(file)))
    for home in [beside, *sorted((found for pattern in RABBITMQ_HOMES for found in glob.glob(pattern)), reverse=True)]:
        if os.path.isdir(os.path.join(home, "plugins")):
            return os.path.realpath(home)
    return ""


def rabbitmq_version(file: str) -> str:
    """Return RabbitMQ's version, read from a plugin's file name. Running RabbitMQ to get it would take seconds."""
    found = glob.glob(os.path.join(rabbitmq_home(file), "plugins", "rabbit-*"))
    return os.path.basename(found[0]).removeprefix("rabbit-").removesuffix(".ez") if found else ""


def needed_applications(plugins: Path, application: str = "rabbit") -> list[Path]:
    """Return the directory of each Erlang application in `plugins` that `application` needs, even indirectly.

    Omitting the others speeds up the boot, because Erlang searches every directory for each module that it loads.
    """
    installed = {file.stem: file for file in plugins.glob("*/ebin/*.app")}
    needed, open_ = [], [application]
    while open_:
        if file := installed.pop(open_.pop(), None):
            needed.append(file.parents[1])
            asked = re.search(r"\{\s*applications\s*,\s*\[(.*?)\]", file.read_text(errors="replace"), re.DOTALL)
            open_ += re.findall(r"\w+", asked[1]) if asked else []
    return needed


def prepare(home: str, version: str, erlang: str, private: Path) -> list[str]:
    """Symlink the Erlang applications that RabbitMQ needs into `private`/plugins. Return Erlang's boot arguments.

    While it boots, RabbitMQ loads every module of every application to look for rabbit_* attributes, which few modules
    have. To avoid that, it gets copies of the .app files that list only the modules with such an attribute.
    """
    needed = needed_applications(Path(home, "plugins"))
    plugins, descriptions = private / "plugins", private / "descriptions"
    plugins.mkdir(mode=0o700)
    for directory in needed:
        (plugins / directory.name).symlink_to(directory)
    if not version.startswith(SHORTENED):
        return ["-boot", "start_sasl", "-eval", " ".join(LOAD_IN_BATCHES.split())]
    descriptions.mkdir(mode=0o700)
    for directory in [*needed, *(Path(erlang).parents[1] / "lib").iterdir()]:
        for file in directory.glob("ebin/*.app"):
            text = file.read_text(errors="replace")
            named = re.search(r"\{\s*modules\s*,\s*\[(.*?)\]", text, re.DOTALL)
            if named:
                modules = re.findall(r"\w+", named[1]) if directory in needed else []
                kept = ",".join(name for name in modules if _has_attribute(file.with_name(f"{name}.beam")))
                text = text[: named.start(1)] + kept + text[named.end(1) :]
            (descriptions / file.name).write_text(text)
    return ["-boot", "start_sasl", "-pa", str(descriptions)]


@functools.cache
def _has_attribute(module: Path) -> bool:
    """Return whether a compiled Erlang module may have an attribute whose name starts with "rabbit_".

    A BEAM file stores attributes in its "Attr" chunk, whose name is followed by a four-byte size.
    """
    _, _, rest = module.read_bytes().partition(b"Attr")
    return b"rabbit_" in rest[: 4 + int.from_bytes(rest[:4], "big")]


def ask(erlang: str, home: Path, port: int, expression: str, *, timeout_s: float = 5.0) -> str:
    """Evaluate an Erlang expression in a running node and return its value as text.

    This uses `erl_call`. `rabbitmqctl` is much slower, because it starts a virtual machine for each query.

    Args:
        home: the directory that holds the node's cookie.
        port: the node's distribution port.
    """
    # Each run of `erl_call` needs a unique Erlang node name, because the queried node rejects a second caller with the
    # same name.
    name = f"asker-{os.getpid()}-{next(_asked)}"
    limit = str(max(1, int(timeout_s)))
    try:
        asked = subprocess.run(
            [f"{erlang}/erl_call", "-h", name, "-address", f"localhost:{port}", "-timeout", limit, "-e"],
            input=expression + ".\n",
            capture_output=True,
            text=True,
            env=environment(home),
            timeout=timeout_s + 1,
            check=False,
        )
    except subprocess.TimeoutExpired:
        raise ServiceError("RabbitMQ did not respond to the course's request.") from None
    answer = asked.stdout.strip()
    if asked.returncode or not answer.startswith("{ok, "):
        raise ServiceError("The course's request to RabbitMQ failed.", cause=answer + asked.stderr)
    return answer.removeprefix("{ok, ").removesuffix("}")
