# SPDX-License-Identifier: Apache-2.0
"""Simulated regions: IPv6-only network namespaces, joined by wires with delay, jitter and loss (Debian's
vde-wirefilter). Needs root. The machine's own network is not changed, and the namespaces end with their processes.

    if problem := regions_net.missing(): ...       # why this machine cannot do it, or ""
    with Network(folder, ["ams", "syd"], round_trip_ms=150) as network:
        host = network.add_host("ams")             # a machine with a new address
        Program("a", host.command("belfryd", "--set", "listen.grpc=[::]:7450"), folder)
        host.endpoint(7450)                        # "[fd85:1::10]:7450"; host.address, host.region
        network.set_name("belfry.internal", [host])  # what hosts get when they look this name up
        network.shape(round_trip_ms=150, jitter_ms=10, loss_percent=1)
        network.cut("syd"); network.mend("syd")    # silently drops everything between it and the other regions
        network.bytes_sent("ams", "syd")           # so far, with packet headers
        with network.entered(): ...                # this thread's new sockets, threads and processes reach every
                                                   # host without delay, also during a cut
        network.forward(host, 8080)                # a port of the machine's 127.0.0.1 that leads there, for a browser
        network.remove_host(host)                  # its address no longer answers

    host ─┬─ router of ams ══ wirefilter ══ router of syd ─┬─ host
    host ─┘        └─────────── entered() ───────────┘     └─ host

End the programs on the hosts before the network. Errors raise programs.Trouble.
"""
import contextlib
import ctypes
import fcntl
import itertools
import json
import os
import pathlib
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Iterable, Iterator, Sequence

from programs import START_SECONDS, Trouble, end_with_parent

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNET = 0x40000000
PACKAGES = {"ip": "iproute2", "nsenter": "util-linux", "wirefilter": "vde-wirefilter", "vde_plug": "vdeplug"}
OBSERVER = "fd85:ffff::1"
# vde_plug and wirefilter write to each other with blocking calls, so both pipes must never be full at once.
PIPE_BYTES = 32 << 20
WIREFILTER_PROMPT = b"VDEwf$ "


def missing() -> str:
    """What this machine lacks for a Network, or ""."""
    if os.geteuid() != 0:
        return "simulated regions need root, for network namespaces"
    if not os.path.exists("/dev/net/tun"):
        return "simulated regions need /dev/net/tun"
    absent = sorted({package for program, package in PACKAGES.items() if not shutil.which(program)})
    return f"simulated regions need the Debian packages {', '.join(absent)}" if absent else ""


def _check(result: int, call: str) -> None:
    if result != 0:
        raise Trouble(f"{call} failed: {os.strerror(ctypes.get_errno())}")


@contextlib.contextmanager
def _namespace_restored() -> Iterator[None]:
    before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    try:
        yield
    finally:
        _check(LIBC.setns(before, CLONE_NEWNET), "setns")
        os.close(before)


class _Namespace:
    """Exists as long as it is open, or has processes."""

    def __init__(self, forwards: bool = False) -> None:
        with _namespace_restored():
            _check(LIBC.unshare(CLONE_NEWNET), "unshare")
            self.fd = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
            settings = pathlib.Path("/proc/sys/net/ipv6/conf")
            (settings / "default/accept_dad").write_text("0")  # new addresses are usable at once
            (settings / "all/forwarding").write_text(str(int(forwards)))
        self.path = f"/proc/{os.getpid()}/fd/{self.fd}"
        self.ip("link set lo up")

    def command(self, *words: object) -> list[str]:
        return ["nsenter", f"--net={self.path}", *map(str, words)]

    def ip(self, *commands: str) -> str:
        done = subprocess.run(self.command("ip", "-json", "-stats", "-batch", "-"), input="\n".join(commands) + "\n",
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Trouble(f"ip failed: {done.stderr.strip()} ({'; '.join(commands)})")
        return done.stdout

    def close(self) -> None:
        os.close(self.fd)


class Host:
    """A machine in a region."""

    def __init__(self, region: str, address: str, cable: str, folder: pathlib.Path) -> None:
        self.region = region
        self.address = address
        self._cable = cable
        self._folder = folder
        self._namespace = _Namespace()

    def endpoint(self, port: int) -> str:
        return f"[{self.address}]:{port}"

    def command(self, *words: object) -> list[str]:
        """The command line that runs these words on this host. The process keeps its id, so signals reach it."""
        names = 'mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf && exec "$@"'
        return self._namespace.command("unshare", "--mount", "--propagation", "private", "sh", "-c", names,
                                       self._folder, *words)


class _Wire:
    """Between the routers of two regions: a tap device at each end, and wirefilter in the middle."""

    def __init__(self, ends: Sequence[tuple[_Namespace, str]], control: pathlib.Path) -> None:
        self.control = control
        self.processes: list[subprocess.Popen[bytes]] = []
        control.unlink(missing_ok=True)
        pipes = [os.pipe() for _ in range(4)]
        from_left, to_left, from_right, to_right = pipes
        try:
            for reading, _ in pipes:
                with contextlib.suppress(PermissionError):  # without CAP_SYS_RESOURCE, the most is 1 MiB
                    fcntl.fcntl(reading, fcntl.F_SETPIPE_SZ, 1 << 20)
                    fcntl.fcntl(reading, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
            for (router, tap), inward, outward in zip(ends, (to_left, to_right), (from_left, from_right)):
                self._start(router.command("vde_plug", f"tap://{tap}"), inward[0], outward[1])
            self._start(["env", f"ALTERNATE_STDIN={from_right[0]}", f"ALTERNATE_STDOUT={to_right[1]}", "wirefilter",
                         "--mgmt", str(control)], from_left[0], to_left[1], (from_right[0], to_right[1]))
        except BaseException:
            self.close()
            raise
        finally:
            for fd in itertools.chain(*pipes):
                os.close(fd)

    def _start(self, words: Sequence[str], stdin: int, stdout: int, more: Sequence[int] = ()) -> None:
        with open(self.control.with_suffix(".log"), "ab") as log:
            self.processes.append(subprocess.Popen(words, stdin=stdin, stdout=stdout, stderr=log, pass_fds=more,
                                                   start_new_session=True, preexec_fn=end_with_parent))
        # A wire that waits for the processor would add delay that nobody has asked for.
        with contextlib.suppress(PermissionError):
            os.setpriority(os.PRIO_PROCESS, self.processes[-1].pid, -15)

    def tell(self, *commands: str) -> None:
        deadline = time.monotonic() + START_SECONDS
        with socket.socket(socket.AF_UNIX) as console:
            while console.connect_ex(str(self.control)) != 0:
                if time.monotonic() > deadline or any(each.poll() is not None for each in self.processes):
                    raise Trouble(f"wirefilter does not answer: {self.control.with_suffix('.log').read_text()}")
                time.sleep(0.01)
            console.settimeout(START_SECONDS)
            self._answer(console)
            for command in commands:
                console.sendall(f"{command}\n".encode())
                if b"1000 " not in (answer := self._answer(console)):
                    raise Trouble(f"wirefilter refused '{command}': {answer.decode()}")

    @staticmethod
    def _answer(console: socket.socket) -> bytes:
        answer = b""
        while not answer.endswith(WIREFILTER_PROMPT):
            if not (more := console.recv(4096)):
                raise Trouble("wirefilter has closed its console")
            answer += more
        return answer

    def close(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()


class Network:
    """Regions with a wire between each two. Use it from one thread, except for entered()."""

    def __init__(self, folder: pathlib.Path, regions: Sequence[str], round_trip_ms: float = 150) -> None:
        if problem := missing():
            raise Trouble(problem)
        self._folder = folder.resolve() / "network"
        self._folder.mkdir(parents=True, exist_ok=True)
        self._numbers = {region: number for number, region in enumerate(regions, 1)}
        self._routers: dict[str, _Namespace] = {}
        self._wires: dict[tuple[str, str], _Wire] = {}
        self._hosts: list[Host] = []
        self._host_numbers = itertools.count(0x10)
        self._names: dict[str, list[str]] = {}
        self._cut: set[str] = set()
        self._cleanup = contextlib.ExitStack()
        (self._folder / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        (self._folder / "hosts").write_text("")
        self._write_hosts()
        try:
            self._observer = self._new_namespace(forwards=False)
            self._observer.ip(f"address add {OBSERVER}/128 dev lo")
            for region in regions:
                self._add_router(region)
            for left, right in itertools.combinations(regions, 2):
                self._add_wire(left, right)
            self.shape(round_trip_ms)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> "Network":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        while self._hosts:
            self._hosts.pop()._namespace.close()
        self._cleanup.close()

    def add_host(self, region: str) -> Host:
        """Its address has not been used before."""
        prefix, number = f"fd85:{self._numbers[region]}", next(self._host_numbers)
        host = Host(region, f"{prefix}::{number:x}", f"host{number}", self._folder)
        self._hosts.append(host)
        self._routers[region].ip(f"link add {host._cable} type veth peer name eth0 netns {host._namespace.path}",
                                 f"link set {host._cable} master switch up")
        host._namespace.ip(f"address add {host.address}/64 dev eth0 nodad", "link set eth0 up",
                           f"route add default via {prefix}::1")
        return host

    def remove_host(self, host: Host) -> None:
        """Programs that still run on it lose their network, without a word to their peers."""
        self._routers[host.region].ip(f"link delete {host._cable}")
        self._hosts.remove(host)
        host._namespace.close()

    def set_name(self, name: str, hosts: Iterable[Host]) -> None:
        """Also for programs that are running."""
        self._names[name] = [host.address for host in hosts]
        self._write_hosts()

    def shape(self, round_trip_ms: float = 150, jitter_ms: float = 0, loss_percent: float = 0) -> None:
        """Of all wires. Jitter (plus or minus) and loss apply in each direction; packets keep their order."""
        self._delay = f"{round_trip_ms / 2:g}+{jitter_ms:g}"
        self._loss_percent = loss_percent
        self._set_wires()

    def cut(self, region: str) -> None:
        self._cut.add(region)
        self._set_wires()

    def mend(self, region: str) -> None:
        self._cut.discard(region)
        self._set_wires()

    def bytes_sent(self, source: str, destination: str) -> int:
        """Ethernet frames that entered the wire, lost ones included."""
        (device,) = json.loads(self._routers[source].ip(f"link show {self._tap(destination)}"))
        return int(device["stats64"]["tx"]["bytes"])

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Meanwhile this thread cannot reach the machine's own loopback."""
        with _namespace_restored():
            _check(LIBC.setns(self._observer.fd, CLONE_NEWNET), "setns")
            yield

    def forward(self, host: Host, port: int, local_port: int = 0) -> int:
        """The local port. Call it outside entered()."""
        try:
            listener = self._cleanup.enter_context(socket.create_server(("127.0.0.1", local_port)))
        except OSError as error:
            raise Trouble(f"cannot listen on port {local_port}: {error.strerror}") from None
        self._cleanup.callback(listener.shutdown, socket.SHUT_RDWR)  # wakes accept()

        def accept() -> None:
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

        def serve(near: socket.socket) -> None:
            with contextlib.suppress(OSError, Trouble), near, self.entered():
                with socket.create_connection((host.address, port)) as far:
                    back = threading.Thread(target=_copy, args=(far, near), daemon=True)
                    back.start()
                    _copy(near, far)
                    back.join()

        threading.Thread(target=accept, daemon=True).start()
        return int(listener.getsockname()[1])

    def _new_namespace(self, forwards: bool) -> _Namespace:
        namespace = _Namespace(forwards)
        self._cleanup.callback(namespace.close)
        return namespace

    def _tap(self, destination: str) -> str:
        return f"to{self._numbers[destination]}"

    def _add_router(self, region: str) -> None:
        number = self._numbers[region]
        router = self._routers[region] = self._new_namespace(forwards=True)
        # A bridge without an address of its own changes it whenever hosts come and go.
        router.ip(f"link add switch address 02:85:00:00:01:{number:02x} type bridge mcast_snooping 0",
                  f"address add fd85:{number}::1/64 dev switch nodad", "link set switch up",
                  f"link add observer type veth peer name region{number} netns {self._observer.path}",
                  "address add fe80::1/64 dev observer nodad", "link set observer up",
                  f"route add {OBSERVER}/128 via fe80::2 dev observer")
        self._observer.ip(f"address add fe80::2/64 dev region{number} nodad", f"link set region{number} up",
                          f"route add fd85:{number}::/64 via fe80::1 dev region{number} src {OBSERVER}")

    def _add_wire(self, left: str, right: str) -> None:
        for near, far in (left, right), (right, left):
            tap, here, there = self._tap(far), self._numbers[near], self._numbers[far]
            # The neighbour is permanent, so that a cut stays silent: no router reports it as unreachable.
            self._routers[near].ip(f"tuntap add {tap} mode tap",
                                   f"link set {tap} address 02:85:00:00:00:{here:02x} txqueuelen 20000 up",
                                   f"neighbour add fe80::{there} lladdr 02:85:00:00:00:{there:02x} dev {tap}",
                                   f"route add fd85:{there}::/64 via fe80::{there} dev {tap}")
        wire = _Wire([(self._routers[left], self._tap(right)), (self._routers[right], self._tap(left))],
                     self._folder / f"wire{len(self._wires)}")
        self._cleanup.callback(wire.close)
        self._wires[left, right] = wire

    def _set_wires(self) -> None:
        for ends, wire in self._wires.items():
            wire.tell(f"delay {self._delay}", f"loss {100 if self._cut.intersection(ends) else self._loss_percent:g}")

    def _write_hosts(self) -> None:
        lines = ["::1 localhost", *(f"{address} {name}" for name, found in self._names.items() for address in found)]
        # In place, because the file is mounted; and with one write that covers the old text, because it is being read.
        with open(self._folder / "hosts", "r+") as hosts:
            hosts.write("\n".join([*lines, ""]).ljust(os.fstat(hosts.fileno()).st_size, "\n"))


def _copy(source: socket.socket, destination: socket.socket) -> None:
    with contextlib.suppress(OSError):
        destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(65536):
            destination.sendall(data)
    with contextlib.suppress(OSError):
        destination.shutdown(socket.SHUT_WR)
