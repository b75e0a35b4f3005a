"""Validate the RabbitMQ and Redis URLs for remote grading, and keep their passwords out of printed messages."""

from __future__ import annotations

import dataclasses
import os
import ssl
from pathlib import Path
from urllib.parse import SplitResult, quote, urlsplit

from labsupport.errors import SetupError

PASSWORD_VARIABLE = "GRADING_PASSWORD"
BROKER_FORM = "amqp://USER:PASSWORD@HOST:5672"
STORE_FORM = "redis://:PASSWORD@HOST:6379/0"
TLS_SCHEMES = ("amqps", "rediss")


@dataclasses.dataclass(frozen=True)
class Address:
    """The URL of one server, with its password. Printing an address shows no password."""

    url: str = dataclasses.field(repr=False)

    @property
    def host(self) -> str:
        return urlsplit(self.url).hostname or ""

    @property
    def uses_tls(self) -> bool:
        return urlsplit(self.url).scheme in TLS_SCHEMES

    def __str__(self) -> str:
        parts = urlsplit(self.url)
        return f"{parts.scheme}://{_host_and_port(parts)}"


@dataclasses.dataclass(frozen=True)
class Servers:
    """The addresses of the RabbitMQ broker and the Redis server that are used for grading on other machines.

    Attributes:
        tls_ca: The file with the authority that signed their certificates, or None for the system's authorities.
    """

    broker: Address
    store: Address
    tls_ca: str | None = None


def parse(broker: str, results: str = "", tls_ca: Path | None = None) -> Servers:
    """Parse and validate the broker and Redis URLs from the command line, and return them as `Servers`.

    A URL without a password gets the password in ``GRADING_PASSWORD``. That variable is removed from the environment,
    so that no grading process inherits it.

    Args:
        results: The URL of Redis. By default, Redis has the broker's host, password and use of TLS.

    Raises:
        SetupError: A URL is malformed or has no password, or the certificate is unreadable or would not be used.
    """
    password = os.environ.pop(PASSWORD_VARIABLE, "")
    broker_address = _address("--broker", broker, ("amqp", "amqps", "pyamqp"), BROKER_FORM, password)
    if not results:
        scheme = "rediss" if broker_address.uses_tls else "redis"
        host = f"[{broker_address.host}]" if ":" in broker_address.host else broker_address.host
        results = f"{scheme}://:{urlsplit(broker_address.url).password}@{host}:6379/0"
    store_address = _address("--results", results, ("redis", "rediss"), STORE_FORM, password)
    if tls_ca is None:
        return Servers(broker_address, store_address)
    if not broker_address.uses_tls and not store_address.uses_tls:
        raise SetupError("--tls-ca is given, but neither URL uses TLS.", do="write amqps:// and rediss://")
    try:
        ssl.create_default_context(cafile=tls_ca)
    except OSError as error:
        raise SetupError(
            f"{tls_ca} is not a readable certificate.", cause=str(error), do="pass the authority's PEM file"
        ) from None
    return Servers(broker_address, store_address, str(tls_ca.resolve()))


def _address(option: str, url: str, schemes: tuple[str, ...], form: str, password: str) -> Address:
    try:
        parts = urlsplit(url)
        is_valid = parts.scheme in schemes and bool(parts.hostname) and parts.port != 0
        is_valid = is_valid and "@" not in parts.path + parts.query + parts.fragment and ";" not in url
    except ValueError:
        is_valid = False
    if not is_valid:  # The message must not quote the URL, because any part of it may be the password.
        raise SetupError(
            f"The URL of {option} is not understood.",
            cause="it has another scheme or no host, or its password contains one of / ? # ;",
            do=f"write it as {form}, or leave out the password and set {PASSWORD_VARIABLE}",
        )
    if not parts.password and password:
        parts = parts._replace(netloc=f"{parts.username or ''}:{quote(password, safe='')}@{_host_and_port(parts)}")
    if parts.password in (None, "", "guest"):
        raise SetupError(
            f"The URL of {option} has no password, or RabbitMQ's default one.",
            cause="anyone who can connect to such a server can read the answers and forge verdicts",
            do=f"give the server a password, and write {form} or set {PASSWORD_VARIABLE}",
        )
    return Address(parts.geturl())


def _host_and_port(parts: SplitResult) -> str:
    return parts.netloc.rpartition("@")[2]
