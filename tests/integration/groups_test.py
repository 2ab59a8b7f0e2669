#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Groups as docs/use/consumer-groups.md shows them: by the command and by HTTP, their rights, and what they store."""
import base64
import hashlib
import json
import os
import shutil
import signal
import subprocess
import unittest
import urllib.error
import urllib.request
from unittest import mock

from cluster_test import ClusterCase
from command_case import CommandCase
from logins import bearer, login_of, table, users
from processes import PATIENCE, ROOT, eventually

CONFIG = ROOT / "conf/examples/replay.toml"
PULL = "/pull?group=billing&topic=orders.%3E"


class GroupCase(CommandCase):
    def start(self, config=CONFIG):
        sets = ("listen.web=127.0.0.1:0", "listen.grpc=127.0.0.1:0", "listen.http=127.0.0.1:0", "listen.peer=")
        words = [word for each in sets for word in ("--set", each)]
        self.broker, self.ports = self.stage.start("belfryd", "belfryd", "--config", config, *words)
        self.environment["BELFRY_SERVER"] = f"127.0.0.1:{self.ports['grpc']}"

    def post(self, target, body="", token=None):
        headers = {"authorization": f"Bearer {token}"} if token else {}
        request = urllib.request.Request(f"http://127.0.0.1:{self.ports['web']}{target}", body.encode(), headers)
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def pull(self, group="billing", more="limit=100"):
        return self.post(f"/pull?group={group}&topic=orders.%3E&{more}")["messages"]

    def ack(self, messages, more=""):
        return self.post("/ack?group=billing", "receipt=" + ",".join(each["receipt"] for each in messages) + more)

    def publish(self, *payloads, topic="orders.eu"):
        self.ok("pub", topic, "--lines", "--ack", "stored", stdin="".join(f"{each}\n" for each in payloads).encode())

    def take(self, count, *words, group="billing"):
        text = self.ok("sub", "orders.>", "--group", group, "--count", str(count), "--json", *words)
        return [each["payload"] for each in self.json_lines(text) if each["type"] == "message"]

    def show(self, group="billing"):
        return self.json_of("group", "show", group)


class Groups(GroupCase):
    def setUp(self):
        super().setUp()
        self.start()

    def start_worker(self):
        worker = self.stage.run("belfry", "sub", "orders.>", "--group", "billing", env=self.environment,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        while "in group billing" not in (line := worker.stderr.readline()):
            self.assertTrue(line)
        return worker

    def test_two_workers_share_the_messages(self):
        workers = [self.start_worker() for _ in range(2)]
        self.publish(*range(1000))
        eventually("all are done", lambda: self.show()["done"] == 1000)
        self.assertRegex(self.ok("group", "show", "billing"), r"lag +0 messages\nacked +1000;(.|\n)*workers +2\n")
        self.assertIn("stop them first", self.fails(1, "group", "delete", "billing", "--yes"))
        lines = []
        for worker in workers:
            worker.send_signal(signal.SIGINT)
            lines.append(worker.communicate(timeout=PATIENCE)[0].splitlines())
        self.assertEqual(sorted(int(line.split()[1]) for each in lines for line in each), list(range(1000)))
        self.assertTrue(all(lines))
        self.assertEqual(self.ok("group", "delete", "billing", "--yes"), "deleted: group billing\n")
        self.assertIn("there is no consumer group billing", self.fails(1, "group", "show", "billing"))

    def test_the_position_outlives_workers_and_the_broker_and_can_be_set_back(self):
        self.publish("a", "b", "c")
        self.assertEqual(self.take(1), ["a"])
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start()
        eventually("it is listed", lambda: '"lag":2,' in self.ok("groups", "--json"))
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports['http']}/metrics") as page:
            self.assertIn('belfry_group_lag_messages{group="billing"} 2', page.read().decode())
        self.assertEqual(self.take(2), ["b", "c"])
        self.assertIn("--yes", self.fails(2, "group", "replay", "billing", "--from", "age:1h"))
        self.assertEqual(self.json_of("group", "replay", "billing", "--from", "age:1h", "--yes")["lag"], 3)
        self.assertEqual(self.take(1), ["a"])
        self.assertEqual(self.json_of("group", "replay", "billing", "--from", "now", "--yes")["lag"], 0)
        self.publish("d")
        self.assertEqual(self.take(1), ["d"])
        self.assertEqual(self.json_of("status")["sessions"], 0)

    def test_an_offline_store_is_not_said_to_have_no_groups(self):
        self.ok("group", "set", "billing", "--filter", "orders.>")
        self.assertEqual(self.stage.end(self.broker), 0)
        with mock.patch.dict(os.environ, BELFRYD_NODE__RUNTIME_DIR=str(self.broken_runtime_dir())):
            self.start()
        self.assertIn(b"the store is offline", self.belfry("groups").stderr)

    def test_a_backup_has_the_groups(self):
        self.publish("a", "b")
        self.ok("group", "set", "billing", "--filter", "orders.>", "--max-attempts", "7")
        self.ok("backup", self.stage.folder / "backup")
        self.assertEqual(self.stage.end(self.broker), 0)
        shutil.rmtree(self.stage.folder / "belfry-data")
        self.ok("restore", self.stage.folder / "backup", self.stage.folder / "belfry-data")
        self.start()
        self.assertEqual((self.show()["tries"], self.take(2)), (7, ["a", "b"]))

    def test_a_gap_waits_for_a_worker_also_through_a_restart(self):
        self.ok("group", "set", "billing", "--filter", "orders.>")
        self.publish("a", "lost")
        self.assertEqual(self.take(1), ["a"])
        self.ok("topic", "delete", "orders.eu", "--yes")
        self.publish("b")
        eventually("the group has noticed", lambda: self.show()["gaps"] == 1)
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start()
        self.assertEqual(self.post(PULL)["gaps"][0]["cause"], "topic-reset")
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start()
        again = self.post(PULL + "&wait=20s")
        self.assertEqual(again["gaps"][0]["cause"], "topic-reset", "the response may not have arrived")
        self.assertEqual(self.post(f"/ack?group=billing&receipt={again['gaps_receipt']}"), {"acknowledged": 1})
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start()
        self.assertNotIn("gaps", self.post(PULL))

    def lose_a_message(self):
        """Afterwards, the group has a gap and the message "b"."""
        self.ok("group", "set", "billing", "--filter", "orders.>", "--deadline", "5s")
        self.publish("a", "lost")
        self.assertEqual(self.take(1), ["a"])
        self.ok("topic", "delete", "orders.eu", "--yes")
        self.publish("b")
        eventually("the group has noticed", lambda: (self.show()["gaps"], self.show()["lag"]) == (1, 1))

    def test_a_pulled_gap_is_repeated_after_its_deadline(self):
        self.lose_a_message()
        lost = self.post(PULL)
        eventually("it is repeated", lambda: self.post(PULL + "&wait=5s").get("gaps") == lost["gaps"])

    def test_a_pulled_gap_is_acknowledged_with_a_message_of_its_response(self):
        self.lose_a_message()
        pulled = self.post(PULL)
        self.assertEqual(self.ack(pulled["messages"]), {"acknowledged": 1})
        self.assertEqual(self.post(f"/ack?group=billing&receipt={pulled['gaps_receipt']}"), {"acknowledged": 0})

    def test_a_pulled_gap_can_be_extended_and_failed(self):
        self.lose_a_message()
        pulled = self.post(PULL)
        result = f"/ack?group=billing&receipt={pulled['gaps_receipt']}"
        self.assertEqual(self.post(result + "&extend=1h"), {"acknowledged": 1})
        eventually("the message's deadline has passed", lambda: self.post(PULL + "&wait=5s")["messages"])
        self.assertNotIn("gaps", self.post(PULL))
        self.assertEqual(self.post(result + "&error=busy"), {"acknowledged": 1})
        self.assertEqual(self.post(PULL)["gaps"], pulled["gaps"])
        self.assertEqual(self.post(result + "&error=late"), {"acknowledged": 0})
        self.assertEqual(self.post(result), {"acknowledged": 1})

    def test_a_group_expires(self):
        self.publish("a")
        self.take(1, "--expire-after", "1s")
        eventually("it is gone", lambda: b"no consumer group" in self.belfry("group", "show", "billing").stderr)
        self.assertIsNone(self.json_of("topic", "show", "belfry.group.billing")["epoch"])

    def test_a_group_of_all_topics_skips_its_own_state(self):
        self.publish("a")
        self.ok("sub", ">", "--group", "all", "--count", "1")
        self.publish("b")
        self.assertEqual(self.ok("sub", ">", "--group", "all", "--count", "1"), "orders.eu b\n")

    def test_pull_and_acknowledge(self):
        self.assertEqual(self.pull(), [])
        self.ok("group", "set", "billing", "--backoff", "0", "--max-attempts", "2")
        self.publish("a", "b", "c")
        first = self.pull(more="limit=2&wait=60s")
        self.assertEqual([(each["payload"], each["tries"]) for each in first], [("a", 1), ("b", 1)][:len(first)])
        messages = first + self.pull()
        self.assertEqual((self.show()["open"], self.pull()), (3, []))
        self.assertEqual(self.ack(messages[1:]), {"acknowledged": 2})
        self.assertEqual(self.ack(messages[1:]), {"acknowledged": 0})
        self.ack(messages[:1], "&error=not+now")
        again = self.pull(more="wait=60s")
        self.assertEqual([(each["payload"], each["tries"]) for each in again], [("a", 2)])
        self.ack(again, "&error=never")
        eventually("it is a dead letter", lambda: self.show()["dead"] == 1)
        self.assertIn("belfry-dead-reason=never", self.ok("fetch", "belfry.dead.billing"))

    def test_a_pull_that_is_not_acknowledged_comes_again(self):
        self.ok("group", "set", "billing", "--filter", "orders.>", "--deadline", "100ms")
        self.publish("a")
        self.assertEqual([self.pull(more="wait=60s")[0]["tries"] for _ in range(2)], [1, 2])

    def test_mistakes_name_their_cause(self):
        self.assertIn("add --filter", self.fails(1, "group", "set", "billing", "--max-attempts", "3"))
        self.ok("group", "set", "billing", "--filter", "orders.>")
        self.assertIn(b"consumes orders.>, not orders.eu", self.belfry("sub", "orders.eu", "--group", "billing").stderr)
        self.assertIn("100ms to 1d", self.fails(1, "group", "set", "billing", "--deadline", "5ms"))
        self.assertIn("a single filter", self.fails(2, "sub", "a", "b", "--group", "billing"))
        self.assertIn("invalid start position", self.fails(2, "sub", "a", "--group", "g", "--from", "last:5"))
        for target, body, status, text in (
                ("/pull?topic=a", "", 400, "group=NAME"), ("/pull?group=g", "", 400, "topic=FILTER"),
                ("/pull?group=g&topic=a&wait=2h", "", 400, "60s"), ("/ack?group=billing", "", 400, "receipt="),
                ("/ack?group=billing", '{"receipt": 1}', 400, "JSON"), ("/ack?group=g&receipt=1", "", 404, "NO_GROUP")):
            found = self.post(target, body)
            self.assertEqual(found[0], status, found)
            self.assertIn(text, found[1])


class Rights(GroupCase):
    def test_a_worker_needs_the_rights_to_the_topics_and_to_the_group(self):
        rights = {"worker": 'subscribe = ["orders.>"]\nread = ["orders.>"]\npublish = ["belfry.group.billing"]',
                  "reader": 'subscribe = ["orders.>"]\nread = ["orders.>"]',
                  "live": 'subscribe = ["orders.>"]\npublish = ["belfry.group.billing"]'}
        tokens = {name: base64.b32encode(hashlib.sha256(name.encode()).digest()).decode().strip("=") for name in rights}
        config = self.stage.folder / "users.toml"
        config.write_text(CONFIG.read_text() + '[security]\npassword_file = "tokens"\n' + "".join(
            f'[[users]]\nname = "{name}"\n{rules}\n' for name, rules in rights.items()))
        (self.stage.folder / "tokens").write_text("".join(
            f"{name}:{hashlib.sha256(token.encode()).hexdigest()}\n" for name, token in tokens.items()))
        self.start(config)
        pull = "/pull?group=billing&topic=orders.%3E"
        self.assertEqual(self.post(pull, token=tokens["worker"]), {"messages": []})
        for name, target, missing in (("reader", pull, "publish belfry.group.billing"), ("live", pull, "read orders.>"),
                                      ("reader", "/ack?group=billing&receipt=1", "publish belfry.group.billing"),
                                      ("worker", "/pull?group=billing&topic=%3E", "subscribe >"),
                                      ("worker", "/publish?topic=belfry.group.billing&key=group",
                                       "publish belfry.group.billing")):
            self.assertEqual(self.post(target, token=tokens[name]),
                             (403, f"PERMISSION_DENIED: {name} may not {missing}\n"))


class Teams:
    """The shop's group consumes orders.>. The user ops looks after all groups, and may not see an order.
    self.nodes has the ports of each node."""

    def configuration(self):
        everything = dict.fromkeys(("publish", "subscribe", "read", "operate", "administer"), [">"])
        groups = {"publish": ["belfry.group.>", "ops.>"], "operate": ["belfry.group.>"],
                  "administer": ["belfry.group.>"]}
        config = self.stage.folder / "teams.toml"
        config.write_text(
            table("topics", match="orders.>", replay="disk") + table("topics", match="ops.>", replay="disk") + users(
                self.stage.folder, default=everything, ops={**groups, "subscribe": ["ops.>"], "read": ["ops.>"]},
                live={**groups, "subscribe": ["orders.>"]}, chat={"operate": ["rooms.>"]},
                partly={**groups, "subscribe": ["orders.eu"], "read": [">"]},
                shop={**groups, "subscribe": ["orders.>"], "read": ["orders.>"]}))
        return config

    def run_as(self, user, ports, *words):
        token = self.stage.folder / "token"
        token.write_text(login_of(user).token)
        return self.belfry(*words, "--token-file", token, "--server", f"127.0.0.1:{ports['grpc']}")

    def assert_allowed(self, user, ports, *words):
        done = self.run_as(user, ports, *words)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout.decode()

    def ask(self, user, port, target, body=None):
        request = urllib.request.Request(f"http://127.0.0.1:{port}{target}", body, bearer(login_of(user)))
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def create_group(self):
        eventually("the group is created", lambda: self.run_as(
            "shop", self.nodes[0], "group", "set", "billing", "--filter", "orders.>", "--deadline", "1h"
        ).returncode == 0)

    def test_permissions(self):
        """One test, because a cluster takes ten seconds to form."""
        for check in (self.the_messages_of_a_group_need_the_permissions_for_its_filter,
                      self.looking_after_a_group_does_not, self.metrics_show_a_group_only_to_those_who_may_inspect_it):
            with self.subTest(check.__name__):
                check()

    def the_messages_of_a_group_need_the_permissions_for_its_filter(self):
        self.create_group()
        missing = {"ops": "subscribe", "partly": "subscribe", "live": "read"}

        def only_the_shop_acknowledges(ports):
            """False if the group has moved meanwhile: that ends the receipt, and the order is delivered again."""
            pulled = self.ask("shop", ports["web"], "/pull?group=billing&topic=orders.%3E&wait=50s", b"")[1]
            ack = "/ack?group=billing&receipt=" + json.loads(pulled)["messages"][0]["receipt"]
            for user, right in missing.items():
                denial = f"{user} may not {right} orders.>"
                for more in ("", "&error=failed"):
                    self.assertEqual(self.ask(user, ports["web"], ack + more, b""),
                                     (403, f"PERMISSION_DENIED: {denial}\n"))
                done = self.run_as(user, ports, "group", "set", "billing", "--dead-letter", "ops.dead")
                self.assertIn(denial, done.stderr.decode())
            # Nor does it help to name a filter of one's own.
            self.assertEqual(self.run_as("ops", ports, "group", "set", "billing", "--filter", "ops.>", "--dead-letter",
                                         "ops.dead").returncode, 1)
            self.assertNotIn("ops.dead", self.assert_allowed("ops", ports, "group", "show", "billing"))
            return self.ask("shop", ports["web"], ack, b"") == (200, '{"acknowledged":1}\n')
        for ports in self.nodes:
            self.ok("pub", "orders.eu", "order", "--ack", "stored", "--server", f"127.0.0.1:{ports['grpc']}")
            eventually("the denials leave a receipt valid", lambda ports=ports: only_the_shop_acknowledges(ports))
            self.assertEqual(self.ask("ops", ports["web"], "/ack?group=none&receipt=1", b"")[0], 404)
        for number, ports in enumerate(self.nodes):
            self.assert_allowed("shop", ports, "group", "set", "billing", "--dead-letter", f"ops.{number}")
            self.assertIn(f"ops.{number}", self.assert_allowed("ops", ports, "group", "show", "billing"))

    def looking_after_a_group_does_not(self):
        for ports in self.nodes:
            self.create_group()
            for words in (("show",), ("set", "--deadline", "1m"), ("replay", "--from", "earliest", "--yes"),
                          ("delete", "--yes")):
                self.assert_allowed("ops", ports, "group", words[0], "billing", *words[1:])

    def metrics_show_a_group_only_to_those_who_may_inspect_it(self):
        self.create_group()
        eventually("ops sees it", lambda: any(
            'group="billing"' in self.ask("ops", ports["http"], "/metrics")[1] for ports in self.nodes))
        for ports in self.nodes:
            status, page = self.ask("chat", ports["http"], "/metrics")
            self.assertEqual(status, 200)
            self.assertIn("\nbelfry_daemon_ready 1\n", page)
            self.assertEqual([line for line in page.splitlines() if "billing" in line], [])


class TeamsOnOneNode(Teams, GroupCase):
    def setUp(self):
        super().setUp()
        self.start(self.configuration())
        self.nodes = [self.ports]


class TeamsInACluster(Teams, ClusterCase):
    """One node has the group, and each is asked."""

    def setUp(self):
        super().setUp()
        config, nodes = self.configuration(), []
        for name in "abc":
            nodes.append(self.start(name, *(node.peer for node in nodes), config=config, sets=(
                "listen.web=127.0.0.1:0", "cluster.nodes=a,b,c", f"node.data_dir={self.stage.folder}/{name}",
                "security.insecure=true")))
        for node in nodes:
            self.await_ready(node.server)
        self.nodes = [node.ports for node in nodes]


class StoredFormat(GroupCase):
    def test_a_group_of_format_1_goes_on(self):
        shutil.copytree(ROOT / "tests/integration/stores/groups-1", self.stage.folder, dirs_exist_ok=True)
        self.start(self.stage.folder / "belfry.toml")
        self.assertEqual((self.show()["tries"], self.show()["order_by_key"]), (9, True))
        self.assertEqual(sorted((each["payload"], each["tries"]) for each in self.pull()), [("failed", 2), ("open", 1)])

    def test_stored_attempts_are_redelivered_when_their_worker_stays_away(self):
        shutil.copytree(ROOT / "tests/integration/stores/groups-2", self.stage.folder, dirs_exist_ok=True)
        self.start(self.stage.folder / "belfry.toml")
        for_one = "/pull?group=billing&topic=shop.orders&limit=1&wait=30s"
        messages = [self.post(for_one)["messages"][0] for _ in range(2)]
        expected = json.loads((self.stage.folder / "expected.json").read_text())
        self.assertEqual(sorted((each["uid"], each["tries"]) for each in messages),
                         [(uid, 1) for uid in expected["uids"]])


if __name__ == "__main__":
    unittest.main(verbosity=2)
