// SPDX-License-Identifier: Apache-2.0
//
// Finds the topic and the time of a message by its id, so that a stream of other topics can resume
// from the id of a publish. An id names its log only by the epoch, so the logs are listed: those of
// the stream's filters, then those that the caller may read. A listing is incomplete while a leader
// changes, so the search is repeated for some seconds.
//
// Threads: Confined to the caller's reactor. Ownership: may be destroyed at any time, except by
// `done`.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/api/caller.h"
#include "net/reactor/timer.h"

namespace belfry::frontend::web {

class PublishFinder final : private core::History::Reader {
 public:
  struct Found {
    std::string topic{};
    // Zero if the message is gone or cannot be read.
    uint64_t time_unix_us = 0;
  };
  // Called in a turn of its own, with nullopt if no log matches the id.
  using Done = std::function<void(const std::optional<Found>&)>;

  PublishFinder(api::Caller& caller, reactor::Reactor& reactor, std::vector<Filter> filters,
                core::Position message, Done done);

 private:
  void Search();
  void List(const std::vector<Filter>& filters);
  void OnListed(const core::ReplayCatalog::Listing& listing);
  std::vector<Filter> Readable() const;

  bool writable() const override { return true; }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override;
  void OnRecords(std::span<const core::Parcel> /*records*/) override {}
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override { done_(found_); }
  void OnEnd(ErrorCode /*error*/) override { done_(found_); }

  api::Caller& caller_;
  const std::vector<Filter> filters_;
  const core::Position message_;
  const Done done_;
  size_t listings_due_ = 0;
  bool has_listed_readable_ = false;
  bool is_incomplete_ = false;
  int searches_ = 0;
  reactor::Timer pause_;
  std::optional<Found> found_;
  std::optional<core::History> history_;
  // Expires with this object.
  const std::shared_ptr<PublishFinder*> self_ = std::make_shared<PublishFinder*>(this);
};

}  // namespace belfry::frontend::web
