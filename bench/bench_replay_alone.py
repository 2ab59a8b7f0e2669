# SPDX-License-Identifier: Apache-2.0
"""The scenarios of `./dev bench replay` that measure Belfry alone. Each function takes the running ReplayBench, starts
and kills its own broker, and returns figures."""
import statistics
import threading
import time

from bench_replay_stores import Figure

LIVE_SUBSCRIBERS = 10
LIVE_RATE = 2000
LIVE_SECONDS = 3
RESTART_PAYLOAD_BYTES = 1024
MIB = 2**20


def store(bench, server, topic, messages, size, topics=1, publishers=4, more=()):
    result = bench.load("load-store", server, "--replay", "--topic", topic, "--messages", messages, "--size", size,
                        "--readers", 0, "--topics", topics, "--publishers", publishers, *more)
    if result["published"] != messages:
        bench.say(f"FLAWED: {messages - result['published']} of {messages} were not stored")
    return result


def keys(bench):
    messages = bench.options.messages
    server = bench.servers.belfry_with_replay("keys", bench.options.bin)
    rates = {"without": [], "with": []}
    for turn in range(1, bench.options.rounds + 1):
        for name, more in (("without", ()), ("with", ("--idempotency-keys",))):
            result = store(bench, server, f"bench.sync.{name}.{turn}", messages, 128, more=more)
            rates[name].append(result["publishes_per_s"])
        bench.say(f"keys {turn}/{bench.options.rounds} {rates['without'][-1]:,.0f} stored/s without, "
                  f"{rates['with'][-1]:,.0f} with keys")
        bench.out({"type": "run", "scenario": "keys", "round": turn, "messages": messages,
                   "keys": bench.store_metrics(server, "idempotency_keys_total")[0],
                   "publishes_per_s_without": rates["without"][-1], "publishes_per_s_with": rates["with"][-1]})
    bench.servers.kill(server)
    without, keyed = (statistics.median(rates[name]) for name in ("without", "with"))
    return [Figure(f"stored, sync: with idempotency keys ({keyed:,.0f}/s) / without ({without:,.0f}/s)",
                   keyed / without)]


def live(bench, server):
    seconds = min(LIVE_SECONDS, max(0.2, bench.options.behind / 500_000))
    return bench.load("load-live", server, "--subscribers", LIVE_SUBSCRIBERS, "--rate", LIVE_RATE, "--seconds", seconds,
                      "--warmup", 0.2)


class CatchingUp(threading.Thread):
    """A reader that reads everything, and then another one, until it is told to stop."""

    def __init__(self, bench, server, topic):
        super().__init__()
        self.bench, self.server, self.topic = bench, server, topic
        self.stopping = threading.Event()
        self.results = []
        self.trouble = None

    def run(self):
        try:
            while not self.stopping.is_set():
                self.results.append(self.bench.load(
                    "load-behind", self.server, "--replay", "--only-read", "--topic", self.topic, "--messages",
                    self.bench.options.behind, "--readers", 1))
        except Exception as error:  # told by whoever waits
            self.trouble = error


def behind(bench):
    messages = bench.options.behind
    server = bench.servers.belfry_with_replay("behind", bench.options.bin)
    store(bench, server, "bench.sync.behind", messages, 128)
    latencies = {"without": [], "with": []}
    reads = []
    for turn in range(1, bench.options.rounds + 1):
        latencies["without"].append(live(bench, server)["p99_us"])
        reader = CatchingUp(bench, server, "bench.sync.behind")
        reader.start()
        try:
            latencies["with"].append(live(bench, server)["p99_us"])
        finally:
            reader.stopping.set()
            reader.join()
        if reader.trouble:
            raise reader.trouble
        for result in reader.results:
            if (result["delivered"], result["gaps"]) != (messages, 0):
                bench.say(f"FLAWED: the reader got {result['delivered']} of {messages}, {result['gaps']} gaps")
        reads += [result["read_per_s"] for result in reader.results]
        bench.say(f"behind {turn}/{bench.options.rounds} live p99 {latencies['without'][-1]:.0f} µs without, "
                  f"{latencies['with'][-1]:.0f} µs with the reader")
        bench.out({"type": "run", "scenario": "behind", "round": turn, "messages": messages,
                   "p99_us_without": latencies["without"][-1], "p99_us_with": latencies["with"][-1],
                   "read_per_s": reads[-1]})
    bench.servers.kill(server)
    without, beside = (statistics.median(latencies[name]) for name in ("without", "with"))
    return [Figure(f"live p99 with a reader {messages:,} messages behind ({beside:.0f} µs; it reads "
                   f"{statistics.median(reads):,.0f}/s) / without the reader ({without:.0f} µs)", beside / without)]


def restart(bench):
    messages = max(1, bench.options.log_bytes // RESTART_PAYLOAD_BYTES)
    server = bench.servers.belfry_with_replay("restart", bench.options.bin)
    store(bench, server, "bench.sync.restart", messages, RESTART_PAYLOAD_BYTES)
    taken = []
    for turn in range(1, bench.options.rounds + 1):
        bench.servers.kill(server)
        before = time.monotonic()
        server = bench.servers.belfry_with_replay("restart", bench.options.bin)
        store(bench, server, "bench.sync.restart", 1, RESTART_PAYLOAD_BYTES, publishers=1)
        taken.append(time.monotonic() - before)
        bench.say(f"restart {turn}/{bench.options.rounds} {taken[-1]:.2f} s")
        bench.out({"type": "run", "scenario": "restart", "round": turn, "log_bytes": messages * RESTART_PAYLOAD_BYTES,
                   "seconds": taken[-1]})
    bench.servers.kill(server)
    return [Figure(f"restart after a kill with a log of {bench.options.log_bytes / MIB:,.0f} MiB: "
                   "seconds to the first publish result", statistics.median(taken))]


def memory(bench, server):
    """What the process holds, and what of it are RocksDB's buffers."""
    with open(f"/proc/{server.pid}/status", encoding="ascii", errors="replace") as lines:
        resident = next(int(line.split()[1]) * 1024 for line in lines if line.startswith("VmRSS:"))
    return resident, *bench.store_metrics(server, "buffer_bytes")


def idle(bench):
    """Twice a broker with one topic and one with many: what differs is the topics. RocksDB's buffers are bounded
    whatever the number of topics, so they are told apart."""
    topics = bench.options.topics
    found = {"one": [], "many": []}
    for name, count in (("one", 1), ("many", topics)):
        server = bench.servers.belfry_with_replay(f"idle-{name}", bench.options.bin)
        store(bench, server, f"bench.sync.idle-{name}", count, 16, topics=count, publishers=1)
        found[name].append(memory(bench, server))
        bench.servers.kill(server)
        server = bench.servers.belfry_with_replay(f"idle-{name}", bench.options.bin)
        # So that both have opened their store and answered once.
        store(bench, server, f"bench.sync.idle-{name}", 1, 16, topics=count, publishers=1)
        found[name].append(memory(bench, server))
        bench.servers.kill(server)
    each = []
    for one, many in zip(found["one"], found["many"]):
        resident, buffers = ((more - less) / topics for less, more in zip(one, many))
        each.append((resident - buffers, buffers))
    (used, used_buffers), (again, again_buffers) = each
    bench.say(f"idle: {topics} topics, {used:.0f} B each after their first message (and {used_buffers:.0f} B of "
              f"RocksDB's buffers), {again:.0f} B after a restart (and {again_buffers:.0f} B)")
    bench.out({"type": "run", "scenario": "idle", "topics": topics, "bytes_each_used": used,
               "buffer_bytes_each_used": used_buffers, "bytes_each": again, "buffer_bytes_each": again_buffers})
    return [Figure(f"memory of {topics:,} idle topics {when}: bytes each (plus {buffers * topics / MIB:.0f} MiB of "
                   "RocksDB's bounded buffers in total)", resident)
            for when, (resident, buffers) in zip(("after their first message", "after a restart"), each)]
