# SPDX-License-Identifier: Apache-2.0
"""Celery tasks, and a WSGI application, whose client has connected before their workers are forked."""
import os
import pathlib

import celery

import belfry.blocking

client = belfry.blocking.connect(os.environ["BELFRY_SERVERS"], name="site")
queue = pathlib.Path("queue")
queue.mkdir(exist_ok=True)
app = celery.Celery(broker="filesystem://", broker_transport_options={
    "data_folder_in": str(queue), "data_folder_out": str(queue), "polling_interval": 0.05})


@app.task(name="visit")
def visit():
    client.publish("log.visits", [os.getpid(), client.name, client.add("state.counts", "visits", 1)], ack="stored")


def wsgi(_, start_response):
    visit()
    start_response("200 OK", [])
    return []
