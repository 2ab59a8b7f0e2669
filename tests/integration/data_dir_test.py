#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A broker's directories are moved, mounted over, restored into, unreadable for a while, or shared by mistake."""
import os
import shutil
import subprocess
import unittest
from unittest import mock

from command_case import CommandCase
from processes import BIN, PATIENCE, eventually


def contents(folder):
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class DataCase(CommandCase):
    def setUp(self):
        super().setUp()
        self.data, self.other = self.stage.folder / "data", self.stage.folder / "other"
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text('[node]\ndata_dir = "data"\nruntime_dir = "run"\n[store]\nballast = 0\n'
                               '[listen]\ngrpc = "127.0.0.1:0"\npeer = ""\nhttp = ""\n')

    def start(self):
        self.start_broker(config=self.config)

    def store(self, payload):
        self.ok("topic", "set", "log.>", "--replay", "disk")
        self.ok("pub", "log.a", payload, "--ack", "stored")

    def stored(self):
        return [each["payload"] for each in self.json_lines(self.ok("fetch", "log.a", "--json"))]

    def make_store(self):
        self.start()
        self.store("old")
        self.assertEqual(self.stage.end(self.broker), 0)

    def log(self):
        return (self.stage.folder / "belfryd.log").read_text()

    def belfryd(self, *words, **options):
        return subprocess.run([BIN / "belfryd", *words], cwd=self.stage.folder, text=True, timeout=PATIENCE,
                              check=False, **(options or {"capture_output": True}))


class Replaced(DataCase):
    def test_the_broker_exits_and_leaves_the_other_store_alone(self):
        for part, command in (("", ("pub", "log.a", "late", "--ack", "stored")), ("store", ("status",)),
                              ("", ("topic", "set", "more.>", "--replay", "disk")), ("store/db", ("status",))):
            with self.subTest(part=part, command=command):
                self.setUp()
                self.make_store()
                self.data.rename(self.other)
                before = contents(self.other / part)
                self.start()
                self.store("hidden")
                (self.data / part).rename(self.stage.folder / "aside")
                (self.other / part).rename(self.data / part)
                answer = self.belfry(*command, "--timeout", "1s")
                self.assertTrue(answer.returncode != 0 or command == ("status",), answer)
                self.assertEqual(self.broker.wait(PATIENCE), 1)
                self.assertIn("node.data_dir was replaced", self.log())
                self.assertEqual(contents(self.data / part), before)
                self.start()
                self.assertEqual(self.stored(), ["old"])

    def test_data_arrives_under_a_broker_that_has_stored_nothing(self):
        self.make_store()
        self.data.rename(self.other)
        self.data.mkdir()
        self.start()
        shutil.copytree(self.other, self.data, dirs_exist_ok=True)
        self.assertEqual(self.broker.wait(PATIENCE), 1)
        self.assertIn("copied in while it was in use", self.log())
        shutil.rmtree(self.data)
        self.data.mkdir()
        self.start()
        self.data.rename(self.stage.folder / "aside")
        self.other.rename(self.data)
        self.assertEqual(self.broker.wait(PATIENCE), 1)
        self.start()
        self.assertEqual(self.stored(), ["old"])

    def test_restore_refuses_the_directory_of_a_running_broker(self):
        backup = self.stage.folder / "backup"
        self.start()
        self.store("old")
        self.ok("backup", backup)
        self.assertIn("running broker", self.fails(1, "restore", backup, self.data))
        self.stage.end(self.broker)
        shutil.rmtree(self.data)
        self.start()
        self.assertIn("running broker", self.fails(1, "restore", backup, f"{self.data}/"))
        (self.data / "lost+found").mkdir(parents=True)
        self.other.symlink_to(self.data)
        self.assertIn("running broker", self.fails(1, "restore", backup, self.other))
        self.ok("restore", backup, self.stage.folder / "beside")
        self.stage.end(self.broker)
        self.ok("restore", backup, self.data)
        self.start()
        self.assertEqual(self.stored(), ["old"])


class Copied(DataCase):
    def setUp(self):
        super().setUp()
        self.start()
        self.store("old")
        self.first_epoch = self.epoch()
        self.assertEqual(self.stage.end(self.broker), 0)
        shutil.copytree(self.data, self.other)

    def epoch(self):
        return self.json_of("topic", "show", "log.a")["epoch"]

    def test_a_copy_that_is_put_back_starts_a_new_epoch_once(self):
        for how in ("renamed", "written over the files"):
            with self.subTest(how=how):
                self.setUp()
                self.start()
                self.store("lost")
                self.assertEqual(self.epoch(), self.first_epoch)
                self.stage.end(self.broker)
                if how == "renamed":
                    shutil.rmtree(self.data)
                    self.other.rename(self.data)
                else:
                    shutil.rmtree(self.data / "store/db")
                    shutil.copytree(self.other, self.data, dirs_exist_ok=True)
                self.start()
                self.assertEqual(self.stored(), ["old"])
                epoch = self.epoch()
                self.assertNotEqual(epoch, self.first_epoch)
                self.assertIn("belfry adopt", self.log())
                self.stage.end(self.broker)
                self.start()
                self.assertEqual(self.epoch(), epoch)

    def test_an_adopted_copy_keeps_its_epochs(self):
        shutil.rmtree(self.data)
        self.other.rename(self.data)
        self.assertIn("not a data directory", self.fails(1, "adopt", self.stage.folder))
        self.assertIn("keep their epochs", self.ok("adopt", self.data))
        self.start()
        self.assertEqual((self.epoch(), self.stored()), (self.first_epoch, ["old"]))
        self.assertIn("running broker", self.fails(1, "adopt", self.data))

    def test_a_renamed_directory_is_no_copy(self):
        self.data.rename(self.stage.folder / "moved")
        self.start_broker("node.data_dir=moved", config=self.config)
        self.assertEqual(self.epoch(), self.first_epoch)

    def test_a_copy_over_an_open_store_ends_the_broker(self):
        self.start()
        shutil.copy(self.other / "store/origin", self.data / "store")
        self.assertEqual(self.broker.wait(PATIENCE), 1)
        self.start()
        self.assertNotEqual(self.epoch(), self.first_epoch)


class Mounted(DataCase):
    def test_a_volume_arrives_after_the_broker(self):
        self.make_store()
        self.data.rename(self.other)
        self.data.mkdir()
        before = contents(self.other)
        for has_store in (False, True):
            with self.subTest(has_store=has_store):
                broker, ports = self.stage.start("belfryd", "/usr/bin/unshare", "--map-root-user", "--mount",
                                                 BIN / "belfryd", "--config", self.config)
                self.environment["BELFRY_SERVER"] = f"127.0.0.1:{ports['grpc']}"
                if has_store:
                    self.store("hidden")
                subprocess.run(["nsenter", "--target", str(broker.pid), "--user", "--mount", "--preserve-credentials",
                                "mount", "--bind", self.other, self.data], check=True)
                self.assertEqual(broker.wait(PATIENCE), 1)
                self.assertEqual(contents(self.other), before)


class Opening(DataCase):
    def start_offline(self):
        """Returns what keeps the store from opening."""
        self.make_store()
        obstacle = self.data / "store/lock"
        obstacle.unlink()
        obstacle.mkdir()
        for _ in range(2):
            self.assertEqual(self.belfryd("--config", self.config).returncode, 1)
        self.start()
        self.assertEqual(self.json_of("status")["store"]["state"], "offline")
        return obstacle

    def test_an_offline_store_opens_by_itself(self):
        self.start_offline().rmdir()
        eventually("the store is open", lambda: self.json_of("status")["store"]["state"] == "serving")
        self.assertEqual(self.json_of("pub", "log.a", "new", "--ack", "stored")["offset"], 1)
        self.assertEqual(self.stored(), ["old", "new"])
        self.assertNotIn("new epoch", self.log())

    def test_an_offline_store_that_turns_out_damaged_ends_the_broker(self):
        obstacle = self.start_offline()
        (self.data / "store/db/CURRENT").write_text("MANIFEST-999999\n")
        obstacle.rmdir()
        self.assertEqual(self.broker.wait(PATIENCE), 3)
        self.assertIn("data/store/db/MANIFEST-999999", self.log())

    def test_a_store_that_arrives_late_is_not_reported_as_new(self):
        self.config.write_text(self.config.read_text() + '[[topics]]\nmatch = "log.>"\nreplay = "disk"\n')
        self.make_store()
        aside = self.data.rename(self.stage.folder / "aside")
        self.data.symlink_to(self.other)
        for _ in range(2):
            self.assertEqual(self.belfryd("--config", self.config).returncode, 1)
        self.start()
        aside.rename(self.other)
        eventually("the store is open", lambda: self.json_of("status")["store"]["state"] == "serving")
        self.assertFalse(self.json_of("status")["store"]["created"])

    def test_only_a_new_store_is_reported_as_new(self):
        for is_new in (True, False):
            self.start()
            self.store("one")
            self.assertEqual(self.json_of("status")["store"]["created"], is_new)
            self.assertEqual("new store" in self.ok("status"), is_new)
            self.assertEqual("created a new, empty store" in self.log(), is_new)
            self.stage.end(self.broker)
            (self.stage.folder / "belfryd.log").unlink()


class Surroundings(DataCase):
    def test_a_temporary_directory_draws_a_warning(self):
        for folder, warns in (("/var/tmp/belfry", True), ("/tmp", True), ("/tmpfs/belfry", False), ("data", False)):
            check = self.belfryd("--check-config", "--set", f"node.data_dir={folder}")
            self.assertEqual("temporary directory" in check.stderr, warns, folder)
        self.start_broker(f"node.data_dir=/var/tmp/{self.stage.folder.name}-unused")
        self.assertIn("temporary directory", self.json_of("status")["warnings"][0])
        self.assertIn("temporary directory", self.log())

    def test_a_service_refuses_a_directory_that_systemd_erases(self):
        runtime = self.stage.folder / "run"
        with mock.patch.dict(os.environ, STATE_DIRECTORY=str(self.stage.folder), RUNTIME_DIRECTORY=str(runtime)):
            for folder in ("/var/tmp/belfry", "/tmp/belfry", runtime / "data"):
                for words in ([], ["--check-config"]):
                    refused = self.belfryd(*words, "--set", f"node.data_dir={folder}")
                    self.assertEqual(refused.returncode, 1, refused)
                    self.assertIn("which systemd erases", refused.stderr)
            self.assertEqual(self.belfryd("--check-config", "--set", "node.data_dir=/srv/belfry").returncode, 0)

    def test_only_the_journal_gets_priorities(self):
        journal = self.stage.folder / "belfryd.log"
        journal.touch()
        with mock.patch.dict(os.environ, JOURNAL_STREAM=f"{journal.stat().st_dev}:{journal.stat().st_ino}"):
            self.assertRegex(self.belfryd("--set", "no.such=key").stderr, "^belfryd: ")
            with open(journal, "w") as stream:
                self.belfryd("--set", "no.such=key", stderr=stream)
            self.assertRegex(self.log(), "^<3>belfryd: ")
            self.start_broker("limits.memory=1000GiB")
            self.stage.end(self.broker)
        self.assertRegex(self.log(), r"(?m)^<4>\S+ WARN ")
        self.assertRegex(self.log(), r"(?m)^<6>\S+ INFO  ready")

    def test_a_second_broker_leaves_the_reload_socket_alone(self):
        with mock.patch.dict(os.environ, RUNTIME_DIRECTORY=str(self.stage.folder / "run")):
            self.start()
            eventually("the first is ready", lambda: " ready " in self.log())
            second, _ = self.stage.start("second", "belfryd", "--config", self.config)
            self.stage.end(second)
            self.assertEqual(self.belfryd("--reload").stdout, "reloaded\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
