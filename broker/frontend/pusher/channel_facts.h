// SPDX-License-Identifier: Apache-2.0
//
// Answers the channel queries of Pusher's HTTP API for the whole cluster. Socket counts come from
// the interest table, members and cached events from their logs. A log that cannot be read is an
// error, never an empty channel.
//
// Threads: Confined to the caller's reactor. Ownership: may be destroyed at any time, except by
// `done`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/api/caller.h"
#include "broker/frontend/pusher/apps.h"
#include "broker/frontend/pusher/channel.h"
#include "common/topic/topic_map.h"

namespace belfry::frontend::pusher {

class ChannelFacts final : private core::History::Reader {
 public:
  struct Wanted {
    // Parses the parameter `info`. Fails with INVALID_ARGUMENT for an unknown attribute.
    static StatusOr<Wanted> Parse(std::string_view info);
    bool any() const { return subscription_count || user_count || cache || users; }

    bool subscription_count = false;
    bool user_count = false;
    bool cache = false;
    bool users = false;
    bool occupied = false;
  };
  struct Question {
    std::string channel;
    Wanted wanted;
  };
  // Receives one JSON object per question, with the attributes that apply to the channel's type.
  // Runs in a reactor turn of its own.
  using Done = std::function<void(ErrorCode error, const std::vector<std::string>& answers)>;

  ChannelFacts(api::Caller& caller, reactor::Reactor& reactor, std::shared_ptr<const App> app,
               std::vector<Question> questions, Done done);

 private:
  enum class Read : uint8_t { kMembers, kCache, kNothing };

  // Fetches the user counts of many channels with one listing of logs. Returns false if there are
  // so few channels that each is read instead.
  bool ListUserCounts();
  void OnListed(const core::ReplayCatalog::Listing& listing);
  // Starts the next read, or moves to the next question.
  void Step();
  // Returns false if the question needs no further read.
  bool BeginRead(const Question& question, ChannelType type);
  void EndRead(ErrorCode error);
  void StepLater();
  void Take(const wire::MessageView& message);
  void Add(std::string_view name, std::string_view json);

  bool writable() const override { return true; }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override;
  void OnRecords(std::span<const core::Parcel> records) override;
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnCount(uint64_t values) override;
  void OnNoLog() override { EndRead(ErrorCode::kNone); }
  void OnEnd(ErrorCode error) override { EndRead(error); }

  api::Caller& caller_;
  reactor::Reactor& reactor_;
  const std::shared_ptr<const App> app_;
  const std::vector<Question> questions_;
  const Done done_;
  std::vector<std::string> answers_;
  ErrorCode error_ = ErrorCode::kNone;
  // User counts by topic, if ListUserCounts fetched them.
  std::optional<TopicMap<uint64_t>> user_counts_;

  // The state of the current question.
  std::string fields_;
  Read read_ = Read::kMembers;
  bool reading_ = false;
  uint64_t user_count_ = 0;
  // The JSON that the current read has found: the users, without brackets, or the cached event.
  std::string found_;
  std::unique_ptr<core::History> history_;
  // Expires with this object.
  const std::shared_ptr<ChannelFacts*> self_ = std::make_shared<ChannelFacts*>(this);
};

}  // namespace belfry::frontend::pusher
