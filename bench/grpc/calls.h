// SPDX-License-Identifier: Apache-2.0
//
// What the server and the load of `./dev bench grpc` share: the two methods, and their messages as
// the bytes of grpc++'s generic API.
//
// Threads: Thread-safe.
#pragma once

#include <google/protobuf/arena.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/byte_buffer.h>

#include "common/check.h"

namespace belfry::bench {

inline constexpr char kPublishMethod[] = "/belfry.v1.Broker/Publish";
inline constexpr char kSubscribeMethod[] = "/belfry.v1.Broker/Subscribe";

template <class Message>
Message* NewMessage(google::protobuf::Arena& arena) {
  return Message::default_instance().New(&arena);
}

template <class Message>
grpc::ByteBuffer Serialize(const Message& message) {
  grpc::ByteBuffer bytes;
  bool is_owned = false;
  BELFRY_CHECK(grpc::SerializationTraits<Message>::Serialize(message, &bytes, &is_owned).ok());
  return bytes;
}

// Consumes `bytes`.
template <class Message>
bool Parse(grpc::ByteBuffer& bytes, Message& message) {
  return grpc::SerializationTraits<Message>::Deserialize(&bytes, &message).ok();
}

}  // namespace belfry::bench
