# SPDX-License-Identifier: Apache-2.0
"""One Socket.IO server for asyncio, and one for threads."""
import os

import socketio

from belfry.socketio import AsyncBelfryManager, BelfryManager


def asgi():
    server = socketio.AsyncServer(async_mode="asgi", client_manager=AsyncBelfryManager(os.environ["BELFRY_SERVERS"]))

    @server.event
    async def connect(sid, _):
        if entering := server.enter_room(sid, "room"):  # Awaitable in newer versions.
            await entering
        await server.emit("said", "welcome", to=sid)

    @server.event
    async def say(sid, *arguments):
        await server.emit("said", arguments, room="room", skip_sid=sid)

    @server.event
    async def ask(_, other):
        return await server.call("question", to=other)

    @server.event
    async def kick(_, other):
        await server.disconnect(other)
    return socketio.ASGIApp(server)


def wsgi():
    server = socketio.Server(async_mode="threading", client_manager=BelfryManager(os.environ["BELFRY_SERVERS"]))

    @server.event
    def connect(sid, _):
        server.enter_room(sid, "room")
        server.emit("said", "welcome", to=sid)

    @server.event
    def say(sid, *arguments):
        server.emit("said", arguments, room="room", skip_sid=sid)
    return socketio.WSGIApp(server)
