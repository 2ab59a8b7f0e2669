# SPDX-License-Identifier: Apache-2.0
"""A Django site with Channels. Of Belfry it knows only the setting."""
import os
import sys

from asgiref.sync import async_to_sync
from channels.consumer import SyncConsumer
from channels.generic.websocket import AsyncJsonWebsocketConsumer, JsonWebsocketConsumer
from channels.layers import get_channel_layer
from channels.routing import ChannelNameRouter, ProtocolTypeRouter, URLRouter
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

settings.configure(
    ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="test", INSTALLED_APPS=["channels"],
    ASGI_APPLICATION="chat_site.asgi",
    CHANNEL_LAYERS={"default": {"BACKEND": "belfry.channels.BelfryChannelLayer",
                                "CONFIG": {"hosts": [os.environ["BELFRY_SERVERS"]]}}})


class Chat(AsyncJsonWebsocketConsumer):
    groups = ["room"]

    async def receive_json(self, content):
        if content.get("job"):
            await self.channel_layer.send("jobs", {"type": "shout", "text": content["job"], "to": self.channel_name})
        else:
            await self.channel_layer.group_send("room", {"type": "said", "text": content["text"]})

    async def said(self, event):
        await self.send_json(event["text"])


class SyncChat(JsonWebsocketConsumer):
    groups = ["room"]

    def said(self, event):
        self.send_json(event["text"])


class Jobs(SyncConsumer):
    def shout(self, event):
        async_to_sync(self.channel_layer.send)(event["to"], {"type": "said", "text": event["text"].upper()})


def say(request):
    async_to_sync(get_channel_layer().group_send)("room", {"type": "said", "text": request.GET["text"]})
    return HttpResponse(str(os.getpid()))


urlpatterns = [path("say", say)]
wsgi = get_wsgi_application()
asgi = ProtocolTypeRouter({"websocket": URLRouter([path("async", Chat.as_asgi()), path("sync", SyncChat.as_asgi())]),
                           "channel": ChannelNameRouter({"jobs": Jobs.as_asgi()})})

# Before gunicorn forks its workers.
if "gunicorn" in sys.modules:
    async_to_sync(get_channel_layer().group_send)("nobody", {"type": "said"})
