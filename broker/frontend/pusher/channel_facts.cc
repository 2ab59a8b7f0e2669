// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/channel_facts.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/api/messages.h"
#include "broker/frontend/pusher/json.h"
#include "broker/frontend/pusher/occupancy.h"
#include "common/topic/topic.h"

namespace belfry::frontend::pusher {

StatusOr<ChannelFacts::Wanted> ChannelFacts::Wanted::Parse(std::string_view info) {
  Wanted wanted;
  const absl::string_view list(info.data(), info.size());
  for (const absl::string_view name : absl::StrSplit(list, ',', absl::SkipEmpty())) {
    bool* const flag = name == "subscription_count" ? &wanted.subscription_count
                       : name == "user_count"       ? &wanted.user_count
                       : name == "cache"            ? &wanted.cache
                                                    : nullptr;
    if (flag == nullptr) {
      return InvalidArgument("info may name subscription_count, user_count and cache");
    }
    *flag = true;
  }
  return wanted;
}

ChannelFacts::ChannelFacts(api::Caller& caller, reactor::Reactor& reactor,
                           std::shared_ptr<const App> app, std::vector<Question> questions,
                           Done done)
    : caller_(caller),
      reactor_(reactor),
      app_(std::move(app)),
      questions_(std::move(questions)),
      done_(std::move(done)) {
  if (!ListUserCounts()) StepLater();
}

bool ChannelFacts::ListUserCounts() {
  constexpr size_t kReadsMax = 50;
  size_t count = 0;
  std::string_view prefix;
  for (const auto& [channel, wanted] : questions_) {
    if (!wanted.user_count || !channel.starts_with("presence-")) continue;
    if (count++ == 0) prefix = channel;
    prefix = prefix.substr(0, std::ranges::mismatch(prefix, channel).in1 - prefix.begin());
  }
  const core::ReplayCatalog* const logs = caller_.broker().node().replay;
  if (count <= kReadsMax || logs == nullptr) return false;
  logs->List({FilterKind::kGlob, TopicOf(app_->id, Area::kMembers, prefix) + "*"},
             core::ReplayCatalog::Want::kLogs,
             [&reactor = reactor_, self = std::weak_ptr(self_)](auto listing) {
               reactor.Post([self, listing = std::move(listing)] {
                 if (const auto facts = self.lock()) (*facts)->OnListed(listing);
               });
             });
  return true;
}

void ChannelFacts::OnListed(const core::ReplayCatalog::Listing& listing) {
  error_ = listing.error;
  user_counts_.emplace();
  for (const auto& log : listing.topics) {
    if (log->values() != 0) user_counts_->emplace(log->name(), log->values());
  }
  Step();
}

void ChannelFacts::StepLater() {
  reactor_.Post([self = std::weak_ptr(self_)] {
    if (const auto facts = self.lock()) (*facts)->Step();
  });
}

void ChannelFacts::Step() {
  constexpr size_t kQuestionsPerTurn = 1000;
  history_.reset();
  for (size_t i = 0; i < kQuestionsPerTurn; ++i) {
    if (error_ != ErrorCode::kNone || answers_.size() == questions_.size()) {
      return done_(error_, answers_);
    }
    const Question& question = questions_[answers_.size()];
    const ChannelType type = ChannelType::Of(question.channel).value_or(ChannelType());
    if (BeginRead(question, type)) return;
    const uint32_t subscribers =
        SocketsOf(caller_.broker().node().interest, *app_, question.channel);
    if (question.wanted.occupied) Add("occupied", subscribers != 0 ? "true" : "false");
    if (question.wanted.subscription_count) Add("subscription_count", std::to_string(subscribers));
    answers_.push_back("{" + std::exchange(fields_, {}) + "}");
    read_ = Read::kMembers;
  }
  StepLater();
}

bool ChannelFacts::BeginRead(const Question& question, ChannelType type) {
  using At = core::ReplayStart::At;
  const Wanted& wanted = question.wanted;
  const bool has_members = type.kind == ChannelType::Kind::kPresence;
  if (read_ == Read::kMembers && !(has_members && (wanted.user_count || wanted.users))) {
    read_ = Read::kCache;
  }
  if (read_ == Read::kMembers && user_counts_) {
    const auto found = user_counts_->find(TopicOf(app_->id, Area::kMembers, question.channel));
    Add("user_count", std::to_string(found == user_counts_->end() ? 0 : found->second));
    read_ = Read::kCache;
  }
  if (read_ == Read::kCache && !(type.caches && wanted.cache)) read_ = Read::kNothing;
  if (read_ == Read::kNothing) return false;
  core::History::Request request;
  if (read_ == Read::kMembers) {
    request = {.topic = TopicOf(app_->id, Area::kMembers, question.channel),
               .start = {.at = At::kState, .values = true},
               .count_values = !wanted.users};
  } else {
    request = {.topic = TopicOf(app_->id, Area::kCache, question.channel),
               .start = {.at = At::kLastN, .value = 1}};
  }
  reading_ = true;
  user_count_ = 0;
  found_.clear();
  auto history = caller_.Read(std::move(request), *this);
  if (history.ok()) {
    history_ = *std::move(history);
    history_->Begin();
  } else {
    EndRead(ErrorCode::kPermissionDenied);
  }
  return true;
}

void ChannelFacts::OnChunk(const Ref<const core::RecordBatch>& chunk) {
  api::ForEachMessage(*chunk, [this](const auto& message, const auto&) { Take(message); });
}

void ChannelFacts::OnRecords(std::span<const core::Parcel> records) {
  api::ForEachMessage(records, [this](const auto& message, const auto&) { Take(message); });
}

void ChannelFacts::OnCount(uint64_t values) {
  user_count_ = values;
  EndRead(ErrorCode::kNone);
}

void ChannelFacts::Take(const wire::MessageView& message) {
  if (read_ == Read::kCache) {
    if (IsUtf8(message.payload)) found_ = fmt::format(R"({{"data":{}}})", Quote(message.payload));
  } else if (IsUserId(message.key)) {
    found_ += fmt::format(R"({}{{"id":{}}})", found_.empty() ? "" : ",", Quote(message.key));
  }
}

void ChannelFacts::EndRead(ErrorCode error) {
  if (!std::exchange(reading_, false)) return;
  error_ = error;
  if (read_ == Read::kCache) {
    Add("cache", found_.empty() ? "null" : found_);
  } else if (questions_[answers_.size()].wanted.users) {
    Add("users", "[" + found_ + "]");
  } else {
    Add("user_count", std::to_string(user_count_));
  }
  read_ = read_ == Read::kMembers ? Read::kCache : Read::kNothing;
  StepLater();
}

void ChannelFacts::Add(std::string_view name, std::string_view json) {
  fields_ += fmt::format(R"({}"{}":{})", fields_.empty() ? "" : ",", name, json);
}

}  // namespace belfry::frontend::pusher
