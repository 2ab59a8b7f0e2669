// SPDX-License-Identifier: Apache-2.0
//
// Subscribing, publishing, and who listens. A subscription is told when every node of the cluster
// knows it; what stands behind it in the pipeline goes on meanwhile. Its messages are collected from
// the start, because many clients publish without waiting for the confirmation.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/frontend/redis/conversation.h"
#include "common/topic/channel.h"
#include "common/topic/glob.h"

namespace belfry::frontend::redis {
namespace {

using Kind = Subscriptions::Kind;

constexpr std::string_view kErr = "ERR ";

std::string_view SubscribeVerb(Kind kind) {
  return kind == Kind::kChannel   ? "subscribe"
         : kind == Kind::kPattern ? "psubscribe"
                                  : "ssubscribe";
}
std::string_view UnsubscribeVerb(Kind kind) {
  return kind == Kind::kChannel   ? "unsubscribe"
         : kind == Kind::kPattern ? "punsubscribe"
                                  : "sunsubscribe";
}

std::string TextOf(ErrorCode error) {
  if (error == ErrorCode::kNodeMemory) {
    return "OOM command not allowed when used memory > 'maxmemory'.";
  }
  return fmt::format("ERR {}", ErrorCodeText(error));
}

}  // namespace

std::string Conversation::ErrorFor(ErrorCode error) {
  return error == ErrorCode::kPermissionDenied ? kNoPermission : TextOf(error);
}

// ---- subscribing

void Conversation::Subscribe(Arguments arguments) {
  SubscribeTo(Kind::kChannel, arguments.subspan(1));
}
void Conversation::PatternSubscribe(Arguments arguments) {
  SubscribeTo(Kind::kPattern, arguments.subspan(1));
}
void Conversation::ShardSubscribe(Arguments arguments) {
  SubscribeTo(Kind::kShardChannel, arguments.subspan(1));
}

bool Conversation::MaySubscribe(Kind kind, Arguments names) {
  for (const std::string_view name : names) {
    if (login_.guard().Authorize(Right::kSubscribe, Subscriptions::FilterOf(kind, name, &room_))) {
      continue;
    }
    ReplyError(kNoPermission);
    return false;
  }
  return true;
}

bool Conversation::SeesChannel(std::string_view topic) {
  const FilterView channel = {FilterKind::kLiteral, topic};
  return login_.guard().Shows(Right::kSubscribe, channel) ||
         login_.guard().Shows(Right::kOperate, channel);
}

void Conversation::SubscribeTo(Kind kind, Arguments names) {
  if (!MaySubscribe(kind, names)) return;
  // Messages of before are not for what begins now.
  DeliverFirst();
  if (!OpenSession()) {
    NoteRefusal(SubscribeVerb(kind), ErrorCode::kNodeMemory);
    return ReplyError(TextOf(ErrorCode::kNodeMemory));
  }
  for (const std::string_view name : names) SubscribeToOne(kind, name);
  // What is known at once is told at once.
  DeliverFirst();
}

std::string Conversation::ProblemOf(Kind kind, std::string_view name) const {
  const size_t most = broker_.limits().topic_bytes_max;
  if (name.size() > most) {
    return fmt::format("ERR the name is {} bytes long, and limits.topic_bytes = {}", name.size(),
                       most);
  }
  if (kind == Kind::kPattern && CountGlobStars(name) > kGlobStarsMax) {
    return fmt::format("ERR the pattern has more than {} stars", kGlobStarsMax);
  }
  return {};
}

void Conversation::SubscribeToOne(Kind kind, std::string_view name) {
  if (std::string problem = ProblemOf(kind, name); !problem.empty()) {
    NoteRefusal(SubscribeVerb(kind), "NAME", std::string_view(problem).substr(kErr.size()));
    return ReplyError(std::move(problem));
  }
  const FilterView filter = Subscriptions::FilterOf(kind, name, &room_);
  std::optional<uint32_t> id = subscriptions_->Find(filter);
  if (id && subscriptions_->IsTold(*id)) {
    return TellSubscription(SubscribeVerb(kind), name, subscriptions_->Count(kind));
  }
  if (!id) {
    id = subscriptions_->NextId();
    const core::Subscription* const made =
        session_->Subscribe(*id, filter, core::OverflowPolicy::kDisconnect);
    if (made != nullptr) subscriptions_->Add(*made);
    subscriptions_->waiting()[*id].accepted = made != nullptr;
    // The first one has made the lane.
    TakeLaneBounds();
  }
  Subscriptions::Waiting& waiting = subscriptions_->waiting()[*id];
  waiting.kind = kind;
  waiting.name = name;
  waiting.replies.push_back({line_.Reserve(), subscriptions_->Count(kind)});
}

void Conversation::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  for (const core::SubscribeResult& result : results) {
    if (result.verdict == core::Verdict::kRemoved) continue;
    const auto found = subscriptions_->waiting().find(result.id);
    const bool is_told = found == subscriptions_->waiting().end();
    if (result.error == ErrorCode::kPermissionDenied && (is_told || found->second.accepted)) {
      // It worked until the user lost the right. redis-server cuts such a client, too.
      subscriptions_->RemoveAll();
      if (!ending_) Cut(result.error, ErrorCodeText(result.error));
    }
    if (is_told) continue;
    const Subscriptions::Waiting waiting = std::move(found->second);
    subscriptions_->waiting().erase(found);
    if (result.verdict == core::Verdict::kRefused) {
      NoteRefusal(SubscribeVerb(waiting.kind), result.error);
    }
    for (const Subscriptions::Waiting::Reply& told : waiting.replies) {
      line_.Fill(told.place, [&](rpc::ByteChain& bytes) {
        ReplyWriter reply(bytes, resp_);
        if (result.verdict == core::Verdict::kRefused) return reply.Error(ErrorFor(result.error));
        reply.Push(3);
        reply.Bulk(SubscribeVerb(waiting.kind));
        reply.Bulk(waiting.name);
        reply.Integer(static_cast<int64_t>(told.count));
      });
    }
  }
  owner_.OnOutput();
}

void Conversation::TellSubscription(std::string_view verb, std::optional<std::string_view> name,
                                    size_t count) {
  ReplyWriter reply = Push();
  reply.Push(3);
  reply.Bulk(verb);
  name ? reply.Bulk(*name) : reply.Null();
  reply.Integer(static_cast<int64_t>(count));
}

void Conversation::Unsubscribe(Arguments arguments) {
  UnsubscribeFrom(Kind::kChannel, arguments.subspan(1));
}
void Conversation::PatternUnsubscribe(Arguments arguments) {
  UnsubscribeFrom(Kind::kPattern, arguments.subspan(1));
}
void Conversation::ShardUnsubscribe(Arguments arguments) {
  UnsubscribeFrom(Kind::kShardChannel, arguments.subspan(1));
}

void Conversation::UnsubscribeFrom(Kind kind, Arguments names) {
  // Messages of before come before.
  DeliverFirst();
  for (const std::string_view name : names) UnsubscribeFromOne(kind, name);
  if (!names.empty()) return;
  std::vector<std::string> all;
  if (subscriptions_ != nullptr) all = subscriptions_->NamesOf(kind);
  for (const std::string& name : all) UnsubscribeFromOne(kind, name);
  if (all.empty()) TellSubscription(UnsubscribeVerb(kind), {}, Subscribed(kind));
}

void Conversation::UnsubscribeFromOne(Kind kind, std::string_view name) {
  const FilterView filter = Subscriptions::FilterOf(kind, name, &room_);
  const std::optional<uint32_t> id =
      subscriptions_ == nullptr ? std::nullopt : subscriptions_->Find(filter);
  if (id) {
    subscriptions_->Remove(filter);
    session_->Unsubscribe(*id);
    // It was to be told that it has it; now it is told that, and that it has not.
    const core::SubscribeResult told{*id, core::Verdict::kNew};
    if (!subscriptions_->IsTold(*id)) SendSubscribeResults({&told, 1});
  }
  TellSubscription(UnsubscribeVerb(kind), name, Subscribed(kind));
}

// ---- publishing

void Conversation::Publish(Arguments arguments) {
  PublishTo(TopicOfChannel(arguments[1], &room_), arguments[2]);
}

void Conversation::ShardPublish(Arguments arguments) {
  PublishTo(TopicOfShardChannel(arguments[1], &room_), arguments[2]);
}

void Conversation::PublishTo(std::string_view topic, std::string_view payload) {
  const size_t mark = IsHidden(topic) ? kChannelMark.size() : 0;
  const core::BrokerLimits& limits = broker_.limits();
  if (topic.size() - mark > limits.topic_bytes_max) {
    return RefuseSize("publish", "the channel's name", topic.size() - mark, "limits.topic_bytes",
                      limits.topic_bytes_max);
  }
  if (!std::exchange(in_intake_, true)) broker_.JoinIntake(*this);
  wire::PublishView publish;
  publish.topic = topic;
  publish.payload = payload;
  const uint64_t sequence = ++last_sequence_;
  const core::PublishOutcome outcome =
      broker_.PublishNamed(publish, login_.caller().publisher(), sequence);
  has_published_ = true;
  if (!outcome.pending) {
    DeliverFirst();
    if (outcome.error == ErrorCode::kPayloadTooLarge) {
      return RefuseSize("publish", "the payload", payload.size(), "limits.payload_bytes",
                        limits.payload_bytes_max);
    }
    return TellOutcome(Reply(), outcome);
  }
  if (waiter_ == 0) waiter_ = broker_.AddWaiter(*this);
  publishing_[sequence] = ReserveReply();
  broker_.SendAppends(waiter_, "");
}

void Conversation::RefuseSize(std::string_view command, std::string_view what, size_t bytes,
                              std::string_view key, size_t most) {
  const std::string why = fmt::format(
      "{} is {} bytes long, and {} = {}; send less or raise the limit", what, bytes, key, most);
  NoteRefusal(command, key, why);
  ReplyError(fmt::format("{}{}", kErr, why));
}

void Conversation::TellOutcome(ReplyWriter reply, const core::PublishOutcome& outcome) {
  if (outcome.ok()) {
    part_.messages_in.Add();
    return reply.Integer(outcome.subscribers);
  }
  NoteRefusal("publish", outcome.error);
  reply.Error(ErrorFor(outcome.error));
}

void Conversation::OnSettled(const core::SettledAppend& settled) {
  for (const core::AppendPart& part : settled.parts) {
    for (uint32_t i = 0; i < part.count; ++i) {
      const core::PublishOutcome outcome = core::OutcomeOf(settled, part, i);
      const auto found = publishing_.find(outcome.sequence);
      if (found == publishing_.end()) continue;
      const std::optional<uint64_t> place = found->second;
      publishing_.erase(found);
      if (!place) continue;
      line_.Fill(*place,
                 [&](rpc::ByteChain& bytes) { TellOutcome(ReplyWriter(bytes, resp_), outcome); });
    }
  }
  owner_.OnOutput();
}

// ---- who listens

void Conversation::TellOfAllNodes(std::function<void(ReplyWriter)> tell) {
  if (silent()) return;
  if (!owner_.AskCounts()) return tell(Reply());
  counting_.push_back({line_.Reserve(), std::move(tell)});
}

void Conversation::OnCounts() {
  const Counting counting = std::move(counting_.front());
  counting_.pop_front();
  // What many have asked for may be more than one can read.
  if (Overrun()) return;
  line_.Fill(counting.place,
             [&](rpc::ByteChain& bytes) { counting.tell(ReplyWriter(bytes, resp_)); });
  owner_.OnOutput();
}

void Conversation::PubsubChannels(Arguments arguments) { TellChannels({}, arguments); }
void Conversation::PubsubShardChannels(Arguments arguments) { TellChannels(kShardMark, arguments); }

// `mark`: of shard channels; none: all others.
void Conversation::TellChannels(std::string_view mark, Arguments arguments) {
  if (arguments.size() > 3) {
    return ReplyError(fmt::format(
        "ERR unknown subcommand or wrong number of arguments for '{}'. Try PUBSUB HELP.",
        arguments[1]));
  }
  std::optional<std::string> pattern;
  if (arguments.size() == 3) pattern = arguments[2];
  if (std::string problem = ProblemOf(Kind::kPattern, pattern.value_or("")); !problem.empty()) {
    return ReplyError(std::move(problem));
  }
  TellOfAllNodes([this, mark, pattern = std::move(pattern)](ReplyWriter reply) {
    std::vector<std::string> topics;
    const core::InterestTable& interest = broker_.node().interest;
    const auto name_of = [mark](std::string_view topic) {
      return mark.empty() ? *ChannelOf(topic) : topic.substr(mark.size());
    };
    for (size_t part = 0; part < core::InterestTable::kParts; ++part) {
      const size_t before = topics.size();
      interest.ForEachActiveLiteral(part, mark, [&](std::string_view topic) {
        if (!mark.empty() || ChannelOf(topic)) topics.emplace_back(topic);
      });
      // Publishers do not wait for this.
      topics.erase(
          std::remove_if(topics.begin() + static_cast<std::ptrdiff_t>(before), topics.end(),
                         [&](const auto& topic) {
                           return !SeesChannel(topic) ||
                                  (pattern && !GlobMatches(*pattern, name_of(topic)));
                         }),
          topics.end());
    }
    reply.Array(topics.size());
    for (const std::string& topic : topics) reply.Bulk(name_of(topic));
  });
}

void Conversation::PubsubNumSub(Arguments arguments) {
  TellSubscribers(Kind::kChannel, arguments.subspan(2));
}
void Conversation::PubsubShardNumSub(Arguments arguments) {
  TellSubscribers(Kind::kShardChannel, arguments.subspan(2));
}

void Conversation::TellSubscribers(Kind kind, Arguments names) {
  TellOfAllNodes([this, kind,
                  names = std::vector<std::string>(names.begin(), names.end())](ReplyWriter reply) {
    reply.Array(2 * names.size());
    for (const std::string& name : names) {
      reply.Bulk(name);
      const FilterView channel = Subscriptions::FilterOf(kind, name, &room_);
      reply.Integer(SeesChannel(channel.text) ? broker_.node().interest.ActiveOf(channel) : 0);
    }
  });
}

void Conversation::PubsubNumPat(Arguments) {
  // Of others it counts only for those who may see everything.
  if (!login_.guard().Shows(Right::kOperate, {FilterKind::kWildcard, ">"}) &&
      !login_.guard().Shows(Right::kSubscribe, {FilterKind::kWildcard, ">"})) {
    return Reply().Integer(static_cast<int64_t>(Subscribed(Kind::kPattern)));
  }
  TellOfAllNodes([this](ReplyWriter reply) {
    reply.Integer(
        static_cast<int64_t>(broker_.node().interest.CountActive(FilterKind::kChannelGlob)));
  });
}

}  // namespace belfry::frontend::redis
