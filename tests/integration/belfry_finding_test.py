#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The command finds things: sorted topics, totals, the disk, forms of messages, contexts and completion."""
import json
import os
import stat
import subprocess
import unittest

from command_case import CommandCase
from logins import login_of, users
from processes import BIN, PATIENCE


class FindingCase(CommandCase):
    def start(self):
        self.start_broker("listen.peer=", "store.ballast=1MiB", config=self.stage.keep_topics(">", keys=10))

    def listed(self, *words, field="topic"):
        return [each[field] for each in self.json_lines(self.ok(*words, "--json"))]


class Lists(FindingCase):
    def setUp(self):
        super().setUp()
        self.start()
        for topic, size in (("chat:1", 10), ("chat:2", 3000), ("log.a.x", 200)):
            self.ok("pub", topic, "x" * size, "--count", "2", "--ack", "stored")

    def test_topics_are_sorted_paged_and_added_up(self):
        self.start_sub("log.>")
        self.ok("wait", "--subscribers", "log.a.x=1")
        self.assertEqual(self.listed("topics", "--sort", "size"), ["chat:2", "log.a.x", "chat:1"])
        self.assertEqual(self.listed("topics", "--sort", "subscribers", "--limit", "1"), ["log.a.x"])
        self.assertEqual(self.listed("topics", "--after", "chat:1", "--limit", "1"), ["chat:2"])
        totals = self.json_lines(self.ok("topics", "--by-prefix", "--json"))
        self.assertEqual([(each["prefix"], each["topics"], each["stored_messages"]) for each in totals],
                         [("chat:", 2, 4), ("log.", 1, 2)])
        self.assertEqual(self.listed("topics", "log.>", "--by-prefix", "--depth", "2", field="prefix"), ["log.a."])
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start()
        self.assertNotIn("stored        0", self.ok("status"))
        self.ok("pub", "chat:2", "x")
        self.assertEqual(self.listed("topics", "--sort", "idle"), ["log.a.x", "chat:1", "chat:2"])
        self.assertCountEqual(self.listed("topics", "--sort", "rate"), ["log.a.x", "chat:1", "chat:2"])

    def test_disk_use_is_that_of_the_directory(self):
        disk = self.json_of("disk")
        self.assertEqual((disk["topics"], disk["messages"], disk["nodes"][0]["ballast_bytes"]), (3, 6, 1 << 20))
        files = [path for path in (self.stage.folder / "data").rglob("*") if path.is_file()]
        self.assertAlmostEqual(disk["used_bytes"], sum(path.stat().st_blocks * 512 for path in files), delta=1 << 16)

    def test_a_deletion_says_what_it_removed(self):
        self.assertIn(b"1 topic with 2 messages", self.belfry("topic", "delete", "chat:2", "--yes").stderr)
        self.assertIn(b"this deletes 1 message",
                      self.belfry("topic", "set", "chat:1", "--retain-messages", "1").stderr)

    def test_messages_have_times_offsets_or_only_their_payloads(self):
        self.ok("pub", "raw", "-", "--ack", "stored", stdin=b"a\\\x1b\xff")
        for words in (("fetch", "raw"), ("sub", "raw", "--from", "earliest", "--count", "1")):
            self.assertEqual(self.belfry(*words, "--raw").stdout, b"a\\\x1b\xff\n")
            self.assertRegex(self.ok(*words, "--time", "--offsets"), r"^\d{4}-\S+Z 0 raw ")

    def test_no_json_has_a_field_twice(self):
        def once(pairs):
            self.assertEqual(len(pairs), len(dict(pairs)), pairs)
        self.ok("put", "state", "a", "1")
        self.ok("group", "set", "billing", "--filter", "log.>")
        self.stage.run("belfry", "join", "state", "ann", env=self.environment, stdout=subprocess.DEVNULL)
        self.start_sub("state")
        self.ok("sub", "state", "--from", "earliest", "--count", "2")
        for words in ("get state", "get state a", "members state", "fetch state", "topic show state", "topics", "rules",
                      "sessions", "subscriptions", "status", "disk", "group show billing", "top --count 1",
                      "publishers", "group pending billing", "cluster"):
            for line in self.ok(*words.split(), "--json").splitlines():
                json.loads(line, object_pairs_hook=once)


class Contexts(CommandCase):
    def setUp(self):
        super().setUp()
        self.environment["XDG_CONFIG_HOME"] = str(self.stage.folder)
        config = self.stage.folder / "belfry.toml"
        config.write_text(users(self.stage.folder, ann={"operate": [">"]}, ben={"operate": [">"]}))
        self.start_broker("listen.peer=", config=config)
        self.server = self.environment.pop("BELFRY_SERVER")
        for user in ("ann", "ben"):
            (self.stage.folder / user).write_text(login_of(user).token)
            self.ok("context", "add", user, "--server", self.server,
                    "--token-file", os.path.relpath(self.stage.folder / user))

    def user(self, *words):
        return self.json_of("whoami", *words)["user"]

    def test_a_context_is_chosen_by_option_variable_or_use(self):
        self.assertEqual(self.user("--context", "ben"), "ben")
        self.ok("context", "use", "ann")
        self.assertEqual(self.user(), "ann")
        self.assertEqual(self.user("--token-file", str(self.stage.folder / "ben")), "ben")
        listed = self.json_lines(self.ok("contexts", "--json"))
        self.assertEqual([(each["context"], each["current"]) for each in listed], [("ann", True), ("ben", False)])
        self.environment["BELFRY_CONTEXT"] = "ben"
        self.assertEqual((self.user(), self.user("--context", "ann")), ("ben", "ann"))
        saved = self.stage.folder / "belfry/contexts/ann"
        self.assertEqual(stat.S_IMODE(saved.stat().st_mode), 0o600)
        self.assertNotIn(login_of("ann").token, saved.read_text())

    def test_its_credentials_go_to_no_other_server(self):
        self.ok("context", "use", "ann")
        self.assertEqual(self.belfry("whoami", "--server", self.server).returncode, 1)

    def test_host_and_port_replace_its_server(self):
        self.ok("context", "add", "away", "--server", "127.0.0.1:1", "--token-file", str(self.stage.folder / "ann"))
        host, port = self.server.split(":")
        self.assertIn("ann", self.ok("--context", "away", "-h", host, "-p", port, "whoami"))
        self.ok("context", "use", "ann")
        self.assertEqual(self.belfry("-p", "1", "whoami", "--timeout", "1s").returncode, 1)

    def test_a_login_in_the_url_replaces_its_login(self):
        url = f"belfry://ben:wrong@{self.server}"
        self.assertIn("wrong password", self.fails(1, "whoami", "--context", "ann", "--server", url))

    def test_a_variable_that_overrides_the_current_one_is_named(self):
        self.environment["BELFRY_CONTEXT"] = "ben"
        self.assertIn(b"BELFRY_CONTEXT is set", self.belfry("context", "use", "ann").stderr)
        self.assertEqual(self.belfry("context", "use", "ben").stderr, b"")

    def test_its_tls_holds_for_another_server(self):
        self.ok("context", "add", "safe", "--server", "belfrys://127.0.0.1:1",
                "--token-file", str(self.stage.folder / "ann"))
        done = self.belfry("whoami", "--context", "safe", "--server", self.server, "--timeout", "1s")
        self.assertEqual(done.returncode, 1, "the broker has no TLS")

    def test_a_missing_or_damaged_context_is_an_error(self):
        self.assertIn("no context", self.fails(2, "status", "--context", "cal"))
        self.assertIn("not a context name", self.fails(2, "context", "add", "../cal", "--server", self.server))
        self.ok("context", "use", "ann")
        (self.stage.folder / "belfry/contexts/ann").write_text("sever = x\n")
        self.assertIn("ann:1", self.fails(2, "status"))
        self.ok("context", "delete", "ann")
        self.assertEqual([each["current"] for each in self.json_lines(self.ok("contexts", "--json"))], [False])

    def test_an_empty_or_unreadable_context_does_not_mean_the_local_broker(self):
        (self.stage.folder / "belfry/contexts/ann").write_text(f"token-file = {self.stage.folder}/ann\n")
        self.assertIn("has no address", self.fails(2, "status", "--context", "ann"))
        self.assertEqual(self.user("--context", "ann", "--server", self.server), "ann")
        self.ok("context", "use", "ben")
        self.environment["BELFRY_CONTEXT"] = ""
        self.assertIn(b"uses the current context ben", self.belfry("whoami").stderr)
        current = self.stage.folder / "belfry/current-context"
        current.write_text("")
        self.assertIn("the file is empty", self.fails(2, "status"))
        current.unlink()
        current.symlink_to("nowhere")
        self.assertIn("cannot read the current context", self.fails(2, "status"))


# Each prints what its shell offers at the end of $LINE.
SHELLS = {
    "bash": '''source <(belfry completion bash); COMP_LINE=$LINE COMP_POINT=${#LINE}
               read -ra COMP_WORDS <<< "${LINE//:/ : }"; [[ $LINE == *" " ]] && COMP_WORDS+=("")
               COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _belfry; printf "%s\\n" "${COMPREPLY[@]}"''',
    "zsh": '''compdef() { :; }; compadd() { shift; print -rl -- "$@"; }; source <(belfry completion zsh)
              words=("${(@s: :)LINE}"); CURRENT=$#words; PREFIX=$words[-1]; _belfry''',
    "fish": 'belfry completion fish | source; complete --do-complete "$LINE"',
}


class Completion(FindingCase):
    def test_each_shell_completes_commands_options_and_names(self):
        self.start()
        self.environment |= {"PATH": f"{BIN}:{os.environ['PATH']}", "HOME": str(self.stage.folder)}
        for topic in ("log.a", "log.b", "chat:1", "ann@x"):
            self.belfry("pub", topic, "x")
        self.ok("group", "set", "billing", "--filter", "log.>")
        self.ok("context", "add", "prod", "--server", self.environment["BELFRY_SERVER"])
        for shell, script in SHELLS.items():
            for line, wanted in (("wh", ["whoami", "why"]), ("topics --so", ["--sort"]), ("topics --sort si", ["size"]),
                                 ("topic show lo", ["log.a", "log.b"]), ("why web-1 log.a", ["log.a"]),
                                 ("group dead b", ["billing"]), ("--context ", ["prod"]),
                                 ("fetch ann@", ["@x" if shell == "bash" else "ann@x"]),
                                 ("fetch chat:", ["1" if shell == "bash" else "chat:1"])):
                with self.subTest(shell=shell, line=line):
                    done = subprocess.run([shell, "-c", script], env={**self.environment, "LINE": f"belfry {line}"},
                                          capture_output=True, timeout=PATIENCE, check=False, cwd=self.stage.folder)
                    self.assertCountEqual(done.stdout.decode().split(), wanted, done)

    def test_bash_offers_no_name_that_would_expand(self):
        self.start()
        self.environment |= {"PATH": f"{BIN}:{os.environ['PATH']}"}
        for topic in ("a.$(x)", "a.`x`", "a.'x", 'a."x', "a.(x)", "a.!x"):
            self.belfry("pub", topic, "x")
        escaped = ["a.\\$\\(x\\)", "a.\\`x\\`", "a.\\'x", 'a.\\"x', "a.\\(x\\)", "a.\\!x"]
        for typed, wanted in (("a.", escaped), ('"a."', escaped), ('"a.', ["a.'x", "a.(x)"]), ('a."', ["'x", "(x)"]),
                              ("'a.", ["a.$(x)", "a.`x`", 'a."x', "a.(x)", "a.!x"])):
            done = subprocess.run(["bash", "-c", SHELLS["bash"]], capture_output=True, timeout=PATIENCE, check=False,
                                  env={**self.environment, "LINE": f"belfry topic show {typed}"})
            self.assertCountEqual(done.stdout.decode().split(), wanted, typed)


if __name__ == "__main__":
    unittest.main(verbosity=2)
