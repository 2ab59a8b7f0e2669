// SPDX-License-Identifier: Apache-2.0
//
// A topic as operators see it, its settings and its log included.
//
// Threads: AskReactors and AskTopic are called on the reactor `home`, and answer there; the others
// are Thread-safe.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "broker/core/broker.h"
#include "broker/core/node/destination.h"
#include "broker/frontend/admin/node_sources.h"
#include "broker/frontend/admin/published_sum.h"

namespace belfry::frontend::admin {

// What only reactors know of a topic, of all of them together, and what another node tells.
struct TopicSums {
  PublishedSum published{};
  // More topics are published to than are tracked.
  bool incomplete = false;
  // Of its log, on this node. None: nobody has asked.
  std::optional<core::Broker::Readers> readers{};
  // Its log, if another node keeps it and has told.
  Ref<const core::ReplayTopic> elsewhere{};
  // Why it has not.
  ErrorCode not_told = ErrorCode::kNone;
  std::optional<v1::UnservedLog> unserved{};
};

v1::TopicStatus StatusOf(const NodeSources& sources, std::string_view topic, const TopicSums& sums);

// The part of it that the sums are.
void FillNumbers(const NodeSources& sources, const TopicSums& sums, v1::TopicStatus& status);
// But for its readers.
void FillLog(const core::ReplayTopic& topic, v1::TopicLog& log);
// As TopicStatus.settings_from.
std::string_view SourceName(store::SettingsSource source);
// A Redis channel may be any bytes, which the wire does not take for a text: then as in a URL,
// "%FF".
std::string ShownName(std::string_view topic);

// Those of two parts of the node, or of the cluster.
void AddReaders(const core::Broker::Readers& some, core::Broker::Readers* all);
// The slowest of them.
void FillReader(const core::Broker::Readers& readers, v1::TopicReader& out);

// Asks one reactor after the other. Answers come in the order of the topics. Of `then` holds what
// ask_broker.h says, also below.
void AskReactors(const NodeSources& sources, core::DestinationId home,
                 std::vector<std::string> topics,
                 std::function<void(const std::vector<TopicSums>&)> then);
// The same for one topic, but first the node that keeps its log.
void AskTopic(const NodeSources& sources, core::DestinationId home, std::string topic,
              std::function<void(const TopicSums&)> then);

}  // namespace belfry::frontend::admin
