"""Every script follows ESLint's recommended rules, and the settings still let ESLint find a mistake in each."""

import shutil

import pytest

from labsupport.environment.downloads import DownloadError
from tests.javascript import eslint
from tests.selection.scripts import is_script
from tests.support import given

SCRIPTS = list(filter(is_script, given.files()))


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    folder = tmp_path_factory.mktemp("eslint")
    try:
        eslint.install(folder)
    except DownloadError as error:
        pytest.skip(f"ESLint is not installed: {error}")
    yield folder
    shutil.rmtree(folder)


def test_eslint_has_nothing_to_say(installed):
    said = eslint.run(installed, given.ROOT, SCRIPTS)
    advice = "If scripts share a name, declare it in tests/javascript/eslint.config.mjs."
    assert said.returncode == 0, said.stdout + said.stderr + advice


def test_eslint_finds_a_misspelled_name_an_unused_one_and_one_from_another_bundle_in_every_script(installed, tmp_path):
    for name in SCRIPTS:
        foreign = "createDiagram" if "/review/" in name else "drafts"
        mistakes = f"\n{{ const forgotten = docment.title + {foreign}; }}\n"
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text((given.ROOT / name).read_text("utf-8") + mistakes, "utf-8")
    said = eslint.run(installed, tmp_path, SCRIPTS)
    assert said.returncode == 1
    assert said.stdout.count("no-undef") == 2 * len(SCRIPTS)
    assert said.stdout.count("no-unused-vars") == len(SCRIPTS)
