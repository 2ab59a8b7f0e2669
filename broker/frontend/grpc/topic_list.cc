// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/topic_list.h"

#include <algorithm>

#include "broker/frontend/admin/ask_broker.h"
#include "broker/frontend/admin/inspection.h"
#include "broker/frontend/admin/topic_status.h"
#include "common/topic/client_topics.h"
#include "common/topic/group_topics.h"
#include "common/topic/rule_filter.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {
namespace {

// Topics taken into the batch in a step: about half a millisecond if all of them are kept.
constexpr size_t kTopicsPerStep = 512;
// Literal filters looked at in a step, if there are so few in a part of the interest table. A part
// is looked through at once, its publishers waiting: a million filters are 15,000 in each.
constexpr size_t kLooksPerStep = 2048;
// Each is matched against the node's wildcards and globs.
constexpr size_t kWritesPerStep = 256;
// Room for a topic of a usual length in a batch.
constexpr size_t kUsualTopicBytes = 192;

}  // namespace

TopicList::TopicList(const ServiceContext& context, const v1::ListTopicsRequest& request,
                     rpc::Call& call, std::shared_ptr<void> place, size_t batch_bytes_max)
    : context_(context),
      call_(call),
      place_(std::move(place)),
      permission_(call.peer().login),
      batch_(request.glob().empty() ? request.filter() : RuleOfGlob(request.glob()),
             batch_bytes_max, request.after()),
      batch_bytes_max_(batch_bytes_max),
      left_(request.limit() == 0 ? UINT64_MAX : request.limit()) {
  if (request.limit() != 0) {
    batch_.set_bytes_max(std::min(batch_bytes_max, request.limit() * kUsualTopicBytes));
  }
  if (request.cluster()) others_ = admin::OthersOf(context);
  AskUnserved();
}

void TopicList::OnWritable() {
  if (std::exchange(waiting_, false)) Write();
}

void TopicList::OnClosed(const Status&) { ended_ = true; }

void TopicList::Later(void (TopicList::*step)()) {
  home().node().control(home().self(), [step, weak = std::weak_ptr(self_)](core::Broker&) {
    const auto self = weak.lock();
    if (self != nullptr && !(*self)->ended_) ((*self)->*step)();
  });
}

// ---- looking

void TopicList::AskUnserved() {
  peer::v1::LookQuestion question;
  question.mutable_unserved();
  std::vector<std::string> nodes = others_.ids;
  nodes.push_back(context_.node_id);
  unserved_awaited_ = nodes.size();
  for (const std::string& node_id : nodes) {
    admin::InspectNode(context_, home().self(), node_id, question,
                       [node_id, weak = std::weak_ptr(self_)](const peer::v1::LookAnswer* answer) {
                         const auto self = weak.lock();
                         if (self != nullptr && !(*self)->ended_) (*self)->OnUnserved(node_id, answer);
                       });
  }
}

void TopicList::OnUnserved(const std::string& node_id, const peer::v1::LookAnswer* answer) {
  if (answer == nullptr) {
    others_.missing.push_back(admin::Silent(node_id));
    std::erase(others_.ids, node_id);
  } else {
    for (const auto& one : answer->unserved().logs()) unserved_.emplace(one.topic(), one.log());
  }
  if (--unserved_awaited_ == 0) GatherLiterals();
}

void TopicList::ForgetLogs() {
  auto log = elsewhere_.begin();
  for (size_t i = 0; i < kTopicsPerStep && log != elsewhere_.end(); ++i) elsewhere_.erase(log++);
  elsewhere_.empty() ? GatherLiterals() : Later(&TopicList::ForgetLogs);
}

void TopicList::GatherLiterals() {
  const core::InterestTable& interest = home().node().interest;
  size_t looks = 0;
  while (part_ < core::InterestTable::kParts && names_.size() < kTopicsPerStep &&
         looks < kLooksPerStep) {
    // With so many of one part the batch ends before the rest.
    const size_t names_max = names_.size() + batch_.capacity();
    interest.ForEachLiteral(part_++, batch_.range().first(), [&](std::string_view text) {
      ++looks;
      const bool is_internal = ClientTopic::Parse(text) || text.starts_with(kGroupHostPrefix) ||
                               text.starts_with(kSocketCountMark);
      if (!is_internal && batch_.range().Holds(text)) names_.emplace_back(text);
      return names_.size() < names_max && !batch_.range().EndsBefore(text);
    });
  }
  for (size_t i = 0; i < kTopicsPerStep && !names_.empty(); ++i) {
    batch_.Add(names_.back());
    names_.pop_back();
  }
  const bool all = names_.empty() && part_ == core::InterestTable::kParts;
  if (!all) return Later(&TopicList::GatherLiterals);
  for (const auto& [topic, log] : unserved_) {
    if (batch_.range().Holds(topic)) batch_.Add(topic);
  }
  AskCatalog();
}

void TopicList::AskCatalog() {
  const core::ReplayCatalog* const catalog = home().node().replay;
  if (catalog == nullptr || catalog->version() == 0) return OnLogs({});
  const std::string& filter = batch_.range().filter;
  core::ReplayCatalog::Query query(core::ReplayCatalog::Want::kLogs);
  query.page = {batch_.range().after, batch_.capacity()};
  // Its thread only carries the way back.
  catalog->List(
      Filter(filter.empty() ? admin::kEveryTopic : RuleFilter::Of(filter).widest()),
      std::move(query),
      [&node = home().node(), reactor = home().self(),
       weak = std::weak_ptr(self_)](core::ReplayCatalog::Listing listing) {
        node.control(reactor, [weak, listing = std::move(listing)](core::Broker&) mutable {
          const auto self = weak.lock();
          if (self == nullptr || (*self)->ended_) return;
          (*self)->lacks_logs_ = (*self)->lacks_logs_ || !listing.complete();
          (*self)->batch_.EndAfter(listing.page_through);
          (*self)->OnLogs(std::move(listing.topics));
        });
      });
}

void TopicList::OnLogs(std::vector<Ref<const core::ReplayTopic>> logs) {
  logs_ = std::move(logs);
  GatherLogs();
}

void TopicList::GatherLogs() {
  const core::ReplayCatalog* const catalog = home().node().replay;
  for (size_t i = 0; i < kTopicsPerStep && !logs_.empty(); ++i) {
    const Ref<const core::ReplayTopic> log = std::move(logs_.back());
    logs_.pop_back();
    if (!batch_.range().Holds(log->name())) continue;
    batch_.Add(log->name());
    if (catalog->Find(log->name()).elsewhere) elsewhere_.emplace(log->name(), log);
  }
  if (!logs_.empty()) return Later(&TopicList::GatherLogs);
  AskLedger(0, core::TopicLedger::kFromTheEnd);
}

void TopicList::AskLedger(core::DestinationId reactor, size_t place) {
  admin::AskBroker(
      home().node(), reactor, home().self(),
      [place, range = batch_.range()](core::Broker& broker) {
        return admin::PageOf(broker, place, range);
      },
      [reactor, weak = std::weak_ptr(self_)](const admin::PublishedPage& page) {
        const auto self = weak.lock();
        if (self != nullptr && !(*self)->ended_) (*self)->OnPage(reactor, page);
      });
}

void TopicList::OnPage(core::DestinationId reactor, const admin::PublishedPage& page) {
  for (const auto& [name, published] : page.topics) batch_.Add(name, reactor, published);
  incomplete_ = incomplete_ || page.incomplete;
  if (page.next_place != 0) return AskLedger(reactor, page.next_place);
  const auto next = static_cast<core::DestinationId>(reactor + 1);
  if (next < context_.brokers.size()) return AskLedger(next, core::TopicLedger::kFromTheEnd);
  first_reactor_ = context_.brokers.size();
  AskOther(0, std::nullopt);
}

void TopicList::AskOther(size_t other, const std::optional<peer::v1::LookPlace>& place) {
  if (other == others_.ids.size()) return Write();
  if (others_.ids[other].empty()) return AskOther(other + 1, std::nullopt);
  peer::v1::LookQuestion question;
  peer::v1::LookPublished& published = *question.mutable_published();
  const FilterView filter = RuleFilter::Of(batch_.range().filter).widest();
  *(filter.kind == FilterKind::kGlob ? published.mutable_glob() : published.mutable_filter()) =
      filter.text;
  published.set_after(batch_.range().after);
  published.set_below(batch_.range().below);
  if (place) *published.mutable_from() = *place;
  admin::AskNode(context_, home().self(), others_.ids[other], question,
                 [other, reactor = published.from().reactor(),
                  weak = std::weak_ptr(self_)](const peer::v1::LookAnswer* answer) {
                   const auto self = weak.lock();
                   if (self == nullptr || (*self)->ended_) return;
                   (*self)->OnAnswer(other, reactor, answer);
                 });
}

void TopicList::OnAnswer(size_t other, uint32_t reactor, const peer::v1::LookAnswer* answer) {
  const auto source = static_cast<core::DestinationId>(first_reactor_ + reactor);
  if (answer == nullptr) {
    others_.missing.push_back(admin::Silent(others_.ids[other]));
    // It is not asked in later rounds. What it has said in this one stays.
    others_.ids[other].clear();
    first_reactor_ = source + size_t{1};
    return AskOther(other + 1, std::nullopt);
  }
  incomplete_ = incomplete_ || answer->incomplete();
  for (const peer::v1::TopicNumbers& topic : answer->topics()) {
    batch_.Add(topic.topic(), source,
               {.messages = topic.messages(),
                .per_second = topic.per_second(),
                .age = std::chrono::microseconds(topic.age_us())});
  }
  if (answer->has_next()) return AskOther(other, answer->next());
  first_reactor_ = source + size_t{1};
  AskOther(other + 1, std::nullopt);
}

// ---- writing

void TopicList::Write() {
  std::string name;
  admin::PublishedSum published;
  for (size_t writes = 0; writes < kWritesPerStep; ++writes) {
    if (!call_.writable()) {
      waiting_ = true;
      return;
    }
    if (left_ != 0 && batch_.TakeFirst(&name, &published)) {
      if (!permission_.SeesTopic(name)) continue;
      admin::TopicSums sums{.published = published, .incomplete = incomplete_};
      if (const auto log = unserved_.find(name); log != unserved_.end()) sums.unserved = log->second;
      const auto log = elsewhere_.find(name);
      if (log != elsewhere_.end()) {
        sums.elsewhere = log->second;
        elsewhere_.erase(log);
      }
      v1::TopicStatus status = admin::StatusOf(context_, name, sums);
      permission_.LeaveOutHidden(status);
      rpc::WriteMessage(call_, status);
      --left_;
    } else if (left_ != 0 && batch_.NextBatch()) {
      // The names were long, or the caller may see few of them.
      batch_.set_bytes_max(std::min(batch_bytes_max_, 2 * batch_.bytes_max()));
      part_ = 0;
      return Later(&TopicList::ForgetLogs);
    } else {
      ended_ = true;
      if (lacks_logs_ && others_.missing.empty()) {
        // Clients know the final message by its missing nodes.
        v1::MissingNode& shards = others_.missing.emplace_back();
        shards.set_reason("some shards have no leader");
      }
      if (!others_.missing.empty()) {
        v1::TopicStatus last;
        last.set_replay_incomplete(lacks_logs_);
        last.mutable_missing_nodes()->Add(others_.missing.begin(), others_.missing.end());
        rpc::WriteMessage(call_, last);
      }
      call_.Finish(Status());
      return;
    }
  }
  Later(&TopicList::Write);
}

}  // namespace belfry::frontend::grpc
