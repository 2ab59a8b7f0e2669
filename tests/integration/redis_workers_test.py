#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Workers of job queues live through a restart of their Redis: at redis-server, which shows that the test is right, and
at belfryd with that redis-server behind it. Those of JavaScript are in node/redis_workers.test.mjs."""
import json
import os
import subprocess
import sys
import unittest

import redis
import rq
from celery import Celery

from processes import PATIENCE, ROOT, eventually
from redis_case import RedisCase, start_redis

APPLICATIONS = ROOT / "tests/integration/applications"
JOBS_AT_ONCE = 3
FIRST_AFTER_RESTART = 10


class RedisWorkers(RedisCase):
    def everywhere(self, words, do_job):
        """Starts a worker with these words; do_job(port, number) has it do a job."""
        for system in ("redis-server", "belfryd"):
            with self.subTest(system):
                keeps = ("--appendonly", "yes", "--appendfsync", "always", "--appenddirname", system)
                server, redis_port = start_redis(self.stage, *keeps)
                port = redis_port
                if system == "belfryd":
                    port = self.start("a", f"redis.upstream=127.0.0.1:{redis_port}")["redis"]
                worker = self.start_worker(port, *(str(word).format(port=port) for word in words))
                for number in range(JOBS_AT_ONCE):
                    do_job(port, number)
                with redis.Redis(port=redis_port) as direct:
                    # Some do not survive a restart while they still write down what became of a job.
                    eventually("the worker waits for the next", lambda: direct.info("clients")["blocked_clients"])
                self.stage.end(server)
                start_redis(self.stage, *keeps, port=redis_port)
                for number in range(JOBS_AT_ONCE):
                    do_job(port, FIRST_AFTER_RESTART + number)
                self.assertIsNone(worker.poll(), "the worker has ended")

    def start_worker(self, port, *words):
        folders = os.pathsep.join([str(APPLICATIONS), os.environ.get("PYTHONPATH", "")])
        log = open(self.stage.folder / "worker.log", "ab")
        self.addCleanup(log.close)
        worker = subprocess.Popen(words, cwd=self.stage.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                  env={**os.environ, "REDIS_URL": f"redis://127.0.0.1:{port}/0", "PYTHONPATH": folders})
        self.stage.programs.append(worker)
        return worker

    def test_celery(self):
        applications = {}

        def do_job(port, number):
            url = f"redis://127.0.0.1:{port}/0"
            application = applications.setdefault(port, Celery("celery_tasks", broker=url, backend=url))
            sent = application.send_task("celery_tasks.add", (number, 1))
            if number == FIRST_AFTER_RESTART:
                # When Celery reconnects, it reads the results before it subscribes, and misses one in between.
                eventually("the job is done", sent.ready)
            self.assertEqual(sent.get(timeout=PATIENCE), number + 1)
            sent.forget()
        # With these three, a worker of Celery 5.2 at times stops consuming after a restart of Redis:
        # https://github.com/celery/celery/issues/8030
        self.everywhere([sys.executable, "-m", "celery", "-A", "celery_tasks", "worker", "--pool", "solo",
                         "--without-heartbeat", "--without-gossip", "--without-mingle"], do_job)

    def test_rq(self):
        def do_job(port, number):
            # As a request of a web application does it: with a new connection.
            with redis.Redis(port=port, socket_timeout=PATIENCE) as client:
                job = rq.Queue("sums", connection=client).enqueue("rq_jobs.add", number, 1)
                eventually("the job is done", lambda: job.get_status() == "finished")
                self.assertEqual(job.return_value(), number + 1)
        url = "redis://127.0.0.1:{port}/0"
        self.everywhere([sys.executable, "-m", "rq.cli", "worker", "--url", url, "sums"], do_job)

    def test_sidekiq(self):
        def do_job(port, number):
            with redis.Redis(port=port, socket_timeout=PATIENCE) as client:
                job = {"class": "Add", "args": [number, 1], "queue": "default", "jid": f"{number:024x}", "retry": True}
                client.lpush("queue:default", json.dumps(job))
                self.assertEqual(client.blpop("sums", timeout=PATIENCE), (b"sums", b"%d" % (number + 1)))
        self.everywhere(["sidekiq", "-r", APPLICATIONS / "sidekiq_job.rb", "-c", "1"], do_job)
        self.assertNotIn("eviction", (self.stage.folder / "worker.log").read_text())


if __name__ == "__main__":
    unittest.main(verbosity=2)
