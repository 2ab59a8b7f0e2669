#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Checks who includes whom: includes go downward only, and libraries from outside stay in the folders
that own them. The table below is the one of docs/internals/code-tour.md, kept as data; a new folder or library
gets its line here.

  tools/check_layers.py [ROOT]     prints each violation as file:line: what and why; exit 1 if any
"""
import os
import re
import sys
from collections import defaultdict, namedtuple

# Folder -> layer. A folder includes itself, lower layers, and folders of its own layer as long as that
# makes no circle; nor may its subfolders make one. The longest name that matches a path counts.
LAYERS = {
    "proto": 0,
    "common": 0,
    "net/rpc": 1,
    "net/reactor": 1,
    "net/stream": 1,
    "net/http": 1,
    "broker/config": 1,
    "broker/observability": 1,
    "broker/json": 1,
    "broker/http_client": 2,
    "broker/rights": 2,
    "broker/core": 3,
    "broker/core/message": 3,
    "broker/core/node": 3,
    "broker/core/routing": 3,
    "broker/core/replay": 3,
    "broker/core/publishing": 3,
    "broker/core/session": 3,
    "broker/replicas/raft": 3,
    "broker/store": 4,
    "broker/replicas/disk": 4,
    "broker/auth": 4,
    "broker/reactors": 4,
    "broker/api": 5,
    "broker/cluster": 5,
    "broker/cluster/wire": 5,
    "broker/frontend/admin": 7,
    "broker/frontend/grpc": 7,
    "broker/frontend/redis": 7,
    "broker/frontend/http": 7,
    "broker/frontend/console": 7,
    "broker/frontend/web": 7,
    "broker/frontend/pusher": 7,
    "broker/groups": 6,
    "broker/replicas": 6,
    "broker/replicas/moves": 6,
    "broker/replicas/remote": 6,
    "broker/replicas/settings": 6,
    "broker/peers": 6,
    "broker/daemon": 8,
}

# Folders beside the broker -> the folders they may include. Outside client-lib, only its public headers
# ("belfry/client.h") may be included, not its sources.
BESIDE = {
    "client-lib": ["proto", "common", "net/rpc", "net/reactor"],
    "client-lib/examples": ["client-lib", "proto", "common"],
    "bench/load": ["client-lib", "common"],
    "bench": ["bench/load", "client-lib", "common"],
    "bench/grpc": ["bench", "proto", "common"],
    "cli": ["bench/load", "client-lib", "proto", "common", "net/rpc", "net/reactor"],
}

# What a folder and those in it may not include although it lies below.
FORBIDDEN = {
    "broker/core": (["net/rpc", "net/reactor", "proto"],
                    "core is a pure state machine: time and output are injected, the wire form is the "
                    "frontends' matter"),
    "broker/cluster": (["broker/replicas/raft", "broker/replicas/disk"], "broker/replicas builds on the cluster"),
}

# Library -> (pattern of its headers, folders that own it). "tests/X" may include what X may. Test
# folders that mirror nothing (support, integration, ...) may include everything but what NOT_IN says.
LIBRARIES = {
    "nghttp2": (r"nghttp2/", ["net/rpc"]),
    "OpenSSL": (r"openssl/", ["net/rpc", "net/http", "broker/auth", "broker/core/message/idempotency_key.cc",
                              "client-lib/src/on_load.cc"]),
    "RocksDB": (r"rocksdb/", ["broker/store", "broker/replicas/disk"]),
    "xxHash": (r"xxhash\.h$", ["broker/store", "broker/replicas/disk"]),
    "prometheus-cpp": (r"prometheus/", ["broker/observability"]),
    "nlohmann-json": (r"nlohmann/", ["broker/json", "broker/auth", "broker/frontend/web"]),
    "llhttp": (r"llhttp\.h$", ["net/http"]),
    "zlib": (r"zlib\.h$", ["net/rpc"]),
    "zstd": (r"zstd\.h$", ["broker/cluster/wire"]),
    "liburing": (r"liburing\.h$", ["net/reactor"]),
    "wslay": (r"wslay/", ["net/http"]),
    "toml++": (r"toml\+\+/|toml\.hpp$", ["broker/config"]),
    "spdlog": (r"spdlog/", ["broker/observability"]),
    # An application brings its own Asio to the client library's header-only adapter.
    "Asio": (r"(boost/)?asio/|asio\.hpp$",
             ["net/reactor/private_asio.h", "client-lib/include/belfry/asio_operation.h", "client-lib/examples",
              "tests/unit/client-lib", "tests/package"]),
    "grpc++": (r"grpcpp/|grpc\+\+/|grpc/(?!health/|reflection/)|.*\.grpc\.pb\.h$", ["bench/grpc"]),
    "protobuf": (r"google/protobuf/|.*\.pb\.h$",
                 ["proto", "common/admin", "net/rpc", "broker/cluster", "broker/frontend/admin", "broker/frontend/console",
                  "broker/frontend/grpc", "broker/frontend/web", "bench/grpc",
                  "broker/api", "broker/groups", "broker/peers", "broker/replicas", "broker/daemon", "client-lib", "cli"]),
    "CLI11": (r"CLI/", ["common/help_layout.h", "broker/daemon", "cli", "bench"]),
    "libsystemd": (r"systemd/", ["broker/daemon"]),
    "hiredis": (r"hiredis/", ["bench"]),
    "rabbitmq-c": (r"amqp", ["bench"]),
    "cnats": (r"nats/", ["bench"]),
    "GoogleTest": (r"gtest/|gmock/|rapidcheck", []),
}

# These run under ThreadSanitizer, which libgrpc fills with false reports.
NOT_IN = {
    "grpc++": (["tests/unit", "tests/contract", "tests/sim"],
               "these tests run under ThreadSanitizer and do not link grpc++"),
}

ROOTS = ["broker", "common", "net", "client-lib", "cli", "bench", "tests"]
SKIPPED = {"node_modules", "build", ".git"}
SUFFIXES = (".h", ".cc")

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]')
GENERATED = re.compile(r"\.pb\.h$")

Include = namedtuple("Include", "file line name quoted")


def folder_of(path, names):
    """The longest of `names` that is `path` or holds it; None if there is none."""
    found = None
    for name in names:
        if path == name or path.startswith(name + "/"):
            if found is None or len(name) > len(found):
                found = name
    return found


ALL_FOLDERS = list(LAYERS) + list(BESIDE)


def sources(root):
    for top in ROOTS:
        for folder, folders, files in os.walk(os.path.join(root, top)):
            folders[:] = sorted(f for f in folders if f not in SKIPPED)
            for name in sorted(files):
                if name.endswith(SUFFIXES):
                    yield os.path.relpath(os.path.join(folder, name), root)


def includes(root, path):
    with open(os.path.join(root, path), encoding="utf-8", errors="replace") as text:
        for number, line in enumerate(text, 1):
            match = INCLUDE.match(line)
            if match:
                yield Include(path, number, match.group(2), match.group(1) == '"')


def owner(path):
    """The folder whose rules hold for `path`: for tests/unit/X/..., that is X."""
    if path.startswith("tests/"):
        mirrored = path.split("/", 2)[2] if path.count("/") >= 2 else ""
        return folder_of(mirrored, ALL_FOLDERS)
    return folder_of(path, ALL_FOLDERS)


def library_of(name):
    for library, (pattern, folders) in LIBRARIES.items():
        if re.match(pattern, name):
            return library, folders
    return None, []


def check_library(include):
    library, folders = library_of(include.name)
    if library is None:
        return None
    in_tests = include.file.startswith("tests/")
    banned, why = NOT_IN.get(library, ([], ""))
    if folder_of(include.file, banned):
        return f"includes {library} (<{include.name}>): {why}"
    if in_tests and library in ("GoogleTest", "protobuf", "grpc++"):
        return None
    own = owner(include.file)
    if own in folders or folder_of(include.file, folders) or (in_tests and own is None):
        return None
    where = ", ".join(folders) if folders else "tests"
    return f"includes {library} (<{include.name}>), which only {where} may"


def target_of(root, include):
    """The folder of a project header; None for others. Raises ValueError with what is wrong."""
    name = include.name
    if GENERATED.search(name):
        return "proto"
    if name.startswith("belfry/"):
        return "client-lib"
    if not include.quoted:
        return None
    if name.startswith("tests/"):
        if not include.file.startswith("tests/"):
            raise ValueError("the product does not include its tests")
        return None
    if name.split("/")[0] not in ROOTS:
        raise ValueError("project headers are included by their path from the root, others with <>")
    # NAME.in is what configure_file makes a header from.
    if not any(os.path.exists(os.path.join(root, name + end)) for end in ("", ".in")):
        raise ValueError("there is no such file")
    folder = folder_of(name, ALL_FOLDERS)
    if folder is None:
        raise ValueError("its folder belongs to no layer (see the table in tools/check_layers.py)")
    return folder


def check_direction(include, target):
    """Why the folder of the including file may not include `target`, or None."""
    if include.file.startswith("tests/"):
        return None  # tests look at everything
    source = folder_of(include.file, ALL_FOLDERS)
    if source is None:
        return "its own folder belongs to no layer (see the table in tools/check_layers.py)"
    if source == target:
        return None
    forbidden, why = FORBIDDEN.get(folder_of(source, FORBIDDEN), ([], ""))
    if target in forbidden:
        return f"{source} may not include {target}: {why}"
    if source in BESIDE:
        if target not in BESIDE[source]:
            return f"{source} may include only {', '.join(BESIDE[source])}, not {target}"
        if target == "client-lib" and not include.name.startswith("belfry/"):
            return "only the public headers of client-lib (belfry/...) may be included from outside"
        return None
    if target in BESIDE:
        return f"{source} (broker) may not include {target}, which stands beside the broker"
    if LAYERS[target] > LAYERS[source]:
        return (f"upward: {source} (layer {LAYERS[source]}) includes {target} "
                f"(layer {LAYERS[target]})")
    return None


def circles(edges):
    """Folders of one layer that reach each other; `edges`: (from, to) -> includes."""
    reach = defaultdict(set)
    for source, target in edges:
        reach[source].add(target)
    changed = True
    while changed:
        changed = False
        for source in list(reach):
            more = set().union(*(reach.get(t, set()) for t in reach[source])) - reach[source]
            if more:
                reach[source] |= more
                changed = True
    return {(s, t) for (s, t) in edges if s in reach.get(t, set())}


def check(root):
    """All violations as (file, line, text)."""
    found = []
    siblings = defaultdict(list)
    for path in sources(root):
        for include in includes(root, path):
            problem = check_library(include)
            if problem:
                found.append((include.file, include.line, problem))
            try:
                target = target_of(root, include)
            except ValueError as error:
                found.append((include.file, include.line, f'includes "{include.name}": {error}'))
                continue
            if target is None:
                continue
            problem = check_direction(include, target)
            if problem:
                found.append((include.file, include.line, f'includes "{include.name}": {problem}'))
            source = folder_of(include.file, LAYERS)
            if source and source != target and LAYERS.get(target) == LAYERS[source]:
                siblings[source, target].append(include)
            parts = os.path.dirname(include.file), os.path.dirname(include.name)
            if parts[0] != parts[1] and all(part.startswith(target + "/") for part in parts):
                siblings[parts].append(include)
    for source, target in circles(siblings):
        for include in siblings[source, target]:
            found.append((include.file, include.line,
                          f'includes "{include.name}": {source} and {target} are in one layer and '
                          "include each other"))
    return sorted(set(found))


def main(arguments):
    root = os.path.abspath(arguments[1] if len(arguments) > 1
                           else os.path.join(os.path.dirname(__file__), ".."))
    violations = check(root)
    for file, line, text in violations:
        print(f"{file}:{line}: {text}")
    if violations:
        print(f"check_layers: {len(violations)} violation(s)", file=sys.stderr)
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv))
