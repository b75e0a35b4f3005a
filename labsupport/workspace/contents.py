"""List the files that an installed course puts into a working folder."""

from __future__ import annotations

import base64
import csv
import hashlib
import io
import zipfile
from importlib import metadata
from pathlib import Path

from labsupport import locations
from labsupport.documents import edition_files, versions
from labsupport.environment.venv_hooks import SERVER_CONFIG, SERVER_CONFIG_FOLDER, SERVER_EXTENSION

TEMPLATES = Path(__file__).with_name("templates")
TEMPLATE_OF = {
    "test_lessons.py": "lesson_tests.py",  # Under its own name, pytest would collect the template too.
    edition_files.WORKFLOW: "classroom.yml",
    ".gitignore": "gitignore.txt",
}
PYTEST_PLUGIN = "pytest_labsupport.py"
# The files of a .dist-info directory that come from the wheel. Installers add others, some with local paths.
WHEEL_METADATA = ("METADATA", "WHEEL", "entry_points.txt", "LICENSE")


def files() -> dict[str, bytes]:
    """Return the content of each file of a new working folder, by its name."""
    found = {name: (locations.COURSE / name).read_bytes() for name in ("README.md", "LICENSE")}
    found |= versions.files_in(locations.COURSE, "lessons") | versions.files_in(locations.COURSE, "docs")
    found |= {name: (TEMPLATES / template).read_bytes() for name, template in TEMPLATE_OF.items()}
    # The course is on no package index, so the workflow installs it from the learner's repository.
    distribution = metadata.distribution("labsupport")
    found[f".github/labsupport-{distribution.version}-py3-none-any.whl"] = _wheel(distribution)
    return {name: edition_files.for_learners(name, data) for name, data in found.items()}


def _wheel(distribution: metadata.Distribution) -> bytes:
    """Pack the installed package into a wheel again. The same package always gives the same bytes."""
    info = f"labsupport-{distribution.version}.dist-info"
    members = versions.files_in(locations.PACKAGE.parent, "labsupport")
    for module in (PYTEST_PLUGIN, SERVER_EXTENSION.name):
        members[module] = (locations.PACKAGE.parent / module).read_bytes()
    shared_data = f"labsupport-{distribution.version}.data/data"
    members[f"{shared_data}/{SERVER_CONFIG_FOLDER}/{SERVER_CONFIG.name}"] = SERVER_CONFIG.read_bytes()
    installed_info = versions.files_in(locations.PACKAGE.parent, info)
    members |= {name: data for name, data in installed_info.items() if Path(name).name in WHEEL_METADATA}

    record = io.StringIO()
    rows = csv.writer(record, lineterminator="\n")
    for name, data in members.items():
        checksum = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        rows.writerow([name, f"sha256={checksum}", len(data)])
    rows.writerow([f"{info}/RECORD", "", ""])
    members[f"{info}/RECORD"] = record.getvalue().encode()

    wheel = io.BytesIO()
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, data in members.items():
            entry = zipfile.ZipInfo(name, edition_files.ZIP_EPOCH)
            entry.external_attr = 0o644 << 16
            archive.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return wheel.getvalue()
