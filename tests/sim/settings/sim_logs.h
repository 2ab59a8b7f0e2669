// SPDX-License-Identifier: Apache-2.0
//
// Logs that stand for a store on disk: they are in memory, but outlive their node's process.
//
// Threads: Confined.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/store/log/memory_log.h"
#include "tests/support/run_at_once.h"

namespace belfry::sim {

class SimLogs final : private core::CommitListener, public store::MemoryLog {
 public:
  explicit SimLogs(const Clock& clock)
      : MemoryLog(*this, clock,
                  {.dispatcher = test::RunAtOnce, .readers = test::RunAtOnce, .random = [] {
                     return 1;
                   }}) {}

  // Called before a log gets other settings.
  std::function<void(const core::ReplayTopic& log, const TopicSettings& before,
                     const TopicSettings& next)>
      on_configure{};

  bool Configure(std::string_view name, const TopicSettings& settings, Done done) override {
    const auto log = Find(name);
    if (log && on_configure) on_configure(*log, *SettingsOf(name), settings);
    return MemoryLog::Configure(name, settings, std::move(done));
  }
  uint64_t Kept(std::string_view name) const override {
    const auto found = kept_.find(name);
    return found == kept_.end() ? 0 : found->second;
  }
  void KeepSoon(std::string_view name, uint64_t number) override {
    kept_[std::string(name)] = number;
  }

  void Add(const Ref<const core::ReplayTopic>& log, uint32_t messages) {
    core::Append append{.topic = log, .sequences = {{1, messages}}};
    wire::PublishView publish;
    publish.topic = log->name();
    while (append.records.size() < messages) {
      append.records.push_back(core::Record::Encode(publish, {}));
    }
    Append(std::move(append));
  }

 private:
  void OnCommits(std::vector<core::Commit>) override {}

  std::map<std::string, uint64_t, std::less<>> kept_;
};

// The logs of all replicated topics, and the node that leads them; empty: none does.
struct SimShards {
  explicit SimShards(const Clock& clock) : logs(clock) {}

  SimLogs logs;
  std::string leader{};
};

}  // namespace belfry::sim
