// SPDX-License-Identifier: Apache-2.0
//
// A PositionStore for processes without a disk: it keeps positions in the broker, in a topic with
// the setting `keys`. The name of a subscription is the key, and its positions are the value. The
// library for Node.js stores the same format, so each can continue where the other has stopped.
//
// The store has its own connection, because a client saves its last positions after it has been
// closed. The store needs the permissions `read` and `publish` for the topic.
// Threads: Thread-safe. Load and Save wait up to five seconds for a broker. Errors: kPositionStore.
// A value that cannot be parsed is an error; the subscription never silently starts over.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "belfry/client.h"
#include "belfry/export.h"
#include "belfry/position_store.h"

namespace belfry {

// Keeps positions in a key-value topic.
class BELFRY_API TopicPositionStore final : public PositionStore {
 public:
  // Uses only the endpoints, TLS settings, connect timeout and reconnect backoff of `options`.
  TopicPositionStore(std::string topic, const ClientOptions& options, Login login = {});

  // Reads the positions from the key `name`.
  Error Load(const std::string& name, std::optional<Positions>* positions) override;
  // Writes the positions to the key `name`.
  Error Save(const std::string& name, const Positions& positions) override;

 private:
  const std::string topic_;
  // The error from Client::Create, if `client_` is null.
  Error bad_options_;
  const std::unique_ptr<Client> client_;
  std::atomic<bool> last_save_failed_{false};
};

}  // namespace belfry
