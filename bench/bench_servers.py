# SPDX-License-Identifier: Apache-2.0
"""Starts the brokers that `./dev bench` measures, each on its own loopback port. They write to disk only for replay,
and their output limits are lifted, so that none drops messages or disconnects a client where another would not. Every
process that was started is stopped by its process id."""
import contextlib
import json
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import time
import urllib.request

from bench_peers import redis_peers
from programs import END_SECONDS, START_SECONDS, Program, Trouble, wait_for_ports

PORT_TRIES = 5  # a free port may be taken by another before the server has it
ANSWER_SECONDS = 1
# Not /usr/sbin/rabbitmq-server, which runs the machine's own instance.
RABBITMQ = pathlib.Path("/usr/lib/rabbitmq/bin/rabbitmq-server")

REPLAY_SETTINGS = """[[topics]]
match = "bench.sync.>"
replay = "disk"
durability = "sync"
[[topics]]
match = "bench.async.>"
replay = "disk"
durability = "async"
"""

REDIS_SETTINGS = ["--save", "", "--appendonly", "no", "--client-output-buffer-limit", "pubsub 0 0 0"]

NATS_CONFIGURATION = """host: 127.0.0.1
port: {port}
max_pending: 1GB
write_deadline: "60s"
"""


class Server:
    """A running broker: `address` HOST:PORT, `pid`, `settings` as a text for people."""

    def __init__(self, system, program, port, settings):
        self.system = system
        self.program = program
        self.address = f"127.0.0.1:{port}"
        self.pid = program.process.pid
        self.settings = settings
        self.grpc = None
        self.http = None
        self.web = None
        self.redis = None
        self.peer = None
        # Of belfryd: its directory of programs, and the arguments that it was started with.
        self.started_with = None


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def answers(port, say, expect):
    """Whether the server there greets as its protocol says."""
    try:
        with socket.create_connection(("127.0.0.1", port), ANSWER_SECONDS) as connection:
            connection.sendall(say)
            return connection.recv(len(expect)) == expect
    except OSError:
        return False


def ask_redis(server, *words):
    """One command, and its answer as it comes, which is short."""
    host, port = server.address.split(":")
    command = f"*{len(words)}\r\n" + "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)
    with socket.create_connection((host, int(port)), ANSWER_SECONDS) as connection:
        connection.sendall(command.encode())
        answer = connection.recv(65536).decode("utf-8", "replace")
    if answer.startswith("-"):
        raise Trouble(f"Redis refused {' '.join(map(str, words))}: {answer[1:].strip()}")
    return answer


def find(program):
    # Debian puts nats-server where only root's path leads.
    found = shutil.which(program) or shutil.which(program, path="/usr/sbin:/usr/local/sbin")
    if found is None:
        raise Trouble(f"{program} is not installed; run ./dev deps")
    return found


def nats_neighbours(routez):
    """From NATS 2.10 on, a server has several routes to each neighbour."""
    return len({route["remote_id"] for route in routez.get("routes") or ()})


def redis_program(peer="redis"):
    return redis_peers()[peer].program


def frozen_children(process):
    """Stops the process, so that it neither forks nor reaps a child, and returns the pids of its children."""
    if process.poll() is not None:
        return []
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
    return [int(pid) for path in pathlib.Path(f"/proc/{process.pid}/task").glob("*/children")
            for pid in path.read_text().split()]


class Servers:
    """Use it with `with`: at the end none is left."""

    def __init__(self, folder):
        self.folder = folder
        self.programs = []
        self.problems = []
        # The words before the command of each server, for a tool that runs it.
        self.wrapper = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for program in reversed(self.programs):
            early = program.process.poll() is not None
            code = program.end()
            if code is None:
                self.problems.append(f"{program.name} did not exit within {END_SECONDS} s and was killed")
            elif early:
                self.problems.append(f"{program.name} exited unexpectedly with code {code}"
                                     f"{program.last_words()}")

    def start(self, name, words):
        home = self.folder / name
        home.mkdir(exist_ok=True)
        program = Program(name, [*self.wrapper, *words], self.folder, cwd=home)
        self.programs.append(program)
        return program

    def check(self):
        for program in self.programs:
            program.check()

    def start_on_free_port(self, name, words_for, say, expect, seconds=START_SECONDS):
        """For servers that cannot choose a port themselves. The program and its port."""
        for tries_left in reversed(range(PORT_TRIES)):
            port = free_port()
            program = self.start(name, words_for(port))
            deadline = time.monotonic() + seconds
            while program.process.poll() is None and time.monotonic() < deadline:
                if answers(port, say, expect):
                    return program, port
                time.sleep(0.01)
            if program.process.poll() is None or not tries_left:
                break
            self.programs.remove(program)  # ended already
        program.check()
        raise Trouble(f"{name} did not answer within {seconds} s; its log: {program.log}")

    def kill(self, server):
        """As a power cut for the process: it cannot tidy up. What it stored stays."""
        process = server.program.process
        # Redis forks to rewrite its log, and that child would go on writing into the directory.
        children = [os.pidfd_open(pid) for pid in frozen_children(process)]
        process.kill()
        process.wait()
        for child in children:
            with contextlib.suppress(ProcessLookupError):
                signal.pidfd_send_signal(child, signal.SIGKILL)
            select.select([child], [], [], END_SECONDS)
            os.close(child)
        self.programs.remove(server.program)

    def stop(self, server):
        server.program.check()
        self.programs.remove(server.program)
        if server.program.end() is None:
            raise Trouble(f"{server.program.name} did not exit within {END_SECONDS} s and was killed")

    def belfry(self, name, binaries, words=(), settings="defaults"):
        ports_file = self.folder / f"{name}.ports"
        ports_file.unlink(missing_ok=True)
        program = self.start(name, [binaries / "belfryd", "--set", "listen.grpc=127.0.0.1:0", "--set",
                                    "listen.http=127.0.0.1:0", "--ports-file", ports_file, *words])
        ports = wait_for_ports(program, ports_file)
        server = Server(name, program, ports["redis"] or ports["grpc"], settings)
        server.grpc = f"127.0.0.1:{ports['grpc']}"
        server.http = f"127.0.0.1:{ports['http']}"
        server.peer = f"127.0.0.1:{ports['peer']}"
        server.web = f"127.0.0.1:{ports.get('web')}"
        server.redis = f"127.0.0.1:{ports['redis']}"
        server.started_with = binaries, words
        return server

    def belfry_again(self, ended):
        """Starts a node with every listener again, with its data and on its ports."""
        binaries, words = ended.started_with
        ports = [word for name in ("grpc", "http", "peer", "web", "redis")
                 for word in ("--set", f"listen.{name}={getattr(ended, name)}")]
        server = self.belfry(ended.system, binaries, [*words, *ports], ended.settings)
        server.started_with = ended.started_with
        return server

    def belfry_as_redis(self, binaries, words=()):
        """Its address is that of the Redis listener."""
        return self.belfry("belfry", binaries, ["--set", "listen.redis=127.0.0.1:0", "--set", "listen.peer=", "--set",
                                                "limits.connections_per_address=10000", *words])

    def belfry_with_replay(self, name, binaries):
        """Of the same name: with what was stored before."""
        configuration = self.folder / f"{name}.toml"
        configuration.write_text(REPLAY_SETTINGS)
        return self.belfry(name, binaries, ["--config", configuration], "persistent topics, durability sync and async")

    def redis_streams(self, name, fsync, peer="redis"):
        settings = ["--save", "", "--appendonly", "yes", "--appendfsync", fsync]
        program, port = self.start_on_free_port(
            name, lambda port: [redis_program(peer), "--bind", "127.0.0.1", "--port", str(port), *settings],
            b"PING\r\n", b"+PONG")
        return Server(name, program, port, f"save '', appendonly yes, appendfsync {fsync}")

    def jetstream(self, name):
        configuration = self.folder / f"{name}.conf"

        def words(port):
            configuration.write_text(NATS_CONFIGURATION.format(port=port)
                                     + f'jetstream {{ store_dir: "{self.folder / name}" }}\n')
            return [find("nats-server"), "--config", configuration]
        program, port = self.start_on_free_port(name, words, b"", b"INFO")
        return Server(name, program, port, "JetStream in files, its own sync interval")

    def rabbitmq(self, name):
        """With a port mapper of its own, because Erlang would otherwise leave one running."""
        home = self.folder / name
        _, mapper = self.start_on_free_port(
            "epmd", lambda port: [find("epmd"), "-address", "127.0.0.1", "-port", str(port)], b"\0\1n", b"\0\0")

        def words(port):
            home.mkdir(exist_ok=True)
            (home / "rabbitmq.conf").write_text(
                f"listeners.tcp.default = 127.0.0.1:{port}\ndistribution.listener.interface = 127.0.0.1\n")
            variables = {"NODENAME": "bench@localhost", "DIST_PORT": free_port(), "MNESIA_BASE": home, "LOG_BASE": home,
                         "CONFIG_FILE": home / "rabbitmq.conf", "CONF_ENV_FILE": home / "none",
                         "ENABLED_PLUGINS_FILE": home / "plugins", "ALLOW_INPUT": "1",
                         "SERVER_ADDITIONAL_ERL_ARGS": "-noinput"}
            return ["env", f"HOME={home}", f"ERL_EPMD_PORT={mapper}", "ERL_EPMD_ADDRESS=127.0.0.1",
                    *(f"RABBITMQ_{key}={value}" for key, value in variables.items()), RABBITMQ]
        # Erlang needs more than START_SECONDS on a busy machine.
        program, port = self.start_on_free_port(name, words, b"AMQP\0\0\x09\x01", b"\x01", 4 * START_SECONDS)
        return Server(name, program, port, "defaults")

    def await_all(self, what, look):
        deadline = time.monotonic() + START_SECONDS
        while not look():
            self.check()
            if time.monotonic() > deadline:
                raise Trouble(f"{what} did not become ready within {START_SECONDS} s")
            time.sleep(0.05)

    def belfry_cluster(self, binaries, nodes=3, topics=None):
        """The brokers, all linked. `topics`: tables of the configuration; all nodes keep them."""
        brokers = []
        name = "keeper" if topics else "belfry"
        keeps = []
        if topics:
            (self.folder / "topics.toml").write_text(topics)
            keeps = ["--config", self.folder / "topics.toml", "--set",
                     f"cluster.nodes={','.join(f'n{number}' for number in range(nodes))}"]
        for number in range(nodes):
            seeds = brokers[0].peer if brokers else ""
            words = [*keeps, "--set", f"node.id=n{number}", "--set", "listen.peer=127.0.0.1:0", "--set",
                     "limits.connections_per_address=10000"]
            words += ["--set", f"cluster.seeds={seeds}"] if seeds else []
            brokers.append(self.belfry(f"{name}-{number}", binaries, words, f"{nodes} nodes, defaults"))
        self.await_all("the Belfry cluster", lambda: all(
            sum(self.links(broker, "link_up").values()) == nodes - 1 for broker in brokers))
        return brokers

    @staticmethod
    def links(broker, metric):
        """By peer, of its metrics page."""
        with urllib.request.urlopen(f"http://{broker.http}/metrics") as page:
            text = page.read().decode()
        return {peer: float(value) for peer, value in
                re.findall(rf'^belfry_cluster_{metric}{{peer="([^"]*)"}} (\S+)$', text, re.MULTILINE)}

    def redis_cluster(self, nodes=3):
        """Each node has its part of the slots."""
        servers = []
        for number in range(nodes):
            bus = free_port()
            program, port = self.start_on_free_port(
                f"redis-{number}", lambda port, bus=bus: [redis_program(), "--bind", "127.0.0.1", "--port",
                                                          str(port), "--cluster-port", str(bus), "--cluster-enabled",
                                                          "yes", *REDIS_SETTINGS],
                b"PING\r\n", b"+PONG")
            servers.append(Server("redis", program, port, f"{nodes} nodes, save '', appendonly no"))
            servers[-1].bus = bus
        slots = 16384
        for number, server in enumerate(servers):
            first, last = slots * number // nodes, slots * (number + 1) // nodes - 1
            ask_redis(server, "CLUSTER", "ADDSLOTSRANGE", first, last)
            host, port = servers[0].address.split(":")
            if number:
                ask_redis(server, "CLUSTER", "MEET", host, port, servers[0].bus)
        self.await_all("the Redis cluster", lambda: all(
            "cluster_state:ok" in (found := ask_redis(server, "CLUSTER", "INFO"))
            and f"cluster_known_nodes:{nodes}" in found for server in servers))
        return servers

    def nats_cluster(self, nodes=3, jetstream=False):
        name = "jetstream" if jetstream else "nats"
        buses = [free_port() for _ in range(nodes)]
        routes = ", ".join(f'"nats://127.0.0.1:{bus}"' for bus in buses)
        servers = []
        for number, bus in enumerate(buses):
            configuration = self.folder / f"{name}-{number}.conf"
            monitor = free_port()
            store = f'jetstream {{ store_dir: "{self.folder / f"{name}-{number}"}" }}\n' if jetstream else ""

            def words(port, bus=bus, monitor=monitor, configuration=configuration, number=number, store=store):
                configuration.write_text(
                    NATS_CONFIGURATION.format(port=port) + f"server_name: n{number}\nhttp: \"127.0.0.1:{monitor}\"\n"
                    f'cluster {{ name: town, listen: "127.0.0.1:{bus}", routes: [{routes}] }}\n' + store)
                return [find("nats-server"), "--config", configuration]
            program, port = self.start_on_free_port(f"{name}-{number}", words, b"", b"INFO")
            servers.append(Server("nats", program, port, f"{nodes} nodes, max_pending 1GB, write_deadline 60s"))
            servers[-1].http = f"127.0.0.1:{monitor}"

        def linked(server):
            with urllib.request.urlopen(f"http://{server.http}/routez") as page:
                return nats_neighbours(json.load(page)) == nodes - 1
        self.await_all("the NATS cluster", lambda: all(map(linked, servers)))

        def led(server):
            with urllib.request.urlopen(f"http://{server.http}/jsz") as page:
                return json.load(page).get("meta_cluster", {}).get("leader")
        if jetstream:
            self.await_all("JetStream", lambda: all(map(led, servers)))
        return servers

    def redis(self, name="redis", more=()):
        """`name`: one of redis_peers()."""
        words = [redis_program(name), "--bind", "127.0.0.1", *REDIS_SETTINGS, *more]
        program, port = self.start_on_free_port(name, lambda port: [*words, "--port", str(port)], b"PING\r\n", b"+PONG")
        return Server(name, program, port, "save '', appendonly no, client-output-buffer-limit pubsub 0 0 0")

    def nats(self):
        configuration = self.folder / "nats.conf"

        def words(port):
            configuration.write_text(NATS_CONFIGURATION.format(port=port))
            return [find("nats-server"), "--config", configuration]
        program, port = self.start_on_free_port("nats", words, b"", b"INFO")
        return Server("nats", program, port, "max_pending 1GB, write_deadline 60s")
