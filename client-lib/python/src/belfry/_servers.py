# SPDX-License-Identifier: Apache-2.0
"""The option `servers`: addresses, or belfry://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]...]. No error quotes a URL,
because any part of a mistyped one may be the password."""
import os
from collections.abc import Sequence
from typing import NamedTuple
from urllib.parse import unquote

from ._endpoints import check_address, unique, unix_path
from ._errors import InvalidOption

_SCHEME = "belfry://"
_FORM = "belfry://USER:PASSWORD@HOST:PORT"


class Servers(NamedTuple):
    addresses: list[str]
    user: str | None = None
    password: str | None = None


def check_servers(given: object) -> Servers:
    """Without `given`: BELFRY_URL, or this machine."""
    if given is None:
        return _parse("BELFRY_URL", os.environ.get("BELFRY_URL") or "127.0.0.1")
    texts = [given] if isinstance(given, str) else given
    if not isinstance(texts, Sequence) or not texts or not all(isinstance(text, str) for text in texts):
        raise InvalidOption("servers: must be a string with HOST:PORT or a URL, or a non-empty list of such strings")
    parsed = [_parse("servers", text) for text in texts]
    logins = {(each.user, each.password) for each in parsed if each.user is not None}
    if len(logins) > 1:
        raise InvalidOption("servers: the URLs have different users or passwords")
    return Servers(unique(address for each in parsed for address in each.addresses), *next(iter(logins), (None, None)))


def _parse(name: str, given: str) -> Servers:
    text = given.strip()
    if not text.startswith(_SCHEME):
        parts = [part.strip() for part in text.split(",")]
        hosts = "".join(part for part in parts if unix_path(part) is None)
        if "@" in hosts or "/" in hosts:
            raise InvalidOption(f"{name}: not an address; use HOST:PORT, or a URL of the form {_FORM}")
        if name == "servers":
            return Servers(unique(map(check_address, text.split(","))))
        if unix_path(text) is not None:
            return Servers(unique(map(check_address, parts)))
    login, at, hosts = text.removeprefix(_SCHEME).rpartition("@")
    try:
        addresses = unique(map(check_address, hosts.removesuffix("/").split(",")))
    except InvalidOption:
        addresses = []
    if not addresses:  # Not in the `except` clause: its exception quotes the text.
        raise InvalidOption(f"{name}: the URL has no valid HOST or HOST:PORT; use the form {_FORM}")
    if not at:
        return Servers(addresses)
    user, colon, password = login.partition(":")
    if not user:
        raise InvalidOption(f"{name}: the URL has no user before its password; use the form {_FORM}")
    return Servers(addresses, unquote(user), unquote(password) if colon else None)
