#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""examples/python/follow.py and examples/go keep what they say: over restarts of the broker, in front of one that
stands still, and where messages are gone. The Go program of docs/connect/grpc.md works as printed. What other
generators make of the protocol keeps its names."""
import os
import re
import subprocess
import unittest

from follow_cases import FollowCases
from processes import PATIENCE, ROOT, Stage

EXAMPLE = ROOT / "examples/python/follow.py"


class Follow(FollowCases, unittest.TestCase):
    follow_command = "/usr/bin/python3", EXAMPLE

    def setUp(self):
        super().setUp()
        subprocess.run(["protoc", "-I", ROOT / "proto", f"--python_out={self.stage.folder}",
                        f"--grpc_python_out={self.stage.folder}",
                        "--plugin=protoc-gen-grpc_python=/usr/bin/grpc_python_plugin", "belfry/v1/broker.proto"],
                       check=True)
        self.environment = {**os.environ, "PYTHONPATH": str(self.stage.folder)}


# Debian's gRPC for Go still encodes with protobuf 1.3, which cannot read what a current protoc-gen-go generates.
GO_CODEC = """package main

import (
    "google.golang.org/grpc/encoding"
    "google.golang.org/protobuf/proto"
)

type codec struct{}

func (codec) Name() string                               { return "proto" }
func (codec) Marshal(message interface{}) ([]byte, error) { return proto.Marshal(message.(proto.Message)) }
func (codec) Unmarshal(bytes []byte, message interface{}) error {
    return proto.Unmarshal(bytes, message.(proto.Message))
}

func init() { encoding.RegisterCodec(codec{}) }
"""


# The shorter samples of the page have to compile.
GO_SNIPPETS = """package main

import (
    "context"
    "fmt"
    "log"

    "google.golang.org/grpc/metadata"

    belfry "example.com/app/belfry/v1"
)

func snippets(broker belfry.BrokerClient, request *belfry.PublishRequest, token string) {
%s}
"""


def protoc(*words, path=""):
    subprocess.run(["protoc", "-I", ROOT / "proto", *words, "belfry/v1/broker.proto", "belfry/v1/admin.proto"],
                   check=True, env={**os.environ, "PATH": f"{path}:{os.environ['PATH']}"})


def build_go(folder, **sources):
    """Into folder/app."""
    app = folder / "src/example.com/app"
    app.mkdir(parents=True)
    for name, text in {**sources, "codec": GO_CODEC}.items():
        (app / f"{name}.go").write_text(text)
    environment = {**os.environ, "GO111MODULE": "off", "GOPATH": f"/usr/share/gocode:{folder}"}

    def build(name, what):
        subprocess.run(["go", "build", "-o", folder / name, what], check=True, env=environment)
    build("protoc-gen-go", "google.golang.org/protobuf/cmd/protoc-gen-go")
    build("protoc-gen-go-grpc", "google.golang.org/grpc/cmd/protoc-gen-go-grpc")
    protoc(f"--go_out={app}", f"--go-grpc_out={app}", path=folder)
    build("app", "example.com/app")


class FollowInGo(FollowCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(Stage()).folder
        build_go(folder, main=(ROOT / "examples/go/follow.go").read_text())
        cls.follow_command = [folder / "app"]


class Generators(unittest.TestCase):
    def setUp(self):
        self.stage = Stage()
        self.addCleanup(self.stage.__exit__)

    def test_the_go_program_of_the_manual(self):
        page = (ROOT / "docs/connect/grpc.md").read_text()
        program, *snippets = re.findall(r"```go\n(.*?)```", page, re.DOTALL)
        build_go(self.stage.folder, main=program, snippets=GO_SNIPPETS % "".join(snippets))
        port = self.stage.start_broker()[1]
        said = subprocess.run([self.stage.folder / "app", f"127.0.0.1:{port}"], check=True, stdout=subprocess.PIPE,
                              timeout=PATIENCE).stdout.decode()
        self.assertEqual(said, "town.square: market day\n")

    def test_names_in_generated_code_stay(self):
        for generator, file, name in (
                ("java", "belfry/v1/BrokerOuterClass.java", "package belfry.v1;"),
                ("csharp", "Broker.cs", "namespace Belfry.V1 {"),
                ("php", "Belfry/V1/Message.php", "namespace Belfry\\V1;"),
                ("ruby", "belfry/v1/broker_pb.rb", "module Belfry\n  module V1\n"),
                ("objc", "belfry/v1/Broker.pbobjc.h", "@interface Message : GPBMessage"),
                ("python", "belfry/v1/broker_pb2.py", "belfry/v1/broker.proto")):
            folder = self.stage.folder / generator
            folder.mkdir()
            protoc(f"--{generator}_out={folder}")
            self.assertIn(name, (folder / file).read_text(), generator)


if __name__ == "__main__":
    unittest.main()
