# SPDX-License-Identifier: Apache-2.0
"""Answers of a model that survive a page reload and a dead server. Each answer has a topic with these messages:

    {"question": ...}                          the first
    {"writer": W, "claim": true}               from here on, only the messages of W count
    {"writer": W, "at": 4, "text": ...}        a piece, and the number of characters before it
    {"writer": W, "done": true}, or {"failed": "why"}

Writing an answer is a job of a consumer group, so another server continues it when its writer dies."""
import asyncio
import contextlib
import json
import os
import pathlib
import uuid
from collections.abc import AsyncIterator
from typing import Any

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


class Answer:
    """Applies a topic's messages in order. A job can run twice at once, and all readers agree on which run counts."""

    def __init__(self) -> None:
        self.question = self.writer = self.text = ""
        self.ended = False

    def accepts(self, part: dict[str, Any]) -> bool:
        """Whether the browser should see this message."""
        if self.ended:
            return False
        if "claim" in part:
            self.writer = part["writer"]
            return False
        if part.pop("writer", self.writer) != self.writer or part.get("at", len(self.text)) != len(self.text):
            return False
        self.question = part.get("question", self.question)
        self.text += part.get("text", "")
        self.ended = "done" in part or "failed" in part
        return True


async def load(topic: str) -> Answer:
    answer = Answer()
    async for message in Shared.client.fetch(topic):
        answer.accepts(message.json())
    return answer


async def write(job: belfry.Job) -> None:
    """Continues the answer from what its topic has."""
    client, topic, writer = Shared.client, job.text(), uuid.uuid4().hex
    if job.attempt > ATTEMPTS:
        await client.publish(topic, {"failed": f"no answer after {ATTEMPTS} attempts"}, ack="stored")
        return
    # Claim first, so that an earlier run cannot add to the text that is loaded.
    await client.publish(topic, {"writer": writer, "claim": True}, ack="stored")
    answer = await load(topic)
    if answer.ended or not answer.question:
        return
    length, stored = len(answer.text), []
    async for piece in model.generate(answer.question, answer.text):
        job.extend_deadline()
        stored.append(client.publish_nowait(topic, {"writer": writer, "at": length, "text": piece}, ack="stored"))
        length += len(piece)
        # Normally the model need not wait for the disk.
        while stored and (stored[0].done() or len(stored) > 100):
            await stored.pop(0)
    await asyncio.gather(*stored)
    await client.publish(topic, {"writer": writer, "done": True}, ack="stored")
    if not (await load(topic)).ended:
        raise RuntimeError("another run has claimed the answer, and may not finish it")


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
    # Retention removes the question first.
    if not [message async for message in client.fetch(topic, limit=1) if "question" in message.json()]:
        raise HTTPException(404, "there is no such answer")

    async def events() -> AsyncIterator[str]:
        so_far = Answer()
        # The browser has the messages up to this offset, but they still decide which later ones count.
        seen = int(last_event_id.partition("-")[2] or -1)
        async with client.subscribe(topic, start="earliest") as parts:
            while not so_far.ended:
                try:
                    message = await asyncio.wait_for(anext(parts), KEEP_ALIVE_SECONDS)
                except asyncio.TimeoutError:
                    yield ": waiting\n\n"
                    continue
                except StopAsyncIteration:  # This server is closing. The browser reconnects to another.
                    return
                part = message.json()
                if so_far.accepts(part) and message.position and message.position.offset > seen:
                    yield f"id: {message.id}\ndata: {json.dumps(part)}\n\n"
    return StreamingResponse(events(), media_type="text/event-stream", headers={"Cache-Control": "no-store"})


@app.get("/")
async def page() -> FileResponse:
    return FileResponse(pathlib.Path(__file__).with_name("page.html"))
