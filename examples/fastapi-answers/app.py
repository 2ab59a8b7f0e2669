# SPDX-License-Identifier: Apache-2.0
"""Answers of a model that survive a page reload and a dead server. Each answer has a topic with these messages:

    {"question": ...}   {"at": 0, "text": ...}   {"at": 4, "text": ...} ...   {"done": true} or {"failed": "why"}

Writing an answer is a job of a consumer group, so another server continues it when its writer dies."""
import asyncio
import contextlib
import os
import pathlib
import uuid
from collections.abc import AsyncIterator

from fastapi import Body, FastAPI, Header, HTTPException
from fastapi.responses import FileResponse, StreamingResponse

import belfry
import model

JOBS = "answers.jobs"
ATTEMPTS = 3
KEEP_ALIVE_SECONDS = 15


class Shared:
    client: belfry.Client


@contextlib.asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    async with belfry.connect(os.environ.get("BELFRY_SERVERS", "127.0.0.1:7450")) as client:
        Shared.client = client
        await client.work("answer-writers", JOBS, write, concurrency=100, prefetch=0, deadline=30, backoff=0.1,
                          max_attempts=ATTEMPTS + 1)
        yield


app = FastAPI()
app.router.lifespan_context = lifespan


def is_end(part: dict[str, object]) -> bool:
    return "done" in part or "failed" in part


async def write(job: belfry.Job) -> None:
    """Continues the answer from what its topic has."""
    client, topic = Shared.client, job.text()
    parts = [message.json() async for message in client.fetch(topic)]
    if not parts or any(map(is_end, parts)):
        return
    if job.attempt > ATTEMPTS:
        await client.publish(topic, {"failed": f"no answer after {ATTEMPTS} attempts"}, ack="stored")
        return
    text = ""
    for part in parts[1:]:
        text = text[:part["at"]] + part["text"]
    stored = []
    async for piece in model.generate(parts[0]["question"], text):
        job.extend_deadline()
        stored.append(client.publish_nowait(topic, {"at": len(text), "text": piece}, ack="stored"))
        text += piece
        # Normally the model need not wait for the disk.
        while stored and (stored[0].done() or len(stored) > 100):
            await stored.pop(0)
    await asyncio.gather(*stored)
    await client.publish(topic, {"done": True}, ack="stored")


@app.post("/answers")
async def ask(question: str = Body(embed=True, max_length=10_000)) -> dict[str, str]:
    client, answer = Shared.client, uuid.uuid4()
    await client.publish(f"answers.{answer}", {"question": question}, ack="stored")
    await client.publish(JOBS, f"answers.{answer}", ack="stored")
    return {"id": str(answer)}


@app.get("/answers/{answer}")
async def read(answer: uuid.UUID, last_event_id: str = Header("", regex=r"^([0-9a-f]{1,16}-[0-9]{1,18})?$")
               ) -> StreamingResponse:
    """Server-sent events: the answer from its start, or after the last event that the browser has."""
    client, topic = Shared.client, f"answers.{answer}"
    if not [message async for message in client.fetch(topic, limit=1)]:
        raise HTTPException(404, "there is no such answer")

    async def events() -> AsyncIterator[str]:
        async with client.subscribe(topic, start=belfry.After(last_event_id) if last_event_id else "earliest") as parts:
            while True:
                try:
                    message = await asyncio.wait_for(anext(parts), KEEP_ALIVE_SECONDS)
                except asyncio.TimeoutError:
                    yield ": waiting\n\n"
                    continue
                except StopAsyncIteration:  # This server is closing. The browser reconnects to another.
                    return
                yield f"id: {message.id}\ndata: {message.text()}\n\n"
                if is_end(message.json()):
                    return
    return StreamingResponse(events(), media_type="text/event-stream", headers={"Cache-Control": "no-store"})


@app.get("/")
async def page() -> FileResponse:
    return FileResponse(pathlib.Path(__file__).with_name("page.html"))
