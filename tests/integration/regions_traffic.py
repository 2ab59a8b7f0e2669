# SPDX-License-Identifier: Apache-2.0
"""Clients that keep publishing numbered messages, to a live topic and to a replay topic of their own, and read those
of all others; and the check of what they have read. They use the client library for Python."""
import concurrent.futures
import itertools
import sys
import threading

from processes import PATIENCE, ROOT, eventually

sys.path.insert(0, str(ROOT / "client-lib/python/src"))
import belfry  # noqa: E402
import belfry.blocking  # noqa: E402

TOPICS = '[[topics]]\nmatch = "log.>"\nreplay = "disk"\n[[topics]]\nmatch = "state.>"\nreplay = "disk"\nkeys = 1000\n'
PAUSE_SECONDS = 0.05


def connect(case, server):
    """A client that ends with the test."""
    client = belfry.blocking.connect(server, timeout=PATIENCE)
    case.addCleanup(client.close, timeout=0)
    return client


def has_all_replicas(rows):
    """Whether these rows of `belfry cluster` show three replicas of each of the 16 shards, and a leader for each."""
    copies = [row["copies"] for row in rows if row["copies"]]
    return [each["whole"] for each in copies] == [16] * 3 and sum(each["leads"] for each in copies) == 16


class Reader:
    """Everything that one subscription has got."""

    def __init__(self, subscription):
        self.numbers = {}  # by topic
        self.gaps = []  # their causes
        self.holes = []  # (topic, the number before, the number after, whether a gap came between them)
        self._gaps_before = {}
        threading.Thread(target=self._read, args=(subscription,), daemon=True).start()

    def _read(self, subscription):
        for item in subscription.items():
            if isinstance(item, belfry.Gap):
                self.gaps.append(item.cause)
            elif isinstance(item, belfry.Message):
                number, last = int(item.text()), self.last(item.topic)
                if number != last + 1:
                    self.holes.append((item.topic, last, number, len(self.gaps) > self._gaps_before.get(item.topic, 0)))
                self._gaps_before[item.topic] = len(self.gaps)
                self.numbers.setdefault(item.topic, []).append(number)

    def last(self, topic):
        return self.numbers.get(topic, [-1])[-1]


class User:
    """One client. `results`: the futures of its publishes, by topic and number."""

    def __init__(self, run, name, client):
        self.client = client
        self.live_topic, self.log_topic = f"live.{run}.{name}", f"log.{run}.{name}"
        self.live = Reader(client.subscribe(f"live.{run}.>"))
        self.log = Reader(client.subscribe(f"log.{run}.>", start="earliest"))
        self.results = {self.live_topic: [], self.log_topic: []}

    def publish(self):
        for topic, ack in (self.live_topic, "accepted"), (self.log_topic, "stored"):
            results = self.results[topic]
            results.append(self.client.publish_nowait(topic, len(results), ack=ack, timeout=PATIENCE))

    def published(self, topic):
        """The numbers that the broker has acknowledged. Waits for all results."""
        concurrent.futures.wait(self.results[topic], 2 * PATIENCE)
        return {number for number, result in enumerate(self.results[topic]) if result.exception(0) is None}


class Traffic:
    """`servers`: by the name of the user. `run`: distinguishes its topics. All have subscribed before the first
    message."""

    def __init__(self, case, servers, run=0):
        self.case = case
        self.users = {name: User(run, name, connect(case, server)) for name, server in servers.items()}
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._publish)
        self._thread.start()
        case.addCleanup(self._stop)
        self.flows()

    def _publish(self):
        while not self._stopped.wait(PAUSE_SECONDS):
            for user in self.users.values():
                user.publish()

    def _stop(self):
        self._stopped.set()
        self._thread.join()

    def flows(self, names=None, count=10, logs=True):
        """Until `count` messages that are published from now on have got from each of these users to each."""
        users = [self.users[name] for name in names or self.users]
        goals = [len(user.results[user.live_topic]) + count for user in users]
        for (source, goal), user in itertools.product(zip(users, goals), users):
            for reader, topic in [(user.live, source.live_topic), (user.log, source.log_topic)][:2 if logs else 1]:
                eventually(f"the client of {user.live_topic} reads {goal} of {topic}",
                           lambda: reader.last(topic) >= goal, PATIENCE + 2 * count * PAUSE_SECONDS)

    def finish(self, gaps=(), losses=False, refusals=False):
        """Checks each publisher's order, that a gap stands for every loss, and that all have read the same logs,
        with all that was acknowledged. `gaps`: the causes that live subscribers may have got. `losses`: whether they
        may have missed messages. `refusals`: whether publishes may have failed."""
        self.flows()
        self._stop()
        for source in self.users.values():
            accepted, stored = source.published(source.live_topic), source.published(source.log_topic)
            if not refusals:
                self.case.assertEqual([result.exception() for results in source.results.values() for result in results
                                       if result.exception()][:3], [], source.log_topic)
            for name, user in self.users.items():
                eventually(f"{name} reads to the end", lambda: user.live.last(source.live_topic) >= max(accepted)
                           and user.log.last(source.log_topic) >= max(stored))
            log = source.log.numbers[source.log_topic]
            self.case.assertEqual(log, sorted(set(log)), f"{source.log_topic} has repeats or is out of order")
            self.case.assertEqual(stored - set(log), set(), f"{source.log_topic} lacks these")
            for name, user in self.users.items():
                self._check_live(name, user.live, source.live_topic, accepted, losses)
                self.case.assertEqual(user.log.numbers[source.log_topic], log, f"{name}, {source.log_topic}")
        for name, user in self.users.items():
            self.case.assertEqual(user.log.gaps, [], name)
            self.case.assertLessEqual(set(user.live.gaps), set(gaps), name)
            user.client.close()

    def _check_live(self, name, reader, topic, accepted, losses):
        for hole in reader.holes:
            its_topic, before, after, announced = hole
            if its_topic == topic:
                self.case.assertGreater(after, before, f"{name} has {topic} twice or out of order")
                if accepted.intersection(range(before + 1, after)):
                    self.case.assertTrue(losses and announced, f"{name} has lost messages: {hole}")
