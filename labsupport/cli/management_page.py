"""Serve RabbitMQ's management page through JupyterLab's server.

The server checks the learner's Jupyter login, and forwards each request to the broker with the broker's password. The
password therefore reaches neither the notebook nor the browser, and the browser needs no second port.
"""

from __future__ import annotations

import asyncio
import os
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from jupyter_server.base.handlers import JupyterHandler
from tornado.httpclient import HTTPClientError
from tornado.simple_httpclient import SimpleAsyncHTTPClient
from tornado.web import authenticated

from labsupport.errors import LabError, ServiceError
from labsupport.services.lifecycle import display, records

REQUEST_HEADERS = ("Accept", "Content-Type", "X-Reason", "X-Vhost")
RESPONSE_HEADERS = ("Content-Type", "Content-Disposition", "Location")
TIMEOUT_S = 60.0
# This script skips the login form, and adds Jupyter's token against cross-site request forgery to the page's requests.
# Older versions of RabbitMQ call the first function `set_auth_pref`.
LOGIN = b"""<script>{
  (window.set_basic_auth || window.set_auth_pref)("lab", "");
  const open = XMLHttpRequest.prototype.open;
  XMLHttpRequest.prototype.open = function (...parameters) {
    open.apply(this, parameters);
    this.setRequestHeader("X-XSRFToken", "%s");
  };
}</script></head>"""


def serve(server: Any) -> None:
    """Add the page to a Jupyter server, and tell its kernels the address."""
    address = f"{server.base_url}rabbitmq/"
    server.web_app.add_handlers(".*$", [(rf"{address}(\w+)/.*", _Handler)])
    os.environ[display.MANAGEMENT_VARIABLE] = address


def _find(key: str) -> tuple[records.NodeRecord, int]:
    """Return a node of the broker whose link contains `key`, and the port of its page."""
    from labsupport.services import rabbitmq_management  # JupyterLab's start does not need this slow import.

    for server in records.read("rabbitmq"):
        if records.key_of(Path(server.directory)) == key and server.details and server.network == records.network():
            return rabbitmq_management.page_of(server)
    raise ServiceError(
        "This RabbitMQ broker is no longer running.",
        cause="it was stopped, or its notebook's kernel was restarted",
        do="run the cell that starts the broker again, and follow the new link",
    )


class _Handler(JupyterHandler):
    @authenticated
    async def get(self, key: str) -> None:
        try:
            await self._forward(key)
        except LabError as error:
            self._explain(error)
        except (OSError, HTTPClientError) as error:
            do = "reload this page once the broker is running"
            self._explain(ServiceError("RabbitMQ did not respond.", cause=str(error), do=do))

    post = put = delete = get

    async def _forward(self, key: str) -> None:
        node, port = await asyncio.to_thread(_find, key)
        login = urlsplit(node.url)
        path = str(self.request.uri).partition(f"/{key}/")[2]  # It stays encoded, because a virtual host can be "%2F".
        # Unlike the client that JupyterHub configures, this one never sends a request to an HTTP proxy.
        response = await SimpleAsyncHTTPClient().fetch(
            f"http://{node.host}:{port}/{path}",
            method=self.request.method,
            headers={name: self.request.headers[name] for name in REQUEST_HEADERS if name in self.request.headers},
            body=self.request.body or None,
            auth_username=login.username,
            auth_password=login.password,
            allow_nonstandard_methods=True,
            follow_redirects=False,
            raise_error=False,
            request_timeout=TIMEOUT_S,
        )
        self.set_status(response.code)
        for name in RESPONSE_HEADERS:
            if name in response.headers:
                self.set_header(name, response.headers[name])
        body = response.body
        if not path.partition("?")[0]:
            body = body.replace(b"</head>", LOGIN % self.xsrf_token, 1)
        self.finish(body or None)

    def _explain(self, error: LabError) -> None:
        self.set_status(503)
        self.set_header("Content-Type", "text/plain; charset=utf-8")
        self.finish(str(error))
