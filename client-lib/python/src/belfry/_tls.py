# SPDX-License-Identifier: Apache-2.0
"""TLS settings, and what to say when TLS keeps a client and a broker apart."""
import os
import ssl
import warnings
from dataclasses import dataclass
from typing import Any

from ._errors import InvalidOption

# OpenSSL's X509_V_ERR_HOSTNAME_MISMATCH and X509_V_ERR_IP_ADDRESS_MISMATCH.
_WRONG_NAME = (62, 64)
# What a connection copies from its context when it is created.
_CONNECTION_OPTIONS = ("check_hostname", "verify_mode", "verify_flags", "hostname_checks_common_name", "options",
                       "minimum_version", "maximum_version", "post_handshake_auth")


@dataclass(frozen=True)
class Tls:
    """Paths of PEM files, which are read again for each connection. `ca` may also be a PEM text; without it, the
    system's certificate authorities are trusted."""
    ca: "str | os.PathLike[str] | None" = None
    cert: "str | os.PathLike[str] | None" = None
    key: "str | os.PathLike[str] | None" = None


def context_of(tls: bool | Tls | ssl.SSLContext) -> ssl.SSLContext | None:
    if tls is False:
        return None
    context = _stand_in_for(tls) if isinstance(tls, ssl.SSLContext) else _load(Tls() if tls is True else tls)
    context.set_alpn_protocols(["h2"])
    return context


def _stand_in_for(given: ssl.SSLContext) -> ssl.SSLContext:
    """The application may use its context for HTTP/1.1, so it must not offer HTTP/2, and a context cannot be copied.
    Each connection takes its options and ALPN protocols from the stand-in, and then switches to the application's
    context for the certificates and ciphers."""
    if type(given).wrap_bio is not ssl.SSLContext.wrap_bio:  # It verifies in its own way, as truststore does.
        return given
    own = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)  # The application has had these when it set the options.
        for name in _CONNECTION_OPTIONS:
            if getattr(own, name) != getattr(given, name):
                setattr(own, name, getattr(given, name))

    def wrap_bio(*arguments: Any, **options: Any) -> ssl.SSLObject:
        connection = ssl.SSLContext.wrap_bio(own, *arguments, **options)
        connection.context = given
        return connection
    setattr(own, "wrap_bio", wrap_bio)
    return own


def _load(tls: object) -> ssl.SSLContext:
    if not isinstance(tls, Tls):
        raise InvalidOption(f"tls: must be True, a belfry.Tls or an ssl.SSLContext, not {type(tls).__name__}")
    if tls.key is not None and tls.cert is None:
        raise InvalidOption("tls: a key needs a cert")
    if any(isinstance(path, str) and "-----BEGIN" in path for path in (tls.cert, tls.key)):
        raise InvalidOption("tls: `cert` and `key` must be paths of files, not PEM texts")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if tls.ca is not None:  # It may be an intermediate certificate without its root.
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    try:
        if tls.ca is None:
            context.load_default_certs()
        elif isinstance(tls.ca, str) and "-----BEGIN" in tls.ca:
            context.load_verify_locations(cadata=tls.ca)
        else:
            context.load_verify_locations(tls.ca)
    except (OSError, TypeError) as error:
        raise InvalidOption(f"tls: cannot read the PEM certificates of `ca`: {error}") from None
    try:
        if tls.cert is not None:
            context.load_cert_chain(tls.cert, tls.key, password="")  # OpenSSL would ask the terminal for one.
    except (OSError, TypeError) as error:
        raise InvalidOption(f"tls: cannot read the PEM files `cert` and `key`: {error}") from None
    return context


def is_wrong_name(error: BaseException) -> bool:
    return isinstance(error, ssl.SSLCertVerificationError) and error.verify_code in _WRONG_NAME


def explain(error: BaseException | None) -> str | None:
    """None if it has nothing to do with TLS."""
    if isinstance(error, ssl.SSLCertVerificationError):
        fix = ("connect with a name that it has" if is_wrong_name(error)
               else "set Tls.ca to the certificate authority (CA) that signed it")
        return f"the broker's TLS certificate is not accepted ({error.verify_message}); {fix}"
    reason = getattr(error, "reason", None) or "" if isinstance(error, ssl.SSLError) else ""
    if reason in ("WRONG_VERSION_NUMBER", "PACKET_LENGTH_TOO_LONG", "RECORD_LAYER_FAILURE"):
        return "the broker does not use TLS on this port; omit `tls`, or connect to another port"
    if "ALERT" in reason:
        return ("the broker refused the TLS connection: it may need a client certificate, or a different one (see its "
                "log); see Tls.cert and Tls.key")
    return None
