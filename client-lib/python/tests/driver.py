# SPDX-License-Identifier: Apache-2.0
"""This library in the hands of a transcript (proto/transcripts): carries out the calls that standard input brings, and
prints what the library reports. One JSON object a line, both ways."""
import asyncio
import json
import logging
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parent.parent / "src"))
import belfry  # noqa: E402


def tell(told, of=None, **more):
    print(json.dumps({"told": told, **({"of": of} if of else {}), **more}), flush=True)


def seconds(**milliseconds):
    return {name: value / 1000 for name, value in milliseconds.items() if value is not None}


def start_of(start):
    (kind, value), = start.items()
    if kind != "positions":
        return {"last": belfry.Last, "offset": belfry.Offset}.get(kind, lambda _: kind)(value)
    return belfry.Positions({topic: belfry.Position(text.split("-")[0], int(text.split("-")[1]))
                             for topic, text in value.get("topics", {}).items()},
                            value.get("others_from_earliest", False),
                            {store: int(sequence) for store, sequence in value.get("others_after", {}).items()})


def tell_gap(of, gap):
    tell("gap", of, cause=gap.cause.replace("-", "_"), count=gap.count, topics=[
        {"topic": each.topic, "count": each.count, "from": each.from_offset, "to": each.to_offset}
        for each in gap.topics])


def tell_event(of, event):
    if isinstance(event, belfry.Started):
        tell("started", of, verdict=event.verdict)
    elif isinstance(event, belfry.Attached):
        tell("attached", of, topic=event.topic, verdict=event.verdict, next=event.next.id, floor=event.floor,
             head=event.head)


def tell_result(of, result):
    tell("published", of, ack=result.ack, position=result.id, subscribers=result.subscribers, nodes=result.nodes)


class Driver:
    def __init__(self):
        self.client = None
        self.opened = {}
        self.released = asyncio.Event()

    async def do(self, app, **call):
        of = call.get("of")
        try:
            await getattr(self, app)(**call)
        except belfry.PublishError as error:
            tell("unknown" if error.published else "failed", of, code=error.code, current=error.current_id)
        except belfry.ConnectError:
            pass  # on_state has told why.
        except belfry.BelfryError as error:
            if error.code != "CLIENT_CLOSED" or app == "subscribe":
                tell("refused", of, code=error.code)

    def open(self, of, opening):
        self.opened[of] = asyncio.ensure_future(opening)
        return self.opened[of]

    async def answer(self, message, slow=False):
        """What the handlers of requests and of workers do."""
        if slow:
            await self.released.wait()
        if message.text() == "fail":
            raise ValueError("as asked")
        return f"re: {message.text()}"

    async def connect(self, servers, tokens=None, **login):
        self.client = await belfry.connect(
            servers, name="transcript", **login,
            token=tokens and (lambda: tokens.pop(0) if len(tokens) > 1 else tokens[0]),
            on_state=lambda state, why: tell("state", state=state, code=why and why.code),
            on_notice=lambda notice: tell("notice", code=notice.code))

    async def subscribe(self, of, topic=None, wildcard=None, glob=None, overflow="drop_oldest", queue=65536, start=None,
                        key=None, slow=False):
        def handler(message):
            tell("message", of, topic=message.topic, payload=message.text(), key=message.key, headers=message.headers,
                 publisher=message.publisher, time=round(message.time.timestamp() * 1000), position=message.id)
            return slow and self.released.wait()
        wanted = wildcard or (belfry.Glob(glob) if glob else belfry.Topic(topic))
        subscription = await self.client.subscribe(
            wanted, handler, overflow=overflow.replace("_", "-"), queue_messages=queue, start=start and start_of(start),
            keys=key and [key], on_gap=lambda gap: tell_gap(of, gap), on_event=lambda event: tell_event(of, event),
            on_end=lambda error: tell("refused", of, code=error.code))
        self.opened[of] = subscription
        tell("confirmed", of)

    async def unsubscribe(self, of):
        await self.opened[of].close()
        if (positions := self.opened[of].positions) != belfry.Positions():
            tell("positions", of, topics={topic: each.id for topic, each in positions.topics.items()},
                 others_from_earliest=positions.others_from_earliest,
                 others_after={store: str(sequence) for store, sequence in positions.after.items()})

    async def publish(self, of, topic, payload="", timeout=None, **options):
        tell_result(of, await self.client.publish(topic, payload, **seconds(timeout=timeout), **options))

    async def put(self, of, topic, key, payload, ttl=None, **options):
        tell_result(of, await self.client.put(topic, key, payload, **seconds(ttl=ttl), **options))

    async def remove(self, of, topic, key, **options):
        tell_result(of, await self.client.remove(topic, key, **options))

    async def add(self, of, topic, key, number):
        tell("added", of, sum=str(await self.client.add(topic, key, number)))

    async def mirror(self, of, wildcard):
        await self.open(of, self.client.mirror(wildcard, lambda change: tell(
            "changed" if change.message else "removed", of, topic=change.topic, key=change.key,
            payload=change.message and change.message.text())))

    async def presence(self, of, wildcard):
        await self.open(of, self.client.presence(wildcard, lambda event: tell(
            event.cause or event.type, of, topic=event.topic, key=event.member,
            payload=None if event.cause else event.message.text())))

    async def loaded(self, of):
        tell("loaded", of, size=len(await self.opened[of]))

    async def join(self, of, topic, key, payload=None, leave_after=None, serves=False):
        await self.open(of, self.client.join(topic, key, payload, on_request=self.answer if serves else None,
                                             **seconds(leave_after=leave_after)))

    async def joined(self, of):
        await self.opened[of]
        tell("joined", of)

    async def acquire(self, of, topic, key, leave_after=None):
        lease = await self.open(of, self.client.acquire(topic, key, **seconds(leave_after=leave_after)))
        tell("held", of, number=lease.fencing_token)
        if (await lease.wait_ended()).code == "LEASE_LOST":
            tell("lost", of)

    async def update(self, of, payload):
        await (await self.opened[of]).update(payload)

    async def leave(self, of):
        await (await self.opened[of]).__aexit__(None, None, None)

    async def request(self, of, topic, payload, all=False, timeout=None, **options):
        try:
            replies, code = await self.client.request_all(topic, payload, replies=None if all else 1,
                                                          **seconds(timeout=timeout), **options), None
        except belfry.BelfryError as error:
            replies, code = getattr(error, "replies", ()), error.code
        tell("replies", of, code=code, payloads=[reply.text() for reply in replies])

    async def serve(self, of, topic, slow=False):
        self.opened[of] = await self.client.serve(topic, lambda request: self.answer(request, slow), concurrency=1)
        tell("confirmed", of)

    async def work(self, of, group, filter, tries=None, deadline=None, slow=False):
        def handler(job):
            tell("job", of, topic=job.topic, payload=job.text(), tries=job.attempt, position=job.id)
            return self.answer(job, slow)
        await self.open(of, self.client.work(group, filter, handler, max_attempts=tries,
                                             on_gap=lambda gap: tell_gap(of, gap),
                                             **seconds(deadline=deadline)))
        tell("confirmed", of)

    async def stop(self, of):
        await (await self.opened[of]).stop()
        tell("stopped", of)

    async def release(self):
        self.released.set()

    async def close(self):
        if self.client is not None:
            await self.client.close(timeout=0.001)


async def main():
    driver, calls = Driver(), []
    while line := await asyncio.to_thread(sys.stdin.readline):
        call = json.loads(line)
        calls.append(asyncio.create_task(driver.do(**call)))
        if call["app"] == "connect":
            await calls[-1]
    await asyncio.gather(*calls)


logging.disable()
asyncio.run(main())
