"""Show the stops of the tour, with the reader's place and the next step."""

from __future__ import annotations

import posixpath
from collections.abc import Collection
from html import escape

from labsupport.view.cards import Card
from labsupport.view.course_map import SIGNS, Fields, address, deadlines

END_OF_WORKSHOP = {"id": "", "notebook": "", "name": "hand in your answers with python3 -m labsupport pack tour"}


class TourMap(Card):
    """A list of the tour's stops, in which a symbol shows the state of each task.

    Args:
        standing: The learner's progress, as ``progress --json`` prints it.
        notebooks: The notebooks that a link can reach, relative to lessons/.
        here: The ID of the task in the open notebook, or "" in a terminal.
        folder: The folder from which links start, relative to lessons/.
    """

    def __init__(self, standing: Fields, notebooks: Collection[str] = (), here: str = "", folder: str = "") -> None:
        self.standing = standing
        self._notebooks = notebooks
        self._here = here
        self._folder = folder
        tour = standing["tour"]
        self._stops = [{**stop, "name": f"{number} · {stop['title']}"} for number, stop in enumerate(tour["stops"], 1)]
        lessons = [{**one, "id": "", "name": f"lesson {one['lesson']} · {one['title']}"} for one in standing["lessons"]]
        route = [*self._stops, lessons[0] if lessons else END_OF_WORKSHOP]
        ids = [place["id"] for place in route]
        is_complete = tour["done"] == tour["of"]
        self._next = route[ids.index(here) + 1 if here and not is_complete else ids.index(tour["continue_at"])]
        count = f"{tour['done']} of {tour['of']} tasks done"
        if is_complete:
            self.caption = f"You have finished the tour: {count}"
        elif tour["continue_at"]:
            self.caption = f"The tour: {count}"
        else:
            self.caption = f"You have reached the end of the tour: {count}"

    def html(self) -> str:
        lines = []
        for stop in self._stops:
            sign = (
                f'<span role="img" aria-label="{stop["state"]}" title="{stop["state"]}">{SIGNS[stop["state"]]}</span>'
            )
            name = f"<b>{escape(self._label(stop))}</b>" if stop["id"] == self._here else self._link(stop)
            lines.append(f"{sign}&ensp;{name}")
        # In a notebook of the tour, the cell below the map gives the next step.
        next_step = "" if self._folder else f"<p><b>Next:</b> {self._link(self._next)}</p>"
        return f"<p><b>{self.caption}</b></p><p>{'<br>'.join(lines)}</p>{next_step}"

    def text(self) -> str:
        lines = [f"{SIGNS[stop['state']]} {self._label(stop)}" for stop in self._stops]
        return "\n".join([self.caption, *lines, f"Next: {self._next['name']}", *deadlines(self.standing)])

    def _label(self, stop: Fields) -> str:
        return f"{stop['name']} (you are here)" if stop["id"] == self._here else stop["name"]

    def _link(self, place: Fields) -> str:
        if place["notebook"] not in self._notebooks:
            return escape(place["name"])
        target = posixpath.relpath(f"/{address(place)}", f"/{self._folder}")
        return f'<a href="{target}">{escape(place["name"])}</a>'
