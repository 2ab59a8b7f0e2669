# SPDX-License-Identifier: Apache-2.0
"""What each example that follows a wildcard with a stock gRPC library must do."""
import signal
import subprocess
import time

from processes import BIN, PATIENCE, Stage, eventually


class FollowCases:
    """A test case with `follow_command` and, if the example publishes, `publish`."""
    environment = None

    def setUp(self):
        self.stage = Stage()
        self.addCleanup(self.stage.__exit__)
        self.config = self.stage.keep_topics("orders.>")
        self.port = None

    def start_broker(self, *sets):
        """The first time, or again at the same address."""
        self.broker, self.port = self.stage.start_broker(*sets, port=self.port, config=self.config)

    def publish(self, topic, text):
        subprocess.run([BIN / "belfry", "--server", f"127.0.0.1:{self.port}", "pub", topic, text], check=True,
                       stdout=subprocess.DEVNULL, timeout=PATIENCE)

    def follow(self, name, *words):
        with open(self.stage.folder / name, "ab") as out:
            return self.stage.run(*self.follow_command, f"127.0.0.1:{self.port}", *words, stdout=out,
                                  stderr=subprocess.STDOUT, env=self.environment)

    def lines(self, name):
        """Without those that say that it tries again: how many there are depends on the time it takes."""
        lines = (self.stage.folder / name).read_text().splitlines()
        return [line for line in lines if not line.endswith("; trying again)")]

    def await_lines(self, name, *lines):
        eventually(f"{lines} in {name}", lambda: len(self.lines(name)) >= len(lines))
        self.assertEqual(self.lines(name), list(lines))

    def await_break(self, name):
        eventually(f"{name} notices", lambda: "; trying again)" in (self.stage.folder / name).read_text())

    def test_over_a_restart_and_a_broker_that_stands_still(self):
        self.start_broker()
        self.publish("orders.eu", "1")
        self.follow("orders", "orders.>", "earliest")
        self.await_lines("orders", "(VERDICT_NEW)", "orders.eu: 1")
        self.follow("town", "town.>")
        self.await_lines("town", "(VERDICT_NEW)")
        self.publish("town.square", "a")
        self.await_lines("town", "(VERDICT_NEW)", "town.square: a")

        self.broker.kill()
        self.broker.wait()
        self.start_broker()
        self.publish("orders.eu", "2")
        self.await_lines("orders", "(VERDICT_NEW)", "orders.eu: 1", "(VERDICT_RESUMED)", "orders.eu: 2")
        back = ("(VERDICT_NEW)", "(messages may be missing: GAP_CAUSE_RECONNECT)")
        self.await_lines("town", "(VERDICT_NEW)", "town.square: a", *back)
        self.publish("town.square", "b")
        self.await_lines("town", "(VERDICT_NEW)", "town.square: a", *back, "town.square: b")

        for name in ("town", "orders"):
            (self.stage.folder / name).write_text("")
        self.broker.send_signal(signal.SIGSTOP)
        self.addCleanup(self.broker.send_signal, signal.SIGCONT)
        for name in ("town", "orders"):
            self.await_break(name)
        self.broker.send_signal(signal.SIGCONT)
        self.publish("orders.eu", "3")
        self.await_lines("orders", "(VERDICT_RESUMED)", "orders.eu: 3")
        self.await_lines("town", *back)

    def test_a_log_that_was_replaced_meanwhile(self):
        self.start_broker()
        self.follow("orders", "orders.>", "now")
        self.await_lines("orders", "(VERDICT_NEW)")
        self.publish("orders.eu", "1")
        self.await_lines("orders", "(VERDICT_NEW)", "orders.eu: 1")
        self.assertEqual(self.stage.end(self.broker), 0)
        self.start_broker(f"node.data_dir={self.stage.folder}/other")
        # One gap for the store, and one for the topic with a position.
        resumed = ["(VERDICT_NEW)", *2 * ["(messages may be missing: GAP_CAUSE_TOPIC_RESET)"]]
        self.await_lines("orders", "(VERDICT_NEW)", "orders.eu: 1", *resumed)
        self.publish("orders.eu", "2")
        self.await_lines("orders", "(VERDICT_NEW)", "orders.eu: 1", *resumed, "orders.eu: 2")

    def test_a_refusal_keeps_the_position(self):
        self.start_broker()
        reader = self.follow("orders", "orders.>", "now")
        self.await_lines("orders", "(VERDICT_NEW)")
        self.assertEqual(self.stage.end(self.broker), 0)
        # After so many crashes, the broker leaves its store offline.
        runtime = self.stage.folder / "run"
        runtime.mkdir()
        (runtime / "crashes").write_text("".join(f"abort {int(time.time()) - 9 + i:020d}\n" for i in range(5)))
        self.start_broker(f"node.runtime_dir={runtime}")
        eventually("a refusal", lambda: "STORE_OFFLINE" in (self.stage.folder / "orders").read_text())
        reader.send_signal(signal.SIGSTOP)
        self.addCleanup(reader.send_signal, signal.SIGCONT)
        self.stage.end(self.broker)
        self.start_broker()
        self.publish("orders.eu", "1")
        reader.send_signal(signal.SIGCONT)
        eventually("the message", lambda: "orders.eu: 1" in self.lines("orders"))
