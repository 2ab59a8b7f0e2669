// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/topic_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include "broker/api/topic_settings.h"
#include "broker/frontend/admin/ask_broker.h"
#include "broker/frontend/admin/session_status.h"
#include "broker/frontend/admin/unserved_logs.h"
#include "common/duration.h"
#include "common/topic/topic.h"

namespace belfry::frontend::admin {
namespace {

void FillReaders(const core::Broker::Readers& readers, v1::TopicLog& log) {
  log.set_readers(readers.count);
  log.clear_slowest();
  if (readers.behind != 0) FillReader(readers, *log.mutable_slowest());
}

// Asked of a reactor at a time, because readers are looked for among all of them.
constexpr size_t kNamesPerStep = 16;

// What has been gathered, on its way from one reactor to the next.
struct Gathering {
  const NodeSources& sources;
  const core::DestinationId home;
  const std::shared_ptr<const std::vector<std::string>> topics;
  const std::function<void(const std::vector<TopicSums>&)> then;
  std::vector<TopicSums> sums;
};

struct Answer {
  std::optional<core::TopicLedger::Published> published;
  bool incomplete = false;
  core::Broker::Readers readers{};
};

Answer AnswerOf(core::Broker& broker, const std::string& topic) {
  const core::ReplayCatalog* const catalog = broker.node().replay;
  const bool replay = catalog != nullptr && catalog->Find(topic).replay;
  return {broker.topics().Find(topic, broker.now()), broker.topics().missed_lately(),
          replay ? broker.ReadersOf(topic) : core::Broker::Readers()};
}

void AskFrom(core::DestinationId reactor, size_t first,
             const std::shared_ptr<Gathering>& gathering) {
  const size_t topics = gathering->topics->size();
  if (reactor == gathering->sources.brokers.size()) return gathering->then(gathering->sums);
  const size_t end = std::min(first + kNamesPerStep, topics);
  const auto question = [topics = gathering->topics, first, end](core::Broker& broker) {
    std::vector<Answer> answers;
    for (size_t i = first; i < end; ++i) answers.push_back(AnswerOf(broker, (*topics)[i]));
    return answers;
  };
  AskBroker(gathering->sources.node(), reactor, gathering->home, question,
            [reactor, first, end, topics, gathering](const std::vector<Answer>& answers) {
              for (size_t i = first; i < end; ++i) {
                const Answer& answer = answers[i - first];
                TopicSums& sums = gathering->sums[i];
                if (answer.published) sums.published.Add(*answer.published);
                sums.incomplete = sums.incomplete || answer.incomplete;
                AddReaders(answer.readers, &*sums.readers);
              }
              if (end < topics) return AskFrom(reactor, end, gathering);
              AskFrom(static_cast<core::DestinationId>(reactor + 1), 0, gathering);
            });
}

void FillReplay(const store::TopicCatalog::View& view, v1::TopicStatus& status) {
  api::FillSettings(view.rule.settings, *status.mutable_settings());
  status.set_settings_from(std::string(SourceName(view.rule.source)));
  status.set_settings_filter(ShownRule(view.filter));
  if (view.entry.error != ErrorCode::kNone) {
    status.set_problem(std::string(ErrorCodeName(view.entry.error)));
  }
  if (!view.entry.topic) return;
  FillLog(*view.entry.topic, *status.mutable_log());
}

}  // namespace

void FillLog(const core::ReplayTopic& topic, v1::TopicLog& log) {
  log.set_epoch(fmt::format("{:016x}", topic.epoch()));
  // In this order floor <= head.
  log.set_floor(topic.floor());
  log.set_head(topic.head());
  log.set_bytes(topic.bytes());
  log.set_values(topic.values());
  log.set_entry_bytes(topic.value_bytes());
}

std::string_view SourceName(store::SettingsSource source) {
  switch (source) {
    case store::SettingsSource::kDefault:
      return "default";
    case store::SettingsSource::kConfiguration:
      return "configuration";
    case store::SettingsSource::kRunTimeFilter:
      return "run_time_filter";
    case store::SettingsSource::kRunTimeTopic:
      return "run_time";
  }
  return "unknown";
}

std::string ShownName(std::string_view topic) {
  if (IsPlainText(topic)) return std::string(topic);
  std::string name;
  for (const char c : topic) {
    if (c > ' ' && c <= '~' && c != '%') {
      name += c;
    } else {
      fmt::format_to(std::back_inserter(name), "%{:02X}", static_cast<uint8_t>(c));
    }
  }
  return name;
}

void AddReaders(const core::Broker::Readers& some, core::Broker::Readers* all) {
  const uint32_t count = all->count + some.count;
  if (some.behind > all->behind) *all = some;
  all->count = count;
}

void FillReader(const core::Broker::Readers& readers, v1::TopicReader& out) {
  out.set_session_id(SessionIdText(readers.slowest));
  out.set_client_id(readers.client_id);
  out.set_behind(readers.behind);
}

v1::TopicStatus StatusOf(const NodeSources& sources, std::string_view topic,
                         const TopicSums& sums) {
  const core::InterestTable::Match match = sources.node().interest.Find(topic);
  v1::TopicStatus status;
  status.set_topic(ShownName(topic));
  status.set_subscribers(match.subscribers);
  status.set_nodes(match.nodes);
  store::TopicCatalog::View view;
  if (sources.topics != nullptr) view = sources.topics->ViewOf(topic);
  const core::ReplayCatalog* const replay = sources.node().replay;
  if (view.entry.replay && replay != nullptr) status.set_owner(std::string(replay->OwnerOf(topic)));
  const bool elsewhere = status.owner() != sources.node_id || view.entry.replicas != 1;
  if ((!status.owner().empty() && elsewhere) || sums.not_told != ErrorCode::kNone) {
    view.entry = {.topic = sums.elsewhere, .error = sums.not_told};
  }
  FillReplay(view, status);
  if (sums.unserved) *status.mutable_unserved() = *sums.unserved;
  FillNumbers(sources, sums, status);
  return status;
}

void FillNumbers(const NodeSources& sources, const TopicSums& sums, v1::TopicStatus& status) {
  const PublishedSum& published = sums.published;
  status.set_messages_in(published.messages);
  status.set_messages_in_per_s(published.per_second);
  if (published.messages != 0) {
    const auto age = std::chrono::duration_cast<std::chrono::microseconds>(published.age);
    status.set_last_published_unix_ms((sources.clock->WallUnixMicros() - age.count()) / 1000);
  }
  status.set_incomplete(sums.incomplete);
  if (status.has_log() && sums.readers) FillReaders(*sums.readers, *status.mutable_log());
}

void AskReactors(const NodeSources& sources, core::DestinationId home,
                 std::vector<std::string> topics,
                 std::function<void(const std::vector<TopicSums>&)> then) {
  std::vector<TopicSums> sums(topics.size(), TopicSums{.readers = core::Broker::Readers()});
  for (size_t i = 0; i < topics.size() && sources.unserved != nullptr; ++i) {
    sums[i].unserved = sources.unserved->Find(topics[i]);
  }
  auto shared = std::make_shared<const std::vector<std::string>>(std::move(topics));
  AskFrom(0, 0,
          std::make_shared<Gathering>(
              Gathering{sources, home, std::move(shared), std::move(then), std::move(sums)}));
}

void AskTopic(const NodeSources& sources, core::DestinationId home, std::string topic,
              std::function<void(const TopicSums&)> then) {
  const core::ReplayCatalog* const catalog = sources.node().replay;
  if (catalog == nullptr || !catalog->Find(topic).elsewhere) {
    return AskReactors(
        sources, home, {std::move(topic)},
        [then = std::move(then)](const std::vector<TopicSums>& sums) { then(sums.front()); });
  }
  const Filter filter(FilterKind::kLiteral, topic);
  catalog->List(filter, core::ReplayCatalog::Want::kLogs,
                // Handed on whole, so that it ends at home.
                [&sources, home, topic = std::move(topic),
                 then = std::move(then)](core::ReplayCatalog::Listing listing) mutable {
                  sources.node().control(
                      home, [&sources, home, topic = std::move(topic), then = std::move(then),
                             listing = std::move(listing)](core::Broker&) mutable {
                        AskReactors(sources, home, {topic},
                                    [then = std::move(then), listing = std::move(listing)](
                                        const std::vector<TopicSums>& sums) {
                                      TopicSums of_topic = sums.front();
                                      of_topic.not_told = listing.error;
                                      if (!listing.topics.empty())
                                        of_topic.elsewhere = listing.topics.front();
                                      then(of_topic);
                                    });
                      });
                });
}

}  // namespace belfry::frontend::admin
