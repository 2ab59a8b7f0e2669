# SPDX-License-Identifier: Apache-2.0
"""The names that a build offers to programs, by kind: as its programs print them, its brokers answer, and its headers
and its library say."""
import contextlib
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
import xml.etree.ElementTree as xml

import grpc
import redis
from google.protobuf import descriptor_pb2
from prometheus_client.parser import text_string_to_metric_families

from processes import BIN, PATIENCE, Stage, eventually

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tools"))
import build  # noqa: E402

SOURCE = BIN.parents[2]  # of the build: SOURCE/build/NAME/bin
PAGES = ("/", "/healthz", "/metrics", "/readyz", "/readyz?json", "/status.json", "/topic.json?name=a")

# Given a wrong value, they answer with the right ones.
OPTIONS_OF_WORDS = (("pub", "a", "b", "--ack"), ("sub", "a", "--from"), ("sub", "a", "--overflow"),
                    ("topic", "set", "a", "--replay"), ("topic", "set", "a", "--durability"),
                    ("bench", "replay", "--ack"), ("completion",))
REDIS_GROUPS = ("CLIENT", "COMMAND", "CONFIG", "FUNCTION", "PUBSUB")
SETTINGS_OF_WORDS = ("log.level", "log.format", "topics.replay", "topics.durability")


def run(*words, **options):
    return subprocess.run(words, capture_output=True, text=True, timeout=PATIENCE, check=False, **options)


# ---- Programs that end by themselves

def options_of(program, *path):
    """Flags, arguments and commands, as --help shows them; those of its commands, too."""
    command = " ".join((program, *path))
    text = run(BIN / program, *path, "--help").stdout
    names = {}
    usage = re.search(r"^Usage: (.*)$", text, re.MULTILINE).group(1)
    arguments = re.sub(r"\[OPTIONS\]|SUBCOMMAND", "", usage).split()[1 + len(path):]
    for count in range(len(arguments) + 1):
        # Which numbers of arguments it takes.
        if all(argument.startswith("[") for argument in arguments[count:]):
            names[" ".join([command, *("ARGUMENT" for _ in arguments[:count])])] = "command"
    if arguments and arguments[-1].endswith("..."):
        names[f"{command} ARGUMENT..."] = "command"
    for flag, value in re.findall(r"^  (?:-\w,)?(--[\w-]+)(?: (?!Excludes:)(\S+))?", text, re.MULTILINE):
        names[f"{command} {flag}"] = "takes a value" if value else "takes no value"
    for name in re.findall(r"\(Env:(\w+)\)", text):
        names[f"{command}, environment {name}"] = "variable"
    listed = re.search(r"^Subcommands:\n((?:  .*\n)+)", text, re.MULTILINE)
    for name in re.findall(r"^  ([\w-]+)", listed.group(1), re.MULTILINE) if listed else ():
        names.update(options_of(program, *path, name))
    return names


def command_lines():
    names = {**options_of("belfry"), **options_of("belfryd")}
    for words in OPTIONS_OF_WORDS:
        said = run(BIN / "belfry", *words, "no-such").stderr
        for value in re.split(r", | or ", said.rpartition("; use ")[2].strip()):
            # As "time:2026-11-25T20:00:00Z": what follows is an example.
            value = re.sub(r":.*", ":", value)
            names[f"belfry {' '.join(word for word in words if len(word) > 1)} {value}"] = "value"
    return names


def kind_of_setting(value):
    if isinstance(value, str) and re.fullmatch(r"\d+(B|KiB|MiB|GiB|TiB)", value):
        return "size"
    if isinstance(value, str) and re.fullmatch(r"\d+(ms|s|m|h|d)", value):
        return "duration"
    return {str: "text", bool: "true or false", int: "number", list: "list"}[type(value)]


def configuration(folder):
    file = folder / "every-key.toml"
    file.write_text('[[topics]]\nmatch = "a"\nreplay = "disk"\n')
    names = {}
    section = ""
    for line in run(BIN / "belfryd", "--config", file, "--print-config").stdout.splitlines():
        if line.startswith("["):
            section = line.strip("[]")
        elif line:
            key, _, value = line.partition(" = ")
            names[f"{section}.{key}"] = kind_of_setting(json.loads(value))
    for name in SETTINGS_OF_WORDS:
        section, _, key = name.partition(".")
        table = '[[topics]]\nmatch = "a"' if section == "topics" else f"[{section}]"
        file.write_text(f'{table}\n{key} = "?"\n')
        said = run(BIN / "belfryd", "--config", file, "--check-config").stderr
        for value in re.findall(r'"(\w+)"', said.partition("allowed: ")[2]):
            names[f'{name} = "{value}"'] = "value"
    return names


# ---- The client library

def symbols(public):
    """What the library exports of the names in its headers."""
    library = BIN.parent / "client-lib/libbelfry_client.so"
    listed = run("nm", "-D", "--defined-only", "--demangle", "--format=posix", library).stdout
    found = [re.match(r"(.+) (\w) [0-9a-f]+(?: [0-9a-f]+)?$", line).groups() for line in listed.splitlines()]
    known = {name.partition("(")[0] for name in public}
    return {name: "symbol" for name, kind in found
            if kind != "A" and "belfry::client::" not in name
            and re.sub(r"^(vtable|typeinfo|typeinfo name) for ", "", name).partition("(")[0] in known}


def text_of(element):
    """Without the blanks that versions of Doxygen put elsewhere."""
    text = " ".join("".join(element.itertext()).split()) if element is not None else ""
    # Aliases of the same types.
    text = re.sub(r"(?<=[<& ])(Publish|Add)Result\b", r"\1Outcome", text)
    return re.sub(r"\s*([<>(),*&])\s*", r"\1", text).replace(",", ", ")


def headers(folder):
    """The headers, and all that is public in them, as Doxygen reads it."""
    more = f"OUTPUT_DIRECTORY={folder}\nGENERATE_HTML=NO\nGENERATE_XML=YES\nXML_PROGRAMLISTING=NO\n"
    run("doxygen", "-", cwd=SOURCE, input=(SOURCE / "client-lib/Doxyfile").read_text() + more)
    include = SOURCE / "client-lib/include"
    names = {f"#include <{path.relative_to(include)}>".replace(".in>", ">"): "header" for path in include.rglob("*.h*")}
    for path in [*folder.glob("xml/class*.xml"), *folder.glob("xml/struct*.xml"), *folder.glob("xml/namespace*.xml"),
                 *folder.glob("xml/*_8h*.xml")]:
        (compound,) = xml.parse(path).getroot().findall("compounddef")
        scope = text_of(compound.find("compoundname"))
        if compound.get("kind") in ("class", "struct"):
            names[scope] = "type"
        for member in compound.iter("memberdef"):
            kind, name = member.get("kind"), text_of(member.find("name"))
            arguments = text_of(member.find("argsstring"))
            internal = "client::" in arguments or arguments.endswith("=delete")
            # Each version of Doxygen makes up another name for an anonymous union.
            is_anonymous = not name or name.startswith("@")
            if member.get("prot") != "public" or kind == "friend" or internal or is_anonymous:
                continue
            if kind == "define":
                names[name] = "macro"
                continue
            name = f"{scope}::{name}"
            if kind == "function":
                # Callers do not see the names of parameters, but they may leave out those with a default.
                taken = [text_of(each.find("type")) + (" = ..." if each.find("defval") is not None else "")
                         for each in member.findall("param")]
                name += f"({', '.join(taken)}){' const' if member.get('const') == 'yes' else ''}"
            names[name] = re.sub("^PublishResult$", "PublishOutcome", text_of(member.find("type"))) or kind
            for value in member.findall("enumvalue"):
                scoped = member.get("strong") == "yes"
                names[f"{name if scoped else scope}::{text_of(value.find('name'))}"] = (
                    f"value {text_of(value.find('initializer'))}".strip())
    return names


# ---- What a running broker answers

def kind_of(value):
    if isinstance(value, list):
        return "list"
    return {str: "text", bool: "true or false", int: "number", float: "number", dict: "object"}[type(value)]


class Fields:
    """Names and types in JSON. What is null tells no type: another sample may."""

    def __init__(self):
        self.names = {}

    def add(self, where, value):
        if isinstance(value, dict) and not where.endswith(("headers", "headers_base64")):  # whose names users give
            for key, part in value.items():
                self.add(f"{where}.{key}", part)
        elif isinstance(value, list) and value:
            for part in value:
                self.add(f"{where}[]", part)
        else:
            known = self.names.setdefault(where, set())
            if value is not None:
                known.add(kind_of(value))

    def found(self):
        return {name: " or ".join(sorted(types)) or "null" for name, types in self.names.items()}


def reflected(port):
    """Services, messages and enums, as the broker tells them by reflection."""
    grpc_protos = build.cached(BIN.parent, "GRPC_PROTO_ROOT")
    with tempfile.TemporaryDirectory(prefix="belfry-stubs-") as folder:
        subprocess.run(["protoc", "-I", grpc_protos, f"--python_out={folder}",
                        "grpc/reflection/v1/reflection.proto"], check=True)
        sys.path.insert(0, f"{folder}/grpc/reflection/v1")
        import reflection_pb2 as reflection  # pylint: disable=import-outside-toplevel
        sys.path.pop(0)
    with grpc.insecure_channel(f"127.0.0.1:{port}") as channel:
        call = channel.stream_stream("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                                     reflection.ServerReflectionRequest.SerializeToString,
                                     reflection.ServerReflectionResponse.FromString)

        def ask(**what):
            (answer,) = call(iter([reflection.ServerReflectionRequest(**what)]), timeout=PATIENCE)
            return answer
        services = [each.name for each in ask(list_services="").list_services_response.service]
        files = {}
        for service in services:
            for data in ask(file_containing_symbol=service).file_descriptor_response.file_descriptor_proto:
                file = descriptor_pb2.FileDescriptorProto.FromString(data)
                files[file.name] = file
    names = {}
    for file in files.values():
        for service in file.service:
            for method in service.method:
                names[f"{file.package}.{service.name}/{method.name}"] = (
                    f"{'stream of ' * method.client_streaming}{method.input_type[1:]} to "
                    f"{'stream of ' * method.server_streaming}{method.output_type[1:]}")
        add_types(names, file.package, file.message_type, file.enum_type)
    return names


def add_types(names, scope, messages, enums):
    for enum in enums:
        names.update({f"{scope}.{enum.name}.{value.name}": f"= {value.number}" for value in enum.value})
    for message in messages:
        name = f"{scope}.{message.name}"
        names[name] = "message"
        for field in message.field:
            kind = field.type_name[1:] or field.Type.Name(field.type).removeprefix("TYPE_").lower()
            label = "repeated " if field.label == field.LABEL_REPEATED else ""
            names[f"{name}.{field.name}"] = f"{label}{kind} = {field.number}"
        add_types(names, name, message.nested_type, message.enum_type)


def redis_commands(port):
    client = redis.Redis(port=port, socket_timeout=PATIENCE)
    connection = client.connection_pool.get_connection("COMMAND")
    connection.send_command("COMMAND")
    names = {}
    for command in connection.read_response():
        names[command[0].decode().upper()] = "command"
    for group in REDIS_GROUPS:
        connection.send_command(group, "HELP")
        names.update({f"{group} {line.decode()}": "command" for line in connection.read_response()[1:]})
    connection.disconnect()
    names.update({f"INFO: {name}": "field" for name in client.info()})
    names.update({f"CONFIG GET {name}": "setting" for name in client.config_get("*")})
    client.close()
    return names


def page(ports, path):
    """Its type and text."""
    with urllib.request.urlopen(f"http://127.0.0.1:{ports['http']}{path}", timeout=PATIENCE) as answer:
        return answer.headers.get_content_type(), answer.read().decode()


def metrics(ports):
    names = {}
    for family in text_string_to_metric_families(page(ports, "/metrics")[1]):
        for sample in family.samples:
            names[sample.name] = family.type
            names.update({f"{sample.name}{{{label}}}": "label" for label in sample.labels})
    return names


class Town:
    """A broker with all doors and a log, and two that are a cluster; and what they answer to every command."""

    def __init__(self, stage):
        self.stage = stage
        self.fields = Fields()
        config = stage.keep_topics("log.>")
        self.keeper = self.start("keeper", "listen.redis=127.0.0.1:0", "store.ballast=0B",
                                 f"node.runtime_dir={stage.folder}/run", config=config)
        self.first = self.start("first")
        self.second = self.start("second", f"cluster.seeds=127.0.0.1:{self.first['peer']}")

    def start(self, name, *sets, config=None):
        words = ["--config", config] if config else []
        for each in (*(f"listen.{door}=127.0.0.1:0" for door in ("grpc", "peer", "http")), f"node.id={name}", *sets):
            words += ["--set", each]
        return self.stage.start(name, "belfryd", *words)[1]

    def ask(self, command, *words, ports=None, stdin=""):
        """Runs it with --json and notes its fields; the objects that it prints."""
        port = (ports or self.keeper)["grpc"]
        done = run(BIN / "belfry", "--server", f"127.0.0.1:{port}", *command.split(), *words, "--json", input=stdin)
        return self.note(command, done.stdout)

    def note(self, command, text):
        lines = [json.loads(line) for line in text.splitlines()]
        for line in lines:
            kind = f" ({line['type']})" if "type" in line else ""
            self.fields.add(f"belfry {command}{kind}", line)
        return lines

    def ask_all(self):
        """Every command, in situations in which as few fields as possible are null."""
        self.ask("topic set", "log.a", "--replay", "disk", "--retain-messages", "3")
        self.ask("pub", "log.a", "old", "--count", "5")
        self.ask("pub", "log.a", "text", "--key", "k", "--header", "a=b", "--ack", "stored")
        self.ask("pub", "log.a", "\udcff", "--key", "\udcff", "--header", "a=\udcff")  # a byte that is no text
        self.ask("pub", "log.a", "--lines", stdin="one\n")
        self.ask("pub", "live.a", "refused", "--ack", "stored")
        eventually("retention", lambda: self.ask("topic show", "log.a")[0]["floor"] == 5)
        self.ask("fetch", "log.a", "--from", "offset:0")
        out = self.stage.folder / "sub"
        with open(out, "wb") as file:
            self.stage.run("belfry", "--server", f"127.0.0.1:{self.keeper['grpc']}", "sub", "log.a", "--from",
                           "offset:0", "--json", stdout=file, stderr=subprocess.DEVNULL)
        eventually("a reader", lambda: out.read_text().count('"type":"message"') == 3)
        (session,) = [each for each in self.ask("sessions") if each["subscriptions"]]
        self.ask("session show", session["session_id"])
        self.ask("topics")
        self.ask("topic show", "log.b")
        self.ask("status")
        self.ask("wait")
        self.ask("top", "--count", "2", "--interval", "100ms")
        self.ask("bench fanout", "--seconds", "0.1", "--warmup", "0", "--rate", "1000")
        self.ask("bench latency", "--seconds", "0.1", "--warmup", "0", "--rate", "1000")
        self.ask("bench replay", "--topic-prefix", "log", "--messages", "10")
        # The lists of the status page are gathered while somebody looks.
        overview = eventually("the status page has its lists", lambda: [
            each for each in [json.loads(page(self.keeper, "/status.json")[1])]
            if each["replay_topics"] and {bool(topic["log"]) for topic in each["busiest_topics"]} == {True, False}])
        self.fields.add("/status.json", overview[0])
        self.ask("session kick", session["session_id"])
        # It connects again, and says why it had to.
        eventually("a new state", lambda: '"reason"' in out.read_text().rpartition("\n")[0])
        self.note("sub", out.read_text().rpartition("\n")[0])
        self.ask("topic delete", "log.a", "--yes")

    def ask_cluster(self):
        eventually("the nodes are linked", lambda: [
            each["state"] for each in self.ask("cluster", ports=self.first)] == ["self", "up"])
        # A node that is still joining cannot be drained.
        run(BIN / "belfry", "wait", "--server", f"127.0.0.1:{self.second['grpc']}", "--timeout", f"{PATIENCE - 5}s")
        for command in ("node show", "node drain", "node undrain"):
            self.ask(command, "second", ports=self.first)
        self.fields.add("/status.json", json.loads(page(self.first, "/status.json")[1]))

    def pages(self):
        names = {}
        for path in PAGES:
            with contextlib.suppress(urllib.error.HTTPError):
                names[path] = page(self.keeper, path)[0]
        return names


def collect():
    """Of each kind the names, each with its type."""
    with Stage() as stage:
        headers_folder = stage.folder / "headers"
        headers_folder.mkdir()
        public = headers(headers_folder)
        town = Town(stage)
        town.ask_all()
        town.ask_cluster()
        for name in ("keeper", "first"):
            town.fields.add("--ports-file", json.loads((stage.folder / f"{name}.ports").read_text()))
        return {
            "commands": command_lines(),
            "settings": configuration(stage.folder),
            "client-library": public,
            "client-symbols": symbols(public),
            "grpc": reflected(town.keeper["grpc"]),
            "redis": redis_commands(town.keeper["redis"]),
            "json": town.fields.found(),
            "metrics": {**metrics(town.first), **metrics(town.keeper)},
            "pages": town.pages(),
        }
