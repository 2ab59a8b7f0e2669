#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""client-lib/examples/room_server.cc on three servers and three nodes, through the death of a server and of a node."""
import re
import socket
import subprocess
import unittest

from cluster_test import ClusterCase
from processes import PATIENCE, eventually


class User:
    def __init__(self, server, name):
        self.socket = socket.create_connection(("127.0.0.1", server.port), PATIENCE)
        self.text = ""
        self.say(f"kitchen {name}")

    def say(self, line):
        self.socket.sendall(f"{line}\n".encode())

    def hears(self, pattern):
        while not (found := re.search(f"^({pattern})\n", self.text, re.MULTILINE)):
            more = self.socket.recv(4096)
            assert more, self.text
            self.text += more.decode()
        return found[1]

    def rolls(self, name):
        """Tries again while the room has no owner."""
        def attempt():
            self.text = re.sub(f"(! no dice|{name}: rolls).*\n", "", self.text)
            self.say("/roll")
            return self.hears(f"! no dice.*|{name}: rolls [1-6]").startswith(name)
        eventually("the owner rolls", attempt)

    def chat(self):
        return re.findall(r"^\w+: (?!rolls)(.*)$", self.text, re.MULTILINE)


class Server:
    def __init__(self, stage, name, nodes):
        self.log = stage.folder / f"{name}.out"
        with open(self.log, "wb") as out:
            self.process = stage.run("examples/room_server", 0, *(node.server for node in nodes), stdout=out,
                                     stderr=subprocess.STDOUT)
        self.port = int(eventually("it listens", lambda: re.search(r"listening on (\d+)\n", self.log.read_text()))[1])

    def owns(self):
        said = re.findall(r"^(owns|lost) kitchen$", self.log.read_text(), re.MULTILINE)
        return said[-1:] == ["owns"]


class RoomServers(ClusterCase):
    def start_node(self, name, *seeds):
        data = f"node.data_dir={self.stage.folder}/{name}"
        return self.start(name, *seeds, sets=(data, "cluster.nodes=a,b,c"))

    def user(self, server, name):
        user = User(server, name)
        self.addCleanup(user.socket.close)
        user.hears(rf"\* {name} joined")
        return user

    def test_a_room_outlives_its_owner_and_a_node(self):
        first = self.start_node("a")
        nodes = [first, self.start_node("b", first.peer), self.start_node("c", first.peer)]
        self.ok("wait", "--replicas", "--server", first.server)
        servers = [Server(self.stage, f"server-{at}", [node]) for at, node in enumerate(nodes)]
        ann = self.user(servers[0], "ann")
        eventually("the first server owns the room", servers[0].owns)
        ann.say("one")
        ann.hears("ann: one")
        bob, cat = self.user(servers[1], "bob"), self.user(servers[2], "cat")
        cat.hears(r"\* ann joined")
        cat.rolls("cat")
        self.assertFalse(servers[1].owns() or servers[2].owns())

        servers[0].process.kill()
        bob.hears(r"\* ann gone")
        bob.rolls("bob")
        eventually("one owner", lambda: servers[1].owns() != servers[2].owns())

        # The node of the one of them that owns the room.
        nodes[1 if servers[1].owns() else 2].process.kill()
        bob.say("two")
        cat.hears("bob: two")
        cat.say("three")
        cat.rolls("cat")
        for user in bob, cat:
            user.hears("cat: three")
            self.assertEqual(user.chat(), ["one", "two", "three"])
            self.assertNotIn("missing", user.text)

        owner, other = eventually("one owner", lambda: [
            pair for pair in (servers[1:], servers[:0:-1]) if pair[0].owns() and not pair[1].owns()])[0]
        self.assertEqual(self.stage.end(owner.process), 0)
        self.assertFalse(owner.owns())
        eventually("the last server owns the room", other.owns)


if __name__ == "__main__":
    unittest.main()
