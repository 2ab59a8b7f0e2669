// SPDX-License-Identifier: Apache-2.0
//
// A protobuf message as JSON for people and scripts: every field, under its name in the .proto
// file, in one line. Unlike protobuf's own JSON, numbers of 64 bits are numbers, so that a script
// can compare them, and fields that have their default are there. Absent messages and optional
// fields are null; enums are their names. Bytes are in base64. A fixed64 is an id that no reader
// may round, so it is a string of digits. A "payload" may be cut short, and is followed by
// "payload_bytes", its full size.
//
// Threads: a pure function. It cannot fail: whatever the texts hold, the result is valid JSON.
#pragma once

#include <google/protobuf/message.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace belfry::frontend::admin {

std::string MessageJson(const google::protobuf::Message& message,
                        size_t payload_bytes_max = SIZE_MAX);

}  // namespace belfry::frontend::admin
