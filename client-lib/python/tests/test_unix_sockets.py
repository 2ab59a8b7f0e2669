# SPDX-License-Identifier: Apache-2.0
"""A broker that is reached over a Unix socket."""
import pathlib
import tempfile

import pytest

import belfry
from stage import HOST, texts


@pytest.fixture
def path():
    with tempfile.TemporaryDirectory() as folder:  # pytest's own are too long for a socket
        yield pathlib.Path(folder) / "a@b.sock"


@pytest.mark.parametrize("form", ["unix:{}", "unix://{}", "{}", "BELFRY_URL"])
async def test_every_spelling_publishes_subscribes_and_reads_history(stage, path, form, monkeypatch):
    stage.broker(listen__grpc=f"{HOST}:0,unix:{path}")
    monkeypatch.setenv("BELFRY_URL", f"unix:{path}")
    async with belfry.connect(None if form == "BELFRY_URL" else form.format(path)) as client:
        messages = await client.subscribe("log.a")
        await client.publish("log.a", "hello", ack="stored")
        assert await texts(messages, 1) == ["hello"]
        assert [message.text() for message in await client.history("log.a")] == ["hello"]


async def test_a_socket_never_uses_tls(stage, path):
    stage.broker(listen__grpc=f"{HOST}:0,unix:{path}")
    async with belfry.connect(f"unix:{path}", tls=True) as client:
        await client.publish("a", "hello")


@pytest.mark.parametrize("address", ["unix:", "/" + "x" * 107])
async def test_a_path_that_no_socket_can_have_is_refused(address):
    with pytest.raises(belfry.InvalidOption, match="1 to 107 bytes"):
        await belfry.connect(address)
