# SPDX-License-Identifier: Apache-2.0
"""Users with random tokens, and an identity provider, for tests that write their own configuration."""
import base64
import collections
import hashlib
import json
import subprocess
import time

ISSUER = "https://login.example"
LEEWAY = 60  # seconds for which a token counts after its exp

Login = collections.namedtuple("Login", "name token")


def login_of(name):
    return Login(name, base64.b32encode(hashlib.sha256(name.encode()).digest()).decode().strip("="))


def bearer(login):
    return {"Authorization": f"Bearer {login.token}"}


def table(kind, **settings):
    return "\n".join([f"[[{kind}]]", *(f"{key} = {json.dumps(value)}" for key, value in settings.items()), ""])


def users(folder, **settings):
    """The part of a configuration that defines them; all but `default` have the token of login_of()."""
    tokens = folder / "tokens"
    tokens.write_text("".join(f"{name}:{hashlib.sha256(login_of(name).token.encode()).hexdigest()}\n"
                              for name in settings if name != "default"))
    tokens.chmod(0o600)
    return f'[security]\npassword_file = "{tokens}"\n' + "".join(
        table("users", name=name, **rules) for name, rules in settings.items())


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Provider:
    """Signs tokens that every listener accepts."""

    def __init__(self, folder):
        self.key, self.public, self.text = (folder / name for name in ("login.key", "login.pem", "login.text"))
        subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519", "-out", self.key], check=True)
        subprocess.run(["openssl", "pkey", "-in", self.key, "-pubout", "-out", self.public], check=True)

    def table(self, **rules):
        return table("issuers", issuer=ISSUER, audience="tests", keys=str(self.public), **rules)

    def login(self, name, seconds):
        """It ends within so many seconds."""
        claims = {"iss": ISSUER, "aud": "tests", "sub": name, "exp": int(time.time()) + seconds - LEEWAY}
        text = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": "EdDSA"}, claims))
        self.text.write_text(text)
        signed = subprocess.run(["openssl", "pkeyutl", "-sign", "-rawin", "-inkey", self.key, "-in", self.text],
                                check=True, capture_output=True)
        return Login(name, f"{text}.{base64url(signed.stdout)}")
