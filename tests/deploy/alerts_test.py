#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Each alert fires on the metrics of real brokers that have its trouble, and is silent on those from before."""
import contextlib
import json
import os
import select
import shutil
import signal
import subprocess
import time
import unittest

import own_namespaces
from alert_case import EXPRESSIONS, AlertCase, eventually, raises
from own_namespaces import run
from library_clients import start_stuck_client

MIB = 1 << 20
LARGE = "x" * 100_000
LAST_LOSS = "belfry_group_last_loss_timestamp_seconds"


def with_clock(offset):
    """A launcher."""
    return ["/usr/bin/env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1", f"FAKETIME={offset}",
            "FAKETIME_DONT_FAKE_MONOTONIC=1", "ASAN_OPTIONS=verify_asan_link_order=0"]


def is_zero(value):
    return value == 0


class Coverage(unittest.TestCase):
    def test_each_rule_has_a_scenario(self):
        tried = {alert for case in AlertCase.__subclasses__() for name in unittest.TestLoader().getTestCaseNames(case)
                 for alert in getattr(case, name).alerts}
        self.assertEqual(tried, set(EXPRESSIONS))


class Nodes(AlertCase):
    @raises("BelfryClusterGone")
    def test_last_node_leaves_service_discovery(self):
        node = self.node().start()
        calm = self.calm()
        node.stop()
        self.nodes.remove(node)
        self.assert_fires(calm, self.scrape(), "BelfryClusterGone")

    @raises("BelfryNodeNotReady")
    def test_drained(self):
        node, _ = (node.start() for node in self.cluster("ab"))
        calm = self.calm()
        # The other node is ready a moment before this one hears of it, and until then a drain is refused.
        eventually("the node is drained", lambda: node.attempt("node", "drain", node.name))
        self.assert_fires(calm, self.shows("belfry_daemon_ready", is_zero), "BelfryNodeNotReady")

    @raises("BelfryReloadRefused")
    def test_reload_of_an_invalid_file(self):
        node = self.node().start()
        calm = self.calm()
        node.config.write_text("nonsense\n")
        node.process.send_signal(signal.SIGHUP)
        self.assert_fires(calm, self.shows("belfry_daemon_reloads_refused_total"), "BelfryReloadRefused")

    @raises("BelfryLogLinesLost")
    def test_log_on_a_full_disk(self):
        disk = self.stage.folder / "logs"
        self.mount(disk, MIB)
        (self.stage.folder / "a.log").symlink_to(disk / "a.log")
        node = self.node().start("log.level=debug")
        calm = self.calm()
        (disk / "filler").write_bytes(bytes(shutil.disk_usage(disk).free))
        troubled = self.shows("belfry_daemon_log_lines_dropped_total", push=lambda: node.belfry("pub", "news", "x"))
        self.assert_fires(calm, troubled, "BelfryLogLinesLost")

    def check_connections(self, listener, metric):
        node = self.node().start("limits.connections=2")
        calm = self.calm()
        # More than the limit, and the reserve for operators.
        for _ in range(40):
            self.connect(node.ports[listener])
        self.assert_fires(calm, self.shows(metric), "BelfryConnectionsRefused")

    @raises("BelfryConnectionsRefused")
    def test_too_many_grpc_connections(self):
        self.check_connections("grpc", "belfry_rpc_connections_refused_total")

    @raises("BelfryConnectionsRefused")
    def test_too_many_redis_connections(self):
        self.check_connections("redis", "belfry_redis_connections_refused_total")

    @raises("BelfryConnectionsRefused")
    def test_too_many_web_connections(self):
        self.check_connections("web", "belfry_web_connections_refused_total")


class Certificates(AlertCase):
    def issue(self, days):
        for words in ("req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=a -keyout a.key -out a.csr",
                      f"x509 -req -in a.csr -key a.key -days {days} -out a.pem"):
            run("openssl", *words.split(), cwd=self.stage.folder)

    def calm_before_certificate_of(self, days):
        self.issue(365)
        node = self.node().start("security.tls.cert=a.pem", "security.tls.key=a.key")
        calm = self.calm("belfry_tls_certificate_expiring", "belfry_tls_certificate_left_seconds")
        node.stop()
        self.issue(days)
        node.start()
        return calm

    @raises("BelfryCertificateExpiring")
    def test_expiring(self):
        calm = self.calm_before_certificate_of(days=20)
        self.assert_fires(calm, self.shows("belfry_tls_certificate_expiring"), "BelfryCertificateExpiring")

    @raises("BelfryCertificateExpired")
    def test_expired(self):
        calm = self.calm_before_certificate_of(days=0)
        troubled = self.shows("belfry_tls_certificate_left_seconds", lambda left: left <= 0)
        self.assert_fires(calm, troubled, "BelfryCertificateExpired")


class Load(AlertCase):
    def start_with_stopped_subscriber(self, *sets):
        node = self.node().start("session.heartbeat=10m", *sets)
        subscriber = node.in_background("sub", "news")
        node.belfry("wait", "--subscribers", "news=1")
        subscriber.send_signal(signal.SIGSTOP)
        self.addCleanup(subscriber.kill)
        return node

    @raises("BelfrySlowSubscribers")
    def test_slow_subscriber(self):
        node = self.start_with_stopped_subscriber("slow.queue_messages=10")
        calm = self.calm()
        metric = "belfry_core_dropped_total"
        troubled = self.shows(metric, push=lambda: node.belfry("pub", "news", LARGE, "--count", "20"))
        self.assert_fires(calm, troubled, "BelfrySlowSubscribers", continued=metric)

    @raises("BelfrySlowHandlers")
    def test_slow_handler(self):
        node = self.node().start("session.heartbeat=1s")
        start_stuck_client(self.stage, "python", f"127.0.0.1:{node.ports['grpc']}", "web-1", "news")
        node.belfry("wait", "--subscribers", "news=1")
        calm = self.calm()
        node.belfry("pub", "news", "x", "--count", "100")
        self.assert_fires(calm, self.shows("belfry_core_client_dropped_total"), "BelfrySlowHandlers", minutes=5)

    @raises("BelfryMemoryHigh", "BelfryMemoryShed")
    def test_queue_fills_the_memory(self):
        limit = 128 * MIB
        node = self.start_with_stopped_subscriber(f"limits.memory={limit}B", "slow.queue_bytes=1GiB",
                                                  "slow.queue_age=1h")
        calm = self.calm()

        def publish():
            node.belfry("pub", "news", LARGE, "--count", "20")
        high = self.shows("belfry_core_memory_used_bytes", lambda used: used > 0.6 * limit, publish)
        self.assert_fires(calm, high, "BelfryMemoryHigh")
        self.assert_fires(calm, self.shows("belfry_core_shed_total", push=publish), "BelfryMemoryShed")

    def connect_beside(self, node, reactor):
        """A Redis connection that another reactor than this one serves."""
        connections = [self.connect(node.ports["redis"]) for _ in range(32)]
        for connection in connections:
            connection.sendall(b"PING\r\n")
            connection.recv(100)
        with node.stalled(reactor):
            for connection in connections:
                connection.sendall(b"PING\r\n")
            served, *_ = eventually("one is served", lambda: select.select(connections, [], [], 0)[0])
        served.recv(100)
        return served

    @raises("BelfryReactorBusy")
    def test_reactor_falls_behind_again_and_again(self):
        node = self.node().start("io.threads=2")
        publisher, subscriber = self.connect_beside(node, "reactor-1"), self.connect_beside(node, "reactor-0")
        subscriber.sendall(b"SUBSCRIBE news\r\n")
        subscriber.recv(100)
        replies, messages = (self.enterContext(each.makefile("rb")) for each in (publisher, subscriber))
        calm = self.calm()
        metric = "belfry_core_spills_total"
        count = 18_000  # more than a reactor's inbox holds
        # The rule asks for more than one pause a second, and these stand for the pauses of a minute.
        for pauses in range(70):
            with node.stalled("reactor-1"):
                publisher.sendall(b"PUBLISH news x\r\n" * count)
                troubled = self.shows(metric, lambda spills, before=pauses: spills > before)
            replies.read(count * len(b":1\r\n"))
            messages.read(count * len(b"*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nx\r\n"))
        self.assert_fires(calm, troubled, "BelfryReactorBusy", continued=metric)


class Links(AlertCase):
    @raises("BelfryNodeGone", "BelfryLinkDown", "BelfryRegionCutOff", "BelfryCopiesMissing",
            "BelfryMessagesLostBetweenNodes")
    def test_only_node_of_a_region_crashes(self):
        near, _, far = (node.start(f"node.region={region}")
                        for node, region in zip(self.cluster("abc"), ("ams", "ams", "syd")))
        self.await_replicas()
        self.subscribe(far, "news")
        near.belfry("wait", "--subscribers", "news=1")
        calm = self.calm("belfry_copies_missing", "belfry_region_nodes_up")
        far.kill()
        near.belfry("pub", "news", "x", "--ack", "none")
        self.shows("belfry_region_nodes_up", is_zero)
        self.assert_fires(calm, self.shows("belfry_copies_missing"),
                          "BelfryNodeGone", "BelfryLinkDown", "BelfryRegionCutOff", "BelfryCopiesMissing")
        self.assert_fires(calm, self.shows("belfry_cluster_lost_total"), "BelfryMessagesLostBetweenNodes")

    @raises("BelfrySettingsUnknown")
    def test_node_restarts_without_its_storage_node(self):
        storage, other = (node.start() for node in self.cluster("ab", storage="a"))
        calm = self.calm()
        storage.kill()
        other.kill()
        other.start()
        self.assert_fires(calm, self.shows("belfry_cluster_settings_known", is_zero), "BelfrySettingsUnknown")

    @raises("BelfryClocksDiffer")
    def test_wrong_clock(self):
        _, wrong = (node.start() for node in self.cluster("ab"))
        calm = self.calm()
        wrong.stop()
        wrong.start(launcher=with_clock("+1m"))
        troubled = self.shows("belfry_cluster_clock_ahead_seconds", lambda ahead: abs(ahead) > 5)
        self.assert_fires(calm, troubled, "BelfryClocksDiffer")

    @raises("BelfryLargePacketsLost")
    def test_path_drops_large_packets(self):
        # Like Ethernet, and the kernel does not pass small packets on as one large packet.
        run("ip", "link", "set", "lo", "mtu", 1500, "gso_max_segs", 1)
        self.addCleanup(run, "ip", "link", "set", "lo", "mtu", 65536, "gso_max_segs", 65535)
        sender, receiver = (node.start() for node in self.cluster("ab"))
        calm = self.calm()
        self.subscribe(receiver, "news")
        sender.belfry("wait", "--subscribers", "news=1")
        run("nft", "-f", "-", input=f"""table ip tunnel {{
            chain input {{
                type filter hook input priority 0
                tcp dport {receiver.ports['peer']} meta length > 1300 drop
            }}
        }}\n""")
        self.addCleanup(run, "nft", "delete", "table", "ip", "tunnel")
        troubled = self.shows("belfry_cluster_small_packets",
                              push=lambda: sender.belfry("pub", "news", "x" * 5000, "--ack", "none"))
        self.assert_fires(calm, troubled, "BelfryLargePacketsLost")


class Store(AlertCase):
    def start_on_disk(self, size):
        node = self.node()
        self.mount(node.data, size)
        node.start().belfry("pub", "log.a", "x", "--ack", "stored")
        return node

    def await_free_bytes(self, node):
        return self.shows("belfry_store_free_bytes", lambda free: free == shutil.disk_usage(node.data).free)

    @raises("BelfryDiskFilling")
    def test_disk_fills(self):
        node = self.start_on_disk(320 * MIB)
        self.await_free_bytes(node)
        calm = self.calm()
        (node.data / "filler").write_bytes(bytes(MIB))
        self.assert_fires(calm, self.await_free_bytes(node), "BelfryDiskFilling", minutes=180,
                          continued="belfry_store_free_bytes")

    @raises("BelfryStoreFull")
    def test_disk_is_full(self):
        node = self.start_on_disk(128 * MIB)
        calm = self.calm()
        with open(node.data / "filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(node.data).free - 8 * MIB)
        self.assert_fires(calm, self.shows("belfry_store_full"), "BelfryStoreFull")

    @raises("BelfryStoreOffline")
    def test_disk_is_read_only(self):
        node = self.start_on_disk(128 * MIB)
        calm = self.calm()
        node.stop()
        run("mount", "-o", "remount,ro", node.data)

        def restart_as_systemd_does():
            if node.process.poll() is not None:
                node.process = self.stage.run(*node.words(), stderr=subprocess.DEVNULL)
        self.assert_fires(calm, self.shows("belfry_store_offline", push=restart_as_systemd_does), "BelfryStoreOffline")

    @raises("BelfryStoreDamaged")
    def test_corrupt_block(self):
        node = self.node().start()
        node.belfry("pub", "log.a", "--lines", "--ack", "stored",
                    input="\n".join(os.urandom(200).hex() for _ in range(2000)))
        # A backup moves the messages into a table, and a restart empties the cache.
        node.belfry("backup", self.stage.folder / "backup")
        node.stop()
        node.start()
        calm = self.calm()
        table = max(node.data.rglob("*.sst"), key=lambda path: path.stat().st_size)
        with open(table, "r+b") as file:
            file.seek(table.stat().st_size // 2)
            file.write(b"damage")
        self.assertFalse(node.attempt("fetch", "log.a"))
        self.assert_fires(calm, self.shows("belfry_store_damaged_reads_total"), "BelfryStoreDamaged")

    def check_hanging_writes(self, thread):
        first = self.nodes[0]
        first.belfry("pub", "log.a", "x", "--ack", "stored")
        calm = self.calm()
        metric = "belfry_store_refused_busy_total"
        with contextlib.ExitStack() as stalls:
            for node in self.nodes:
                stalls.enter_context(node.stalled(thread))
            for _ in range(4):
                self.addCleanup(first.in_background("pub", "log.a", LARGE, "--count", "60").kill)
            troubled = self.shows(metric)
        self.assert_fires(calm, troubled, "BelfryDiskSlow", continued=metric)

    @raises("BelfryDiskSlow")
    def test_writes_hang(self):
        self.node().start("store.queue_bytes=16MiB")
        self.check_hanging_writes("store-writer")

    @raises("BelfryDiskSlow")
    def test_writes_of_replicas_hang(self):
        for node in self.cluster("abc"):
            node.start("store.queue_bytes=16MiB")
        self.await_replicas()
        self.check_hanging_writes("replicas")


class Groups(AlertCase):
    @staticmethod
    def create(node):
        eventually("the group is created", lambda: node.attempt(
            "group", "set", "billing", "--filter", "log.>", "--max-attempts", "1"))

    def cluster_with_group(self):
        """Its nodes by name, and a calm scrape."""
        nodes = {node.name: node.start() for node in self.cluster("abc")}
        self.await_replicas()
        self.create(nodes["a"])
        return nodes, self.calm("belfry_group_gaps_total")

    @staticmethod
    def hosts(scrape):
        """The nodes that run the group."""
        return {series.node for series in scrape if series.metric == "belfry_group_lag_seconds"}

    @staticmethod
    def pull(node):
        with contextlib.suppress(OSError):  # The group is moving.
            return json.loads(node.http("web", "/pull?group=billing&topic=log.%3E&wait=1s", b""))
        return {}

    def fail_a_message(self, node):
        eventually("it is stored", lambda: node.attempt("pub", "log.bad", "x", "--ack", "stored"))
        (message,) = eventually("it is delivered", lambda: self.pull(node).get("messages"))
        node.http("web", "/ack?group=billing", f"receipt={message['receipt']}&error=malformed".encode())

    @staticmethod
    def outrun_the_group(node):
        """Retention removes messages that no worker has had."""
        eventually("retention is set", lambda: node.attempt("topic", "set", "log.short", "--retain-messages", "1"))
        eventually("they are stored", lambda: node.attempt(
            "pub", "log.short", "x", "--count", "2000", "--ack", "stored"))

    @raises("BelfryGroupLags")
    def test_message_waits_for_twenty_minutes(self):
        node = self.node().start(launcher=with_clock("-20m"))
        self.create(node)
        node.belfry("pub", "log.a", "x", "--ack", "stored")
        calm = self.calm("belfry_group_lag_seconds")
        node.stop()
        node.start()
        self.assert_fires(calm, self.shows("belfry_group_lag_seconds", lambda lag: lag > 900), "BelfryGroupLags")

    @raises("BelfryGroupDeadLetters", "BelfryGroupLosesMessages")
    def test_dead_letter_and_gap(self):
        node = self.node().start()
        self.create(node)
        calm = self.calm("belfry_group_gaps_total")
        self.fail_a_message(node)
        self.assert_fires(calm, self.shows("belfry_group_dead_letters_total"), "BelfryGroupDeadLetters")
        self.outrun_the_group(node)
        self.assert_fires(calm, self.shows("belfry_group_gaps_total"), "BelfryGroupLosesMessages")

    def lose_messages(self, node):
        """Returns a scrape that shows the loss."""
        begun = time.time()
        self.outrun_the_group(node)
        return self.shows(LAST_LOSS, lambda noticed: noticed > begun)

    @raises("BelfryGroupLosesMessages")
    def test_further_losses_that_leave_the_count_of_gaps_unchanged(self):
        node = self.node().start()
        self.create(node)
        first = self.lose_messages(node)
        # No worker takes the gap, so it grows.
        second = self.lose_messages(node)
        self.assert_fires(first, second, "BelfryGroupLosesMessages", quiet=60)
        log = self.stage.folder / "a.log"
        eventually("both are logged", lambda: log.read_text().count("a consumer group has lost messages") >= 2)

        eventually("a worker takes the gap", lambda: self.pull(node).get("gaps"))
        node.stop()
        node.start()
        self.assert_fires(second, self.lose_messages(node), "BelfryGroupLosesMessages", quiet=60)

    @raises("BelfryGroupDeadLetters")
    def test_dead_letter_right_before_a_restart(self):
        node = self.node().start()
        without_group = self.calm()
        self.create(node)
        self.shows("belfry_group_dead_letters_waiting", is_zero)
        calm = self.calm()
        self.fail_a_message(node)
        self.shows("belfry_group_dead_letters_total")
        node.stop()
        node.start()
        for before in calm, without_group:
            self.assert_fires(before, self.shows("belfry_group_dead_letters_waiting"), "BelfryGroupDeadLetters")

    @raises("BelfryGroupDeadLetters", "BelfryGroupLosesMessages")
    def test_dead_letter_and_gap_right_after_a_failover(self):
        # The group's series begin above zero on its new node, and never rise.
        nodes, calm = self.cluster_with_group()
        (host,) = self.hosts(calm)
        nodes.pop(host).kill()
        survivor = next(iter(nodes.values()))
        self.fail_a_message(survivor)
        self.assert_fires(calm, self.shows("belfry_group_dead_letters_total"), "BelfryGroupDeadLetters")
        self.outrun_the_group(survivor)
        self.assert_fires(calm, self.shows("belfry_group_gaps_total"), "BelfryGroupLosesMessages")

    @raises("BelfryGroupDeadLetters", "BelfryGroupLosesMessages")
    def test_dead_letter_and_gap_right_before_a_move(self):
        # Prometheus scrapes before the losses and after the move.
        nodes, calm = self.cluster_with_group()
        self.fail_a_message(nodes["a"])
        self.shows("belfry_group_dead_letters_total")
        self.outrun_the_group(nodes["a"])
        self.shows("belfry_group_gaps_total")
        eventually("a worker takes the gap", lambda: self.pull(nodes["a"]).get("gaps"))

        (name,) = self.hosts(self.scrape_when("one node runs it", lambda scrape: len(self.hosts(scrape)) == 1))
        host = nodes.pop(name)
        host.process.send_signal(signal.SIGSTOP)
        try:
            eventually("the group moves", lambda: any(self.hosts(node.scrape()) for node in nodes.values()))
        finally:
            host.process.send_signal(signal.SIGCONT)
        moved = self.scrape_when("one node runs it again", lambda scrape: len(self.hosts(scrape)) == 1)
        self.assert_fires(calm, moved, "BelfryGroupDeadLetters", "BelfryGroupLosesMessages")


class Upstream(AlertCase):
    def setUp(self):
        super().setUp()
        self.port = self.stage.hold_port()
        self.redis = self.stage.run(shutil.which("redis-server"), "--bind", "127.0.0.1", "--port", self.port,
                                    "--save", "", stdout=subprocess.DEVNULL)
        self.relay = self.node().start(f"redis.upstream=127.0.0.1:{self.port}", "redis.relay=both",
                                       "limits.payload_bytes=1KiB")

    def tell_redis(self, *words):
        run("redis-cli", "-e", "-h", "127.0.0.1", "-p", self.port, *words)

    @raises("BelfryRedisNotHeard")
    def test_redis_is_down(self):
        calm = self.calm("belfry_redis_upstream_relays")
        self.stage.end(self.redis)
        self.assert_fires(calm, self.shows("belfry_redis_upstream_relays", is_zero), "BelfryRedisNotHeard")

    @raises("BelfryRedisMessagesLost")
    def test_message_from_redis_is_too_large(self):
        self.subscribe(self.relay, "news")
        calm = self.calm("belfry_redis_upstream_relays")
        troubled = self.shows("belfry_redis_upstream_messages_refused_total",
                              push=lambda: self.tell_redis("PUBLISH", "news", "x" * 2000))
        self.assert_fires(calm, troubled, "BelfryRedisMessagesLost")

    @raises("BelfryRedisMessagesLost")
    def test_redis_refuses_messages(self):
        calm = self.calm("belfry_redis_upstream_relays")
        self.tell_redis("ACL", "SETUSER", "default", "-publish")
        troubled = self.shows("belfry_redis_upstream_messages_unsent_total",
                              push=lambda: self.relay.belfry("pub", "news", "x"))
        self.assert_fires(calm, troubled, "BelfryRedisMessagesLost")


if __name__ == "__main__":
    own_namespaces.enter()
    unittest.main(verbosity=2)
