// SPDX-License-Identifier: Apache-2.0
//
// Publishes the messages of one request, and answers when all publish results are known.
//
// Threads: Confined to the client's reactor. Ownership: owned by its request.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "broker/api/batch.h"
#include "broker/api/request_key.h"
#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web {

// Parses a form that holds a message.
StatusOr<Query> ReadForm(std::string_view body, api::Admission& admission);

class Publishing : public Exchange {
 public:
  // Publishes `messages`. Returns false if the answer has to wait for results. `complete` adds the
  // fields that all messages share; they may be large, so it runs on one message at a time.
  bool Take(std::vector<v1::Publish> messages, api::RequestKey key,
            const std::function<void(v1::Publish&)>& complete = nullptr);
  // The same for one message.
  bool Take(wire::PublishView message, api::RequestKey key);

 protected:
  explicit Publishing(Requester& requester) : requester_(requester), batch_(requester.caller()) {}

  // `outcomes` is in the order of the messages.
  virtual void Answer(std::span<const core::PublishOutcome> outcomes) = 0;
  std::string TextOf(const core::PublishOutcome& outcome) const { return batch_.TextOf(outcome); }
  Requester& requester() { return requester_; }

 private:
  bool Send();

  Requester& requester_;
  api::Batch batch_;
};

}  // namespace belfry::frontend::web
