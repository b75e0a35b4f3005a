"""Pickle the learner's code by value, so that the copy behaves like the original however the code is organized.

This builds on cloudpickle, whose copies differ from their originals in ways that ordinary programs notice. Here:

- A copied module's attributes are the globals of its copied functions, and modules may import each other.
- An import inside a function yields the same copy of a module as an import at the top of a file.
- Functions that shared a closure variable still share it.
- A class keeps the order of its attributes, and an enum keeps its aliases and its members' attributes.
"""

from __future__ import annotations

import builtins
import collections
import dataclasses
import enum
import gc
import inspect
import io
import pickle
import sys
import threading
from collections.abc import Callable, Mapping
from types import CellType, FunctionType, MemberDescriptorType, ModuleType
from typing import Any

from cloudpickle import cloudpickle

from labsupport.copying import rebuilding
from labsupport.copying.own_modules import imported_by, is_own, nested_code
from labsupport.copying.reducers import LOCK, REENTRANT_LOCK, reduce_standard
from labsupport.errors import ServiceError

_IDENTITY = ("__name__", "__package__", "__file__")
_OF_THE_IMPORT_SYSTEM = {"__builtins__", "__loader__", "__spec__", "__path__", "__annotate__"}
_SENTINEL = getattr(builtins, "sentinel", None)  # Python 3.15 adds this type.
_LOCKS = {LOCK, REENTRANT_LOCK, threading.Condition, threading.Event}


def dumps(value: Any, *, with_modules: bool, persistent_id: Callable[[Any], Any] | None = None) -> bytes:
    """Pickle `value` with the code of the notebook's cells.

    Args:
        with_modules: Whether to include the learner's modules too, instead of importing them when loading.
        persistent_id: See `pickle.Pickler.persistent_id`.

    Raises:
        pickle.PicklingError: The message names the variable or attribute that cannot be pickled.
    """
    kind = _pickler_class(persistent_id)
    # A module may hold an unpicklable object that the code never uses. This maps each such variable to its error.
    omitted: dict[str, str] = {}
    while True:
        written = io.BytesIO()
        pickler = kind(written, with_modules, omitted)
        try:
            pickler.dump(value)
        except ServiceError:  # A stopped service has no address for `persistent_id`, which is no fault of the code.
            raise
        except Exception as error:  # Pickling runs arbitrary `__reduce__` methods, which can raise anything.
            holder = pickler.find_holder()
            reason = f"`{holder.removeprefix('__main__.')}` ({error})" if holder else str(error)
            if not holder or holder in omitted:
                raise pickle.PicklingError(reason) from error
            omitted[holder] = reason
            continue
        for holder, reason in omitted.items():
            if pickler.mentions(holder.rpartition(".")[2]):
                raise pickle.PicklingError(reason)
        # An import may have added a submodule to a package that was pickled before it.
        if all(len(vars(module)) == size for module, size in pickler.module_sizes.items()):
            return written.getvalue()


def try_dumps(value: Any, persistent_id: Callable[[Any], Any]) -> bytes:
    """Act as `dumps` without modules, but return b"" on failure. This skips the slow search for the cause."""
    written = io.BytesIO()
    try:
        _pickler_class(persistent_id)(written, False, {}).dump(value)
    except Exception:  # Pickling runs arbitrary `__reduce__` methods.
        return b""
    return written.getvalue()


def _pickler_class(persistent_id: Callable[[Any], Any] | None) -> type[_Pickler]:
    return type("Sharing", (_Pickler,), {"persistent_id": staticmethod(persistent_id)}) if persistent_id else _Pickler


@dataclasses.dataclass
class EmptyModule:
    """A placeholder that is unpickled as the module in which the copies of one namespace's functions live."""

    space: dict[str, Any]
    has_copies: bool

    def __reduce__(self) -> tuple:
        identity = {name: self.space[name] for name in _IDENTITY if name in self.space}
        return rebuilding.new_module, (identity, self.has_copies)


class _Pickler(cloudpickle.Pickler):
    def __init__(self, file: io.BytesIO, with_modules: bool, omitted: Mapping[str, str]) -> None:
        super().__init__(file)
        self.module_sizes: dict[ModuleType, int] = {}
        self._with_modules = with_modules
        self._omitted = omitted
        self._modules: dict[int, EmptyModule] = {}
        self._functions: list[FunctionType] = []
        self._scopes: list[tuple[str, Mapping[str, Any]]] = []
        self._latest: Any = None

    def reducer_override(self, value: Any) -> Any:
        self._latest = value
        if reduced := reduce_standard(value):
            return reduced
        if isinstance(value, FunctionType):
            return self._function(value)
        if isinstance(value, type):
            return self._class(value)
        if isinstance(value, CellType):
            return _cell(value)
        if isinstance(value, ModuleType):
            return self._module(value) if self._with_modules and is_own(value) else NotImplemented
        if type(value) is _SENTINEL and (self._is_included(value) or not _is_importable(value)):
            return type(value), (value.__name__,)  # Pickle would look for its name in the learner's module.
        if _is_live(value):
            raise TypeError(f"cannot pickle {type(value).__name__!r} object")
        return NotImplemented

    def _is_included(self, value: Any) -> bool:
        return self._with_modules and is_own(sys.modules.get(value.__module__))

    def _home(self, space: dict[str, Any]) -> EmptyModule:
        return self._modules.setdefault(id(space), EmptyModule(space, self._with_modules))

    def _module(self, module: ModuleType) -> tuple:
        variables = {
            name: value
            for name, value in vars(module).items()
            if name not in _OF_THE_IMPORT_SYSTEM and f"{module.__name__}.{name}" not in self._omitted
        }
        self._scopes.append((module.__name__, variables))
        self.module_sizes[module] = len(vars(module))
        return rebuilding.same, (self._home(vars(module)),), variables, None, None, rebuilding.fill_module

    def _function(self, function: FunctionType) -> Any:
        # A generated function has no module, and cloudpickle would search every imported one for it.
        may_be_imported = function.__module__ is not None and not self._is_included(function)
        if may_be_imported and cloudpickle._should_pickle_by_reference(function):
            return NotImplemented
        if sys.version_info >= (3, 14):
            _quote_undefined_annotations(function)
        custom, attributes = cloudpickle._function_getstate(function)
        closure = attributes.pop("__closure__")
        variables = attributes.pop("__globals__")
        submodules = attributes.pop("_cloudpickle_submodules")
        if self._with_modules:
            variables |= imported_by(function)
            submodules = [module for module in submodules if not is_own(module)]  # Their package includes them.
        self._functions.append(function)
        self._scopes.append((function.__globals__.get("__name__", "__main__"), variables))
        self._scopes.append((function.__name__, attributes | custom))
        if closure:
            self._scopes.append((function.__name__, dict(zip(function.__code__.co_freevars, closure, strict=True))))
        arguments = (function.__code__, self._home(function.__globals__), closure)
        state = (attributes | custom, variables, submodules)
        return rebuilding.new_function, arguments, state, None, None, rebuilding.fill_function

    def _class(self, kind: type) -> Any:
        if kind.__module__ not in sys.modules and (home := _home_of(kind)):
            return getattr, (home, kind.__name__)
        reduced = cloudpickle._dynamic_class_reduce(kind) if self._is_included(kind) else super().reducer_override(kind)
        if reduced is NotImplemented or len(reduced) == 2:
            return reduced
        make, arguments, (found, slots), _, _, fill = reduced
        attributes = {
            name: found[name]
            for name in vars(kind)
            if name in found and name != rebuilding.MEMORY and not isinstance(found[name], MemberDescriptorType)
        }
        self._scopes.append((kind.__name__, attributes))
        members = {}
        if issubclass(kind, enum.Enum):
            for name, member in kind.__members__.items():
                arguments[3][name] = member.value  # cloudpickle leaves out aliases and combined flags.
                attributes.pop(name, None)
                members[name] = {key: value for key, value in vars(member).items() if not key[0] == key[-1] == "_"}
        if hooked := [base for base in kind.__mro__[1:] if "__init_subclass__" in vars(base) and self._copies(base)]:
            arguments = (hooked, make, arguments)
            make = rebuilding.without_hooks
        return make, arguments, (fill, (attributes, slots), members), None, None, rebuilding.fill_class

    def _copies(self, kind: type) -> bool:
        return self._is_included(kind) or not cloudpickle._should_pickle_by_reference(kind)

    def mentions(self, name: str) -> bool:
        """Return whether a pickled function uses `name` as a variable, an attribute or a string."""
        parts = (part for function in self._functions for part in nested_code(function.__code__))
        return any(name in part.co_names or name in part.co_consts for part in parts)

    def find_holder(self) -> str:
        """Return the dotted name of the variable nearest to the object at which pickling stopped, or ""."""
        pending = collections.deque(
            (f"{owner}.{name}", value) for owner, scope in self._scopes for name, value in scope.items()
        )
        seen = set()
        while pending:
            name, value = pending.popleft()
            if value is self._latest:
                return name
            if id(value) not in seen and not isinstance(value, (type, FunctionType, ModuleType)):
                seen.add(id(value))
                pending.extend((name, part) for part in gc.get_referents(value))
        return ""


def _cell(cell: CellType) -> tuple:
    try:
        return CellType, (), (cell.cell_contents,), None, None, rebuilding.fill_cell
    except ValueError:  # The variable has not been assigned yet.
        return CellType, ()


def _is_importable(value: Any) -> bool:
    """Return whether another process can find a value under its name, in the module that it reports."""
    return value.__module__ != "__main__" and getattr(sys.modules.get(value.__module__), value.__name__, None) is value


def _is_live(value: Any) -> bool:
    """Return whether a value is a thread, or a library's object with a lock, such as a client or a running service."""
    if isinstance(value, threading.Thread):
        return True
    name = type(value).__module__
    if name in ("__main__", "threading", "queue", "logging", "sched") or name not in sys.modules:
        return False
    if not type(value).__dictoffset__ or _has_own_reduction(type(value)):
        return False
    return not _LOCKS.isdisjoint(map(type, getattr(value, "__dict__", {}).values())) and not is_own(sys.modules[name])


def _has_own_reduction(kind: type) -> bool:
    hooks = ("__reduce__", "__reduce_ex__", "__getstate__")
    return any(getattr(kind, hook, None) is not getattr(object, hook, None) for hook in hooks)


def _home_of(kind: type) -> ModuleType | None:
    """Find the module of a library class that reports a wrong one, such as "cimpl" for `confluent_kafka.cimpl`."""
    found = [module for name, module in list(sys.modules.items()) if name.endswith(f".{kind.__module__}")]
    return next((module for module in found if getattr(module, kind.__name__, None) is kind), None)


if sys.version_info >= (3, 14):
    import annotationlib

    def _quote_undefined_annotations(function: FunctionType) -> None:
        """Turn lazy annotations into strings if they use a name that exists only for type checkers."""
        try:
            inspect.get_annotations(function)
        except NameError:
            function.__annotations__ = annotationlib.get_annotations(function, format=annotationlib.Format.STRING)
