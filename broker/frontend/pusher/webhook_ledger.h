// SPDX-License-Identifier: Apache-2.0
//
// Records the state that an app's webhooks have posted to each URL. A *subject* is a channel or a
// member as one URL sees it: "TARGET CHANNEL" or "TARGET CHANNEL USER". Each subject that a
// receiver may consider present is a key-value entry in the topic belfry.webhooks.APP:
//
//     key: the MD5 of the subject      value: "+SUBJECT"   posted as present
//                                             "?SUBJECT"   an event about it may have been posted
//
// "?" is stored before an event is posted, so the next node that posts knows what to correct. While
// the topic is unavailable the ledger works from memory, and merges that state with the topic
// later.
//
// Threads: Confined to its broker's reactor.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/batch_publisher.h"
#include "broker/core/history.h"
#include "net/reactor/timer.h"

namespace belfry::frontend::pusher {

inline constexpr std::string_view kLedgerPrefix = "belfry.webhooks.";

class WebhookLedger final : private core::History::Reader {
 public:
  enum class PostedState : uint8_t { kAbsent, kPresent, kUnsure };

  // `on_news` is called when the ledger has loaded, and whenever it has stored changes.
  WebhookLedger(core::Broker& broker, reactor::Reactor& reactor, std::string_view app,
                std::function<void()> on_news);

  // Starts to read the topic, unless that is under way or done. Nothing is stored until it is done.
  void Load();
  bool loaded() const { return state_ == State::kLoaded; }
  bool IsStored(uint64_t change) const { return loaded() && stored_ >= change; }
  // Returns true if, since the last call, the ledger has loaded or a subject has ended in another
  // state than its last event reported. The caller must then compare all subjects.
  bool TakeMustCompare() { return std::exchange(has_doubt_, false); }

  // Returns the subject's posted state as it will be once its queued events are posted.
  PostedState ExpectedState(const std::string& subject) const;
  std::vector<std::string> Subjects() const;
  // Records that an event was queued. Returns a change number for IsStored.
  uint64_t Begin(const std::string& subject, bool is_present);
  // Records that an event left the queue. `posted` is the receiver's resulting state, or nullopt if
  // the event was never sent.
  void End(const std::string& subject, std::optional<PostedState> posted);
  // Records a state without posting it, because the URL does not receive that type of event.
  void Assume(const std::string& subject, bool is_present);
  void Forget(const std::string& subject);

 private:
  enum class State : uint8_t { kInMemory, kLoading, kLoaded };
  struct Entry {
    PostedState posted = PostedState::kAbsent;
    // The state that the last queued event reports, and the number of queued events.
    PostedState next = PostedState::kAbsent;
    uint32_t queued = 0;
  };

  bool writable() const override { return true; }
  void OnChunk(const Ref<const core::RecordBatch>& /*chunk*/) override {}
  void OnRecords(std::span<const core::Parcel> records) override;
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override { OnEnd(ErrorCode::kNone); }
  void OnEnd(ErrorCode error) override;

  void Changed(const std::string& subject);
  void Write();
  void OnWritten(std::span<const core::PublishOutcome> outcomes);

  core::Broker& broker_;
  const std::string topic_;
  const std::function<void()> on_news_;
  absl::btree_map<std::string, Entry> entries_;
  bool has_doubt_ = false;

  State state_ = State::kInMemory;
  // Whether memory is ahead of the topic, which may still list subjects that were posted as absent.
  bool is_ahead_ = false;
  std::optional<core::History> history_;
  // The epoch of the topic's log, or zero until the first write after a load.
  core::Epoch epoch_ = 0;
  // Changes are numbered. A round writes the subjects that had changed when it began.
  uint64_t changes_ = 0;
  uint64_t round_changes_ = 0;
  uint64_t stored_ = 0;
  absl::btree_set<std::string> changed_;
  absl::btree_set<std::string> round_;
  core::BatchPublisher writer_;
  reactor::Timer next_write_;
};

}  // namespace belfry::frontend::pusher
