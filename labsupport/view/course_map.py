"""Show a learner's progress, with links to the lessons and exercises."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from html import escape
from typing import Any
from urllib.parse import quote

from labsupport.view.cards import Card, Table

SIGNS = {"done": "✓", "tried": "◐", "to do": "○"}
SETBACK = "↓"

Fields = Mapping[str, Any]


def address(lesson: Fields, exercise: Fields | None = None) -> str:
    """Return the relative URL of a lesson's notebook, or of an exercise or an activity in it."""
    if exercise is None:
        return quote(lesson["notebook"])
    if "name" in exercise:
        return f"{quote(lesson['notebook'])}#cell-id=a-{lesson['lesson']}-{exercise['name']}"
    return f"{quote(lesson['notebook'])}#cell-id=x-{exercise['id'].replace('.', '-')}"


def deadlines(standing: Fields, shown: Collection[str] = ()) -> list[str]:
    """Return a line for the deadline of each assignment, apart from those that are `shown` elsewhere."""
    return [f"{name} is due {due}" for name, due in standing.get("due", {}).items() if name not in shown]


class CourseMap(Table):
    """A table with one row per lesson, in which a symbol shows the state of each exercise.

    Args:
        standing: The learner's progress, as ``progress --json`` prints it.
        notebooks: The names of the notebooks that a link can reach.
        starred: The IDs of the exercises that need the installed course.
    """

    def __init__(self, standing: Fields, notebooks: Collection[str] = (), starred: Collection[str] = ()) -> None:
        self.standing = standing
        self._notebooks = notebooks
        self._starred = starred
        exercises = [one for lesson in standing["lessons"] for one in lesson["exercises"]]
        self._setbacks = [f"{SETBACK} {one['setback']}" for one in exercises if one.get("setback")]
        following = f", next is {standing['continue_at']}" if standing["continue_at"] else f". {_completion(standing)}"
        self._has_term = any(lesson.get("assignments") for lesson in standing["lessons"])
        legend = ", ".join(f"{sign} {state}" for state, sign in SIGNS.items())
        legend += "; * needs the installed course" if starred else ""
        super().__init__(
            f"Your progress: {standing['done']} of {standing['of']} exercises{following}",
            (*(["assignment"] if self._has_term else []), "lesson", f"exercises: {legend}"),
            [
                (*self._assignments(lesson), _name(lesson), "  ".join(map(self._label, _tasks(lesson))))
                for lesson in standing["lessons"]
            ],
        )

    def html(self) -> str:
        """Return the caption and the table as an HTML fragment."""
        rows = []
        for lesson in self.standing["lessons"]:
            links = []
            for exercise in _tasks(lesson):
                link = self._link(self._label(exercise).replace(" ", "\xa0"), lesson, exercise)
                links.append(f"<b>{link}</b>" if exercise.get("id") == self.standing["continue_at"] else link)
            cells = [*map(escape, self._assignments(lesson)), self._link(_name(lesson), lesson), "&ensp; ".join(links)]
            rows.append(f"<tr><td>{'</td><td>'.join(cells)}</td></tr>")
        head = "".join(f'<th scope="col">{escape(name)}</th>' for name in self.header)
        caption = f"<p><b>{escape(self.caption)}</b></p>"
        caption += "".join(f"<p>{escape(line)}</p>" for line in self._setbacks)
        if stops := self._stops():
            links = [self._link(f"{SIGNS[stop['state']]}\xa0{stop['id']}", stop) for stop in stops]
            caption += f"<p>{self._tour_name()}: {'&ensp; '.join(links)}</p>"
        caption += "".join(f"<p>{escape(line)}</p>" for line in self._other_deadlines())
        return f"{caption}<table><thead><tr>{head}</tr></thead><tbody>{''.join(rows)}</tbody></table>"

    def text(self) -> str:
        """Return the caption and the table as plain text."""
        lines = [super().text(), *self._setbacks]
        if stops := self._stops():
            lines.append(f"{self._tour_name()}: {'  '.join(map(self._label, stops))}")
        return "\n".join([*lines, *self._other_deadlines()])

    def _other_deadlines(self) -> list[str]:
        """Return the deadlines of the assignments that have no row, because they consist of the tour's tasks."""
        return deadlines(
            self.standing, {name for one in self.standing["lessons"] for name in one.get("assignments", ())}
        )

    def _stops(self) -> list[Fields]:
        """Return the stops of the tour, or none if the reader does not have its notebooks."""
        stops = self.standing.get("tour", {}).get("stops", [])
        return stops if any(stop["notebook"] in self._notebooks for stop in stops) else []

    def _tour_name(self) -> str:
        is_preparation = self.standing.get("for_class") and not self.standing["tour"].get("is_assigned")
        return "The tour (no points)" if is_preparation else "The tour"

    def _assignments(self, lesson: Fields) -> list[str]:
        """Return a lesson's cell in the column of assignments, which only a term has."""
        due = self.standing.get("due", {})
        names = [f"{name} (due {due[name]})" if name in due else name for name in lesson.get("assignments", ())]
        return [", ".join(names)] if self._has_term else []

    def _label(self, exercise: Fields) -> str:
        if "name" in exercise:
            return f"{SIGNS.get(exercise['state'], '·')} {exercise['name']}"
        label = f"{SIGNS[exercise['state']]} {exercise['id']}{'*' * (exercise['id'] in self._starred)}"
        if exercise["state"] == "tried" and exercise.get("stages_done"):
            label += f" ({exercise['stages_done']} of {len(exercise['stages'])} stages)"
        return f"{label} {SETBACK}" if exercise.get("setback") else label

    def _link(self, text: str, lesson: Fields, exercise: Fields | None = None, url: str = "") -> str:
        if lesson["notebook"] not in self._notebooks:
            return escape(text)
        title = f' title="{escape(exercise["title"])}"' if exercise else ""
        return f'<a href="{url or address(lesson, exercise)}"{title}>{escape(text)}</a>'


class NextStep(Card):
    """The line below a pass in the lesson numbered `current`, with the count and what comes next.

    `entrance` is the URL at which the learner continues, or "" if they only have to read on.
    """

    def __init__(self, course: CourseMap, current: str, entrance: str = "") -> None:
        standing = course.standing
        count = f"{standing['done']} of {standing['of']} exercises done."
        self._text = self._html = f"{count} {_completion(standing)}"
        for lesson in standing["lessons"]:
            for exercise in lesson["exercises"]:
                if exercise["id"] != standing["continue_at"]:
                    continue
                is_here = lesson["lesson"] == current
                name = f"{exercise['id']} · {exercise['title']}" if is_here else _name(lesson)
                lead = f"{count} {'Next' if is_here else 'Next lesson'}:"
                self._text = f"{lead} {name}"
                # Within a lesson, a link would skip the text that prepares the next exercise.
                self._html = f"{lead} {course._link(name, lesson, url=entrance) if entrance else escape(name)}"

    def html(self) -> str:
        return f'<p class="lab-line"><b>progress:</b> <span>{self._html}</span></p>'

    def text(self) -> str:
        return self._text


def _completion(standing: Fields) -> str:
    if uncounted := standing.get("uncounted"):
        return f"Remember {' and '.join(uncounted)}."
    # A class may receive more lessons next week.
    return "Nothing is left in this edition." if standing.get("for_class") else "The course is complete."


def _tasks(lesson: Fields) -> list[Fields]:
    return [*lesson["exercises"], *lesson.get("activities", ())]


def _name(lesson: Fields) -> str:
    return f"{lesson['lesson']} · {lesson['title']}"
