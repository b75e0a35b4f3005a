"""Format a service's status as plain text and as HTML, without revealing its password."""

from __future__ import annotations

import html
import re
from collections.abc import Mapping, Sequence

# JupyterLab's server sets this variable to the path under which it serves RabbitMQ's management pages.
MANAGEMENT_VARIABLE = "LAB_MANAGEMENT_PATH"
NODE_LIST_STYLE = "display:inline-flex;gap:1.2em;list-style-position:inside;margin:0 0 0 1em;padding:0"


def without_password(url: str) -> str:
    """Return `url` with its password replaced by an ellipsis."""
    return re.sub(r"(//[^:/@]*):[^@]*@", r"\1:…@", url)


def as_text(headline: str, node_states: Sequence[str]) -> str:
    """Return a service's status as one line of text: `headline`, followed by the state of each node."""
    return f"{headline} — {', '.join(node_states)}" if node_states else headline


def as_html(headline: str, node_states: Sequence[str], links: Mapping[str, str] | None = None) -> str:
    """Return a service's status as HTML: `headline` in bold, an inline list of the node states, and any links."""
    items = "".join(f"<li>{html.escape(state)}</li>" for state in node_states)
    node_list = f'<ul style="{NODE_LIST_STYLE}">{items}</ul>' if items else ""
    anchors = "".join(
        f' <a href="{html.escape(address)}" target="_blank" style="margin-left:1em">{html.escape(label)}</a>'
        for label, address in (links or {}).items()
    )
    return f"<div><b>{html.escape(headline)}</b>{node_list}{anchors}</div>"
