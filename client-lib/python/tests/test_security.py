# SPDX-License-Identifier: Apache-2.0
"""Passwords, tokens that expire, and TLS."""
import asyncio
import base64
import hashlib
import json
import ssl
import subprocess
import time

import pytest

import belfry
from stage import HOST, eventually, fails_with, free_port, texts

# A broker accepts tokens for so many seconds after they have expired.
LEEWAY = 60


def openssl(stage, words):
    return subprocess.run(["openssl", *words.split()], cwd=stage.directory, check=True, capture_output=True).stdout


def token_for(stage, seconds):
    def part(data):
        return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).rstrip(b"=")
    claims = {"iss": "https://login.example", "aud": "web", "sub": "ann", "exp": int(time.time()) - LEEWAY + seconds}
    text = part({"alg": "EdDSA"}) + b"." + part(claims)
    (stage.directory / "claims").write_bytes(text)
    return (text + b"." + part(openssl(stage, "pkeyutl -sign -rawin -inkey login.key -in claims"))).decode()


@pytest.fixture
def broker(stage):
    openssl(stage, "genpkey -algorithm ed25519 -out login.key")
    openssl(stage, "pkey -in login.key -pubout -out login.pem")
    (stage.directory / "passwords").write_text(f"chat:{hashlib.sha256(b'market-day').hexdigest()}\n")
    permissions = "\n".join(f'{what} = ["log.>"]' for what in ("publish", "subscribe", "read"))
    return stage.broker(config=f"""
[security]
password_file = "{stage.directory}/passwords"
[[users]]
name = "chat"
{permissions}
[[issuers]]
issuer = "https://login.example"
audience = "web"
keys = "{stage.directory}/login.pem"
{permissions}
""")


async def test_credentials_in_a_url_and_the_permission_to_declare_topics(broker):
    async with belfry.connect(f"belfry://chat:market%2Dday@{broker.address}") as client:
        await client.publish("log.a", "x", ack="stored")
        assert [message.publisher for message in await client.history("log.a")] == ["chat"]
        with fails_with("PERMISSION_DENIED"):
            await client.ensure_topics("log.>", replay="disk", timeout=None)


async def test_wrong_credentials_are_refused_at_once(stage, broker):
    for login in ({}, {"user": "chat", "password": "market-dya"}, {"token": token_for(stage, -1)},
                  {"token": lambda: 1 / 0}, {"token": lambda: None}):
        with fails_with("UNAUTHENTICATED", belfry.ConnectError) as caught:
            await stage.connect(broker, timeout=None, **login)
        assert "market-dya" not in str(caught.value)


async def test_what_is_not_permitted_is_refused_and_all_else_goes_on(stage, broker):
    client = await stage.connect(broker, user="chat", password="market-day")
    for call in (client.publish("t", "x"), client.subscribe("t"), client.get("t", "k"), client.join("t", "ann")):
        with fails_with("PERMISSION_DENIED"):
            await call
    await client.publish("log.a", "x", ack="stored")
    assert [message.publisher async for message in client.fetch("log.a")] == ["chat"]


async def test_a_token_is_renewed_before_it_expires(stage, broker):
    reasons, fixed_reasons, lifetimes = [], [], iter([6, 3600])

    async def token():
        return token_for(stage, next(lifetimes))
    client = await stage.connect(broker, token=token, on_state=lambda _, why: reasons.append(why))
    messages = await client.subscribe("log.a")
    await stage.connect(broker, token=token_for(stage, 7),
                        on_state=lambda _, why: fixed_reasons.append(why and why.code))
    await eventually("a later token has expired", lambda: "UNAUTHENTICATED" in fixed_reasons)
    assert fixed_reasons[1] == "LOGIN_ENDED"
    await client.publish("log.a", "x", ack="stored")
    assert (await texts(messages, 1), reasons) == (["x"], [None])
    assert len([message async for message in client.fetch("log.a")]) == 1


async def test_a_token_that_cannot_be_renewed_in_time(stage, broker):
    reasons = []
    tokens = iter([lambda: token_for(stage, 3)])

    def token():
        return token_for(stage, 3600) if "LOGIN_ENDED" in reasons else next(tokens)()
    client = await stage.connect(broker, token=token, on_state=lambda _, why: reasons.append(why and why.code))
    await eventually("it is back", lambda: reasons == [None, "LOGIN_ENDED", None])
    assert "cannot renew the login" in str(stage.notices[0])
    await client.publish("log.a", "x")


async def test_a_token_function_that_never_returns(stage, broker):
    async def token():
        await asyncio.Event().wait()
    with pytest.raises(belfry.ConnectError):
        await stage.connect(broker, token=token, timeout=0.05)


async def test_tls(stage):
    def certificate(name, names=None):
        signed = f"-CA ca.pem -CAkey ca.key -addext basicConstraints=critical,CA:FALSE -addext subjectAltName={names}"
        openssl(stage, f"req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2 -subj /CN={name} "
                f"-keyout {name}.key -out {name}.pem {signed if names else '-addext keyUsage=keyCertSign'}")
        return {"cert": stage.directory / f"{name}.pem", "key": stage.directory / f"{name}.key"}

    def node(name, names, **more):
        return stage.broker(name, **{f"security__tls__{key}": file for key, file in certificate(name, names).items()},
                            **more)
    ca, stranger, own = certificate("ca")["cert"], certificate("stranger")["cert"], certificate("web", "DNS:web")
    right, elsewhere, plain = node("right", f"IP:{HOST}"), node("elsewhere", "IP:127.0.0.3"), stage.broker("plain")
    strict = node("strict", f"IP:{HOST}", security__tls__client_ca=ca)
    context, identified, distrustful = (ssl.create_default_context(cafile=each) for each in (ca, ca, stranger))
    identified.load_cert_chain(own["cert"], own["key"])
    context.set_alpn_protocols(["http/1.1"])
    for broker, tls in [(right, belfry.Tls(ca)), (right, belfry.Tls(ca.read_text())), (strict, belfry.Tls(ca, **own)),
                        (right, context), (strict, identified)]:
        client = await stage.connect(broker, tls=tls)
        await client.put("state.a", "k", bytes(1 << 19))
        assert len((await client.get("state.a", "k")).payload) == 1 << 19
    hello = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="web").do_handshake()
    assert b"\x08http/1.1" in hello.read()  # The context offers what it did before.
    # A certificate may be for any host that the application has named.
    await (await belfry.connect([elsewhere.address, f"127.0.0.3:{free_port()}"], tls=belfry.Tls(ca))).close()
    for broker, tls, words in [(right, belfry.Tls(stranger), "Tls.ca"), (right, True, "Tls.ca"),
                               (right, distrustful, "Tls.ca"), (elsewhere, context, "name"),
                               (right, False, "`tls`"), (elsewhere, belfry.Tls(ca), "name"),
                               (plain, belfry.Tls(ca), "use TLS"), (strict, belfry.Tls(ca), "client certificate")]:
        problems = asyncio.Queue()
        connecting = asyncio.create_task(stage.connect(broker, tls=tls, on_state=lambda _, why: problems.put(why)))
        assert words in str(await problems.get())
        connecting.cancel()
        await asyncio.gather(connecting, return_exceptions=True)


async def test_an_intermediate_ca_is_trusted_on_its_own(stage):
    def certificate(name, more=""):
        openssl(stage, f"req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2 -subj /CN={name} "
                f"-keyout {name}.key -out {name}.pem {more}")
        return stage.directory / f"{name}.pem"
    certificate("root")
    issuer, sibling = (certificate(name, "-CA root.pem -CAkey root.key") for name in ("issuer", "sibling"))
    own = certificate("node", f"-CA issuer.pem -CAkey issuer.key -addext subjectAltName=IP:{HOST}")
    own.write_text(own.read_text() + issuer.read_text())
    broker = stage.broker(security__tls__cert=own, security__tls__key=own.with_suffix(".key"))
    await stage.connect(broker, tls=belfry.Tls(issuer))
    with pytest.raises(belfry.ConnectError, match="Tls.ca"):
        await stage.connect(broker, tls=belfry.Tls(sibling))
