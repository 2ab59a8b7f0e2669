// SPDX-License-Identifier: Apache-2.0
#include "cli/backup/restored_topics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>
#include <ranges>
#include <utility>

#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/connection/connect_problem.h"
#include "cli/output/message_fields.h"
#include "cli/terminal/printer.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/headers.h"
#include "common/quantity.h"
#include "common/topic/filter.h"

namespace belfry::cli {
namespace {

// A burst has at most this many messages, and about this many bytes.
constexpr size_t kBurst = 10'000;
constexpr size_t kBurstBytes = 4 << 20;
// The TTL of an entry that has expired. The history needs its payload, and the next message for its
// key or a removal replaces it. This TTL ends it if the command is interrupted.
constexpr std::chrono::milliseconds kExpiredTtl = std::chrono::minutes(1);
// Long enough for a shard to elect a new leader.
constexpr Duration kPublishPatience = std::chrono::seconds(30);

constexpr size_t kNamesShown = 8;

std::string NamesText(const std::vector<std::string>& names) {
  const size_t shown = std::min(names.size(), kNamesShown);
  std::string text =
      TerminalText(fmt::format("{}", fmt::join(names.begin(), names.begin() + shown, ", ")));
  if (shown < names.size()) text += fmt::format(" and {} more", names.size() - shown);
  return text;
}

// Returns OFFSET@TIME, which identifies the message within its log.
std::string PlaceOf(const Message& message) {
  const MessageFields fields = FieldsOf(message);
  return fmt::format("{}@{}", fields.position.value_or(Position()).offset,
                     Rfc3339(fields.time_unix_us));
}

// Returns the message's original OFFSET@TIME, even if it was restored before. A message without an
// origin has only forwarded the header.
std::string FirstPlaceOf(const Message& message) {
  const auto place = message.Header(kRestoredHeader);
  return place && message.Header(kOriginHeader) ? std::string(*place) : PlaceOf(message);
}

// Distinguishes a message restored by release 0.3 from one that only forwards its header.
std::string FingerprintOf(std::string_view place, const Message& message) {
  const std::hash<std::string_view> hash;
  return fmt::format("{} {} {}", place, hash(message.key()), hash(message.payload()));
}

// A message restored by release 0.3 has no origin, only a header with the original's OFFSET@TIME.
std::optional<uint64_t> RestoredOffsetOf(const Message& message) {
  const std::string_view place = message.Header(kRestoredHeader).value_or("");
  uint64_t offset = 0;
  const auto read = std::from_chars(place.data(), place.data() + place.size(), offset);
  return read.ec == std::errc() ? std::optional(offset) : std::nullopt;
}

// Returns the message's remaining time to live, or nullopt if it has no TTL.
std::optional<std::chrono::milliseconds> TtlLeft(const Message& message) {
  const std::optional<Duration> ttl =
      belfry::ParseDuration(message.Header(kValueTtlHeader).value_or(""));
  if (!ttl) return std::nullopt;
  return std::chrono::floor<std::chrono::milliseconds>(message.time() + *ttl -
                                                       std::chrono::system_clock::now());
}

bool HasExpired(const Message& message) {
  const auto left = TtlLeft(message);
  return left && left->count() <= 0;
}

// Only key-value entries have a `condition`. The broker recognizes a restore by the order of the
// last headers (broker/core/publishing/identity_headers.h).
PublishOptions OptionsOf(const Message& message, const std::string& condition, Duration patience) {
  PublishOptions options;
  options.ack = AckLevel::kStored;
  options.key = message.key();
  options.timeout = Millis(std::max(patience, kPublishPatience));
  message.ForEachHeader([&options](std::string_view name, std::string_view value) {
    if (name == kRestoredHeader || name == kValueTtlHeader || name == kOriginHeader) return;
    options.headers.emplace_back(name, value);
  });
  if (!condition.empty()) options.headers.emplace_back(kValueIfHeader, condition);
  options.headers.emplace_back(kRestoredHeader, FirstPlaceOf(message));
  options.headers.emplace_back(kOriginHeader, message.uid().substr(message.topic().size() + 1));
  if (const auto left = TtlLeft(message); left && !condition.empty()) {
    options.headers.emplace_back(
        kValueTtlHeader, fmt::format("{}ms", (left->count() > 0 ? *left : kExpiredTtl).count()));
  }
  return options;
}

}  // namespace

RestoredTopics::RestoredTopics(const GlobalOptions& global, const RestoreCommand& command,
                               Interrupt& interrupt)
    : global_(global),
      command_(command),
      interrupt_(interrupt),
      progress_(clock_, Progress::ForPeople(global)) {}

Status RestoredTopics::Connect() {
  ClientOptions options = OptionsFor(global_);
  // `on_state` may be called before Create returns.
  std::promise<Client*> made;
  options.on_state = [this, client = made.get_future().share()](const StateChange& change) {
    last_reason_.Note(change);
    if (last_reason_.Hopeless()) client.get()->Close();
  };
  Error wrong;
  broker_ = Client::Create(std::move(options), LoginFor(global_), &wrong);
  if (broker_ == nullptr) return InvalidArgument(TerminalText(wrong.text) + "; see belfry --help");
  made.set_value(broker_.get());
  if (broker_->WaitUntilConnected(Millis(global_.timeout))) return {};
  return Unavailable(last_reason_.Explain(global_));
}

Status RestoredTopics::Select(const GlobalOptions& backup) {
  Error wrong;
  backup_ = Client::Create(OptionsFor(backup), LoginFor(backup), &wrong);
  if (backup_ == nullptr) return Internal(wrong.text);
  const auto admin = Admin::Create(backup);
  if (!admin.ok()) return admin.status();
  std::vector<std::string> others;
  const Status listed =
      (*admin)->ListTopics(TopicsMatching(""), backup.timeout, [&](const v1::TopicStatus& topic) {
        if (!topic.has_log()) return true;
        if (Matches({FilterKind::kWildcard, command_.filter}, topic.topic())) {
          topics_.push_back({.name = topic.topic(), .floor = topic.log().floor()});
        } else {
          others.push_back(topic.topic());
        }
        return true;
      });
  if (!listed.ok()) return Unavailable(AdminProblem(listed));
  if (!topics_.empty()) return {};
  return NotFound(fmt::format("no topic in the backup matches {}; the backup contains {}",
                              TerminalText(command_.filter),
                              others.empty() ? "none" : NamesText(others)));
}

StatusOr<RestoredTopics::Found> RestoredTopics::Classify(const std::string& topic) {
  FetchOptions options;
  // Unlike the earliest offset, this also gives the end of a log that has no messages left.
  options.start = Start::AtOffset(0);
  options.max_messages = 1;
  options.timeout = Millis(global_.timeout);
  std::optional<Message> first;
  const FetchResult result = broker_->Fetch(topic, options, [&first](const Message& message) {
    first = message;
    return true;
  });
  if (result.error.code == Error::kNoReplay) return Found::kNoReplay;
  if (!result.ok()) return Unavailable(ConnectProblem(global_, result.error));
  if (!result.next) return Found::kNothing;
  const auto ignore = [](const Message&) { return true; };
  const FetchResult in_epoch = backup_->FetchBefore(topic, {result.next->epoch, 0}, 1, ignore);
  if (in_epoch.ok()) return Found::kSameLog;
  if (!first) return Found::kOtherLog;
  const auto backup_has = [&](uint64_t offset, std::string_view place) {
    options.start = Start::AtOffset(offset);
    bool has = false;
    backup_->Fetch(topic, options, [&](const Message& message) {
      has = FingerprintOf(PlaceOf(message), message) == FingerprintOf(place, *first);
      return true;
    });
    return has;
  };
  // The log may have started a new epoch since the backup.
  if (backup_has(first->position().value_or(Position()).offset, PlaceOf(*first))) {
    return Found::kSameLog;
  }
  const std::optional<uint64_t> offset = RestoredOffsetOf(*first);
  const bool is_restored = offset && (first->Header(kOriginHeader) ||
                                      backup_has(*offset, *first->Header(kRestoredHeader)));
  return is_restored ? Found::kRestored : Found::kOtherLog;
}

bool RestoredTopics::LacksKeys(const std::string& topic) {
  Error error;
  if (backup_->Count(topic, &error, Millis(global_.timeout)).value_or(0) == 0) return false;
  broker_->Count(topic, &error, Millis(global_.timeout));
  return error.code == Error::kNoKeys;
}

Status RestoredTopics::CheckIdempotencyKeys(const std::string& topic) {
  if (!idempotency_keys_.contains(topic)) return {};
  const auto admin = Admin::Create(global_);
  if (!admin.ok()) return admin.status();
  const auto may = (*admin)->CheckRight({"", "administer", topic}, global_.timeout);
  if (!may.ok()) return Unavailable(AdminProblem(may.status()));
  if (may->allowed()) return {};
  return FailedPrecondition(fmt::format(
      "nothing was published, because {} has idempotency keys from the last hour, and restoring "
      "them needs the permission administer; run the command as a user who has it",
      TerminalText(topic)));
}

std::string RestoredTopics::IdempotencyKeyOf(const Message& message) const {
  const auto of_topic = idempotency_keys_.find(std::string(message.topic()));
  if (of_topic == idempotency_keys_.end()) return "";
  const auto found = of_topic->second.find(message.position().value_or(Position()).offset);
  const auto age = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now() -
                                                                 message.time());
  if (found == of_topic->second.end() || age > wire::kIdempotencyWindow) return "";
  wire::RestoredKey key = found->second;
  key.age_ms = static_cast<uint32_t>(std::max<int64_t>(key.age_ms, age.count()));
  return key.Encode();
}

Status RestoredTopics::Check() {
  std::vector<std::string> live;
  std::vector<std::string> used;
  std::vector<std::string> without_keys;
  for (Topic& topic : topics_) {
    const auto found = Classify(topic.name);
    if (!found.ok()) return found.status();
    topic.found = *found;
    if (*found == Found::kNoReplay) live.push_back(topic.name);
    if (*found == Found::kOtherLog) used.push_back(topic.name);
    if (*found != Found::kSameLog && LacksKeys(topic.name)) without_keys.push_back(topic.name);
    if (*found == Found::kSameLog) idempotency_keys_.erase(topic.name);
    if (Status may = CheckIdempotencyKeys(topic.name); !may.ok()) return may;
    if (interrupt_.Ending())
      return Unavailable("interrupted before anything was published; run the command again");
    progress_.Show([] { return std::string("checking the broker's existing messages"); });
  }
  if (!live.empty()) {
    return FailedPrecondition(
        fmt::format("nothing was published, because replay is not enabled for {}; enable it in "
                    "[[topics]] or with belfry topic set, then run the command again",
                    NamesText(live)));
  }
  if (!without_keys.empty()) {
    return FailedPrecondition(fmt::format(
        "nothing was published, because the backup has key-value entries, but keys is not set for "
        "{}; set it in [[topics]] or with belfry topic set, then run the command again",
        NamesText(without_keys)));
  }
  if (used.empty() || command_.append) return {};
  return FailedPrecondition(
      fmt::format("nothing was published, because there are newer messages in {}; add --append to "
                  "restore the backup's messages after them, which keeps newer entries, and newer "
                  "deletions that retention has not removed",
                  NamesText(used)));
}

void RestoredTopics::SendPrepared() {
  for (Publishing& each : outcomes_ | std::views::drop(outcomes_.size() - prepared_)) {
    each.outcome = broker_->Publish(each.message.topic(), each.message.payload(), each.options);
  }
  prepared_ = prepared_bytes_ = 0;
}

bool RestoredTopics::AwaitPublishes(Topic& topic, size_t left) {
  SendPrepared();
  for (; outcomes_.size() > left; outcomes_.pop_front()) {
    Publishing& oldest = outcomes_.front();
    PublishResult outcome = oldest.outcome.get();
    if (oldest.is_conditional) {
      keys_->OnPublished(oldest.message, outcome, oldest.message.payload().empty());
      busy_keys_.erase(std::string(oldest.message.key()));
    }
    if (outcome.ok()) {
      ++(outcome.duplicate() ? topic.present : topic.published);
      if (!oldest.options.restored_idempotency_key.empty() && !outcome.idempotent() &&
          problem_.empty()) {
        problem_ = "the broker cannot restore idempotency keys; upgrade it, then try again";
      }
    } else if (outcome.error.code == Error::kConditionFailed) {
      ++topic.superseded;
    } else if (problem_.empty()) {
      problem_ = OutcomeProblem(outcome);
    }
  }
  return problem_.empty();
}

StatusOr<bool> RestoredTopics::ReadBroker(const Topic& topic) {
  present_.clear();
  keys_.emplace();
  FetchOptions options;
  options.timeout = Millis(global_.timeout);
  std::optional<uint64_t> floor;
  bool has_restored = false;
  const auto note_key = [&](const Message& message) {
    if (!message.key().empty()) keys_->OnBrokerMessage(message);
    return !interrupt_.Ending();
  };
  FetchResult result = broker_->Fetch(topic.name, options, [&](const Message& message) {
    if (!floor) floor = message.position().value_or(Position()).offset;
    if (const auto place = message.Header(kRestoredHeader)) {
      has_restored =
          has_restored || topic.found == Found::kRestored || message.Header(kOriginHeader);
      present_.insert(message.Header(kOriginHeader) ? message.uid()
                                                    : FingerprintOf(*place, message));
    }
    return note_key(message);
  });
  read_to_ = result.next.value_or(Position()).offset;
  options.start = Start::State();
  if (result.ok()) result = broker_->Fetch(topic.name, options, note_key);
  if (result.error.code == Error::kNoKeys) {
    keys_.reset();
  } else if (!result.ok()) {
    return Unavailable(ConnectProblem(global_, result.error));
  }
  if (keys_ && topic.found == Found::kOtherLog && (!floor || *floor != 0)) {
    Remark(
        fmt::format("# retention has removed newer messages of {}; a key that they deleted gets "
                    "the backup's entry again",
                    TerminalText(topic.name)));
  }
  return floor.value_or(0) != 0 && has_restored;
}

void RestoredTopics::CatchUp(Topic& topic) {
  AwaitPublishes(topic, 0);
  if (!keys_) return;
  FetchOptions options;
  options.start = Start::AtOffset(read_to_);
  options.timeout = Millis(global_.timeout);
  const FetchResult result = broker_->Fetch(topic.name, options, [this](const Message& message) {
    if (!message.key().empty()) keys_->OnLaterMessage(message);
    return true;
  });
  if (result.next) read_to_ = result.next->offset;
  if (!result.ok() && problem_.empty()) problem_ = ConnectProblem(global_, result.error);
  const uint64_t removed = RemoveEntries(topic, keys_->TakeRevived());
  topic.published -= removed;
  topic.superseded += removed;
}

uint64_t RestoredTopics::RemoveEntries(const Topic& topic,
                                       const std::map<std::string, std::string>& conditions,
                                       std::string_view why) {
  std::vector<std::future<PublishResult>> outcomes;
  for (const auto& [key, condition] : conditions) {
    PublishOptions removal;
    removal.ack = AckLevel::kStored;
    removal.key = key;
    removal.headers.emplace_back(kValueIfHeader, condition);
    if (!why.empty()) removal.headers.emplace_back(kRemovedHeader, why);
    outcomes.push_back(broker_->Publish(topic.name, "", removal));
  }
  uint64_t removed = 0;
  for (std::future<PublishResult>& each : outcomes) {
    const PublishResult outcome = each.get();
    if (outcome.ok()) {
      ++removed;
    } else if (outcome.error.code != Error::kConditionFailed && problem_.empty()) {
      problem_ = OutcomeProblem(outcome);
    }
  }
  return removed;
}

void RestoredTopics::PublishMessage(Topic& topic, const Message& message, bool was_restored) {
  // Messages without a key are the topic's ordinary traffic.
  const bool is_conditional = keys_ && !message.key().empty();
  std::optional<std::string> condition = "";
  if (is_conditional) {
    // The condition is the position of the key's previous message, so wait for that publish.
    const std::string key(message.key());
    while (busy_keys_.contains(key)) AwaitPublishes(topic, outcomes_.size() - 1);
    condition = keys_->ConditionFor(message);
    keys_->SetExpired(message, HasExpired(message));
    if (!condition && !was_restored) ++topic.superseded;
  }
  if (was_restored || !condition || !problem_.empty()) return;
  const auto options_if = [&](const std::string& only_if) {
    PublishOptions options = OptionsOf(message, only_if, global_.timeout);
    options.restored_idempotency_key = IdempotencyKeyOf(message);
    return options;
  };
  if (is_conditional) busy_keys_.emplace(message.key());
  Publishing& added = outcomes_.emplace_back(message, options_if(*condition), is_conditional);
  ++prepared_;
  prepared_bytes_ += message.payload().size();
  if (!is_conditional || !keys_->MayHaveExpired(message)) return;
  SendPrepared();
  PublishResult first = added.outcome.get();
  const bool has_no_entry = first.error.code == Error::kConditionFailed && !first.position;
  std::promise<PublishResult> known;
  known.set_value(std::move(first));
  added.outcome = has_no_entry
                      ? broker_->Publish(message.topic(), message.payload(), options_if("absent"))
                      : known.get_future();
}

Status RestoredTopics::Publish(Topic& topic) {
  const StatusOr<bool> has_removed = ReadBroker(topic);
  if (!has_removed.ok()) return has_removed.status();
  // If retention has removed restored messages, everything before the first message that is still
  // present counts as restored.
  bool removed = *has_removed;
  bool has_skipped = false;
  size_t taken = 0;
  const auto take = [&](const Message& message) {
    // Skip ephemeral keys (members and leases): they belong to running clients, which write them
    // again.
    const std::string_view why = message.Header(kRemovedHeader).value_or("");
    if (message.Header(kHoldHeader) || why == "left" || why == "gone") return true;
    const bool is_present = present_.contains(message.uid()) ||
                            present_.contains(FingerprintOf(PlaceOf(message), message));
    if (is_present) {
      ++topic.present;
      removed = false;
    }
    has_skipped = has_skipped || removed;
    PublishMessage(topic, message, is_present || removed);
    const bool is_full = ++taken % kBurst == 0 || prepared_bytes_ >= kBurstBytes;
    if (is_full && keys_) CatchUp(topic);
    // Waits only for the previous burst. This one is stored while the next is prepared.
    if (is_full) AwaitPublishes(topic, prepared_);
    if (prepared_ > 1) return true;
    progress_.Show([&] {
      return fmt::format("{}: {}", TerminalText(topic.name), Plural(topic.published, "message"));
    });
    return problem_.empty() && !interrupt_.Ending();
  };
  FetchOptions options;
  options.timeout = Millis(global_.timeout);
  // Key-value entries remain after retention has removed their messages from the log.
  options.start = Start::State();
  FetchResult result;
  if (topic.floor != 0) {
    result = backup_->Fetch(topic.name, options, [&](const Message& message) {
      return message.position()->offset >= topic.floor || take(message);
    });
  }
  options.start = Start::Earliest().SkipDamaged();
  if (result.ok() && problem_.empty()) result = backup_->Fetch(topic.name, options, take);
  progress_.Clear();
  CatchUp(topic);
  if (keys_ && result.ok() && problem_.empty() && !interrupt_.Ending()) {
    RemoveEntries(topic, keys_->Expired(), "expired");
  }
  if (interrupt_.Ending()) return Unavailable("interrupted; run the command again to resume");
  if (!problem_.empty()) return Unavailable(problem_);
  if (!result.ok()) {
    return Unavailable(fmt::format("cannot read the backup: {}; run the command again to resume",
                                   TerminalText(result.error.text)));
  }
  if (!removed || !has_skipped) return {};
  return FailedPrecondition(fmt::format(
      "{} was restored from another backup, and retention has removed messages since, so it is "
      "unknown which of this backup's it has had; delete the topic first",
      TerminalText(topic.name)));
}

int RestoredTopics::Report(bool is_complete) const {
  uint64_t messages = 0;
  uint64_t topics = 0;
  std::string text;
  for (const Topic& topic : topics_) {
    if (topic.published + topic.present + topic.superseded == 0) continue;
    messages += topic.published;
    topics += topic.published == 0 ? 0 : 1;
    if (global_.json) {
      text += JsonObject()
                  .Text("topic", topic.name)
                  .Number("messages", topic.published)
                  .Number("present", topic.present)
                  .Number("superseded", topic.superseded)
                  .Line();
    } else {
      text += fmt::format("{}: {}", TerminalText(topic.name), Plural(topic.published, "message"));
      if (topic.present != 0) text += fmt::format(", {} already present", topic.present);
      if (topic.superseded != 0) {
        text +=
            fmt::format(", {} left out because their keys have newer entries", topic.superseded);
      }
    }
    text += '\n';
  }
  if (!global_.json && messages == 0 && is_complete) {
    text += text.empty() ? "nothing to restore"
                         : "nothing to restore: all messages are already present";
  }
  if (!global_.json && messages != 0) {
    text += fmt::format("restored {} in {}; the messages have new offsets and timestamps",
                        Plural(messages, "message"), Plural(topics, "topic"));
  }
  return text.empty() || PrintBlock(text) ? 0 : Fail(kCannotWrite);
}

int RestoredTopics::Run() {
  // Connect first, so that a large backup is not copied in vain.
  if (Status connected = Connect(); !connected.ok()) return Fail(MessageOf(connected));
  const auto backup = BackupBroker::Start(command_.backup, command_.filter, interrupt_, progress_);
  if (!backup.ok()) return Fail(MessageOf(backup.status()));
  if (!backup->damage().empty()) {
    Remark(fmt::format("# skipped corrupt messages in the backup: {}",
                       TerminalText(backup->damage())));
  }
  idempotency_keys_ = backup->ReadIdempotencyKeys();
  Status done = Select(backup->access());
  if (done.ok()) done = Check();
  progress_.Clear();
  if (!done.ok()) return Fail(MessageOf(done));
  uint64_t kept = 0;
  for (Topic& topic : topics_) {
    if (topic.found == Found::kSameLog) {
      ++kept;
    } else if (done = Publish(topic); !done.ok()) {
      break;
    }
  }
  if (kept != 0)
    Remark(fmt::format("# skipped {} that the broker still has", Plural(kept, "topic")));
  const int status = Report(done.ok());
  return done.ok() ? status : Fail(MessageOf(done));
}

}  // namespace belfry::cli
