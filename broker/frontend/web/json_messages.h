// SPDX-License-Identifier: Apache-2.0
//
// The JSON body of POST /publish: one message, or a list of them. A payload is published as it is
// written, and a string as its text. In every other field null means "not given".
//
// Threads: a pure function. Bounds: reading stops at the first limit that the body exceeds.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "common/status.h"

namespace belfry::frontend::web {

struct Messages {
  // The same limit as for a PublishRequest.
  static constexpr size_t kCountMax = 10'000;

  std::vector<v1::Publish> all{};
  // Whether the client sent a list, and therefore gets a list of results.
  bool is_list = false;
};

// A message's headers are read until they exceed `headers_bytes_max`; the core then refuses it.
// `admit` gets the size of each decoded message, and its failure ends the reading.
StatusOr<Messages> ReadJsonMessages(std::string_view body, size_t headers_bytes_max,
                                    const std::function<Status(size_t)>& admit = nullptr);

}  // namespace belfry::frontend::web
