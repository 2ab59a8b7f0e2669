# SPDX-License-Identifier: Apache-2.0
"""The option `servers`: addresses, or belfry://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]...]; belfrys:// asks for
TLS. No error quotes a URL, because any part of a mistyped one may be the password."""
import os
import re
from collections.abc import Sequence
from typing import NamedTuple
from urllib.parse import unquote

from ._endpoints import check_address, unique, unix_path
from ._errors import InvalidOption

_SCHEME = re.compile("belfry(s?)://", re.IGNORECASE)
_BEFORE_URL = re.compile(r",(?=\s*belfrys?://)", re.IGNORECASE)
# Docker's --env-file passes the quotes around a value on.
_QUOTED = re.compile(r"""^(["'])(.*)\1$""")
_FORM = "belfry://USER:PASSWORD@HOST:PORT"


class Servers(NamedTuple):
    addresses: list[str]
    user: str | None = None
    password: str | None = None
    tls: bool | None = None
    """None: no URL says."""


def check_servers(given: object) -> Servers:
    """Without `given`: BELFRY_URL, or this machine."""
    name = "servers"
    if given is None:
        name, given = "BELFRY_URL", os.environ.get("BELFRY_URL") or "127.0.0.1"
    texts = [given] if isinstance(given, str) else given
    if not isinstance(texts, Sequence) or not texts or not all(isinstance(text, str) for text in texts):
        raise InvalidOption("servers: must be a string with HOST:PORT or a URL, or a non-empty list of such strings")
    parsed = [_parse(name, part) for text in texts for part in _BEFORE_URL.split(_QUOTED.sub(r"\2", text.strip()))]
    logins = {(each.user, each.password) for each in parsed if each.user is not None}
    if len(logins) > 1:
        raise InvalidOption(f"{name}: the URLs have different users or passwords")
    schemes = {each.tls for each in parsed}
    if {True, False} <= schemes:
        raise InvalidOption(f"{name}: only some of the URLs ask for TLS; begin all with belfrys://")
    user, password = next(iter(logins), (None, None))
    return Servers(unique(address for each in parsed for address in each.addresses), user, password, True in schemes)


def _parse(name: str, given: str) -> Servers:
    text = given.strip()
    scheme = _SCHEME.match(text)
    if not scheme:
        parts = [part.strip() for part in text.split(",")]
        hosts = "".join(part for part in parts if unix_path(part) is None)
        if "@" in hosts or "/" in hosts:
            raise InvalidOption(f"{name}: not an address; use HOST:PORT, or a URL of the form {_FORM}")
        if name == "servers":
            return Servers(unique(map(check_address, text.split(","))))
        if unix_path(text) is not None:
            return Servers(unique(map(check_address, parts)))
    tls = bool(scheme[1]) if scheme else None
    login, at, hosts = text[scheme.end() if scheme else 0:].rpartition("@")
    try:
        addresses = unique(map(check_address, hosts.removesuffix("/").split(",")))
    except InvalidOption:
        addresses = []
    if not addresses:  # Not in the `except` clause: its exception quotes the text.
        raise InvalidOption(f"{name}: the URL has no valid HOST or HOST:PORT; use the form {_FORM}")
    if not at:
        return Servers(addresses, tls=tls)
    user, colon, password = login.partition(":")
    if not user:
        raise InvalidOption(f"{name}: the URL has no user before its password; use the form {_FORM}")
    return Servers(addresses, unquote(user), unquote(password) if colon else None, tls)
