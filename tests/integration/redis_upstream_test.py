#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Applications that use more of Redis than Pub/Sub, at one URL: belfryd with a real redis-server behind it."""
import functools
import http.server
import json
import signal
import socket
import subprocess
import threading
import unittest

import redis

from logins import table
from processes import BIN, PATIENCE, eventually
from redis_case import RedisCase, start_redis
from tcp_proxy import TcpProxy


PARTS = 30  # of a value that is larger than a broker may hold


class Pages(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass


class RedisUpstream(RedisCase):
    def setUp(self):
        super().setUp()
        self.server, self.port = start_redis(self.stage)

    def start(self, name, *sets, config=None):
        return super().start(name, f"redis.upstream=127.0.0.1:{self.port}", *sets, config=config)

    def start_and_hear(self, name, *sets):
        ports = super().start(name, f"redis.upstream=127.0.0.1:{self.port}", *sets)
        eventually("it hears the upstream", lambda: self.relays(ports))
        return ports

    def relays(self, ports):
        return self.metric(ports, "belfry_redis_upstream_relays")

    def direct(self):
        client = redis.Redis(port=self.port, socket_timeout=PATIENCE)
        self.addCleanup(client.close)
        return client

    def clients_there(self):
        return [each for each in self.direct().client_list() if each["name"] != "belfry-relay"]

    def log(self, name):
        return (self.stage.folder / f"{name}.log").read_text()

    # ---- one server

    def test_keys_scripts_streams_and_transactions_work(self):
        client = self.client(self.start("a"), decode_responses=True)
        self.assertTrue(client.set("k", "v", ex=60))
        self.assertEqual(client.get("k"), "v")
        self.assertEqual(client.eval("return redis.call('incr', KEYS[1])", 1, "n"), 1)
        first = client.xadd("s", {"a": "1"})
        self.assertEqual(client.xrange("s"), [(first, {"a": "1"})])
        with client.pipeline() as together:
            self.assertEqual(together.incr("n").publish("town", "x").get("n").execute(), [2, 0, "2"])
        with self.assertRaisesRegex(redis.ResponseError, "wrong kind of value"):
            client.lpush("k", "x")
        self.assertEqual(self.direct().get("n"), b"2")

    def test_what_scripts_transactions_and_others_publish_is_heard(self):
        ports = self.start_and_hear("a")
        listener = self.subscriber(ports, "town")
        client = self.client(ports)
        client.eval("redis.call('publish', 'town', 'by script')", 0)
        with client.pipeline() as together:
            together.publish("town", "by transaction").execute()
        self.direct().publish("town", "by an old server")
        client.publish("town", "by Belfry")
        heard = sorted(self.next(listener)["data"] for _ in range(4))
        self.assertEqual(heard, [b"by Belfry", b"by an old server", b"by script", b"by transaction"])

    def test_what_happens_to_keys_is_heard(self):
        ports = self.start_and_hear("a")
        listener = self.subscriber(ports, "__keyspace@0__:k")
        client = self.client(ports)
        client.config_set("notify-keyspace-events", "KEA")
        client.set("k", "v")
        client.delete("k")
        self.assertEqual([self.next(listener)["data"] for _ in range(2)], [b"set", b"del"])

    def test_order_holds_between_keys_and_messages(self):
        ports = self.start("a")
        listener, reader, writer = self.subscriber(ports, "town"), self.client(ports), self.client(ports)
        for number in range(200):
            together = writer.pipeline(transaction=False)
            together.set("k", number).publish("town", number).set("k2", number)
            self.assertEqual(together.execute(), [True, 1, True])
            self.assertEqual(self.next(listener)["data"], b"%d" % number)
            self.assertEqual(reader.get("k"), b"%d" % number)

    def test_pub_sub_alone_opens_no_connection_there(self):
        ports = self.start("a")
        self.subscriber(ports, "town", client_name="quiet")
        self.client(ports, client_name="quiet", db=3).publish("town", "hi")
        self.client(ports, client_name="busy", db=3).set("k", "v")
        there = {each["name"]: each for each in self.clients_there()}
        self.assertNotIn("quiet", there)
        self.assertEqual(there["busy"]["db"], "3")

    def test_a_blocking_command_blocks_its_own_client_alone(self):
        ports = self.start("a")
        blocked, other = self.client(ports), self.client(ports)
        heard = []
        waiter = threading.Thread(target=lambda: heard.append(blocked.blpop("q", timeout=0)))
        waiter.start()
        eventually("it waits", lambda: self.direct().info("clients")["blocked_clients"] == 1)
        self.assertTrue(other.set("k", "v"))
        self.assertEqual(other.publish("town", "hi"), 0)
        other.rpush("q", "x")
        waiter.join(PATIENCE)
        self.assertEqual(heard, [(b"q", b"x")])

    def test_who_leaves_while_it_blocks_takes_nothing(self):
        ports = self.start("a")
        # PING waits behind it, and yet the end is noticed.
        connection = self.connect(ports, b"BLPOP q 0\r\nPING\r\n")
        eventually("it waits", lambda: self.direct().info("clients")["blocked_clients"] == 1)
        connection.close()
        eventually("it is gone", lambda: self.direct().info("clients")["blocked_clients"] == 0)
        self.direct().rpush("q", "x")
        self.assertEqual(self.direct().lrange("q", 0, -1), [b"x"])

    def test_the_last_commands_of_a_client_that_leaves_are_done(self):
        ports, there = self.start("a", "redis.relay=none"), self.direct()
        for number in range(20):
            value = b"%d" % number
            self.connect(ports, b"SET k " + value + b"\r\n").close()
            eventually("it is set", functools.partial(lambda wanted: there.get("k") == wanted, value))
        # As nc -N does it.
        connection = self.connect(ports, b"SET k last\r\nPUBLISH town x\r\nGET k\r\n")
        connection.shutdown(socket.SHUT_WR)
        with connection.makefile("rb") as replies:
            self.assertEqual(replies.read(), b"+OK\r\n:0\r\n$4\r\nlast\r\n")
        eventually("nobody is left there",
                   lambda: sorted(each["name"] for each in there.client_list()) == ["", "belfry-relay"])

    def test_large_replies_and_deep_pipelines_flow(self):
        ports = self.start("a")
        client = self.client(ports)
        large = bytes(range(256)) * (16 << 10)  # 4 MiB
        client.set("large", large)
        for _ in range(PARTS):
            client.append("larger", large)
        resident = client.info()["belfry_used_memory_rss"]
        slow = self.connect(ports, b"GET larger\r\n" + b"PING\r\n")
        size = PARTS * len(large)
        with slow.makefile("rb") as reply:
            self.assertEqual(reply.readline(), b"$%d\r\n" % size)
            self.assertLess(client.info()["belfry_used_memory_rss"] - resident, 64 << 20)
            for _ in range(PARTS):
                self.assertEqual(reply.read(len(large)), large)
            self.assertEqual(reply.read(9), b"\r\n+PONG\r\n")
        together = client.pipeline(transaction=False)
        for number in range(50_000):
            together.set(f"k{number % 100}", number)
        self.assertEqual(together.execute(), [True] * 50_000)

    def test_info_is_that_of_the_redis(self):
        ports = self.start("a")
        client = self.client(ports, decode_responses=True)
        client.config_set("maxmemory-policy", "allkeys-lru")
        client.set("k", "v")
        there, here = self.direct().info("all"), client.info("all")
        self.assertEqual(set(there) - set(here), set())
        for field in ("run_id", "maxmemory_policy", "db0", "redis_version"):
            self.assertEqual(here[field], there[field])
        self.assertEqual((here["belfry_node"], here["tcp_port"]), ("a", ports["redis"]))
        self.assertEqual(set(client.info("keyspace")), {"db0"})
        self.subscriber(ports, "town")
        self.assertEqual(client.info("stats")["pubsub_channels"], 1)

    def test_a_script_that_does_not_end_is_killed(self):
        client = self.client(self.start("a", "redis.upstream_database=2"))
        client.config_set("busy-reply-threshold", 1)
        looping = self.connect({"redis": self.port}, b'EVAL "while true do end" 0\r\n')
        eventually("it is busy", lambda: self.connect({"redis": self.port}, b"GET k\r\n").recv(5) == b"-BUSY")
        with self.assertRaisesRegex(redis.ResponseError, "BUSY"):
            client.get("k")
        other = self.client({"redis": client.connection_pool.connection_kwargs["port"]})
        with self.assertRaisesRegex(redis.ResponseError, "BUSY"):
            other.get("k")
        self.assertTrue(other.script_kill())
        self.assertIn(b"killed", looping.recv(1000))
        other.set("k", "v")
        self.assertEqual(self.direct().info("keyspace")["db2"]["keys"], 1)

    # ---- the upstream is away

    def events(self, ports, topic):
        """Subscribes by gRPC. Returns a function that returns the next gap's cause or message's payload."""
        sub = self.start_sub(topic, "--json", "--server", f"127.0.0.1:{ports['grpc']}")
        while json.loads(sub.stdout.readline())["type"] != "subscribed":
            pass

        def following():
            event = json.loads(sub.stdout.readline())
            return event.get("payload") or event.get("cause") or following()
        return following

    def test_subscribers_on_all_nodes_get_a_gap_when_a_burst_closes_the_relay(self):
        a = self.start("a")
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        eventually("one relays", lambda: [self.relays(each) for each in (a, b)] == [1, 0])
        listeners = {topic: self.events(ports, topic) for topic, ports in (("here", a), ("there", b))}

        def publish(payload):
            for topic in listeners:
                eventually("the relay is subscribed", lambda topic=topic: self.direct().publish(topic, payload))
        publish("before")
        self.assertEqual([following() for following in listeners.values()], ["before"] * 2)
        self.direct().config_set("client-output-buffer-limit", "pubsub 100kb 0 0")
        self.direct().eval("for i = 1, 1000 do redis.call('PUBLISH', 'there', ARGV[1]) end", 0, "x" * 1000)
        publish("after")
        self.assertEqual([[following(), following()] for following in listeners.values()], [["peer_link", "after"]] * 2)

    def test_a_message_that_belfry_rejects_is_a_gap_in_its_topic_alone(self):
        a = self.start("a", "limits.payload_bytes=1KiB", "limits.frame_bytes=1MiB")
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        eventually("one relays", lambda: [self.relays(each) for each in (a, b)] == [1, 0])
        town, port = self.events(b, "town"), self.events(b, "port")
        for size in (2000, 2 << 20):
            for topic, payload in (("town", "before"), ("town", "x" * size), ("town", "after"), ("port", "calm")):
                self.direct().publish(topic, payload)
            self.assertEqual([town(), town(), town(), port()], ["before", "peer_link", "after", "calm"])

    def test_a_takeover_is_a_gap_unless_it_is_planned(self):
        a = self.start("a")
        first = self.broker
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        second = self.broker
        c = self.start("c", f"cluster.seeds=127.0.0.1:{a['peer']}")
        eventually("all are linked", lambda: all(
            [node["state"] for node in self.belfry_of(each, "cluster")].count("up") == 2 for each in (a, b, c)))
        for each in (a, b, c):
            self.wait_until_linked(each)
        eventually("one relays", lambda: [self.relays(each) for each in (a, b, c)] == [1, 0, 0])
        following = self.events(c, "town")
        self.assertEqual(self.stage.end(first), 0)
        self.ok("pub", "town", "planned", "--server", f"127.0.0.1:{c['grpc']}")
        self.assertEqual(following(), "planned")
        eventually("the second relays", lambda: self.relays(b) and not self.relays(c))
        # It has published nothing, so its end alone is no gap.
        second.kill()
        eventually("the third relays", lambda: self.relays(c))
        self.direct().publish("town", "after")
        self.assertEqual(following(), "peer_link")

    def test_the_relay_follows_an_ip_address_to_another_server(self):
        _, new = start_redis(self.stage)
        with TcpProxy(self.port) as front, redis.Redis(port=new) as second:
            ports = RedisCase.start(self, "a", f"redis.upstream=127.0.0.1:{front.server_address[1]}")
            eventually("it relays", lambda: self.relays(ports))
            eventually("the node knows its primary", lambda: "cmdstat_role" in self.direct().info("commandstats"))
            following = self.events(ports, "town")
            front.to = new
            eventually("the relay has moved", lambda: second.publish("town", "moved"))
            self.assertEqual([following(), following()], ["peer_link", "moved"])

    def test_a_restart_is_a_lost_connection_to_who_waits_and_nothing_to_others(self):
        ports = self.start("a")
        waiting, idle = self.connect(ports, b"GET k\r\nBLPOP q 0\r\n"), self.connect(ports, b"GET k\r\n")
        self.assertEqual([each.recv(5) for each in (waiting, idle)], [b"$-1\r\n"] * 2)
        eventually("it waits", lambda: self.direct().info("clients")["blocked_clients"] == 1)
        self.server.kill()
        self.server.wait(PATIENCE)
        self.assertEqual(waiting.recv(100), b"")
        idle.sendall(b"SET k v\r\n")
        self.server, _ = start_redis(self.stage, port=self.port)
        # Unless this machine took seconds to start it.
        answer = idle.recv(100)
        self.assertTrue(answer.startswith((b"+OK", b"-LOADING")), answer)

    def test_a_command_waits_while_redis_loads_its_data(self):
        ports = self.start_and_hear("a")
        direct = self.direct()
        direct.mset({f"k{number}": "v" * 2000 for number in range(100)})
        direct.config_set("rdbcompression", "no")
        direct.save()
        self.server.kill()
        self.server.wait(PATIENCE)
        eventually("the node has noticed", lambda: "is not responding" in self.log("a"))
        client = self.connect(ports, b"STRLEN k1\r\n")
        start_redis(self.stage, "--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024",
                    port=self.port)
        self.assertEqual(client.recv(100), b":2000\r\n")

    def test_a_user_who_loses_the_upstream_is_served_no_longer(self):
        config = self.stage.folder / "users.toml"
        config.write_text(table("users", name="default", upstream=True) + table("users", name="other"))
        ports = self.start("a", config=config)
        for revoked in (table("users", name="default") + table("users", name="other"), table("users", name="other")):
            config.write_text(table("users", name="default", upstream=True) + table("users", name="other"))
            self.broker.send_signal(signal.SIGHUP)
            eventually("it may", lambda: self.connect(ports, b"GET k\r\n").recv(100) == b"$-1\r\n")
            monitor, transaction = (self.connect(ports, words) for words in (b"MONITOR\r\n", b"MULTI\r\n"))
            waiting = self.connect(ports, b"BLPOP jobs 0\r\n")
            eventually("it waits", lambda: self.direct().info("clients")["blocked_clients"] == 1)
            config.write_text(revoked)
            self.broker.send_signal(signal.SIGHUP)
            for client in (monitor, transaction, waiting):
                while client.recv(1 << 16):
                    pass
            eventually("it waits no more", lambda: self.direct().info("clients")["blocked_clients"] == 0)

    def test_everything_follows_a_redis_that_fails_over(self):
        keeps = ("--notify-keyspace-events", "Ex", "--repl-diskless-sync-delay", "0")
        (_, old), (_, new) = start_redis(self.stage, *keeps), start_redis(self.stage, *keeps)
        with TcpProxy(old) as front:
            ports = RedisCase.start(self, "a", f"redis.upstream=127.0.0.1:{front.server_address[1]}")
            eventually("it relays", lambda: self.relays(ports))
            listener, client = self.subscriber(ports, "__keyevent@0__:expired"), self.client(ports)
            client.set("before", "x", px=1)
            self.assertEqual(self.next(listener)["data"], b"before")
            blocked = self.connect(ports, b"XREAD BLOCK 0 STREAMS s $\r\n")
            with redis.Redis(port=new) as second, redis.Redis(port=old) as first:
                eventually("it blocks", lambda: first.info("clients")["blocked_clients"] == 1)
                second.replicaof("127.0.0.1", old)
                eventually("it has a replica", lambda: second.info("replication")["master_link_status"] == "up")
                second.replicaof("NO", "ONE")
                first.replicaof("127.0.0.1", new)
            self.assertIn(blocked.recv(1000)[:10], (b"", b"-UNBLOCKED"))
            eventually("operators see it", lambda: "is a replica" in self.ok(
                "status", "--server", f"127.0.0.1:{ports['grpc']}"))
            with self.assertRaises(redis.ReadOnlyError):
                client.set("k", "v")
            front.to = new

            def works():
                try:
                    return client.set("after", "x", px=1)
                # A command that is in flight when the connections move ends its client's connection.
                except (redis.ReadOnlyError, redis.ConnectionError):
                    return False
            eventually("writes work", works)
            eventually("it is heard", lambda: works() and listener.get_message(timeout=1))

    def test_commands_fail_while_it_is_away_and_work_when_it_is_back(self):
        ports = self.start_and_hear("a")
        client, listener = self.client(ports), self.subscriber(ports, "town")
        client.set("k", "v")
        self.server.send_signal(signal.SIGKILL)
        self.server.wait(PATIENCE)
        # On which workers of Celery and RQ try again.
        with self.assertRaisesRegex(redis.BusyLoadingError, "redis.upstream does not answer"):
            client.get("k")
        self.assertEqual(client.publish("town", "still here"), 1)
        self.assertEqual(self.next(listener)["data"], b"still here")
        eventually("operators see it", lambda: "redis.upstream" in self.ok(
            "status", "--server", f"127.0.0.1:{ports['grpc']}"))
        self.assertIn("redis.upstream is not responding", self.log("a"))
        self.server, _ = start_redis(self.stage, port=self.port)

        def works():
            try:
                return client.set("k", "w")
            except redis.ConnectionError:
                return False
        eventually("commands work again", works)
        eventually("it is heard again", lambda: self.relays(ports))
        self.direct().publish("town", "back")
        self.assertEqual(self.next(listener)["data"], b"back")

    def test_nobody_is_left_with_half_a_reply(self):
        ports = self.start("a")
        self.direct().set("large", b"x" * (8 << 20))
        waiting, reading = self.connect(ports, b"BLPOP q 0\r\n"), self.connect(ports, b"GET large\r\n" * 20)
        heard = reading.recv(100)  # the first of many
        self.assertTrue(heard.startswith(b"$8388608\r\n"))
        eventually("it waits", lambda: self.direct().info("clients")["blocked_clients"] == 1)
        self.server.send_signal(signal.SIGKILL)
        self.server.wait(PATIENCE)
        self.assertEqual(waiting.recv(1000), b"")
        while reading.recv(1 << 20):
            pass

    # ---- a bad upstream

    def refusal(self, address, *sets):
        """What a client hears, and the log says."""
        ports = RedisCase.start(self, "bad", f"redis.upstream={address}", *sets)
        with self.assertRaises(redis.ResponseError) as caught:
            self.client(ports).get("k")
        self.assertEqual(self.client(ports).publish("town", "hi"), 0)
        eventually("the log says so", lambda: "redis.upstream cannot be used" in self.log("bad"))
        return str(caught.exception)

    def test_an_upstream_that_is_no_redis_is_refused_with_the_reason(self):
        other = self.start("other", "cluster.id=port")
        self.assertIn("it is other, a node of the Belfry cluster port", self.refusal(f"127.0.0.1:{other['redis']}"))
        with http.server.HTTPServer(("127.0.0.1", 0), Pages) as pages:
            threading.Thread(target=pages.serve_forever, daemon=True).start()
            self.assertIn("it is not a Redis server: it answers", self.refusal(f"127.0.0.1:{pages.server_port}"))
            pages.shutdown()

    def test_this_very_node_is_refused(self):
        own = self.stage.hold_port()
        self.assertIn("it is this node itself", self.refusal(f"localhost:{own}", f"listen.redis=127.0.0.1:{own}"))
        refused = subprocess.run([BIN / "belfryd", "--check-config", "--set", f"listen.redis=0.0.0.0:{own}",
                                  "--set", "security.insecure=true", "--set", f"redis.upstream=127.0.0.1:{own}"],
                                 capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("is this node's own listen.redis", refused.stderr)

    def test_another_node_of_the_cluster_is_refused(self):
        first = self.start("a")
        self.assertIn("it is a, another node of this cluster", self.refusal(f"127.0.0.1:{first['redis']}"))

    # ---- logging in

    def test_user_and_password(self):
        self.direct().execute_command("ACL", "SETUSER", "belfry", "on", ">secret", "allkeys", "allchannels", "+@all")
        self.direct().config_set("requirepass", "other")
        self.assertIn("set redis.upstream_password_file", self.refusal(f"127.0.0.1:{self.port}"))
        word = self.stage.folder / "word"
        word.write_text("wrong\n")
        login = ("redis.upstream_user=belfry", f"redis.upstream_password_file={word}")
        self.assertIn("WRONGPASS", self.refusal(f"127.0.0.1:{self.port}", *login))
        word.write_text("secret\n")
        ports = self.start("a", *login)
        client = self.client(ports)
        self.assertEqual(client.execute_command("ACL", "WHOAMI"), b"belfry")
        # Another password, which a reload takes.
        client.execute_command("ACL", "SETUSER", "belfry", "resetpass", ">new")
        word.write_text("new\n")
        self.broker.send_signal(signal.SIGHUP)
        eventually("it is reloaded", lambda: "reloaded" in self.log("a"))
        self.assertEqual(self.client(ports).execute_command("ACL", "WHOAMI"), b"belfry")

    def test_tls_with_certificates_of_both_sides(self):
        cert, key, port = self.stage.folder / "cert.pem", self.stage.folder / "key.pem", self.stage.hold_port()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=redis", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", cert], check=True, capture_output=True)
        start_redis(self.stage, "--tls-port", str(port), "--tls-cert-file", str(cert), "--tls-key-file", str(key),
                    "--tls-ca-cert-file", str(cert))
        there = f"redis.upstream=127.0.0.1:{port}"
        trust = f"redis.upstream_ca={cert}"
        client = self.client(RedisCase.start(self, "a", there, trust, f"redis.upstream_cert={cert}",
                                             f"redis.upstream_key={key}"))
        client.set("k", b"x" * 100_000)
        self.assertEqual(client.get("k"), b"x" * 100_000)
        for name, sets in (("without TLS", [there]), ("without a certificate", [there, trust])):
            with self.subTest(name):
                with self.assertRaisesRegex(redis.ConnectionError, "redis.upstream"):
                    self.client(RedisCase.start(self, "b", *sets)).get("k")

    # ---- a cluster

    def test_one_node_relays_for_all_and_another_takes_over(self):
        a = self.start("a")
        first = self.broker
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        eventually("one relays", lambda: [self.relays(each) for each in (a, b)] == [1, 0])
        listener = self.subscriber(b, "town")
        for number in range(100):
            self.direct().publish("town", number)
        self.assertEqual([self.next(listener)["data"] for _ in range(100)], [b"%d" % each for each in range(100)])
        first.kill()
        eventually("the other relays", lambda: self.relays(b))
        self.direct().publish("town", "after")
        self.assertEqual(self.next(listener)["data"], b"after")

    def test_messages_of_one_client_keep_their_order(self):
        a = self.start("a")
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        eventually("one relays", lambda: self.relays(a))
        listeners = [self.subscriber(each, "town") for each in (a, b)]
        publisher = self.client(b)
        script = "return redis.call('publish', 'town', ARGV[1])"
        wanted = []
        for number in range(200):
            publisher.publish("town", f"{number} plain")
            with publisher.pipeline() as together:
                together.publish("town", f"{number} first").set("k", 1).publish("town", f"{number} second").execute()
            publisher.publish("town", f"{number} plain again")
            publisher.eval(script, 0, f"{number} script")
            wanted += [f"{number} {each}" for each in ("plain", "first", "second", "plain again", "script")]
        for listener in listeners:
            self.assertEqual([self.next(listener)["data"].decode() for _ in wanted], wanted)

    def test_a_node_without_an_upstream_leaves_the_relay_to_others(self):
        a = RedisCase.start(self, "a")
        b = self.start("b", f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        listener = self.subscriber(a, "town")
        eventually("the other relays", lambda: self.relays(b))
        self.direct().publish("town", "hi")
        self.assertEqual(self.next(listener)["data"], b"hi")

    def test_applications_move_one_server_at_a_time(self):
        both = "redis.relay=both"
        a = self.start("a", both)
        b = self.start("b", both, f"cluster.seeds=127.0.0.1:{a['peer']}")
        self.wait_until_linked(b)
        eventually("one relays both ways", lambda: self.client(b).pubsub_numpat() == 1)
        old, new = self.subscriber({"redis": self.port}, "town"), self.subscriber(b, "town")
        publishers = {"old": self.direct(), "a": self.client(a), "b": self.client(b)}
        for number in range(100):
            for name, publisher in publishers.items():
                publisher.publish("town", f"{name} {number}")
        for listener in (old, new):
            heard = [self.next(listener)["data"].decode().split() for _ in range(300)]
            for name in publishers:
                self.assertEqual([number for who, number in heard if who == name], [str(each) for each in range(100)])
        # Nothing came twice.
        self.direct().publish("town", "last")
        for listener in (old, new):
            self.assertEqual(self.next(listener)["data"], b"last")


if __name__ == "__main__":
    unittest.main(verbosity=2)
