# SPDX-License-Identifier: Apache-2.0
"""The scenarios and metrics of `./dev bench`."""
from collections.abc import Callable
from typing import Any, NamedTuple

PAYLOAD_BYTES = 128
# The shortest rounds whose results go into the docs.
ROUND_SECONDS = 2
LABELS = {"belfry": "Belfry", "redis": "Redis", "nats": "NATS"}
# Belfry with the client's inline executor. It stands beside the defaults, and is no peer.
TUNED = "belfry-inline"
TUNED_LABEL = "Belfry, inline executor"
# Belfry without the feature that is measured. It has a ratio of its own, and competes with no peer.
PLAIN = "plain"

# What one run found, as belfry_peer_bench says it.
Result = dict[str, Any]


class Metric(NamedTuple):
    """`value`: from one run's result. `more`: whether more is better."""
    name: str
    about: str
    value: Callable[[Result], float | None]
    more: bool


class Scenario(NamedTuple):
    """`rate`: messages a second, None: as fast as the window allows. `metrics`: names of METRICS, in order.
    `idle`: nothing is published, and the subscribers are as many as the machine allows. `words`: arguments of a
    load that the other fields do not describe."""
    name: str
    about: str
    subscribers: int
    rate: int | None
    metrics: tuple[str, ...]
    publishers: int = 1
    topics: int = 1
    size: int = PAYLOAD_BYTES
    idle: bool = False
    words: tuple[str, ...] = ()


def told(field: str) -> Callable[[Result], float | None]:
    """As the result has it."""
    def value(result: Result) -> float | None:
        found: float | None = result.get(field)
        return found
    return value


def each_delivery(field: str, rate: str = "deliveries_per_s") -> Callable[[Result], float | None]:
    """CPU microseconds a delivery: the same number is CPU seconds a million deliveries. Time and rate are of the
    same seconds as the CPU; what was delivered in them is their product."""
    def value(result: Result) -> float | None:
        deliveries = result[rate] * result["seconds"]
        return None if result[field] is None or deliveries <= 0 else float(result[field] * 1e6 / deliveries)
    return value


def each_client(field: str, unit: float, by: str | None = None) -> Callable[[Result], float | None]:
    """`field` of all idle clients, shared out among them, in `unit`; `by`: and for each of these."""
    def value(result: Result) -> float | None:
        if result[field] is None:
            return None
        return float(result[field] / unit / result["clients"] / (result[by] if by else 1))
    return value


METRICS = {metric.name: metric for metric in (
    Metric("deliveries_per_s", "deliveries/s", told("deliveries_per_s"), True),
    Metric("server_cpu_us", "server CPU, µs per delivery", each_delivery("broker_cpu_s"), False),
    Metric("client_cpu_us", "client CPU, µs per delivery", each_delivery("client_cpu_s"), False),
    Metric("p50_us", "latency p50, µs", told("p50_us"), False),
    Metric("p99_us", "latency p99, µs", told("p99_us"), False),
    Metric("p999_us", "latency p99.9, µs", told("p999_us"), False),
    Metric("publishes_per_s", "publishes/s", told("publishes_per_s"), True),
    Metric("clients", "clients connected", told("clients"), True),
    Metric("idle_server_kib", "server memory, KiB per client", each_client("broker_bytes", 1024), False),
    Metric("idle_server_cpu_us", "server CPU, µs/s per client", each_client("broker_cpu_s", 1e-6, "seconds"),
           False),
    Metric("idle_client_kib", "client memory, KiB per client", each_client("client_bytes", 1024), False),
    Metric("idle_client_cpu_us", "client CPU, µs/s per client", each_client("client_cpu_s", 1e-6, "seconds"),
           False),
    # ./dev bench presence alone.
    Metric("join_ms", "until a watcher has seen all joins, ms", told("ms"), False),
    Metric("idle_percent", "server CPU with idle members, % of a core", told("idle_percent"), False),
    # ./dev bench cluster alone.
    Metric("hop_us", "latency p50 added by the hop, µs", told("hop_us"), False),
    # ./dev bench node alone.
    Metric("publish_cpu_us", "client CPU, µs per publish", each_delivery("client_cpu_s", "publishes_per_s"), False),
    Metric("ms", "ms", told("ms"), False),
    Metric("memory_mib", "memory at the end, MiB", lambda result: float(result["memory"][-1] / (1 << 20)), False),
    Metric("memory_growth", "memory at the end / halfway",
           lambda result: float(result["memory"][-1] / result["memory"][0]), False),
    # ./dev bench state alone.
    Metric("read_per_s", "entries read/s", told("read_per_s"), True),
    Metric("read_per_core", "entries read per second of server CPU", told("read_per_core"), True),
    Metric("change_cpu_us", "server CPU, µs per publish", told("change_cpu_us"), False),
    Metric("key_bytes", "bytes per key, without the payload", told("key_bytes"), False),
    Metric("idle_cpu_us", "server CPU, µs per second", told("idle_cpu_us"), False),
    # ./dev bench socketio alone.
    Metric("packets_per_s", "packets/s", told("packets_per_s"), True),
    Metric("socketio_cpu_us", "CPU of the Socket.IO servers, µs per packet",
           each_delivery("socketio_cpu_s", "packets_per_s"), False),
    Metric("recovered", "browsers that recovered their session", told("recovered"), True),
    Metric("missed", "deliveries that never arrived", told("missed"), False),
    Metric("repeated", "deliveries that arrived twice", told("repeated"), False),
)}

FAST = ("deliveries_per_s", "server_cpu_us", "client_cpu_us")
LATE = ("deliveries_per_s", "p50_us", "p99_us", "p999_us", "server_cpu_us", "client_cpu_us")
ROUND_TRIP = ("p50_us", "p99_us")
IDLE = ("clients", "idle_server_kib", "idle_server_cpu_us", "idle_client_kib", "idle_client_cpu_us")

USUAL = (
    Scenario("fanout-1", "1 → 1, at full speed", 1, None, FAST),
    Scenario("fanout-10", "1 → 10, at full speed", 10, None, FAST),
    Scenario("fanout-100", "1 → 100, at full speed", 100, None, FAST),
    Scenario("latency", "1 → 10 at 10,000 messages/s", 10, 10_000, LATE),
    Scenario("latency-1", "1 → 1 at 10,000 messages/s", 1, 10_000, ROUND_TRIP),
    Scenario("result", "a publish that waits for its result", 0, None, ROUND_TRIP, words=("--result",)),
)
SHAPES = (
    Scenario("result-future", "a publish that waits for its result, with Belfry on a future", 0, None, ROUND_TRIP,
             words=("--result", "--future")),
    Scenario("fanout-1000", "1 → 1,000, at full speed", 1000, None, FAST),
    Scenario("fanin-50", "50 → 1, at full speed", 1, None, FAST, publishers=50),
)
# Thousands of connections: last, as they ask most of the machine.
CROWDS = (
    Scenario("topics-1000", "1 → 1,000 topics with 5 subscribers each, at full speed", 5000, None, FAST, topics=1000),
    Scenario("idle", "idle clients, each subscribed to one topic", 10_000, None, IDLE, idle=True),
)
SIZES = tuple(Scenario(f"size-{size}", f"1 → 10, payloads of {size:,} bytes, at full speed", 10, None, FAST[:2],
                       size=size) for size in (16, 64, 256, 1024, 4096, 16384))
# Ten steps for each hundredfold: enough to see where latency breaks away.
RATES = tuple(Scenario(f"rate-{rate}", f"1 → 10 at {rate:,} messages/s", 10, rate, ("p50_us", "p99_us"))
              for rate in (1000, 1600, 2500, 4000, 6300, 10_000, 16_000, 25_000, 40_000, 63_000, 100_000, 160_000,
                           250_000, 400_000, 630_000, 1_000_000))
# With half of the messages later than this a queue grows: the system does not keep up with the rate.
BEHIND_US = 20_000
# In a row, and the next is not tried: one may be the machine's fault.
BEHIND_STEPS = 2

SCENARIOS = {scenario.name: scenario for scenario in (*USUAL, *SHAPES, *SIZES, *RATES, *CROWDS)}
# Names for several: what they are about, and which.
GROUPS = {
    "sizes": ("1 → 10 with payloads of 16 bytes to 16 KiB; for a single size: size-1024", SIZES),
    "rates": ("1 → 10, at rising rates until the system falls behind; for a single rate: rate-10000", RATES),
    "all": ("everything above", tuple(SCENARIOS.values())),
}
