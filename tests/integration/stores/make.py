#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes the data directories of a release, for store_formats_test.py, and writes down what they hold.

usage: make.py BIN FOLDER     BIN: the programs of the release; FOLDER: a new one, as stores/format-2

  FOLDER/stopped    of a broker that was stopped in order
  FOLDER/killed     the same data later, after kill -9

In both, older messages stand in RocksDB's tables and the last ones in its log.

The test reads with the functions of this file, so they ask only for what every release answers.
"""
import importlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[3]
PATIENCE = 60  # seconds; nothing takes this long unless it is broken

CONFIGURATION = """\
[node]
id = "keeper"
data_dir = "data"
runtime_dir = "run"

[store]
free_min = "16MiB"
ballast = "0B"

[[topics]]
match = "orders.>"
replay = "disk"
retain_bytes = "1GiB"

[[topics]]
match = "metrics.>"
replay = "disk"
durability = "async"

[[topics]]
match = "latest.*"
replay = "disk"
retain_messages = 3

[[topics]]
match = "status.>"
replay = "memory"

[[topics]]
match = "rooms.*"
replay = "disk"
retain_messages = 2
keys = 10
"""

# What is said at run time, for a topic or a filter.
SETTINGS = (
    ("audit.eu", "--replay", "disk", "--durability", "async", "--retain-bytes", "1MiB"),
    ("orders.test", "--replay", "none"),
    ("--wildcard", "notes.>", "--replay", "disk", "--retain-age", "7d"),
    ("rooms.b", "--replay", "disk", "--keys", "5"),
    ("--wildcard", "notes.*.draft", "--replay", "memory", "--retain-messages", "10"),
)

ODD_TOPIC = "orders.Äpfel & 'ω' 🔔..*.>"  # legal: blanks, quotes, an empty segment, what would be wildcards
PRODUCER = bytes(range(100, 116))

# Of `belfry topic show`: what a store keeps for a topic.
KEPT = ("replay", "durability", "retain_age_ms", "retain_bytes", "retain_messages", "keys", "settings_from",
        "settings_filter", "epoch", "floor", "head")
TOPICS_WITHOUT_LOG = ("orders.test", "notes.later", "rooms.b", "notes.a.draft", "status.now", "elsewhere")

Json = dict[str, Any]
Command = Callable[..., str]  # runs `belfry` with these words and gives what it prints


def json_lines(text: str) -> list[Json]:
    return [json.loads(line) for line in text.splitlines()]


def contents(belfry: Command, without_log: Iterable[str] = TOPICS_WITHOUT_LOG) -> dict[str, Json]:
    """All that is kept, by topic: its settings, where its log stands, and each message."""
    with_log = [line["topic"] for line in json_lines(belfry("topics", "--json")) if line["epoch"] is not None]
    found = {}
    for topic in sorted({*with_log, *without_log}):
        (shown,) = json_lines(belfry("topic", "show", topic, "--literal", "--json"))
        found[topic] = {key: shown[key] for key in KEPT}
        if topic in with_log:
            found[topic]["messages"] = json_lines(belfry("fetch", topic, "--literal", "--json"))
        if topic in with_log and shown.get("keys"):
            found[topic]["values"] = json_lines(belfry("fetch", topic, "--literal", "--from", "state", "--json"))
    return found


class Publisher:
    """Publishes with a sequence of its own choice, as a client does that tries again."""

    def __init__(self, port: int) -> None:
        # The modules are made of the project's .proto files.
        with tempfile.TemporaryDirectory(prefix="belfry-stubs-") as folder:
            subprocess.run(["protoc", "-I", ROOT / "proto", f"--python_out={folder}", "belfry/v1/broker.proto"],
                           check=True)
            sys.path.insert(0, folder)
            self.messages = importlib.import_module("belfry.v1.broker_pb2")
            sys.path.remove(folder)
        self.channel = importlib.import_module("grpc").insecure_channel(f"127.0.0.1:{port}")
        self.call = self.channel.unary_unary(
            "/belfry.v1.Broker/Publish", request_serializer=self.messages.PublishRequest.SerializeToString,
            response_deserializer=self.messages.PublishResponse.FromString)

    def publish(self, sequence: int, messages: list[Json]) -> list[list[Any]]:
        """Their positions: epoch, offset. Each message: fields of Publish."""
        request = self.messages.PublishRequest(producer_id=PRODUCER, first_sequence=sequence, messages=[
            self.messages.Publish(ack=self.messages.ACK_LEVEL_ACCEPTED, **message) for message in messages])
        outcomes = self.call(request, timeout=PATIENCE).outcomes
        assert all(each.outcome == self.messages.OUTCOME_OK for each in outcomes), outcomes
        return [[f"{each.position.epoch:016x}", each.position.offset] for each in outcomes]

    def close(self) -> None:
        self.channel.close()


def wait_for(what: str, look: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not look():
        if time.monotonic() > deadline:
            sys.exit(f"make.py: not within {PATIENCE} s: {what}")
        time.sleep(0.01)


# RocksDB writes the name of the machine into its files; after these words it is "belfry".
AS_BELFRY = ["unshare", "--uts", "--map-root-user", "sh", "-c", 'hostname belfry && exec "$@"', "sh"]


class Broker:
    """One run of the release's belfryd over the data in the working folder."""

    def __init__(self, programs: pathlib.Path, folder: pathlib.Path) -> None:
        self.programs = programs
        self.folder = folder
        ports = folder / "ports"
        ports.unlink(missing_ok=True)
        self.process = subprocess.Popen(
            [*AS_BELFRY, programs / "belfryd", "--config", "belfry.toml", "--ports-file", ports,
             *(word for name in ("grpc", "peer", "http") for word in ("--set", f"listen.{name}=127.0.0.1:0"))],
            cwd=folder)
        wait_for("the ports file", lambda: ports.exists() or self.process.poll() is not None)
        self.port: int = json.loads(ports.read_text())["grpc"]
        self.peer = f"127.0.0.1:{json.loads(ports.read_text())['peer']}"
        self.publisher = Publisher(self.port)

    def belfry(self, *words: str) -> str:
        return subprocess.run([*AS_BELFRY, self.programs / "belfry", "--server", f"127.0.0.1:{self.port}", *words],
                              check=True, capture_output=True, text=True, timeout=PATIENCE).stdout

    def read_orders(self) -> None:
        """A client reads them all, and keeps its position in a file."""
        heads = sum(topic["head"] for name, topic in contents(self.belfry, ()).items() if name.startswith("orders."))
        with subprocess.Popen([self.programs / "examples/order_ledger", "positions", f"127.0.0.1:{self.port}"],
                              cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as ledger:
            assert ledger.stdin and ledger.stdout
            for _ in range(heads + 1):  # a line for each, after that of the verdict
                ledger.stdout.readline()
            ledger.stdin.close()

    def end(self, kill: bool = False) -> None:
        self.publisher.close()
        if kill:
            self.process.kill()
        else:
            self.process.terminate()
        self.process.wait(PATIENCE)


def fill(broker: Broker, life: int) -> list[Json]:
    """Publishes something to each topic. What went to orders, to be sent again: the log knows it already."""
    requests: list[list[Json]] = [
        [{"topic": "orders.eu", "payload": f"{life}: {what}".encode()} for what in ("bread", "salt", "candles")],
        [{"topic": "orders.eu", "payload": f"{life}: a loaf for topic two".encode()},
         {"topic": ODD_TOPIC, "payload": f"{life}: apples".encode()}],
        [{"topic": "metrics.load", "payload": str(life * number).encode()} for number in range(4)],
        [{"topic": "latest.price", "payload": f"{life}.{number}".encode()} for number in range(4)],
        [{"topic": "latest.price", "payload": f"{life}.{number}".encode()} for number in range(4, 6)],
        [{"topic": "audit.eu", "payload": bytes(range(256)), "key": b"\x00\xff", "headers": [
            {"key": "life", "value": str(life).encode()}, {"key": "raw", "value": b"\xfe\x00"}]}],
        [{"topic": "notes.long", "payload": b"The same line again and again. " * 40, "key": b"long"},
         {"topic": "notes.long", "payload": b""}],
        [{"topic": "rooms.a", "payload": str(life).encode(), "key": key} for key in (b"first", b"last", b"gone")],
        [{"topic": "rooms.a", "payload": b"", "key": b"gone"}, {"topic": "rooms.a", "key": b"sum", "headers": [
            {"key": "belfry-add", "value": str(life).encode()}]}],
    ]
    written = []
    for number, messages in enumerate(requests):
        sequence = 1 + 100 * life + 10 * number
        positions = broker.publisher.publish(sequence, messages)
        if messages[0]["topic"].startswith("orders."):
            written.append({"sequence": sequence, "positions": positions, "messages": [
                {"topic": message["topic"], "payload": message["payload"].decode()} for message in messages]})

    def trimmed() -> bool:
        (shown,) = json_lines(broker.belfry("topic", "show", "latest.price", "--json"))
        return bool(shown["head"] - shown["floor"] == 3)
    wait_for("retention", trimmed)
    return written


def text_of(value: Any, depth: int = 0) -> str:
    """JSON with a message a line."""
    if depth == 4 or not isinstance(value, (dict, list)) or not value:
        return json.dumps(value, ensure_ascii=False)
    indent = "\n" + " " * depth
    if isinstance(value, list):
        return "[" + ",".join(f"{indent} {text_of(part, depth + 1)}" for part in value) + f"{indent}]"
    return "{" + ",".join(f"{indent} {json.dumps(name, ensure_ascii=False)}: {text_of(part, depth + 1)}"
                          for name, part in value.items()) + indent + "}"


def keep(folder: pathlib.Path, target: pathlib.Path, expected: Json) -> None:
    """Copies what a later release opens: without lock files, and without RocksDB's OPTIONS, which it does not read.
    Without `origin`, the copy counts as adopted."""
    left_out = shutil.ignore_patterns("LOCK", "lock", "OPTIONS-*", "origin", "ports", "run")
    shutil.copytree(folder, target, ignore=left_out)
    (target / "expected.json").write_text(text_of(expected) + "\n")
    name = os.uname().nodename.encode()
    for path in target.rglob("*"):
        if path.is_file() and (str(folder).encode() in path.read_bytes() or b"identity" + name in path.read_bytes()):
            sys.exit(f"make.py: {path} names this machine")


def make(programs: pathlib.Path, target: pathlib.Path, folder: pathlib.Path) -> None:
    (folder / "belfry.toml").write_text(CONFIGURATION)
    broker = Broker(programs, folder)
    for words in SETTINGS:
        broker.belfry("topic", "set", *words, "--yes")
    retries = fill(broker, 1)
    # The topics that are not synced begin a second epoch.
    broker.end(kill=True)
    shutil.rmtree(folder / "run")

    broker = Broker(programs, folder)
    broker.read_orders()
    read = {name: topic["head"] for name, topic in contents(broker.belfry, ()).items()}
    for life, name in ((2, "stopped"), (3, "killed")):
        retries += fill(broker, life)
        topics = contents(broker.belfry)
        unread = [f"{topic} {message['offset']}: {message['payload']}" for topic, head in read.items()
                  if topic.startswith("orders.") for message in topics[topic]["messages"][head:]]
        broker.end(kill=name == "killed")
        keep(folder, target / name, {"killed": name == "killed", "topics": topics, "retries": retries,
                                     "unread_orders": unread})
        if name == "stopped":
            broker = Broker(programs, folder)


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    target = pathlib.Path(sys.argv[2]).resolve()
    target.mkdir()
    with tempfile.TemporaryDirectory(prefix="belfry-store-") as folder:
        make(pathlib.Path(sys.argv[1]).resolve(), target, pathlib.Path(folder))


if __name__ == "__main__":
    main()
