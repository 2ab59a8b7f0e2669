// SPDX-License-Identifier: Apache-2.0
//
// Encodes a command as a client sends it: an array of bulk strings.
//
// Threads: a pure function.
#pragma once

#include <span>
#include <string_view>

#include "broker/frontend/redis/reply_writer.h"
#include "net/rpc/byte_chain.h"

namespace belfry::frontend::redis {

inline void AppendRequest(rpc::ByteChain& out, std::span<const std::string_view> words) {
  ReplyWriter request(out, Resp::k2);
  request.Array(words.size());
  for (const std::string_view word : words) request.Bulk(word);
}

}  // namespace belfry::frontend::redis
