// SPDX-License-Identifier: Apache-2.0
//
// Topics with the setting `keys` have a value for each key: its latest message. Client::Put, Remove
// and Add change it, Client::Get reads it, and a Mirror (mirror.h) follows all. Subscribers
// get each change as a message.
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
#include "belfry/options_layout.h"
#include "belfry/position.h"

namespace belfry {

// What Client::Put, Client::Remove and Client::Add take.
struct BELFRY_OPTIONS PutOptions {
  // Only if the key has no value. Otherwise the result is kConditionFailed, with the position of
  // the value that is there.
  bool if_absent = false;
  // Only if this message is still the value: see Message::position and PublishOutcome::position.
  std::optional<Position> if_value{};
  // The value is removed after this time. 0: it stays.
  std::chrono::milliseconds ttl{0};
  // Names and values that are stored with the value.
  std::vector<std::pair<std::string, std::string>> headers{};
  // As PublishOptions::timeout.
  std::chrono::milliseconds timeout = std::chrono::seconds(10);
  // For the library; leave it as it is.
  OptionsLayout<PutOptions> layout{};
  // As PublishOptions::idempotency_key.
  std::string idempotency_key{};
};

// The result of Client::GetAsync.
struct GetResult {
  // Set if the value could not be read.
  Error error{};
  // None: the key has no value, or there is an error.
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
