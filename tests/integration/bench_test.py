#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""./dev bench after the build: that it measures all it says, ends all it starts, and is not impressed by loss.
Never how fast anything is."""
import json
import os
import pathlib
import select
import signal
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from processes import BIN, PATIENCE, ROOT

sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tools")]
import bench as bench_main  # noqa: E402
import bench_comparison  # noqa: E402
import bench_idle  # noqa: E402
import bench_peers  # noqa: E402
import bench_redis  # noqa: E402
import bench_report  # noqa: E402
import bench_revision  # noqa: E402
import bench_servers  # noqa: E402
from bench_scenarios import BEHIND_US, LABELS, METRICS, PLAIN, RATES, SCENARIOS, TUNED, USUAL  # noqa: E402
from programs import Trouble  # noqa: E402

SYSTEMS = ["belfry", "redis", "nats"]
# With each Redis and Valkey of this machine.
INSTALLED = list(bench_peers.with_redis_peers(LABELS))
BENCH = ["/usr/bin/python3", str(ROOT / "bench/bench.py"), "--bin", str(BIN)]


def gone(pid):
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as stat:
            return stat.read().rpartition(")")[2].split()[0] == "Z"
    except FileNotFoundError:
        return True


def bench(*words, path=None):
    environment = {**os.environ, "PATH": path or os.environ["PATH"]}
    return subprocess.run([*BENCH, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=environment,
                          stderr=subprocess.PIPE, text=True, timeout=8 * PATIENCE, check=False)


class SideBySide(unittest.TestCase):
    def test_each_scenario_on_each_system_and_nothing_left(self):
        done = bench("--rounds", "1", "--seconds", "0.2", "--json")
        self.assertEqual(done.returncode, 0, done.stderr)
        lines = [json.loads(line) for line in done.stdout.splitlines()]
        machine, *rest = lines
        self.assertEqual(machine["type"], "machine")
        self.assertEqual(list(machine["servers"]), [*INSTALLED, TUNED])
        for server in machine["servers"].values():
            self.assertTrue(server["version"] and server["address"].startswith("127.0.0.1:"), server)
            self.assertTrue(gone(server["pid"]), server)

        runs = [line for line in rest if line["type"] == "run"]
        self.assertEqual([(run["scenario"], run["system"]) for run in runs],
                         [(scenario.name, system) for scenario in USUAL
                          for system in ([*INSTALLED, TUNED] if scenario.subscribers else INSTALLED)])
        for run in runs:
            if run["scenario"] == "result":
                self.assertGreater(run["p50_us"], 0, run)
                continue
            self.assertGreater(run["delivered"], 0, run)
            self.assertEqual((run["delivered"], run["lost"]), (run["expected"], 0), run)
            self.assertIsNotNone(run["broker_cpu_s"], run)
            self.assertEqual(run["late_max_us"] is None, SCENARIOS[run["scenario"]].rate is None, run)

        summaries = [line for line in rest if line["type"] == "summary"]
        self.assertEqual([(each["scenario"], each["metric"]) for each in summaries],
                         [(scenario.name, metric) for scenario in USUAL for metric in scenario.metrics])
        for each in summaries:
            # On a busy machine nothing may arrive within so short a time.
            theirs = any(each[peer] and each[peer]["median"] for peer in INSTALLED[1:])
            self.assertEqual(each["ratio"] is not None, bool(each["belfry"] and theirs), each)
            self.assertEqual(each["ratio"], each["ratios"].get(each["best_peer"]), each)

    def test_scenarios_that_are_asked_for(self):
        names = ["fanout-1000", "topics-1000", "fanin-50", "size-16", "size-16384", "rate-1000", "idle"]
        done = bench(*names, "--clients", "20", "--rounds", "1", "--seconds", "0.1", "--json")
        self.assertEqual(done.returncode, 0, done.stderr)
        runs = [line for line in map(json.loads, done.stdout.splitlines()) if line["type"] == "run"]
        self.assertEqual([(run["scenario"], run["system"]) for run in runs],
                         [(name, system) for name in names for system in INSTALLED])
        for run in runs:
            self.assertFalse(bench_report.flaws(run), run)
            self.assertIsNotNone(run["broker_cpu_s"], run)
            if run["scenario"] == "idle":
                for metric in SCENARIOS["idle"].metrics:
                    self.assertIsNotNone(METRICS[metric].value(run), (metric, run))
                self.assertEqual(run["clients"], 20)
                self.assertGreater(run["client_bytes"], 0, run)
                self.assertGreaterEqual(run["client_files"], 20, run)
            else:
                self.assertGreater(run["delivered"], 0, run)
                self.assertGreater(run["p50_us"], 0, run)

    def test_the_table(self):
        for form in ([], ["--markdown"]):
            done = bench("fanout-1", "--rounds", "2", "--seconds", "0.2", *form)
            self.assertEqual(done.returncode, 0, done.stderr)
            for word in ("./dev bench fanout-1 --rounds 2 --seconds 0.2", "Belfry", "Redis", "NATS", "kernel",
                         "deliveries/s", "server CPU", "Belfry / best peer"):
                self.assertIn(word, done.stdout)
            self.assertNotIn("fanout-10", done.stdout)
            self.assertEqual("| --- |" in done.stdout, bool(form))

    def test_without_git_the_revision_is_unknown(self):
        with tempfile.TemporaryDirectory() as path:
            os.symlink(bench_servers.redis_program(), f"{path}/redis-server")
            os.symlink(bench_servers.find("nats-server"), f"{path}/nats-server")
            done = bench("fanout-1", "--rounds", "1", "--seconds", "0.5", "--json", path=path)
        self.assertEqual(done.returncode, 0, done.stderr)
        machine = json.loads(done.stdout.splitlines()[0])
        self.assertIsNone(machine["revision"])

    def test_an_older_broker_is_driven_by_the_same_load(self):
        options = bench_main.parse_options(["fanout-1", "--seconds", "0.5", "--bin", str(BIN)])
        options.commit, options.compare = "0123456789abcdef", "v0"
        with tempfile.TemporaryDirectory() as folder:
            comparison = bench_main.Bench(options, pathlib.Path(folder))
            with bench_servers.Servers(pathlib.Path(folder)) as servers:
                comparison.binaries[comparison.theirs] = BIN  # stands for the older one
                comparison.start(servers)
                results = [comparison.run(system, SCENARIOS["fanout-1"], servers) for system in comparison.systems]
                machine = comparison.machine()
            programs = {comparison.words(system, SCENARIOS["fanout-1"])[0] for system in comparison.systems}
        self.assertEqual(programs, {BIN / "belfry_peer_bench"})
        self.assertEqual(comparison.systems, ["belfry", "0123456789ab"])
        self.assertEqual(list(machine["clients"]), ["belfry"])
        for result_of_one in results:
            self.assertGreater(result_of_one["delivered"], 0)
            self.assertIsNotNone(result_of_one["broker_cpu_s"])

    def test_a_benchmark_that_is_stopped_leaves_nothing(self):
        # As a background command of a shell script, which ignores SIGINT.
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.SIG_IGN))
        for how, code in ((signal.SIGTERM, 130), (signal.SIGINT, 130), (signal.SIGKILL, -signal.SIGKILL)):
            with subprocess.Popen([*BENCH, "fanout-1", "--seconds", "3000", "--json"], stdin=subprocess.DEVNULL,
                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as running:
                try:
                    machine = json.loads(running.stdout.readline())
                    running.send_signal(how)
                    running.communicate(timeout=PATIENCE)
                finally:
                    running.kill()
            self.assertEqual(running.returncode, code)
            for server in machine["servers"].values():
                # After SIGKILL it is the kernel that tells them.
                self.wait_until_gone(server["pid"])

    def test_a_signal_while_a_program_starts_is_not_forgotten(self):
        with tempfile.TemporaryDirectory() as folder:
            script = f"""
import os, pathlib, signal, sys
sys.path.insert(0, {str(ROOT / "tools")!r})
import programs
programs.interrupt_on_signals()
os.register_at_fork(after_in_parent=lambda: os.kill(os.getpid(), signal.SIGTERM))
try:
    programs.Program("sleep", ["sleep", "60"], pathlib.Path({folder!r}))
except KeyboardInterrupt:
    print("interrupted")
"""
            done = subprocess.run([sys.executable, "-c", script], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                  check=False)
        self.assertEqual(done.stdout, b"interrupted\n")

    def wait_until_gone(self, pid):
        try:
            watched = os.pidfd_open(pid)
        except ProcessLookupError:
            return
        try:
            poll = select.poll()
            poll.register(watched, select.POLLIN)
            self.assertTrue(poll.poll(PATIENCE * 1000), pid)
        finally:
            os.close(watched)


class WrongUse(unittest.TestCase):
    def test_is_told(self):
        for words, text in ((["fanout-11"], "unknown scenario 'fanout-11'; use one of fanout-1, fanout-10"),
                            (["--rounds", "0"], "'0' is not a number from 1"),
                            (["--seconds", "nan"], "'nan' is not a number"),
                            (["--fast"], "unrecognized arguments: --fast"),
                            (["--json", "--markdown"], "not allowed with"),
                            (["--compare", "no-such-revision"], "there is no revision 'no-such-revision'"),
                            (["--compare", "--help"], "expected one argument")):
            for call in (BENCH, [str(ROOT / "dev"), "bench"]):
                if call[0].endswith("dev") and "--help" in words:
                    continue  # there it asks for help
                done = subprocess.run([*call, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                      stderr=subprocess.PIPE, text=True, timeout=PATIENCE, check=False)
                self.assertEqual(done.returncode, 2, done)
                self.assertEqual(done.stdout, "")
                self.assertRegex(done.stderr, "^dev bench: ")
                self.assertIn(text, done.stderr)
                self.assertIn("see ./dev bench --help", done.stderr)

    def test_compare_without_git_is_told(self):
        done = bench("--compare", "HEAD", "--only-check", path="/nonexistent")
        self.assertEqual((done.returncode, done.stdout), (2, ""), done)
        self.assertRegex(done.stderr, r"^dev bench: --compare: git is not installed; install it")

    def test_help_has_an_example(self):
        done = subprocess.run([str(ROOT / "dev"), "bench", "--help"], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, text=True, timeout=PATIENCE, check=True)
        self.assertIn("./dev bench fanout-10", done.stdout)

    def test_programs_that_are_not_there(self):
        done = subprocess.run([*BENCH[:2], "--bin", "/nonexistent", "fanout-1"], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "^dev bench: /nonexistent/belfryd is missing; ")


class Building(unittest.TestCase):
    def test_a_build_that_does_not_end_is_ended_and_told(self):
        with tempfile.TemporaryDirectory() as folder, mock.patch.object(bench_revision, "BUILD_SECONDS", 0.01):
            log = pathlib.Path(folder) / "log"
            with self.assertRaisesRegex(Trouble, r"^building it did not end within 0.01 s; its output: .*log$"):
                bench_revision.run("building it", ["tail", "-f", "/dev/null"], log)

    def test_a_build_that_fails_is_told(self):
        with tempfile.TemporaryDirectory() as folder:
            with self.assertRaisesRegex(Trouble, "^building it failed; its output: "):
                bench_revision.run("building it", ["false"], pathlib.Path(folder) / "log")


def result(rate, cpu=1.0, lost=0, p50=100.0):
    return {"deliveries_per_s": rate, "seconds": 1.0, "expected": 1000, "delivered": 1000 - lost, "failed": 0,
            "unknown": 0, "gaps": 0, "broker_cpu_s": cpu, "client_cpu_s": 1.0, "p50_us": p50, "p99_us": p50,
            "p999_us": p50}


class RedisDoor(unittest.TestCase):
    def test_a_reply_may_arrive_in_two_reads(self):
        connection = mock.Mock()
        connection.recv.side_effect = [b"+PONG\r\n+PO", b"NG\r\n", b""]
        bench_redis.ask(connection, "PING", "PING")
        self.assertEqual(connection.recv.call_count, 2)

    def test_the_load_of_redis_itself(self):
        done = subprocess.run([*BENCH[:2], "redis", "redis-benchmark", *BENCH[2:], "--rounds", "1", "--seconds", "0.1",
                               "--json"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=4 * PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        runs = [line for line in map(json.loads, done.stdout.splitlines()) if line["type"] == "run"]
        self.assertEqual([run["system"] for run in runs], ["belfry", *bench_peers.redis_peers()])
        for run in runs:
            self.assertGreater(run["publishes_per_s"], 0, run)
            self.assertGreaterEqual(run["p99_us"], run["p50_us"], run)


class Peers(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def install(self, product, version, name="redis-server"):
        """A folder with a server that only prints its version. Valkey has its link."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        (folder / name).write_text(f"#!/bin/sh\necho '{product} v={version} sha=00000000:0 malloc=jemalloc-5.3.0'\n")
        (folder / name).chmod(0o755)
        if name == "valkey-server":
            (folder / "redis-server").symlink_to(name)
        return str(folder)

    def found(self, *folders):
        return list(bench_peers.labels_of(bench_peers.peers_in(folders)).items())

    def test_each_version_runs_once_in_any_order(self):
        old, again, new = (self.install("Redis server", version) for version in ("7.0.15", "7.0.15", "8.8.0"))
        valkey = self.install("Valkey server", "9.1.0", "valkey-server")
        self.assertEqual(self.found(old, "/nonexistent", again, valkey, new),
                         [("redis", "Redis 7.0"), ("newer-redis", "Redis 8.8"), ("valkey", "Valkey 9.1")])
        self.assertEqual(self.found(valkey, new, old, again),
                         [("redis", "Redis 8.8"), ("redis-7.0.15", "Redis 7.0"), ("valkey", "Valkey 9.1")])

    def test_the_link_of_valkey_is_not_redis(self):
        for printed in ("Valkey server", "Server", "Redis server"):
            self.assertEqual(self.found(self.install(printed, "7.2.5", "valkey-server")), [("valkey", "Valkey 7.2")])

    def test_versions_are_numbers_and_labels_differ(self):
        folders = [self.install("Redis server", version) for version in ("8.9.0", "8.9.1", "8.10.0")]
        self.assertEqual(self.found(*folders),
                         [("redis", "Redis 8.9.0"), ("redis-8.9.1", "Redis 8.9.1"), ("newer-redis", "Redis 8.10")])

    def test_a_broken_server_is_told(self):
        with self.assertRaisesRegex(Trouble, "/redis-server --version prints no version; "):
            self.found(self.install("Redis server", ""))


class Counts(unittest.TestCase):
    def setUp(self):
        self.counts = bench_comparison.Counts(2)
        self.tried = []

    def run_at(self, rate, **more):
        def load(messages):
            self.tried.append(messages)
            return {"seconds": messages / rate, **more}
        return self.counts.run(rate, 100, load, lambda found: found["seconds"])["seconds"]

    def test_a_short_run_is_repeated_with_more_messages_which_the_next_round_keeps(self):
        self.assertEqual([self.run_at(1000), self.run_at(10), self.run_at(1000)], [2.5, 10, 2.5])
        self.assertEqual(self.tried, [100, 1000, 2500, 100, 2500])

    def test_a_flaw_is_not_repeated_away(self):
        self.assertEqual(self.run_at(1000, failed=1), 0.1)

    def test_a_load_that_takes_no_time_is_told(self):
        with self.assertRaisesRegex(Trouble, "1,000,000 messages still lasted less than 2 s"):
            self.run_at(float("inf"))


class Rates(unittest.TestCase):
    def test_who_does_not_keep_up_is_asked_no_more(self):
        measuring = bench_main.Bench(bench_main.parse_options(["rates", "--rounds", "3", "--json"]), None)
        measuring.systems = SYSTEMS
        late_from = {"belfry": 10_000, "redis": 2500, "nats": 1000}
        last = {"belfry": 16_000, "redis": 4000, "nats": 1600}

        def run(system, scenario, _):
            # One step alone may be the machine's fault.
            late = scenario.rate >= late_from[system] or (system, scenario.rate) == ("belfry", 2500)
            return result(scenario.rate, lost=int(late and system == "nats"),
                          p50=BEHIND_US + 1 if late and system != "nats" else 100.0)
        measuring.run, measuring.tell = run, lambda *_: None
        measured = list(measuring.measure_all(mock.Mock()))
        self.assertEqual([scenario.rate for scenario, _ in measured], [1000, 1600, 2500, 4000, 6300, 10_000, 16_000])
        self.assertEqual({system: max(scenario.rate for scenario, results in measured if results[system])
                          for system in SYSTEMS}, last)
        _, lines = bench_report.table(measured, SYSTEMS, dict.fromkeys(SYSTEMS, "x"))
        self.assertEqual(lines[-1][3:5], ["–", "–"])

    def test_groups_and_steps_have_names(self):
        self.assertEqual(bench_main.parse_options(["rates"]).scenarios, list(RATES))
        self.assertEqual(bench_main.parse_options(["all", "idle"]).scenarios, list(SCENARIOS.values()))
        self.assertEqual(bench_main.parse_options(["rate-1000"]).scenarios, [SCENARIOS["rate-1000"]])


class IdleClients(unittest.TestCase):
    FEW = {"clients": 50, "client_files": 50, "client_threads": 100, "client_bytes": 5e6, "broker_bytes": 1e6}

    def test_as_many_as_asked_for_if_the_machine_allows(self):
        self.assertEqual(bench_idle.clients_that_fit(60, self.FEW), 60)

    def test_fewer_if_each_needs_much(self):
        for field in ("client_threads", "client_bytes", "broker_bytes"):
            with self.subTest(field):
                fitting = bench_idle.clients_that_fit(10_000, {**self.FEW, field: 50 * 1e9})
                self.assertTrue(1 <= fitting < 10_000, fitting)


class Report(unittest.TestCase):
    def row(self, scenario, metric, belfry, redis, nats):
        results = {"belfry": belfry, "redis": redis, "nats": nats}
        return next(row for row in bench_report.rows(SCENARIOS[scenario], results, SYSTEMS)
                    if row.metric.name == metric)

    def test_medians_and_the_better_of_both(self):
        row = self.row("fanout-10", "deliveries_per_s", [result(900), result(300), result(400)],
                       [result(100)], [result(200)])
        self.assertEqual(row.spreads["belfry"], (400, 300, 900))
        self.assertEqual(row.ratio, 2.0)

    def test_less_is_better_where_it_is(self):
        row = self.row("fanout-10", "server_cpu_us", [result(1e6, cpu=0.2)], [result(1e6, cpu=0.5)],
                       [result(1e6, cpu=0.4)])
        self.assertAlmostEqual(row.ratio, 0.5)

    def test_each_peer_has_a_ratio_of_its_own(self):
        row = self.row("latency", "p50_us", [result(1, p50=100.0)], [result(1, p50=95.0)], [result(1, p50=50.0)])
        self.assertAlmostEqual(row.ratio, 2.0)
        self.assertEqual(row.ratios, {"redis": 100 / 95, "nats": 2.0})
        measured = [(SCENARIOS["fanout-1"], {"belfry": [result(6)], "redis": [result(2)], "nats": [result(3)]})]
        for each_peer, names, ratios in ((False, ["best peer", "Belfry / best peer"], ["NATS", "2.00"]),
                                         (True, ["Belfry / Redis", "Belfry / NATS"], ["3.00", "2.00"])):
            header, lines = bench_report.table(measured, SYSTEMS, LABELS, each_peer)
            self.assertEqual((header[5:], lines[0][5:]), (names, ratios))

    def test_each_row_has_its_own_best_peer(self):
        results = {"belfry": [result(600)], "redis": [result(200, cpu=2.0)], "newer-redis": [result(100, cpu=0.1)],
                   "valkey": [result(300, lost=1)], "nats": []}
        rate, cpu, _ = map(json.loads, bench_report.summaries(SCENARIOS["fanout-1"], results, list(results)))
        self.assertEqual((rate["best_peer"], rate["ratio"], cpu["best_peer"]), ("redis", 3.0, "newer-redis"))

    def test_plain_messages_compete_with_no_peer(self):
        results = {"belfry": [result(600)], PLAIN: [result(1200)], "redis": [result(200)], "valkey": [result(300)]}
        labels = {system: system for system in results}
        header, lines = bench_report.table([(SCENARIOS["fanout-1"], results)], list(results), labels)
        self.assertEqual(list(zip(header, lines[0]))[6:],
                         [("belfry / plain", "0.50"), ("best peer", "valkey"), ("belfry / best peer", "2.00")])

    def test_who_loses_messages_is_not_fast(self):
        fast_but_lossy = [result(900), result(900, lost=1)]
        row = self.row("fanout-10", "deliveries_per_s", fast_but_lossy, [result(100)], [result(100)])
        self.assertEqual((row.spreads["belfry"], row.ratio), (None, None))
        row = self.row("fanout-10", "deliveries_per_s", [result(200)], fast_but_lossy, [result(100)])
        self.assertEqual((row.spreads["redis"], row.ratio), (None, 2.0))

    def test_loss_is_shown(self):
        for kind, about in (("lost", "deliveries lost"), ("failed", "publishes failed"),
                            ("unknown", "publishes with an unknown result"), ("gaps", "gaps reported")):
            bad = result(900, lost=3) if kind == "lost" else {**result(900), kind: 3}
            results = {"belfry": [bad, result(900)], "redis": [result(1)], "nats": [result(1)]}
            _, lines = bench_report.table([(SCENARIOS["fanout-10"], results)], SYSTEMS, dict.fromkeys(SYSTEMS, "x"))
            self.assertEqual([line[1:5] for line in lines[3:]], [[about, "**3** in 1 of 2 rounds", "0", "0"]])
            self.assertEqual(lines[0][-1], "–")
            self.assertEqual(bench_report.flaws_text(bad), f"3 {about}")

    def test_what_was_lost_is_not_added_to_its_announcements(self):
        bad = {**result(900, lost=500), "gaps": 2, "failed": 7}
        results = {"belfry": [bad, result(900, lost=1)], "redis": [result(1)], "nats": [result(1)]}
        _, lines = bench_report.table([(SCENARIOS["fanout-10"], results)], SYSTEMS, dict.fromkeys(SYSTEMS, "x"))
        self.assertEqual([line[1:3] for line in lines[3:]],
                         [["deliveries lost", "**501** in 2 of 2 rounds"],
                          ["publishes failed", "**7** in 1 of 2 rounds"],
                          ["gaps reported", "**2** in 1 of 2 rounds"]])
        first = json.loads(next(bench_report.summaries(SCENARIOS["fanout-10"], results, SYSTEMS)))
        self.assertEqual([first[name]["belfry"] for name in ("lost", "failed", "unknown", "gaps")], [501, 7, 0, 2])
        self.assertIsNone(first["belfry"])

    def test_nothing_lost_takes_no_line(self):
        results = {system: [result(1)] for system in SYSTEMS}
        _, lines = bench_report.table([(SCENARIOS["fanout-10"], results)], SYSTEMS, dict.fromkeys(SYSTEMS, "x"))
        self.assertEqual([line[1] for line in lines], ["deliveries/s", "server CPU, µs per delivery",
                                                       "client CPU, µs per delivery"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
