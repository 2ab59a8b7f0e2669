#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Settings from BELFRYD_ variables, and `belfryd --dev`."""
import contextlib
import os
import re
import signal
import socket
import subprocess
import tomllib
import unittest
import urllib.error
import urllib.request
from unittest import mock

from command_case import CommandCase
from pages import blocks
from processes import BIN, PATIENCE, eventually

FREE = {f"BELFRYD_LISTEN__{name}": "127.0.0.1:0" for name in ("GRPC", "HTTP", "WEB", "REDIS")}


class DaemonCase(CommandCase):
    def belfryd(self, *words, **variables):
        return subprocess.run([BIN / "belfryd", *words], env={**os.environ, **variables}, cwd=self.stage.folder,
                              capture_output=True, text=True, timeout=PATIENCE, check=False)

    def settings(self, *words, **variables):
        done = self.belfryd("--print-config", *words, **variables)
        self.assertEqual(done.returncode, 0, done)
        return tomllib.loads(done.stdout)

    def start(self, *words, **variables):
        with mock.patch.dict(os.environ, {**FREE, **variables}):
            self.broker, self.ports = self.stage.start("belfryd", "belfryd", *words)
        self.environment["BELFRY_SERVER"] = f"127.0.0.1:{self.ports['grpc']}"

    def log(self):
        return (self.stage.folder / "belfryd.log").read_text()

    def config(self, text):
        path = self.stage.folder / "belfry.toml"
        path.write_text(text)
        return path


class Warnings(DaemonCase):
    def test_the_check_the_log_and_the_status_have_the_same(self):
        variables = {"BELFRYD_USERS_0_NAME": "chat", "BELFRYD_WEB__ORIGINS": "https://*"}
        self.start(**variables)
        warnings = self.json_of("status")["warnings"]
        self.assertEqual(len(warnings), 2, warnings)
        checked = self.belfryd("--check-config", **FREE, **variables).stderr
        self.assertEqual(checked.splitlines(), [f"belfryd: warning: {each}" for each in warnings])
        for text in self.log(), self.ok("status"):
            self.assertIn("BELFRYD_USERS__0__NAME", text)
            self.assertIn("matches no page", text)

    def test_data_under_a_name_with_quotes_is_still_found(self):
        quoted = {"BELFRYD_NODE__DATA_DIR": '"data"'}
        self.assertEqual(self.settings(**quoted)["node"]["data_dir"], "data")
        (self.stage.folder / '"data"').mkdir()
        self.assertEqual(self.settings(**quoted)["node"]["data_dir"], '"data"')
        self.assertIn("as it is written", self.belfryd("--check-config", **quoted).stderr)

    def test_a_reload_without_a_change_reports_none(self):
        peer = f"127.0.0.1:{self.stage.hold_port()}"
        self.start("--config", self.config('[[topics]]\nmatch = "a"\nreplay = "disk"\nkeys = 5\n'),
                   BELFRYD_LISTEN__PEER=peer, BELFRYD_CLUSTER__SEEDS=peer, BELFRYD_STORE__BALLAST="0")
        self.ok("wait")
        for count in 1, 2:
            self.broker.send_signal(signal.SIGHUP)
            eventually("it has reloaded", lambda count=count: self.log().count("reloaded") == count)
        self.assertNotIn("changed=topics", self.log())

    def test_the_threads_are_those_of_the_allowed_cpus(self):
        allowed = os.sched_getaffinity(0)
        self.addCleanup(os.sched_setaffinity, 0, allowed)
        os.sched_setaffinity(0, {min(allowed)})
        self.start()
        self.assertEqual(self.json_of("status")["reactors"], 1)


class Environment(DaemonCase):
    def test_values_as_users_type_them(self):
        two = ["a.example:7451", "[::1]:7451"]
        for key, value, expected in (
                ("node.id", "web-1", "web-1"), ("node.id", "007", "007"), ("log.level", " debug ", "debug"),
                ("node.data_dir", "my data=1", "my data=1"), ("listen.http", "", ""), ("io.threads", "3", 3),
                ("security.insecure", "true", True), ("limits.memory", "1.5 GiB", "1536MiB"),
                ("session.grace", "1m30s", "90s"), ("web.origins", "*", "*"),
                ("cluster.seeds", "a.example:7451,[::1]:7451", two), ("cluster.seeds", "[::1]:7451", two[1:]),
                ("cluster.seeds", "a.example:7451, [::1]:7451", two), ("cluster.seeds", "", []),
                ("cluster.seeds", '["a.example:7451", "[::1]:7451"]', two)):
            section, name = key.split(".")
            variable = f"BELFRYD_{section}__{name}".upper()
            self.assertEqual(self.settings(**{variable: value})[section][name], expected, (key, value))

    def test_every_setting_has_a_variable(self):
        def variables(table, prefix):
            for key, value in table.items():
                if isinstance(value, dict):
                    yield from variables(value, f"{prefix}{key.upper()}__")
                else:
                    text = ",".join(value) if isinstance(value, list) else str(value)
                    yield prefix + key.upper(), text.lower() if isinstance(value, bool) else text
        defaults = self.settings()
        given = dict(variables(defaults, "BELFRYD_"))
        self.assertIn("BELFRYD_SECURITY__TLS__CERT", given)
        self.assertEqual(self.settings(**given), defaults)
        self.assertEqual(self.belfryd("--check-config", **given).stderr, "")

    def test_a_variable_overrides_the_file_and_set_overrides_both(self):
        config = self.config('[node]\nid = "file"\n[log]\nlevel = "warn"\nformat = "json"\n')
        settings = self.settings("--config", config, "--set", "node.id=set", BELFRYD_NODE__ID="variable",
                                 BELFRYD_LOG__LEVEL="error")
        self.assertEqual((settings["node"]["id"], settings["log"]["level"], settings["log"]["format"]),
                         ("set", "error", "json"))

    def test_tables_follow_those_of_the_file_in_the_order_of_their_numbers(self):
        config = self.config('[[topics]]\nmatch = "file"\nreplay = "memory"\n')
        variables = {f"BELFRYD_TOPICS__{number}__{key}": value for number in (10, 2, 0)
                     for key, value in (("MATCH", f"n{number}.>"), ("REPLAY", "disk"), ("KEYS", str(number + 1)))}
        settings = self.settings("--config", config, **variables, BELFRYD_USERS__0__NAME="default",
                                 BELFRYD_USERS__0__PUBLISH="a.>,b.*")
        self.assertEqual([(each["match"], each.get("keys", 0)) for each in settings["topics"]],
                         [("file", 0), ("n0.>", 1), ("n2.>", 3), ("n10.>", 11)])
        self.assertEqual(settings["users"][0]["publish"], ["a.>", "b.*"])

    def test_an_error_names_the_variable(self):
        config = self.config('[[topics]]\nmatch = "file"\nreplay = "memory"\n')
        for variables, named in (
                ({"BELFRYD_LOG__LEVEL": "loud"}, 'BELFRYD_LOG__LEVEL.*"debug"'),
                ({"BELFRYD_LOG__LEVEL": ""}, "BELFRYD_LOG__LEVEL"),
                ({"BELFRYD_LISTEN__GRPC": "7450"}, "BELFRYD_LISTEN__GRPC.*127.0.0.1:7450"),
                ({"BELFRYD_SECURITY__INSECURE": "maybe"}, "BELFRYD_SECURITY__INSECURE.*true or false"),
                ({"BELFRYD_TOPICS__3__REPLAY": "disk"}, "BELFRYD_TOPICS__3.*match"),
                ({"BELFRYD_TOPICS__3__REPLAY": "disk", "BELFRYD_TOPICS__3__MACH": "a"}, "BELFRYD_TOPICS__3__MACH"),
                ({"BELFRYD_TOPICS__0__MATCH": "file"}, "BELFRYD_TOPICS__0.*line 1"),
                ({"BELFRYD_TOPICS__0__MATCH": "a", "BELFRYD_TOPICS__1__MATCH": "a"}, "TOPICS__1.*TOPICS__0")):
            done = self.belfryd("--config", config, "--check-config", **variables)
            self.assertEqual(done.returncode, 1, done)
            self.assertRegex(done.stderr, named)

    def test_variables_that_name_no_setting_are_reported(self):
        unknown = {"BELFRYD_NODE__IDD": "BELFRYD_NODE__ID", "BELFRYD_TOPICS__MATCH": "BELFRYD_TOPICS__0__MATCH",
                   "BELFRYD_TOPICS__4__MACH": "BELFRYD_TOPICS__4__MATCH", "BELFRYD_LOG_LEVEL": "BELFRYD_LOG__LEVEL"}
        of_kubernetes = ("BELFRYD_PORT", "BELFRYD_SERVICE_HOST", "BELFRYD_PORT_7450_TCP_ADDR", "BELFRYD_NODES_PORT")
        variables = dict.fromkeys([*unknown, *of_kubernetes], "tcp://x__y")
        checked = self.belfryd("--check-config", **variables)
        self.assertEqual(checked.returncode, 0, checked)
        self.start(**variables)
        for said in (checked.stderr, self.log()):
            for name, nearest in unknown.items():
                self.assertRegex(said, rf"{name} .*{nearest}\b")
            for name in of_kubernetes:
                self.assertNotIn(name, said)

    def test_a_reload_keeps_the_variables(self):
        config = self.config('[log]\nlevel = "info"\n')
        runtime = {"RUNTIME_DIRECTORY": str(self.stage.folder)}
        self.start("--config", config, **runtime, BELFRYD_NODE__ID="web-1", BELFRYD_TOPICS__0__MATCH="chat.>",
                   BELFRYD_TOPICS__0__REPLAY="memory")
        self.ok("pub", "chat.a", "hello", "--ack", "stored")
        self.config('[node]\nid = "other"\n[[topics]]\nmatch = "news"\nreplay = "memory"\n')
        eventually("a reload succeeds", lambda: self.belfryd("--reload", **runtime).returncode == 0)
        self.ok("pub", "news", "hello", "--ack", "stored")
        self.assertIn("hello", self.ok("fetch", "chat.a"))
        self.assertIn("web-1", self.ok("status"))

    def test_a_mistyped_table_deletes_nothing_and_drops_no_publish(self):
        table = '[[topics]]\nmatch = "{}"\nreplay = "disk"\n'
        runtime = {"RUNTIME_DIRECTORY": str(self.stage.folder)}
        self.start("--config", self.config(table.format("log.>")), **runtime)
        self.ok("pub", "log.a", "hello", "--ack", "stored")
        eventually("a reload deletes nothing", lambda: self.belfryd("--reload", **runtime).stdout == "reloaded\n")
        mistyped = self.config(table.format("logs.>"))
        refused = self.belfryd("--reload", **runtime)
        self.assertEqual(refused.returncode, 1, refused)
        self.assertRegex(refused.stderr, r"deletes 1 message of topic log\.a; .* belfry topic delete")
        self.ok("pub", "log.a", "again", "--ack", "stored")

        self.stage.end(self.broker)
        self.start("--config", mistyped, **runtime)
        self.assertIn("has a log", self.fails(1, "pub", "log.a", "dropped"))
        self.stage.end(self.broker)
        self.start("--config", self.config(table.format("log.>")), **runtime)
        self.assertEqual(self.ok("fetch", "log.a", "--raw"), "hello\nagain\n")

    def test_the_examples_of_the_manual(self):
        for page in ("configuration", "containers"):
            text = "".join(block for kind in ("sh", "yaml") for block in blocks(f"docs/operate/{page}.md", kind))
            variables = dict(re.findall(r"""(BELFRYD_\w+)(?:=|: )['"]?([^\s'"]+)""", text))
            self.assertGreater(len(variables), 2, page)
            done = self.belfryd("--check-config", **variables)
            self.assertEqual(done.returncode, 0, done)
            self.assertNotIn("names no setting", done.stderr)


class DevMode(DaemonCase):
    def setUp(self):
        super().setUp()
        self.temporary = self.stage.folder / "tmp"
        self.temporary.mkdir()
        self.enterContext(mock.patch.dict(os.environ, TMPDIR=str(self.temporary)))

    def assert_nothing_is_left(self):
        self.assertEqual(list(self.temporary.iterdir()), [])
        self.assertFalse((self.stage.folder / "belfry-data").exists())

    def printed(self):
        eventually("it prints its addresses", lambda: "\n  data " in self.log())
        return dict(re.findall(r"(?m)^  (\S.*?)  +(\S+)$", self.log()))

    def status_for(self, origin):
        asked = urllib.request.Request(f"http://127.0.0.1:{self.ports['web']}/publish?topic=a", b"hello",
                                       {"Origin": origin})
        try:
            with urllib.request.urlopen(asked, timeout=PATIENCE) as answer:
                self.assertEqual(answer.headers["Access-Control-Allow-Origin"], origin)
                return answer.status
        except urllib.error.HTTPError as error:
            with error:
                return error.code

    def test_its_listeners_are_on_loopback_and_avoid_ports_that_are_taken(self):
        usual = {"http": 7452, "web": 7454, "redis": 6379}
        listen = self.settings("--dev")["listen"]
        self.assertEqual((listen["grpc"], listen["peer"]), ("127.0.0.1:7450", ""))
        for name, port in usual.items():
            self.assertIn(listen[name], (f"127.0.0.1:{port}", "127.0.0.1:0"))
            # If another program has the port, that serves as well.
            with contextlib.suppress(OSError):
                self.enterContext(socket.create_server(("127.0.0.1", port)))
        broker, self.ports = self.stage.start("belfryd", "belfryd", "--dev", "--set", "listen.grpc=127.0.0.1:0")
        self.assertEqual(self.printed()["Redis"], f"redis://127.0.0.1:{self.ports['redis']}")
        self.assertEqual(self.status_for("http://localhost:3000"), 200)
        self.assertEqual(self.stage.end(broker), 0)
        self.assert_nothing_is_left()

    def test_it_serves_at_the_addresses_that_it_prints_and_leaves_nothing_behind(self):
        for stop in (signal.SIGINT, signal.SIGTERM):
            (self.stage.folder / "belfryd.log").unlink(missing_ok=True)
            self.start("--dev")
            printed = self.printed()
            self.environment["BELFRY_SERVER"] = printed["clients"]
            self.ok("topic", "set", "chat", "--replay", "disk")
            self.assertIn("has no history", self.fails(1, "fetch", "chat"))
            self.ok("pub", "chat", "hello", "--ack", "stored")
            for url, expected in ((printed["HTTP API"] + "/fetch?topic=chat", "hello"),
                                  (printed["status page"], "Belfry")):
                with urllib.request.urlopen(url, timeout=PATIENCE) as answer:
                    self.assertIn(expected, answer.read().decode())
            self.assertEqual(printed["Redis"], f"redis://127.0.0.1:{self.ports['redis']}")
            self.assertEqual([str(each) for each in self.temporary.iterdir()], [printed["data"]])
            self.assertTrue(re.search(r"runtime_dir=(\S+)", self.log())[1].startswith(printed["data"]), self.log())
            self.broker.send_signal(stop)
            self.assertEqual(self.broker.wait(PATIENCE), 0)
            self.assert_nothing_is_left()

    def test_a_data_directory_that_the_user_names_stays(self):
        for words in (("topic", "set", "chat", "--replay", "disk"), ("pub", "chat", "hello", "--ack", "stored"),
                      ("fetch", "chat")):
            self.start("--dev", "--set", "node.data_dir=kept")
            said = self.ok(*words)
            self.assertEqual(self.stage.end(self.broker), 0)
            self.assert_nothing_is_left()
        self.assertIn("hello", said)

    def test_a_reload_keeps_its_defaults(self):
        self.start("--dev")
        self.printed()
        self.broker.send_signal(signal.SIGHUP)
        eventually("it reloads", lambda: "reloaded" in self.log())
        self.assertEqual(self.status_for("http://localhost:5173"), 200)

    def test_only_pages_from_localhost_are_allowed(self):
        self.start("--dev")
        for origin in ("http://localhost:5173", "http://localhost", "http://127.0.0.1:3000", "http://[::1]:8080"):
            self.assertEqual(self.status_for(origin), 200, origin)
        for origin in ("http://shop.example", "http://localhost.example:3000", "http://localhost:80.example", "null"):
            self.assertEqual(self.status_for(origin), 403, origin)

    def test_any_port_of_another_site(self):
        self.start("--set", "web.origins=https://shop.example:*")
        self.assertEqual([self.status_for(origin) for origin in (
            "https://shop.example:8443", "https://shop.example", "http://shop.example:8443", "http://localhost:3000")],
            [200, 200, 403, 403])

    def test_a_port_that_the_user_names_is_taken(self):
        with socket.create_server(("127.0.0.1", 0)) as other:
            taken = f"127.0.0.1:{other.getsockname()[1]}"
            for name in ("grpc", "web", "redis"):
                done = self.belfryd("--dev", "--set", f"listen.{name}={taken}", **FREE)
                self.assertEqual((done.returncode, done.stdout), (1, ""), done)
                self.assertIn(taken, done.stderr.splitlines()[-1])
                self.assertIn(f"listen.{name}", done.stderr.splitlines()[-1])
                self.assert_nothing_is_left()

    def test_failed_starts(self):
        self.assertEqual(self.belfryd("--dev", "--set", "log.level=loud").returncode, 1)
        self.assert_nothing_is_left()
        done = self.belfryd("--dev", **FREE, TMPDIR=str(self.temporary / "none"))
        self.assertEqual(done.returncode, 1, done)
        self.assertIn("TMPDIR", done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
