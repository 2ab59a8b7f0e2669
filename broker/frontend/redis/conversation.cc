// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/conversation.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "broker/frontend/redis/command_advice.h"
#include "broker/frontend/redis/command_table.h"
#include "broker/frontend/redis/word.h"
#include "common/topic/channel.h"

namespace belfry::frontend::redis {
namespace {

// Replies have no such lane: a client that pipelines without reading is not read any more. Many
// send everything first, so this is more than any honest one leaves.
constexpr size_t kRepliesBytesMax = 8 << 20;
// The upstream's replies carry values. Below kUnreadBytesMax.
constexpr size_t kUpstreamRepliesBytesMax = 56 << 20;
constexpr size_t kRepliesBytesBeforePassword = 64 << 10;
// Of replies that are to come, and pieces between them.
constexpr size_t kWaitingMax = 16 << 10;
// Where a client is cut, whatever it has left unread: replies, or what a slow one was given at
// once. redis-server does it with subscribers at 32 MB. At least RedisContext::queue_bytes.
constexpr size_t kUnreadBytesMax = 64 << 20;
// The same while the node's memory is short.
constexpr size_t kUnreadBytesWhenShort = 16 << 20;
// Of commands that wait for replies of others. They are read all the same: otherwise nobody would
// notice that the client has gone.
constexpr size_t kHeldBytesMax = 64 << 10;
// Of the name of an unknown command, in the log.
constexpr size_t kShownCommandBytes = 32;

}  // namespace

Conversation::Conversation(RedisContext& context, core::Broker& broker, ReactorPart& part,
                           rpc::PeerInfo peer, rpc::ByteChain& output, Owner& owner)
    : context_(context),
      broker_(broker),
      part_(part),
      peer_(std::move(peer)),
      owner_(owner),
      output_(output),
      requests_(context.request_bytes_max),
      line_(output),
      id_(context.clients_ever.fetch_add(1, std::memory_order_relaxed) + 1),
      login_(context, broker, peer_, [this] { owner_.OnReading(); }),
      database_(context.upstream == nullptr ? 0 : context.upstream->options().database) {
  context_.clients.fetch_add(1, std::memory_order_relaxed);
  requests_.set_trusted(login_.in());
}

Conversation::~Conversation() {
  if (waiter_ != 0) broker_.RemoveWaiter(waiter_);
  if (in_intake_) broker_.LeaveIntake(*this);
  context_.clients.fetch_sub(1, std::memory_order_relaxed);
}

// ---- input

void Conversation::OnInput(std::string_view bytes) {
  // Nobody answers what comes after the last words.
  if (ending_) return;
  requests_.Feed(bytes);
  behind_ = false;
  while (!ending_) {
    if (!MayGoOn()) {
      behind_ = true;
      break;
    }
    waits_for_replies_ = false;
    const RequestReader::Outcome outcome = requests_.Next();
    if (outcome == RequestReader::Outcome::kIncomplete) break;
    if (outcome == RequestReader::Outcome::kError) {
      if (Forwards()) {
        waits_for_replies_ = true;
        continue;
      }
      if (requests_.too_large()) {
        NoteRefusal("", "REQUEST_TOO_LARGE",
                    fmt::format("the request is larger than limits.frame_bytes = {}, so the "
                                "connection is closed; send less or raise the limit",
                                context_.request_bytes_max));
      }
      ReplyError("ERR " + requests_.error());
      Leave(kLastWordsPatience);
      break;
    }
    if (!requests_.arguments().empty() && !Execute(requests_.arguments())) {
      requests_.Return();
      waits_for_replies_ = true;
      continue;
    }
    if (replies_ == Replies::kSkip) {
      replies_ = Replies::kOn;
    } else if (replies_ == Replies::kSkipNext) {
      replies_ = Replies::kSkip;
    }
  }
  requests_.Keep();
  if (input_ended_) EndForwarding();
  PaceUpstream();
  owner_.OnOutput();
}

void Conversation::EndInput() {
  input_ended_ = true;
  EndSession();
  EndForwarding();
  owner_.OnOutput();
}

void Conversation::Continue() {
  if (behind()) OnInput({});
}

bool Conversation::Execute(Arguments arguments) {
  const Command* const command = FindCommand(arguments);
  if (login_.caller().token_ended() &&
      (command == nullptr || (command->flags & Command::kBeforeAuth) == 0)) {
    Cut(ErrorCode::kLoginEnded, {});
    return true;
  }
  if (!CheckLogin(/*tolerates_expiry=*/true)) return true;
  if (context_.upstream != nullptr) {
    const bool is_there = IsForUpstream(command, arguments);
    // Each command after all those before it, wherever it is done.
    const bool forwarded = is_there && !AnswersItself(command, arguments);
    if ((is_there && line_.waiting()) || ((!forwarded || opens_to_kill_) && Forwards())) {
      return false;
    }
    if (std::exchange(opens_to_kill_, false)) forwarding_ = nullptr;
    if (AwaitsArrival(command, arguments)) return false;
    part_.commands.Add();
    if (is_there) {
      Forward(command, arguments);
      return true;
    }
  } else {
    part_.commands.Add();
  }
  if (std::string error = ProblemWith(command, arguments);
      command == nullptr && (IsWord(arguments[0], "post") || IsWord(arguments[0], "host:"))) {
    // A browser, led here by a page whose next lines may be commands.
    Leave(kCutPatience);
  } else if (elsewhere_ != Elsewhere::kNone) {
    AnswerElsewhere(command, arguments);
  } else if (!error.empty()) {
    if (command == nullptr) NoteUnknown(arguments, error);
    Reject(command, std::move(error));
  } else if (Admit(*command, arguments)) {
    (this->*command->handler)(arguments);
  }
  if (!nowhere_.empty()) nowhere_.Clear();
  return !std::exchange(again_, false);
}

bool Conversation::CheckLogin(bool tolerates_expiry) {
  if (ending_) return false;
  // What the upstream does for the client without a further command.
  const bool is_served = elsewhere_ == Elsewhere::kOpen ||
                         (forwarding_ != nullptr && (forwarding_->busy() || forwarding_->depends()));
  if (login_.TakeEnd()) {
    // As redis-server does it with clients of a user that is deleted.
    Cut(ErrorCode::kUnauthenticated, "the user was removed");
  } else if (is_served && !tolerates_expiry && login_.caller().token_ended()) {
    Cut(ErrorCode::kLoginEnded, {});
  } else if (is_served && !login_.guard().HasUpstream()) {
    Cut(ErrorCode::kPermissionDenied, "the user may no longer use redis.upstream");
  } else {
    return true;
  }
  forwarding_ = nullptr;
  owner_.OnOutput();
  return false;
}

bool Conversation::Admit(const Command& command, Arguments arguments) {
  if ((command.flags & Command::kBeforeAuth) == 0 &&
      !(login_.in() && login_.caller().TakePlace())) {
    Reject(&command, login_.in() ? kFull : kNoLogin);
    return false;
  }
  const bool listens = resp_ == Resp::k2 && subscriptions_ != nullptr && !subscriptions_->empty();
  if (listens && (command.flags & Command::kSubscriber) == 0) {
    Reject(&command,
           fmt::format("ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / "
                       "QUIT / RESET are allowed in this context",
                       command.name));
    return false;
  }
  if (transaction_ != nullptr && (command.flags & Command::kInTransaction) == 0) {
    Enqueue(command, arguments);
    return false;
  }
  return true;
}

void Conversation::Enqueue(const Command& command, Arguments arguments) {
  for (const std::string_view argument : arguments) {
    transaction_->bytes += sizeof(std::string) + argument.size();
  }
  if (transaction_->bytes > kTransactionBytesMax) {
    transaction_->commands.clear();
    NoteRefusal(
        command.name, "TRANSACTION",
        fmt::format("the commands between MULTI and EXEC take more than {} bytes; send less "
                    "at a time",
                    kTransactionBytesMax));
    return Reject(&command, "OOM command not allowed when used memory > 'maxmemory'.");
  }
  if (!transaction_->broken) {
    transaction_->commands.emplace_back(arguments.begin(), arguments.end());
  }
  Reply().Simple("QUEUED");
}

void Conversation::Reject(const Command* command, std::string error) {
  if (command != nullptr && command->name == "exec") {
    transaction_ = nullptr;
    const size_t skipped = error.starts_with("ERR ") ? 4 : 0;
    error = "EXECABORT Transaction discarded because of: " + error.substr(skipped);
  } else if (transaction_ != nullptr) {
    transaction_->broken = true;
  }
  ReplyError(std::move(error));
}

void Conversation::NoteUnknown(Arguments arguments, std::string_view error) {
  part_.unknown_commands.Add();
  std::string name(arguments[0].substr(0, kShownCommandBytes));
  if (error.starts_with("ERR unknown subcommand")) {
    name += '|';
    name += arguments[1].substr(0, kShownCommandBytes);
  }
  name = Lower(std::move(name));
  const std::string_view advice = AdviceOn(name);
  if (!advice.empty()) NoteRefusal(name, "UNKNOWN", advice);
}

void Conversation::NoteRefusal(std::string_view command, std::string_view kind,
                               std::string_view why) {
  // Strangers do not write into the log.
  if (!login_.in()) return;
  context_.refused_commands.Tell({.client = name_.empty() ? library_ : name_,
                                  .address = peer_.address,
                                  .command = command,
                                  .kind = kind,
                                  .why = why});
}

ReplyWriter Conversation::Reply() { return {silent() ? nowhere_ : line_.tail(), resp_}; }

std::optional<uint64_t> Conversation::ReserveReply() {
  if (silent()) return std::nullopt;
  return line_.Reserve();
}

bool Conversation::reading() const {
  return TakesReplies() && (MayGoOn() || requests_.held_bytes() < kHeldBytesMax);
}

bool Conversation::MayGoOn() const {
  return TakesReplies() && !goes_away_ && !awaits_arrival_ && !login_.waiting() &&
         !(waits_for_replies_ && RepliesToCome());
}

size_t Conversation::RepliesBytesMax() const {
  if (!login_.in()) return kRepliesBytesBeforePassword;
  const bool has_room = broker_.memory_level() == core::MemoryLevel::kCalm;
  return forwarding_ != nullptr && has_room ? kUpstreamRepliesBytesMax : kRepliesBytesMax;
}

bool Conversation::TakesReplies() const {
  return intake_open_ && unread_bytes() < RepliesBytesMax() && line_.parts() < kWaitingMax &&
         (forwarding_ == nullptr || !forwarding_->full()) &&
         (waiter_ == 0 || !broker_.IsBacklogged(waiter_));
}

// What the client does not take yet the upstream can keep. But many clients send everything before
// they read, and a command that waits for these replies would then wait for ever.
void Conversation::PaceUpstream() {
  if (forwarding_ == nullptr) return;
  forwarding_->SetReading(output_.size() <
                          (waits_for_replies_ ? RepliesBytesMax() : kOutputBytesMax));
}

bool Conversation::OnRoom() {
  PaceUpstream();
  if (session_ == nullptr || !was_full_ || !takes_results()) return false;
  was_full_ = false;
  session_->Touch();
  return true;
}

void Conversation::OnIntake(bool open) {
  intake_open_ = open;
  owner_.OnReading();
}

// ---- the session

bool Conversation::OpenSession() {
  if (session_ != nullptr) return !ending_;
  core::SessionOptions options;
  options.client_id = SessionName();
  options.library = library_version_.empty() ? library_ : library_ + " " + library_version_;
  options.knows_hidden = true;
  // The messages wait in line_, behind the place of the confirmation.
  options.delivers_early = true;
  ErrorCode refused = ErrorCode::kNone;
  session_ = login_.caller().Open(*this, std::move(options), &refused);
  if (session_ != nullptr) subscriptions_ = std::make_unique<Subscriptions>();
  return session_ != nullptr;
}

std::string_view Conversation::ClientName() const {
  const std::string& name = name_.empty() ? library_ : name_;
  return name.empty() ? std::string_view("redis") : name;
}

std::string Conversation::SessionName() const {
  return fmt::format("{}@{}", ClientName(), peer_.address);
}

void Conversation::EndSession() {
  if (subscriptions_ != nullptr) {
    // What other nodes have still to hear of was a subscription, too.
    std::vector<core::SubscribeResult> told;
    for (const auto& [id, waiting] : subscriptions_->waiting()) {
      told.push_back({id, core::Verdict::kNew});
    }
    SendSubscribeResults(told);
  }
  subscriptions_ = nullptr;
  session_ = nullptr;
}

void Conversation::Leave(Duration patience) {
  ending_ = true;
  owner_.LeaveBy(broker_.now() + patience);
}

void Conversation::GoAway() {
  if (ending_) return;
  goes_away_ = Forwards();
  if (goes_away_) {
    // One that blocks may take for ever. EXEC does not block, and its messages need its reply.
    const bool must_end = forwarding_->halfway() || forwarding_->has_messages();
    return owner_.LeaveBy(broker_.now() + (must_end ? kLastWordsPatience : kCutPatience));
  }
  DeliverFirst();
  EndSession();
  Leave(kLastWordsPatience);
  owner_.OnOutput();
}

size_t Conversation::held_bytes() const {
  return requests_.held_bytes() + line_.waiting_bytes() + message_bytes_elsewhere_ +
         (transaction_ == nullptr ? 0 : transaction_->bytes);
}

void Conversation::Evict() {
  if (ending_) return;
  if (session_ != nullptr) session_->NoteLeaving(ErrorCode::kNodeMemory);
  EndSession();
  transaction_ = nullptr;
  if (!RepliesToCome()) Push().Error(fmt::format("OOM {}", rpc::kEvicted));
  Cut(ErrorCode::kNodeMemory, "limits.memory is almost reached, and it held the most");
  owner_.OnOutput();
}

void Conversation::DeliverFirst() {
  if (session_ == nullptr || in_exec_) return;
  delivering_first_ = true;
  session_->Flush(broker_.now());
  delivering_first_ = false;
}

bool Conversation::writable() const {
  const bool halfway = forwarding_ != nullptr && forwarding_->halfway();
  return NoteRoom(!halfway && !ending_ && (delivering_first_ || unread_bytes() < kOutputBytesMax));
}

// What waits in the line waits for them, so it does not count.
bool Conversation::takes_results() const {
  return NoteRoom(delivering_first_ || output_.size() < kOutputBytesMax);
}

bool Conversation::NoteRoom(bool room) const {
  was_full_ = was_full_ || !room;
  return room;
}

bool Conversation::Overrun() {
  const bool is_short = broker_.memory_level() != core::MemoryLevel::kCalm;
  const size_t most =
      is_short ? kUnreadBytesWhenShort : std::max(kUnreadBytesMax, context_.queue_bytes.load());
  if (unread_bytes() <= most) return false;
  if (!ending_) {
    Cut(is_short ? ErrorCode::kNodeMemory : ErrorCode::kSlowSubscriber,
        fmt::format("it left {} bytes unread{}", most,
                    is_short ? ", and limits.memory is almost reached" : ""));
  }
  return true;
}

void Conversation::TakeLaneBounds() {
  if (session_ == nullptr) return;
  // Bytes alone, as redis-server: neither their number nor their age.
  session_->set_lane_bounds({.bytes_max = context_.queue_bytes,
                             .messages_max = std::numeric_limits<size_t>::max(),
                             .age_max = Duration::max()});
}

void Conversation::SendDeliver(uint32_t, std::span<const core::Parcel> parcels) {
  while (!parcels.empty() && !Overrun()) {
    const auto end = std::find_if(parcels.begin(), parcels.end(), [&](const core::Parcel& parcel) {
      return parcel.topic() != parcels.front().topic();
    });
    const auto count = static_cast<size_t>(end - parcels.begin());
    TellMessages(parcels.front().topic(), parcels.first(count));
    parcels = parcels.subspan(count);
  }
  owner_.OnOutput();
}

// All of one topic. Each message comes once for every subscription, before the next one.
void Conversation::TellMessages(std::string_view topic, SharedPushes::Parcels parcels) {
  const std::optional<std::string_view> channel = ChannelOf(topic);
  const std::string_view name = channel ? *channel : topic.substr(kShardMark.size());
  voices_.clear();
  if (subscriptions_->Find({FilterKind::kLiteral, topic})) {
    voices_.push_back({.verb = channel ? "message" : "smessage", .channel = name});
  }
  if (channel) {
    subscriptions_->MatchPatterns(name, [&](std::string_view pattern) {
      voices_.push_back({.verb = "pmessage", .pattern = pattern, .channel = name});
    });
  }
  if (voices_.empty()) return;
  size_t messages = 0;
  for (const core::Parcel& parcel : parcels) messages += parcel.messages();
  part_.deliveries_out.Add(voices_.size() * messages);
  if (voices_.size() == 1) {
    return part_.pushes.Append(voices_.front(), resp_, parcels, line_.tail());
  }
  core::ForEachRecord(parcels, [&](const core::Record& record) {
    const core::Parcel alone(Ref<const core::Record>::Share(record));
    for (const SharedPushes::Voice& voice : voices_) {
      // There may be thousands that match, of one message.
      if (Overrun()) return;
      part_.pushes.Append(voice, resp_, {&alone, 1}, line_.tail());
    }
  });
}

void Conversation::Close(ErrorCode reason) {
  subscriptions_ = nullptr;
  session_->NoteLeaving(reason);
  session_->Retire();
  if (!ending_) {
    Cut(reason, reason == ErrorCode::kSlowSubscriber
                    ? fmt::format("its queue reached slow.redis_queue_bytes = {}",
                                  context_.queue_bytes.load())
                : reason == ErrorCode::kNodeMemory
                    ? "limits.memory is almost reached, and its queue was long"
                    : std::string(ErrorCodeText(reason)));
  }
  owner_.OnOutput();
}

void Conversation::Cut(ErrorCode reason, std::string_view why) {
  login_.caller().Cut(SessionName(), reason, why);
  Leave(kCutPatience);
}

}  // namespace belfry::frontend::redis
