"""Serialize functions and classes with their code, so that another Python process can run a notebook's code.

`pickle` stores a function or a class as a name, such as "worker in __main__". Another process cannot import that name,
because a notebook's cells are not in a file. cloudpickle instead pickles such an object *by value*: it stores the
bytecode and the globals that the code uses.

cloudpickle does this for `__main__`. This module extends it to the learner's own modules, whose files may have changed
since they were imported. Libraries and `labsupport` are pickled by name, because the other process can import them.
"""

from __future__ import annotations

import ast
import contextlib
import functools
import io
import itertools
import linecache
import os
import pickle
import sys
import sysconfig
from collections import ChainMap
from collections.abc import Iterable, Iterator
from types import ModuleType
from typing import Any, ClassVar

from labsupport.errors import LearnerError

INSIDE = "open it inside the function, or pass it as an argument"


def pack(name: str, value: Any, made_of: Iterable[Any] = (), *, do: str = INSIDE) -> bytes:
    """Serialize `value` for `unpack`, together with `sys.path` and the source code of the notebook's cells.

    Args:
        name: The learner's name for the value, for the error message.
        value: Any combination of data, functions and classes.
        made_of: Classes and functions. The learner's modules that define them are pickled by value.
        do: The advice that the error gives if the value cannot be serialized.

    Raises:
        LearnerError: The value refers to an object that cannot be sent to another process.
    """
    path = [entry or os.getcwd() for entry in sys.path]
    # IPython stores each cell's source in `linecache` for tracebacks. Unlike a file, a cell has no modification time.
    cells = {file: entry for file, entry in linecache.cache.items() if len(entry) == 4 and entry[1] is None}
    written = io.BytesIO()
    pickle.dump((path, cells), written)
    try:
        with by_value(made_of):
            pickler()(written).dump(value)
    except Exception as error:  # Pickling runs arbitrary `__reduce__` methods, which can raise anything.
        raise LearnerError(
            f"{name} cannot be sent to another process: {error}",
            cause=(
                "the code uses an object that exists only in this process, such as an open connection, a lock "
                "or a running service"
            ),
            do=do,
        ) from error
    return written.getvalue()


class CopyingUnpickler(pickle.Unpickler):
    """An unpickler that creates a new copy of each class that was pickled by value.

    By default, cloudpickle reuses and overwrites a class that already exists in this process.
    """

    def find_class(self, module: str, name: str) -> Any:
        found = super().find_class(module, name)
        if name in ("_make_skeleton_class", "_make_skeleton_enum"):
            # The last argument but one is the ID under which cloudpickle tracks the class. None turns that off.
            return lambda *args: found(*args[:-2], None, args[-1])
        return found


def unpack(data: bytes, unpickler: type[pickle.Unpickler] = pickle.Unpickler) -> Any:
    """Restore a value from the bytes that `pack` returned, possibly in another Python process."""
    read = io.BytesIO(data)
    path, cells = pickle.load(read)
    sys.path += [entry for entry in path if entry not in sys.path]
    linecache.cache.update(cells)
    return unpickler(read).load()


# Every Python process of the course can import these packages, so they are always pickled by name.
EVERYWHERE = frozenset({"labsupport", *sys.stdlib_module_names})
# Modules in these directories are installed libraries, which are also pickled by name. The paths are computed once,
# because looking them up takes longer than the rest of `modules_of`.
INSTALLED = tuple(sysconfig.get_path(place) + os.sep for place in ("stdlib", "platstdlib", "purelib", "platlib"))


def modules_of(things: Iterable[Any]) -> list[ModuleType]:
    """Return the learner's modules that define these functions, these classes or their base classes.

    `__main__` and installed libraries are left out.
    """
    names = dict.fromkeys(part.__module__ for thing in things for part in getattr(thing, "__mro__", (thing,)))
    own = (name for name in names if name != "__main__" and name.partition(".")[0] not in EVERYWHERE)
    found = [sys.modules[name] for name in own if name in sys.modules]
    return [module for module in found if not (getattr(module, "__file__", None) or "").startswith(INSTALLED)]


@functools.cache
def pickler() -> Any:
    """Return a subclass of `cloudpickle.Pickler` that supports a few more kinds of objects.

    It pickles `functools.lru_cache` functions by value, with an empty cache, and it pickles `itertools.count` objects.
    It also finds library classes that report a wrong module name, such as "cimpl" for `confluent_kafka.cimpl`.
    """
    import cloudpickle

    class Pickler(cloudpickle.Pickler):
        dispatch_table: ClassVar = ChainMap(
            {_CACHED: _emptied, itertools.count: _counted}, cloudpickle.Pickler.dispatch_table
        )

        def reducer_override(self, value: Any) -> Any:
            if isinstance(value, type) and value.__module__ not in sys.modules and (home := _home_of(value)):
                return getattr, (home, value.__name__)
            return super().reducer_override(value)

    return Pickler


def _home_of(kind: type) -> ModuleType | None:
    """Find the module of a class whose `__module__` lacks the package name, or return None if there is no match."""
    found = [module for name, module in list(sys.modules.items()) if name.endswith(f".{kind.__module__}")]
    return next((module for module in found if getattr(module, kind.__name__, None) is kind), None)


_CACHED = type(functools.lru_cache(len))


def _emptied(cached: Any) -> tuple:
    return _with_cache, (cached.__wrapped__, cached.cache_parameters())


def _with_cache(function: Any, parameters: dict[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def _counted(numbers: Any) -> tuple:
    """Tell pickle how to rebuild an `itertools.count` object, because Python 3.14 can no longer pickle one.

    The arguments are parsed from the object's `repr`, such as "count(3)" or "count(3, 2)".
    """
    return itertools.count, ast.literal_eval(f"{repr(numbers)[5:-1]},)")


@contextlib.contextmanager
def by_value(made_of: Iterable[Any]) -> Iterator[None]:
    """Within the `with` block, make cloudpickle include the code of the learner's own modules.

    Args:
        made_of: The learner's classes and functions. The modules that they come from are included.
    """
    import cloudpickle

    before = cloudpickle.list_registry_pickle_by_value()
    ours = [module for module in modules_of(made_of) if module.__name__ not in before]
    for module in ours:
        cloudpickle.register_pickle_by_value(module)
    try:
        yield
    finally:
        for module in ours:
            cloudpickle.unregister_pickle_by_value(module)
