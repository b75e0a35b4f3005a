"""Connect a Jupyter server to the notebooks' saved text: a hook on its saves, and the routes that versions.js uses."""

from __future__ import annotations

import contextlib
import datetime
import itertools
import json
import os
from pathlib import Path
from typing import Any

from jupyter_server.auth.decorator import authorized
from jupyter_server.base.handlers import APIHandler
from tornado import web

from labsupport.files import SAVED_TEXT_FOLDER
from labsupport.publish import backups
from labsupport.workspace.saved_text import SavedText, removed_lines


class Keeper:
    """Keeps the text of the notebooks in the folder `course` for a server whose root is `root`."""

    def __init__(self, root: Path, course: Path, log: Any) -> None:
        self._root = root
        self.course = course
        self._log = log
        self._has_warned = False

    def saved_text(self, path: str) -> SavedText | None:
        """Return the versions of the file at an API path, or None unless it is a notebook in the course's folder."""
        file = self._file(path)
        for place, course in ((file, self.course), (file.resolve(), self.course.resolve())):
            if place.suffix == ".ipynb" and place.is_relative_to(course):
                name = place.relative_to(course)
                return None if name.parts[0] == backups.FOLDER else SavedText(self.course, name)
        return None

    def before_save(self, model: dict[str, Any], path: str, **_: Any) -> None:
        """Keep the text that a save replaces, which another program may have written, and then the new text."""
        saved_text = self.saved_text(path)
        if saved_text is None:
            return
        try:
            with contextlib.suppress(FileNotFoundError):
                saved_text.keep_file(self._file(path).read_bytes())
            if model.get("type") == "notebook":
                saved_text.keep(model.get("content"))
            elif model.get("format") == "text":  # The notebook is open in the text editor.
                with contextlib.suppress(ValueError):  # A half-repaired file must not displace the damaged original.
                    saved_text.keep(json.loads(model["content"]))
        except (OSError, ValueError) as error:
            if not self._has_warned:  # The page saves every second.
                self._log.warning("Earlier versions of %s cannot be kept in %s/: %s", path, backups.FOLDER, error)
            self._has_warned = True

    def describe(self, version: Path) -> dict[str, str]:
        """Return a version's path relative to backups/, and the time at which it was saved."""
        modified = datetime.datetime.fromtimestamp(version.stat().st_mtime, datetime.timezone.utc)
        path = version.relative_to(self.course / backups.FOLDER)
        return {"path": path.as_posix(), "last_modified": modified.isoformat()}

    def _file(self, path: str) -> Path:
        return Path(os.path.abspath(self._root / path.strip("/")))


class _Handler(APIHandler):
    auth_resource = "contents"

    def initialize(self, keeper: Keeper) -> None:
        self.keeper = keeper


class VersionsHandler(_Handler):
    """Lists a notebook's versions, and stores the text that a page is about to lose."""

    @web.authenticated
    @authorized
    def get(self, path: str) -> None:
        saved_text = self.keeper.saved_text(path)
        versions = saved_text.versions() if saved_text else []
        listing = []
        for version, successor in itertools.zip_longest(versions, versions[1:]):
            removed = removed_lines(version, successor) if successor else []
            listing.append({**self.keeper.describe(version), "removed": removed})
        self.finish(json.dumps(listing))

    @web.authenticated
    @authorized
    def post(self, path: str) -> None:
        """Respond with the stored version, or with null if none can be stored."""
        saved_text = self.keeper.saved_text(path)
        try:
            version = self.keeper.describe(saved_text.keep(self.get_json_body())) if saved_text else None
        except ValueError as error:
            raise web.HTTPError(400, "%s", error) from None
        except OSError:
            version = None
        self.finish(json.dumps(version))


class DriveHandler(_Handler):
    """Serves a version as a read-only file of Jupyter's contents API, because backups/ may lie outside its root."""

    @web.authenticated
    @authorized
    def get(self, path: str) -> None:
        if path.endswith("/checkpoints"):
            self.finish("[]")
            return
        folder = self.keeper.course / backups.FOLDER / SAVED_TEXT_FOLDER
        version = Path(os.path.normpath(folder / path))
        if not version.is_relative_to(folder) or version.suffix != ".ipynb" or not version.is_file():
            raise web.HTTPError(404, "This version is no longer kept.")
        model: dict[str, Any] = self.keeper.describe(version)
        model.update(name=version.name, type="notebook", writable=False, created=model["last_modified"], mimetype=None)
        model.update(format="json", content=json.loads(version.read_bytes()))
        self.finish(json.dumps(model))


def serve(server: Any, course: Path) -> None:
    """Keep the text of the notebooks in the folder `course` from now on. A user's own save hooks still run."""
    keeper = Keeper(Path(server.root_dir), course, server.log)
    server.contents_manager.register_pre_save_hook(keeper.before_save)
    routes = [
        (f"{server.base_url}course-versions/(.+)", VersionsHandler, {"keeper": keeper}),
        (f"{server.base_url}course-backups/{SAVED_TEXT_FOLDER}/(.+)", DriveHandler, {"keeper": keeper}),
    ]
    server.web_app.add_handlers(".*$", routes)
