#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Packages of Python, Ruby and PHP that stand on Redis, each between two nodes: the table of docs/connect/redis.md.
Each runs at a redis-server first, which shows that the test is right. Those of JavaScript are in
node/redis_applications.test.mjs."""
import asyncio
import json
import subprocess
import unittest

import socketio
from aiohttp import web
from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer

from processes import PATIENCE, ROOT, eventually
from redis_case import RedisCase, start_redis

APPLICATIONS = ROOT / "tests/integration/applications"


class RedisApplications(RedisCase):
    def everywhere(self, check, *, alone=False):
        """check(ports of two nodes): at redis-server, and at belfryd with it behind. `alone`: without it, too."""
        _, port = start_redis(self.stage)
        with self.subTest("redis-server"):
            check([port, port])
        with self.subTest("with an upstream"):
            first, second = self.start_two("with", f"redis.upstream=127.0.0.1:{port}")
            eventually("it is heard", lambda: self.metric(first, "belfry_redis_upstream_relays"))
            check([first["redis"], second["redis"]])
        if alone:
            with self.subTest("alone"):
                check([each["redis"] for each in self.start_two("alone")])

    def start_two(self, name, *sets):
        first = self.start(f"{name}-a", *sets)
        second = self.start(f"{name}-b", f"cluster.seeds=127.0.0.1:{first['peer']}", *sets)
        self.wait_until_linked(second)
        return first, second

    def run_program(self, *words):
        done = subprocess.run([str(word) for word in words], capture_output=True, text=True,
                              timeout=PATIENCE, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""), done)
        return done.stdout

    @staticmethod
    async def send_until(heard, send):
        """What is heard. These packages subscribe in the background, and do not say when they have."""
        async def go_on():
            while True:
                await send()
                await asyncio.sleep(0.01)
        sender = asyncio.create_task(go_on())
        try:
            return await asyncio.wait_for(heard, PATIENCE)
        finally:
            sender.cancel()

    def test_laravel(self):
        def check(ports):
            listener = self.subscriber({"redis": ports[1]}, "town", "port")
            self.run_program("php", APPLICATIONS / "laravel.php", ports[0])
            heard = [self.next(listener) for _ in range(2)]
            self.assertEqual([each["channel"] for each in heard], [b"town", b"port"])
            self.assertEqual(json.loads(heard[0]["data"])["data"], {"text": "hi"})
        self.everywhere(check)

    def test_action_cable(self):
        def check(ports):
            urls = [f"redis://127.0.0.1:{port}" for port in ports]
            heard = self.run_program("ruby", APPLICATIONS / "action_cable.rb", *urls)
            self.assertEqual(json.loads(heard), {"text": "hi"})
        self.everywhere(check, alone=True)

    def test_channels(self):
        async def talk(layer, ports):
            first, second = [layer(hosts=[f"redis://127.0.0.1:{port}"]) for port in ports]
            name = await first.new_channel()
            await first.group_add("town", name)
            news = {"type": "news", "text": "hi"}
            heard = await self.send_until(first.receive(name), lambda: second.group_send("town", news))
            self.assertEqual(heard, news)

        self.everywhere(lambda ports: asyncio.run(talk(RedisChannelLayer, ports)))
        self.everywhere(lambda ports: asyncio.run(talk(RedisPubSubChannelLayer, ports)), alone=True)

    def test_python_socketio(self):
        async def talk(ports):
            managers = [socketio.AsyncRedisManager(f"redis://127.0.0.1:{port}") for port in ports]
            servers = [socketio.AsyncServer(client_manager=manager, async_mode="aiohttp") for manager in managers]
            application = web.Application()
            servers[0].attach(application)
            runner = web.AppRunner(application)
            await runner.setup()
            site = web.TCPSite(runner, "127.0.0.1", 0)
            await site.start()
            client = socketio.AsyncClient()
            heard = asyncio.Queue()
            client.on("news", heard.put)
            await client.connect(f"http://127.0.0.1:{runner.addresses[0][1]}", transports=["websocket"])
            news = await self.send_until(heard.get(), lambda: servers[1].emit("news", {"text": "hi"}))
            self.assertEqual(news, {"text": "hi"})
            await client.disconnect()
            await runner.cleanup()
            for manager in managers:
                await manager.redis.connection_pool.disconnect()

        self.everywhere(lambda ports: asyncio.run(talk(ports)), alone=True)


if __name__ == "__main__":
    unittest.main(verbosity=2)
