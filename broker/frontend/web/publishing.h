// SPDX-License-Identifier: Apache-2.0
//
// Messages of one request on their way: the answer waits for their logs.
//
// Threads: Confined to the client's reactor. Ownership: by its request.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "broker/api/batch.h"
#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web {

class Publishing : public Exchange {
 public:
  // False: outcomes are still to come. `complete` adds what all messages share. That may be large,
  // so it is added to one message at a time.
  bool Take(std::vector<v1::Publish> messages,
            const std::function<void(v1::Publish&)>& complete = nullptr);

 protected:
  explicit Publishing(Asker& asker) : asker_(asker), batch_(asker.caller()) {}

  // In the order of the messages.
  virtual void Answer(std::span<const core::PublishOutcome> outcomes) = 0;
  std::string TextOf(const core::PublishOutcome& outcome) const { return batch_.TextOf(outcome); }
  Asker& asker() { return asker_; }

 private:
  Asker& asker_;
  api::Batch batch_;
};

}  // namespace belfry::frontend::web
