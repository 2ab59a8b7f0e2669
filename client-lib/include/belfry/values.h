// SPDX-License-Identifier: Apache-2.0
//
// A topic with the setting `keys` is a key-value store: the value of a key is its latest message.
// Client::Put, Remove and Add change a value, Client::Get reads it, and a Mirror (mirror.h) follows
// all values. Subscribers get each change as a message.
//
// Threads: Immutable values.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "belfry/error.h"
#include "belfry/message.h"
#include "belfry/position.h"

namespace belfry {

// Options for Client::Put, Client::Remove and Client::Add.
struct PutOptions {
  // Writes only if the key has no value. Otherwise the result is kConditionFailed, with the
  // position of the existing value.
  bool if_absent = false;
  // Writes only if the current value has this position (compare-and-set). See Message::position and
  // PublishResult::position.
  std::optional<Position> if_value{};
  // The value is removed after this time; 0 means never.
  std::chrono::milliseconds ttl{0};
  // Names and values that are stored with the value.
  std::vector<std::pair<std::string, std::string>> headers{};
  // See PublishOptions::timeout.
  std::chrono::milliseconds timeout = std::chrono::seconds(10);
  // See PublishOptions::idempotency_key.
  std::optional<std::string> idempotency_key{};
};

// The result of Client::GetAsync.
struct GetResult {
  // Set if the value could not be read.
  Error error{};
  // Empty if the key has no value or there is an error.
  std::optional<Message> value{};

  // True if there is no error.
  bool ok() const { return error.ok(); }
};

// Gets the result of Client::GetAsync.
using GetCallback = std::function<void(const GetResult&)>;

// The result of Client::CountAsync.
struct CountResult {
  // Set if the keys could not be counted.
  Error error{};
  // How many keys have a value.
  uint64_t count = 0;

  // True if there is no error.
  bool ok() const { return error.ok(); }
};

// Gets the result of Client::CountAsync.
using CountCallback = std::function<void(const CountResult&)>;

}  // namespace belfry
