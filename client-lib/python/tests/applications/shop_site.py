# SPDX-License-Identifier: Apache-2.0
"""A WSGI application and a Celery task that declare their topics at import, publish, and then query a database."""
import os
import pathlib

if os.environ.get("PATCH_AT_IMPORT"):
    import gevent.monkey
    gevent.monkey.patch_all()

import celery
import django.conf
import django.db
from asgiref.sync import async_to_sync

import belfry.blocking
from belfry.channels import BelfryChannelLayer

django.conf.settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
client = belfry.blocking.connect_lazily(os.environ["BELFRY_SERVERS"], name="shop",
                                        on_notice=lambda notice: client.publish("log.problems", str(notice)))
client.ensure_topics("log.>", replay="disk")
layer = BelfryChannelLayer(os.environ["BELFRY_SERVERS"])
queue = pathlib.Path("queue")
queue.mkdir(exist_ok=True)
app = celery.Celery(broker="filesystem://", broker_transport_options={
    "data_folder_in": str(queue), "data_folder_out": str(queue), "polling_interval": 0.05})


def query():
    return django.db.connection.cursor().execute("select 7").fetchone()[0]


@app.task(name="order")
def order():
    with client.serve(f"price.{os.getpid()}", lambda _: query()):
        price = client.request(f"price.{os.getpid()}", timeout=60).json()
    async_to_sync(layer.group_send)("staff", {"type": "order"})
    client.publish("log.orders", [os.getpid(), client.name, price + query()], ack="stored")


def wsgi(_, start_response):
    order()
    start_response("200 OK", [("Content-Length", "0")])
    return []
