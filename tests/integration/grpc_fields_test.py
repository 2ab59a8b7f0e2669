#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Each method, field and enum value that a release has served keeps its number and type, so that generated code keeps
working. grpc_fields.json lists them.

usage: grpc_fields_test.py [--write]     writes the list again, from the .proto files
"""
import json
import pathlib
import subprocess
import sys
import unittest

from google.protobuf import descriptor_pb2

from processes import ROOT

RELEASED = pathlib.Path(__file__).with_name("grpc_fields.json")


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


def declared():
    protos = sorted((ROOT / "proto/belfry/v1").glob("*.proto"))
    compiled = subprocess.check_output(["protoc", "-I", ROOT / "proto", "--descriptor_set_out=/dev/stdout", *protos])
    names = {}
    for file in descriptor_pb2.FileDescriptorSet.FromString(compiled).file:
        for service in file.service:
            for method in service.method:
                names[f"{file.package}.{service.name}/{method.name}"] = (
                    f"{'stream of ' * method.client_streaming}{method.input_type[1:]} to "
                    f"{'stream of ' * method.server_streaming}{method.output_type[1:]}")
        add_types(names, file.package, file.message_type, file.enum_type)
    return names


class GrpcFields(unittest.TestCase):
    maxDiff = None

    def test_the_released_ones_are_unchanged(self):
        released, found = json.loads(RELEASED.read_text()), declared()
        self.assertIn("belfry.v1.Broker/Publish", released)
        self.assertEqual({name: f"was {was}, is {found.get(name)}" for name, was in released.items()
                          if found.get(name) != was}, {})


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        RELEASED.write_text(json.dumps(declared(), indent=0, sort_keys=True) + "\n")
    else:
        unittest.main(verbosity=2)
