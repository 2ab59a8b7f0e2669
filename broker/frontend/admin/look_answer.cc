// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/look_answer.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/frontend/admin/ask_broker.h"
#include "broker/frontend/admin/inspection.h"
#include "broker/frontend/admin/look_up.h"
#include "broker/frontend/admin/published_page.h"
#include "broker/frontend/admin/session_status.h"
#include "common/topic/rule_filter.h"

namespace belfry::frontend::admin {
namespace {

using peer::v1::LookAnswer;
using Reply = std::function<void(LookAnswer)>;

// With so many topics a page ends.
constexpr int kTopicsEnough = 512;

void Fill(const std::string& topic, const PublishedSum& published, peer::v1::TopicNumbers* out) {
  out->set_topic(topic);
  out->set_messages(published.messages);
  out->set_per_second(published.per_second);
  out->set_age_us(static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(published.age).count()));
}

void AnswerTopics(const NodeSources& sources, const peer::v1::LookTopics& question, Reply reply) {
  std::vector<std::string> topics(question.topics().begin(), question.topics().end());
  AskReactors(sources, kHome, topics,
              [topics, reply = std::move(reply)](const std::vector<TopicSums>& sums) {
                LookAnswer answer;
                for (size_t i = 0; i < topics.size(); ++i) {
                  peer::v1::TopicNumbers& numbers = *answer.add_topics();
                  Fill(topics[i], sums[i].published, &numbers);
                  if (sums[i].unserved) *numbers.mutable_unserved() = *sums[i].unserved;
                  if (sums[i].incomplete) answer.set_incomplete(true);
                  const core::Broker::Readers& readers = *sums[i].readers;
                  numbers.set_readers(readers.count);
                  if (readers.behind != 0) FillReader(readers, *numbers.mutable_slowest());
                }
                reply(std::move(answer));
              });
}

// Goes through the ledger of one reactor until there is enough for a page.
class PublishedAnswer : public std::enable_shared_from_this<PublishedAnswer> {
 public:
  PublishedAnswer(const NodeSources& sources, const peer::v1::LookPublished& question, Reply reply)
      : sources_(sources),
        range_{question.glob().empty() ? question.filter() : RuleOfGlob(question.glob()),
               question.after(), question.below()},
        reply_(std::move(reply)) {}

  void Ask(core::DestinationId reactor, size_t place) {
    if (reactor >= sources_.brokers.size()) return reply_(std::move(answer_));
    AskBroker(
        sources_.node(), reactor, kHome,
        [place, range = range_](core::Broker& broker) { return PageOf(broker, place, range); },
        [self = shared_from_this(), reactor](const PublishedPage& page) {
          self->OnPage(reactor, page);
        });
  }

 private:
  void OnPage(core::DestinationId reactor, const PublishedPage& page) {
    for (const auto& [topic, published] : page.topics) {
      PublishedSum sum;
      sum.Add(published);
      Fill(topic, sum, answer_.add_topics());
    }
    if (page.incomplete) answer_.set_incomplete(true);
    const bool goes_on = page.next_place != 0;
    if (goes_on && answer_.topics_size() < kTopicsEnough) return Ask(reactor, page.next_place);
    if (goes_on || reactor + size_t{1} < sources_.brokers.size()) {
      answer_.mutable_next()->set_reactor(goes_on ? reactor : reactor + 1);
      answer_.mutable_next()->set_place(goes_on ? page.next_place : core::TopicLedger::kFromTheEnd);
    }
    reply_(std::move(answer_));
  }

  const NodeSources& sources_;
  const TopicRange range_;
  const Reply reply_;
  LookAnswer answer_;
};

void AnswerOverview(const NodeSources& sources, OverviewBoard& board, Reply reply) {
  board.Ask([&node = sources.node(), reply = std::move(reply)](v1::Overview overview) {
    // They know these themselves.
    overview.clear_nodes();
    overview.clear_history();
    node.control(kHome, [reply, overview = std::move(overview)](core::Broker&) {
      LookAnswer answer;
      *answer.mutable_overview() = overview;
      reply(std::move(answer));
    });
  });
}

}  // namespace

void AnswerLook(const NodeSources& sources, OverviewBoard& board,
                const peer::v1::LookQuestion& question, Reply reply) {
  switch (question.about_case()) {
    case peer::v1::LookQuestion::kOverview:
      return AnswerOverview(sources, board, std::move(reply));
    case peer::v1::LookQuestion::kTopics:
      return AnswerTopics(sources, question.topics(), std::move(reply));
    case peer::v1::LookQuestion::kPublished: {
      const peer::v1::LookPublished& published = question.published();
      return std::make_shared<PublishedAnswer>(sources, published, std::move(reply))
          ->Ask(static_cast<core::DestinationId>(published.from().reactor()),
                published.has_from() ? published.from().place() : core::TopicLedger::kFromTheEnd);
    }
    case peer::v1::LookQuestion::kSessions:
    case peer::v1::LookQuestion::kSubscriptions:
    case peer::v1::LookQuestion::kHolders:
    case peer::v1::LookQuestion::kDelivery:
    case peer::v1::LookQuestion::kDisk:
    case peer::v1::LookQuestion::kPublishers:
    case peer::v1::LookQuestion::kUnserved:
      return Inspect(sources, question, std::move(reply));
    case peer::v1::LookQuestion::kSessionId:
      return LookUpSession(sources, kHome, Whose::kNode, question.session_id(),
                           [reply = std::move(reply)](const StatusOr<v1::SessionStatus>& found) {
                             LookAnswer answer;
                             if (found.ok()) *answer.add_sessions() = *found;
                             reply(std::move(answer));
                           });
    // Those of the whole cluster are asked elsewhere (broker/peers).
    case peer::v1::LookQuestion::kSettings:
    case peer::v1::LookQuestion::kLeaving:
    case peer::v1::LookQuestion::kRemains:
    case peer::v1::LookQuestion::kMove:
    case peer::v1::LookQuestion::kDeleted:
    case peer::v1::LookQuestion::ABOUT_NOT_SET:
      return reply({});
  }
}

void AddNumbers(const peer::v1::TopicNumbers& numbers, TopicSums* sums) {
  if (numbers.messages() != 0) {
    sums->published.Add({.messages = numbers.messages(),
                         .per_second = numbers.per_second(),
                         .age = std::chrono::microseconds(numbers.age_us())});
  }
  if (numbers.has_unserved()) sums->unserved = numbers.unserved();
  core::Broker::Readers readers{.count = numbers.readers(), .behind = numbers.slowest().behind()};
  readers.client_id = numbers.slowest().client_id();
  if (const auto id = ParseSessionId(numbers.slowest().session_id()); id.ok())
    readers.slowest = *id;
  if (sums->readers) {
    AddReaders(readers, &*sums->readers);
  } else {
    sums->readers = readers;
  }
}

}  // namespace belfry::frontend::admin
