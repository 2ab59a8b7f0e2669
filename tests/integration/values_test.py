#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Values of keys: `belfry put` and `belfry get` as scripts see them, and a Mirror of the C++ client library that has
what the broker has, whatever happens to the connection and the broker."""
import signal
import subprocess
import unittest

from command_case import CommandCase
from processes import eventually

TOPIC = "rooms.1"


class Values(CommandCase):
    def setUp(self) -> None:
        super().setUp()
        self.config = self.stage.keep_topics("rooms.*", keys=100, retain_messages=2)
        self.port = self.start_broker(config=self.config)

    def get(self) -> dict[str, str]:
        return {value["key"]: value["payload"] for value in self.json_lines(self.ok("get", TOPIC, "--json"))}

    def test_put_and_get(self) -> None:
        self.assertRegex(self.ok("put", TOPIC, "topic", "tea"), r"^ok: stored, id [0-9a-f]+-0\n$")
        self.ok("put", TOPIC, "note", "-", stdin=b"two\nlines")
        self.assertEqual(self.ok("get", TOPIC, "topic"), "tea\n")
        self.assertEqual(self.ok("get", TOPIC, "note"), "two\nlines\n")
        self.assertEqual(self.ok("get", TOPIC), "topic tea\nnote two\\nlines\n")
        self.assertEqual(self.ok("get", TOPIC, "--count"), "2\n")
        self.assertEqual(self.json_of("get", TOPIC, "--count"), {"count": 2})
        self.ok("put", TOPIC, "note", "--remove")
        self.assertIn("key note does not exist in rooms.1", self.fails(1, "get", TOPIC, "note"))
        self.assertEqual(self.ok("get", "rooms.never"), "")

    def test_conditions_sums_and_times(self) -> None:
        self.ok("put", TOPIC, "owner", "ann", "--if-absent")
        there = self.json_of("get", TOPIC, "owner")["id"]
        taken = self.fails(1, "put", TOPIC, "owner", "bob", "--if-absent")
        self.assertIn(f"owner has a value (id {there})", taken)
        self.ok("put", TOPIC, "owner", "bob", "--if", there)
        self.assertIn("owner has a different value", self.fails(1, "put", TOPIC, "owner", "cy", "--if", there))
        self.assertEqual(self.ok("get", TOPIC, "owner"), "bob\n")
        self.assertEqual(self.ok("put", TOPIC, "visits", "--add", "5"), "5\n")
        self.assertEqual(self.json_of("put", TOPIC, "visits", "--add", "-7")["sum"], -2)
        self.assertIn("not an integer", self.fails(1, "put", TOPIC, "owner", "--add", "1"))
        self.ok("put", TOPIC, "brief", "x", "--ttl", "1s")
        eventually("the value expires", lambda: "brief" not in self.get())

    def test_errors_name_the_cure(self) -> None:
        cure = "belfry topic set chat.1 --replay disk --keys 1000"
        self.assertIn(cure, self.fails(1, "put", "chat.1", "a", "b"))
        self.assertIn(cure, self.fails(1, "get", "chat.1", "a"))
        self.ok("topic", "set", "chat.1", "--replay", "disk")
        cure = "belfry topic set chat.1 --keys 1000"
        self.assertIn(cure, self.fails(1, "put", "chat.1", "a", "b"))
        self.ok("pub", "chat.1", "x")
        self.assertIn(cure, self.fails(1, "get", "chat.1"))
        self.ok(*cure.split()[1:])
        self.ok("put", "chat.1", "a", "b")

    def test_the_help_of_sub_names_the_setting(self) -> None:
        self.assertIn("requires the keys setting", self.ok("sub", "--help"))

    def start_mirror(self) -> subprocess.Popen[bytes]:
        with open(self.stage.folder / "mirror", "wb") as out:
            return self.stage.run("examples/shared_state", f"127.0.0.1:{self.port}", stdin=subprocess.PIPE,
                                  stdout=out, stderr=out)

    def mirrored(self) -> dict[str, str]:
        """What is left after all changes that the mirror has reported."""
        values: dict[str, str] = {}
        for line in (self.stage.folder / "mirror").read_text().splitlines():
            if not line.startswith(TOPIC):
                continue
            key, is_set, value = line.removeprefix(f"{TOPIC} ").partition("=")
            if is_set:
                values[key] = value
            else:
                del values[key.removesuffix(" removed")]
        return values

    def await_mirror(self) -> None:
        eventually("the mirror has the values of the broker", lambda: self.mirrored() == self.get())

    def test_a_mirror_has_what_the_broker_has(self) -> None:
        for key in "abc":
            self.ok("put", TOPIC, key, "1")
        mirror = self.start_mirror()
        self.await_mirror()
        assert mirror.stdin is not None
        mirror.stdin.write(b"1 a 2\n1 d 1\n")
        mirror.stdin.flush()
        eventually("it writes", lambda: self.get() == {"a": "2", "b": "1", "c": "1", "d": "1"})
        self.await_mirror()
        # Its session ends, and retention removes what it misses meanwhile.
        mirror.send_signal(signal.SIGSTOP)
        for session in self.json_lines(self.ok("sessions", "--json")):
            self.belfry("session", "kick", session["session_id"])
        self.ok("put", TOPIC, "b", "--remove")
        for number in range(5):
            self.ok("put", TOPIC, "c", str(number))
        mirror.send_signal(signal.SIGCONT)
        self.await_mirror()
        self.stage.end(self.broker)
        self.start_broker(port=self.port, config=self.config)
        self.ok("put", TOPIC, "a", "--remove")
        self.ok("put", TOPIC, "e", "1")
        self.await_mirror()
        self.assertEqual(self.mirrored(), {"c": "4", "d": "1", "e": "1"})
        mirror.stdin.close()
        self.assertEqual(mirror.wait(), 0)


if __name__ == "__main__":
    unittest.main()
