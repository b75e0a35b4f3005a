"""Provide the text that the book adds to a lesson, or changes in it, because a reader cannot run the cells."""

from __future__ import annotations

from html import escape

INSTALL_URL = "/docs/install.md"  # `extension` makes this relative to the page.

# Lesson 00's panel is a recording in the browser edition too.
RECORDED_PANEL = {
    "Now cause a network partition yourself. The panel below is a live view of the three servers, in which moving "
    "dots represent the traffic between them. It also shows": (
        "Now we cause a network partition. The recording below follows the three servers through it, and also shows"
    ),
    "Click the leader and cut it off from the other two nodes.": (
        "Click *Next* to cut the leader off from the other two nodes."
    ),
    "Watch the other two nodes. Which one": "Click *Next* again, and look at the other two nodes. Which one",
    "Watch the isolated node. Does it": "Look at the isolated node. Does it",
    "Heal the network, and watch the isolated node rejoin the cluster.": (
        "Go to the last frame, in which the network has healed and the isolated node has rejoined the cluster."
    ),
}
TOUR_OPENING = (
    "It starts a real server on your computer, and talks to it. (Reading a preview? Open the course with "
    "`python3 -m labsupport lab`.)"
)

# These passages of the lessons ask the learner to act on a running kernel. The structure is {lesson number: {passage in
# the notebook: passage in the book}}. A passage that a lesson no longer contains is ignored.
REWORDED = {
    "tour/1": {
        f"Click the cell below, and press **Shift+Enter**. {TOUR_OPENING}": (
            "The cell below starts a real server, and talks to it."
        ),
        "run the collapsed cell below, and choose a prediction. The collapsed cell after the experiment": (
            "choose a prediction below. The table after the experiment"
        ),
    },
    "00": {
        "Open the notebooks with": (
            "This book shows each lesson with the outputs of a recorded run. To run the lessons yourself, open their "
            "notebooks with"
        ),
        "Run the cell and select an answer.": "Select an answer, and the result of the experiment appears below.",
        **RECORDED_PANEL,
        "Click a message to deliver, drop": "In the notebook, you can click a message to deliver, drop",
        "Try the following, and watch": (
            "Click *Next* to see it arrive. If you open the notebook, try the following, and watch"
        ),
        "Use the sliders below to change the loss rate and the average delay. Which slider can": (
            "The recording below changes the loss rate, the average delay and the seed, one at a time. Which "
            "parameter can"
        ),
    },
    "10": {
        "and lets you choose what happens next.": "and in the notebook it lets you choose what happens next.",
        "Click a message to deliver or drop it, and click": "There, you click a message to deliver or drop it, and",
        " Use *Back* to undo a step.": " The recording shows how the run continues if nothing prevents that election.",
    },
}

# For each kind of recording, this gives what the reader sees and what the live view offers.
RECORDINGS = {
    "panel": (
        "This panel was captured while the lesson ran.",
        "you can click a node or a link to inject a failure",
    ),
    "simulation": ("These are the steps of one run.", "you choose each event yourself"),
    "world": ("These frames come from one simulated run.", "you inject the faults yourself"),
    "sliders": ("Each frame is a run with different parameters.", "you set the parameters with sliders"),
}


def for_readers(lesson_number: str, markdown: str) -> str:
    """Return a lesson's Markdown with the passages in `REWORDED` replaced."""
    for original, reworded in REWORDED.get(lesson_number, {}).items():
        markdown = markdown.replace(original, reworded)
    return markdown


def banner(browser_url: str | None) -> str:
    """Return the box at the top of a lesson. `browser_url` is None if the site has no browser edition."""
    buttons = f'<a class="book-button" href="{INSTALL_URL}">Run it on your machine</a>'
    if browser_url:
        buttons = f'<a class="book-button primary" href="{escape(browser_url)}">Open in your browser</a> {buttons}'
    return (
        '<div class="book-banner"><p><b>You are reading a recording.</b> Where the text asks you to run a cell, its '
        "output from a real run is already below it. Cells that use your answer to an exercise ran with the "
        f'reference solution.</p><p class="book-buttons">{buttons}</p></div>'
    )


def check_note(browser_url: str | None) -> str:
    """Return the note that stands in place of a check's result. `browser_url` is None if the check must run locally."""
    return f'<p class="book-note">To solve this exercise and check your answer, {_where(browser_url)}.</p>'


def practice_note(browser_url: str | None) -> str:
    """Return the note below a practice problem."""
    return f'<p class="book-note">To have your answers marked, or to get a new problem, {_where(browser_url)}.</p>'


def recording_note(kind: str, browser_url: str | None) -> str:
    """Return the label above a recording of the given kind, which is a key of `RECORDINGS`."""
    shown, offered = RECORDINGS[kind]
    where = _where(None if kind == "panel" else browser_url)
    return f'<p class="book-note"><b class="book-label">Recording</b> {shown} When you {where}, {offered}.</p>'


def _where(browser_url: str | None) -> str:
    if browser_url:
        return f'<a href="{escape(browser_url)}">open the lesson in your browser</a>'
    return f'run the lesson <a href="{INSTALL_URL}">on your own machine</a>'
