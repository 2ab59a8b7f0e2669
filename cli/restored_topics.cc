// SPDX-License-Identifier: Apache-2.0
#include "cli/restored_topics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <unordered_set>
#include <utility>

#include "cli/admin.h"
#include "cli/admin_problem.h"
#include "cli/amount_text.h"
#include "cli/backup_broker.h"
#include "cli/connect_problem.h"
#include "cli/json_writer.h"
#include "cli/message_fields.h"
#include "cli/printer.h"
#include "cli/text.h"
#include "common/headers.h"
#include "common/quantity.h"
#include "common/topic/filter.h"

namespace belfry::cli {
namespace {

// Its value is OFFSET@TIME, of the log in the backup.
constexpr char kOrigin[] = "belfry-restored";
constexpr char kTtl[] = "belfry-ttl";

// Publishes without an outcome: a disk syncs them together.
constexpr size_t kWindow = 1000;
// A group of nodes may get another leader meanwhile.
constexpr Duration kPublishPatience = std::chrono::seconds(30);

constexpr size_t kNamesShown = 8;

std::string NamesText(const std::vector<std::string>& names) {
  const size_t shown = std::min(names.size(), kNamesShown);
  std::string text =
      TerminalText(fmt::format("{}", fmt::join(names.begin(), names.begin() + shown, ", ")));
  if (shown < names.size()) text += fmt::format(" and {} more", names.size() - shown);
  return text;
}

// Which message of its log it is.
std::string PlaceOf(const Message& message) {
  const MessageFields fields = FieldsOf(message);
  return fmt::format("{}@{}", fields.position.value_or(Position()).offset,
                     Rfc3339(fields.time_unix_us));
}

// A message may come back for the second time.
std::string OriginOf(const Message& message) {
  const auto origin = message.Header(kOrigin);
  return origin ? std::string(*origin) : PlaceOf(message);
}

// What is left of its time to live; none: it has no such limit.
std::optional<std::chrono::milliseconds> TtlLeft(const Message& message) {
  const std::optional<Duration> ttl = belfry::ParseDuration(message.Header(kTtl).value_or(""));
  if (!ttl) return std::nullopt;
  return std::chrono::floor<std::chrono::milliseconds>(message.time() + *ttl -
                                                       std::chrono::system_clock::now());
}

// An expired value comes back as its removal, because it has replaced an earlier one.
std::future<PublishOutcome> PublishAgain(Client& broker, const Message& message,
                                         const std::string& origin, Duration patience) {
  PublishOptions options;
  options.ack = AckLevel::kStored;
  options.key = message.key();
  options.timeout = Millis(std::max(patience, kPublishPatience));
  message.ForEachHeader([&options](std::string_view name, std::string_view value) {
    if (name == kOrigin || name == kTtl || name == kOriginHeader) return;
    options.headers.emplace_back(name, value);
  });
  options.headers.emplace_back(kOrigin, origin);
  options.headers.emplace_back(kOriginHeader, message.uid().substr(message.topic().size() + 1));
  const auto left = TtlLeft(message);
  const bool has_expired = left && left->count() <= 0;
  if (has_expired) options.headers.emplace_back(kRemovedHeader, "expired");
  if (left && !has_expired) options.headers.emplace_back(kTtl, fmt::format("{}ms", left->count()));
  return broker.Publish(message.topic(), has_expired ? "" : message.payload(), options);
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
  // It may be called before Create returns.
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
  const Status listed = (*admin)->ListTopics(
      "", /*cluster=*/false, backup.timeout, [&](const v1::TopicStatus& topic) {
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

StatusOr<RestoredTopics::Found> RestoredTopics::Look(const std::string& topic) {
  FetchOptions options;
  options.max_messages = 1;
  options.patience = Millis(global_.timeout);
  std::optional<Message> first;
  const FetchResult result = broker_->Fetch(topic, options, [&first](const Message& message) {
    first = message;
    return true;
  });
  if (result.error.code == Error::kNoReplay) return Found::kNoReplay;
  if (!result.ok()) return Unavailable(ConnectProblem(global_, result.error));
  if (!first) return Found::kNothing;
  // Without a message there it is another log.
  options.start = Start::AtOffset(first->position().value_or(Position()).offset);
  bool same = false;
  backup_->Fetch(topic, options, [&](const Message& message) {
    same = PlaceOf(message) == PlaceOf(*first);
    return true;
  });
  if (same) return Found::kSameLog;
  return first->Header(kOrigin) ? Found::kRestored : Found::kOtherLog;
}

Status RestoredTopics::Check() {
  std::vector<std::string> live;
  std::vector<std::string> used;
  for (Topic& topic : topics_) {
    const auto found = Look(topic.name);
    if (!found.ok()) return found.status();
    topic.found = *found;
    if (*found == Found::kNoReplay) live.push_back(topic.name);
    if (*found == Found::kOtherLog) used.push_back(topic.name);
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
  if (used.empty() || command_.append) return {};
  return FailedPrecondition(
      fmt::format("nothing was published, because there are newer messages in {}; add --append to "
                  "restore the backup's messages after them",
                  NamesText(used)));
}

bool RestoredTopics::Settle(Topic& topic, size_t left) {
  for (; outcomes_.size() > left; outcomes_.pop_front()) {
    const PublishOutcome outcome = outcomes_.front().get();
    if (outcome.ok()) ++topic.published;
    if (!outcome.ok() && problem_.empty()) problem_ = OutcomeProblem(outcome);
  }
  return problem_.empty();
}

Status RestoredTopics::Publish(Topic& topic) {
  FetchOptions options;
  options.patience = Millis(global_.timeout);
  std::unordered_set<std::string> present;
  std::optional<uint64_t> floor;
  if (topic.found != Found::kNothing) {
    const FetchResult result = broker_->Fetch(topic.name, options, [&](const Message& message) {
      const auto origin = message.Header(kOrigin);
      if (origin) present.emplace(*origin);
      if (!floor) floor = message.position().value_or(Position()).offset;
      return !interrupt_.Ending();
    });
    if (!result.ok()) return Unavailable(ConnectProblem(global_, result.error));
  }
  // Retention may have removed the oldest of those that were back: all before the first that is
  // still there.
  bool removed = floor.value_or(0) != 0 && !present.empty();
  const auto take = [&](const Message& message) {
    // Members and leases belong to the clients that run now, which write them again by themselves.
    const std::string_view why = message.Header(kRemovedHeader).value_or("");
    if (message.Header(kHoldHeader) || why == "left" || why == "gone") return true;
    const std::string origin = OriginOf(message);
    if (present.contains(origin)) {
      ++topic.present;
      removed = false;
    } else if (!removed) {
      outcomes_.push_back(PublishAgain(*broker_, message, origin, global_.timeout));
    }
    progress_.Show([&] {
      return fmt::format("{}: {}", TerminalText(topic.name), Plural(topic.published, "message"));
    });
    return Settle(topic, kWindow) && !interrupt_.Ending();
  };
  // Values of keys are there when retention has removed their messages from the log.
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
  Settle(topic, 0);
  if (interrupt_.Ending()) return Unavailable("interrupted; run the command again to resume");
  if (!problem_.empty()) return Unavailable(problem_);
  if (!result.ok()) {
    return Unavailable(fmt::format("cannot read the backup: {}; run the command again to resume",
                                   TerminalText(result.error.text)));
  }
  return {};
}

int RestoredTopics::Report(bool is_complete) const {
  uint64_t messages = 0;
  uint64_t topics = 0;
  std::string text;
  for (const Topic& topic : topics_) {
    if (topic.published + topic.present == 0) continue;
    messages += topic.published;
    topics += topic.published == 0 ? 0 : 1;
    if (global_.json) {
      text += JsonObject()
                  .Text("topic", topic.name)
                  .Number("messages", topic.published)
                  .Number("present", topic.present)
                  .Line();
    } else {
      text += fmt::format("{}: {}", TerminalText(topic.name), Plural(topic.published, "message"));
      if (topic.present != 0) text += fmt::format(", {} already present", topic.present);
    }
    text += '\n';
  }
  if (!global_.json && messages == 0 && is_complete)
    text += "nothing to restore: all messages are already present";
  if (!global_.json && messages != 0) {
    text += fmt::format("restored {} in {}; the messages have new offsets and timestamps",
                        Plural(messages, "message"), Plural(topics, "topic"));
  }
  return text.empty() || PrintBlock(text) ? 0 : Fail(kCannotWrite);
}

int RestoredTopics::Run() {
  // Before a large backup is copied for nothing.
  if (Status connected = Connect(); !connected.ok()) return Fail(MessageOf(connected));
  const auto backup = BackupBroker::Start(command_.backup, interrupt_, progress_);
  if (!backup.ok()) return Fail(MessageOf(backup.status()));
  if (!backup->damage().empty()) {
    Remark(fmt::format("# skipped corrupt messages in the backup: {}",
                       TerminalText(backup->damage())));
  }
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
    Remark(
        fmt::format("# skipped {} whose messages are still on the broker", Plural(kept, "topic")));
  const int status = Report(done.ok());
  return done.ok() ? status : Fail(MessageOf(done));
}

}  // namespace belfry::cli
