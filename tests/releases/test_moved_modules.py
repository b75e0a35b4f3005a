"""The import paths of earlier releases lead to the modules' present locations."""

import importlib
import pickle

import pytest

from labsupport.browser.availability import is_usable
from labsupport.compat.moved_modules import NEW_PATH_OF
from labsupport.copying import packing


@pytest.mark.parametrize(("old", "new"), NEW_PATH_OF.items())
def test_an_old_path_imports_the_same_module_as_the_new_one(old, new):
    module = importlib.import_module(f"labsupport.{old}")
    assert module is importlib.import_module(f"labsupport.{new}")
    assert module.__spec__.name == f"labsupport.{new}"


def test_the_modules_of_a_moved_package_keep_their_old_paths():
    old = importlib.import_module("labsupport.checks.wiretap.narrators.amqp")
    assert old is importlib.import_module("labsupport.observe.wiretap.narrators.amqp")
    with pytest.raises(ImportError):
        importlib.import_module("labsupport.checks.wiretap.absent")


def test_a_moved_module_can_be_imported_from_its_old_package():
    from labsupport.services import probes, wire

    assert wire is probes


def test_the_etcd_client_keeps_its_old_name_in_imports_and_pickles():
    from labsupport.lessons.l08_stores import etcd
    from labsupport.services import etcd_client

    assert etcd is etcd_client
    assert pickle.loads(b"clabsupport.lessons.l08_stores.etcd\nread\n.") is etcd_client.read


def test_a_pickled_function_that_names_the_old_modules_still_loads():
    class OldPaths(pickle.Unpickler):
        def find_class(self, module, name):
            modules.append(module.replace("labsupport.copying.", "labsupport.processes."))
            return super().find_class(modules[-1], name)

    modules = []
    assert packing.unpack(packing.pack("double", lambda number: 2 * number), OldPaths)(21) == 42
    assert "labsupport.processes.rebuilding" in modules


@pytest.mark.parametrize(
    ("path", "works"), [("l08_stores.etcd", False), ("l08_stores.etcd.read", False), ("l19_time.demo.Demo", True)]
)
def test_the_browser_edition_judges_an_old_path_by_the_present_module(path, works):
    assert is_usable(f"labsupport.lessons.{path}", course_imports=()) is works
