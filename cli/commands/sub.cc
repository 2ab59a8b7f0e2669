// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "cli/commands/commands.h"
#include "cli/connection/client_setup.h"
#include "cli/connection/idle_executor.h"
#include "cli/output/event_format.h"
#include "cli/output/loss_tally.h"
#include "cli/output/message_fields.h"
#include "cli/terminal/interrupt.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/style.h"
#include "cli/text/advice.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/mutex.h"
#include "common/quantity.h"

namespace belfry::cli {
namespace {

// A terminal may take its time; what waits for it is bounded by what a process may well use.
constexpr size_t kQueueMessagesMax = size_t{1} << 20;
constexpr size_t kQueueBytesMax = size_t{256} << 20;

TopicFilter ToTopicFilter(const Filter& filter) {
  switch (filter.kind) {
    case FilterKind::kLiteral:
      return Literal(filter.text);
    case FilterKind::kWildcard:
      return Wildcard(filter.text);
    case FilterKind::kGlob:
    case FilterKind::kChannelGlob:
      return Glob(filter.text);
  }
  return Literal(filter.text);
}

// Everything the handlers share. They run on the executor's one thread.
class SubRun {
 public:
  SubRun(const GlobalOptions& global, const SubCommand& command)
      : global_(global),
        command_(command),
        style_(Style::For(STDOUT_FILENO, global)),
        left_(command.count),
        executor_(std::make_shared<IdleExecutor>([this] { Flush(); })) {}

  int Run();

 private:
  SubscribeOptions OptionsOf(size_t index);
  WorkOptions WorkerOptions();
  void OnWork(const Message& message);
  // A message that matches several filters reaches each; the first of them prints it.
  bool IsFirstMatch(size_t index, std::string_view topic) const;
  void OnState(const StateChange& change);
  void OnMessage(size_t index, const Message& message);
  void OnGap(size_t index, const Gap& gap);
  void OnNotice(const Error& notice);
  void End(std::string problem);
  // About the messages, not one of them: for people on stderr, where it does not mix with what a
  // script reads; with --json among the rest, where order matters.
  void Tell(const std::string& text, const std::string& json);
  // Seen once nothing more waits to be printed.
  void Print(std::string_view line);
  void Flush();
  std::optional<std::string> Ended();
  // Until Ctrl-C, --count, --timeout or a problem. Empty, or the problem.
  std::string Wait();
  // What --count still misses when the time is over; empty: nothing. After the executor's end.
  std::string Missing() const;

  const GlobalOptions& global_;
  const SubCommand& command_;
  const Style style_;
  // Before any thread: it blocks signals.
  Interrupt interrupt_;
  Printer printer_;
  LastReason last_reason_;
  // Used by the handler thread alone.
  std::string last_state_text_;
  std::atomic<size_t> confirmed_{0};
  // Set by the main thread alone.
  bool time_is_over_ = false;
  // Used by the handler thread alone, while there is one.
  std::optional<uint64_t> left_;
  // The filter that was confirmed first: what all are told, it is told too.
  std::optional<size_t> teller_;
  LossTally tally_;
  // With --group. Its handler stops it, so it is set with `worker_mutex_` held.
  Worker worker_;
  Mutex worker_mutex_;
  Mutex mutex_;
  // Set once: empty for success.
  std::optional<std::string> end_ BELFRY_GUARDED_BY(mutex_);
  // Last: its thread uses the above, until Stop.
  const std::shared_ptr<IdleExecutor> executor_;
};

SubscribeOptions SubRun::OptionsOf(size_t index) {
  SubscribeOptions options;
  options.on_gap = [this, index](const Gap& gap) { OnGap(index, gap); };
  options.on_confirmed = [this, index] {
    if (!teller_) teller_ = index;
    const std::string& text = command_.filters[index].text;
    // With a start the verdict comes next.
    if (!command_.from) Tell(SubscribedText(text), SubscribedJson(text));
    ++confirmed_;
    interrupt_.Wake();
  };
  options.start = command_.from;
  options.on_verdict = [this, index](Verdict verdict) {
    const std::string& text = command_.filters[index].text;
    Tell(VerdictText(text, verdict), VerdictJson(text, verdict));
  };
  options.on_attached = [this, index](const TopicAttached& attached) {
    if (left_ == uint64_t{0} || !IsFirstMatch(index, attached.topic)) return;
    const std::string& text = command_.filters[index].text;
    Tell(AttachedText(attached), AttachedJson(text, attached));
  };
  options.on_refused = [this, index](const Error& error) {
    const std::string filter = TerminalText(command_.filters[index].text);
    if (error.code == Error::kSlowSubscriber) {
      return End(
          fmt::format("the subscription to {} was too slow and has ended; read faster, or choose "
                      "another --overflow",
                      filter));
    }
    if (error.code == Error::kNoReplay) {
      return End(
          fmt::format("{} is not a replay topic; omit --from, or enable replay in [[topics]] or "
                      "with belfry topic set",
                      filter));
    }
    if (error.code == Error::kBadStart || error.code == Error::kBadPosition) {
      return End(fmt::format("the broker refused {}: {}; choose another --from", filter,
                             TerminalText(error.text)));
    }
    if (error.code == Error::kPermissionDenied) {
      return End(fmt::format("the broker refused {}: {}", filter,
                             RightsProblem(TerminalText(error.text))));
    }
    if (error.code == Error::kStoreDamaged) {
      return End(fmt::format("the broker refused {}: {}", filter, TerminalText(error.text)));
    }
    End(fmt::format("the broker refused {}: {}; choose another filter", filter,
                    TerminalText(error.text)));
  };
  options.overflow = command_.overflow;
  options.queue_messages_max = kQueueMessagesMax;
  options.queue_bytes_max = kQueueBytesMax;
  return options;
}

WorkOptions SubRun::WorkerOptions() {
  // Printing takes no time, and with equal windows the workers of a group take turns.
  constexpr uint64_t kPrefetch = 1000;
  WorkOptions options;
  options.settings = command_.group_settings;
  options.start = command_.from.value_or(Start::Earliest());
  options.prefetch = static_cast<uint32_t>(std::min(kPrefetch, left_.value_or(kPrefetch + 1) - 1));
  options.on_gap = [this](const Gap& gap) { OnGap(0, gap); };
  options.on_confirmed = [this] {
    teller_ = 0;
    const std::string& filter = command_.filters.front().text;
    Tell(fmt::format("{} in group {}", SubscribedText(filter), TerminalText(*command_.group)),
         SubscribedJson(filter));
    ++confirmed_;
    interrupt_.Wake();
  };
  options.on_refused = [this](const Error& error) {
    const std::string why = TerminalText(error.text);
    End(error.code == Error::kPermissionDenied ? RightsProblem(why) : why);
  };
  return options;
}

void SubRun::OnWork(const Message& message) {
  MessageFields fields = FieldsOf(message);
  fields.tries = message.attempt();
  // Not buffered, because the message is done when this returns.
  const bool printed = printer_.Line(global_.json ? MessageJson(fields)
                                                  : MessageLine(fields, command_.form, style_));
  if (printed) tally_.AddMessage();
  if (printed && !(left_ && --*left_ == 0)) return;
  {
    const MutexLock lock(worker_mutex_);
    worker_.Stop();
  }
  End(printed ? "" : std::string(kCannotWrite));
  if (!printed) throw std::runtime_error(std::string(kCannotWrite));
}

bool SubRun::IsFirstMatch(size_t index, std::string_view topic) const {
  for (size_t i = 0; i < index; ++i) {
    if (Matches(command_.filters[i], topic)) return false;
  }
  return true;
}

void SubRun::OnState(const StateChange& change) {
  last_reason_.Note(change);
  if (last_reason_.Hopeless()) return End(last_reason_.Explain(global_));
  last_reason_.SayFirst(global_);
  const std::string json = StateJson(change);
  if (json.empty()) return;
  std::string text = StateText(change);
  // People need not read each try; a script may count them.
  if (!global_.json && text == last_state_text_) return;
  Tell(text, json);
  last_state_text_ = std::move(text);
}

void SubRun::OnMessage(size_t index, const Message& message) {
  if (left_ == uint64_t{0} || !IsFirstMatch(index, message.topic())) return;
  const MessageFields fields = FieldsOf(message);
  Print(global_.json ? MessageJson(fields) : MessageLine(fields, command_.form, style_));
  tally_.AddMessage();
  if (left_ && --*left_ == 0) End("");
}

void SubRun::OnGap(size_t index, const Gap& gap) {
  if (left_ == uint64_t{0}) return;
  Gap shown = gap;
  // The total that every filter was told is told once. Other totals are of this filter's queue:
  // what of it others count too cannot be known, and better twice than not at all.
  if (gap.shared && teller_ != index) return;
  std::erase_if(shown.topics,
                [&](const TopicGap& topic) { return !IsFirstMatch(index, topic.topic); });
  if (shown.topics.empty() && !gap.topics.empty()) return;
  for (const std::string& line : global_.json ? GapJson(shown) : GapText(shown, style_)) {
    command_.form.raw ? Tell(line, "") : Print(line);
  }
  tally_.AddGap(shown);
}

void SubRun::OnNotice(const Error& notice) {
  last_reason_.Note(notice);
  Error told = notice;
  if (notice.code == Error::kStoreDamaged) {
    told.text =
        "part of a topic's log is corrupt, so delivery from that topic has stopped; use "
        "--skip-damaged to read past it";
  }
  Tell(NoticeText(told), NoticeJson(told));
}

void SubRun::End(std::string problem) {
  {
    const MutexLock lock(mutex_);
    if (!end_) end_ = std::move(problem);
  }
  interrupt_.Wake();
}

std::optional<std::string> SubRun::Ended() {
  const MutexLock lock(mutex_);
  return end_;
}

void SubRun::Tell(const std::string& text, const std::string& json) {
  if (global_.json) return Print(json);
  Flush();  // what came before it is seen before it
  Remark(text);
}

void SubRun::Print(std::string_view line) {
  if (!printer_.Buffer(line)) End(std::string(kCannotWrite));
}

void SubRun::Flush() {
  if (!printer_.Flush()) End(std::string(kCannotWrite));
}

std::string SubRun::Wait() {
  const SystemClock clock;
  const Instant deadline = clock.Now() + global_.timeout;
  while (true) {
    const bool endless = confirmed_ == command_.filters.size() && !command_.ends_by_time;
    const auto cause =
        endless ? interrupt_.Wait(std::nullopt) : interrupt_.Wait(deadline - clock.Now());
    const auto ended = Ended();
    if (ended) return *ended;
    if (cause == Interrupt::Cause::kSignal) return "";
    if (cause != Interrupt::Cause::kTimeout || clock.Now() < deadline) continue;
    if (confirmed_ < command_.filters.size()) return last_reason_.Explain(global_);
    if (!command_.ends_by_time) continue;
    time_is_over_ = true;
    return "";
  }
}

std::string SubRun::Missing() const {
  if (!time_is_over_ || left_.value_or(0) == 0) return "";
  return fmt::format("received {} of {} within {}; increase --timeout", *command_.count - *left_,
                     Plural(*command_.count, "message"), FormatDuration(global_.timeout));
}

int SubRun::Run() {
  ClientOptions options = OptionsFor(global_);
  options.executor = executor_;
  options.observer = command_.observe;
  options.on_state = [this](const StateChange& change) { OnState(change); };
  options.on_notice = [this](const Error& notice) { OnNotice(notice); };
  Error wrong;
  std::unique_ptr<Client> client = Client::Create(std::move(options), LoginFor(global_), &wrong);
  if (client == nullptr) return Fail(TerminalText(wrong.text) + "; see belfry --help");
  std::vector<Subscription> subscriptions;
  if (command_.group) {
    const MutexLock lock(worker_mutex_);
    worker_ = client->Work(
        *command_.group, command_.filters.front().text,
        [this](const Message& message) { OnWork(message); }, WorkerOptions());
  }
  for (size_t i = 0; i < command_.filters.size() && !command_.group; ++i) {
    const auto print = [this, i](const Message& message) { OnMessage(i, message); };
    const Filter& filter = command_.filters[i];
    std::function<void()> on_caught_up;
    if (command_.caught_up) {
      on_caught_up = [this, &filter] {
        Tell("# caught up with " + TerminalText(filter.text),
             JsonObject().Text("type", "caught_up").Text("filter", filter.text).Line());
      };
    }
    if (!command_.keys.empty()) {
      subscriptions.push_back(
          client->SubscribeToKeys(filter.text, command_.keys, print, OptionsOf(i), on_caught_up));
    } else if (command_.from) {
      subscriptions.push_back(
          client->Subscribe(ToTopicFilter(filter), print, OptionsOf(i), on_caught_up));
    } else {
      subscriptions.push_back(client->Subscribe(ToTopicFilter(filter), print, OptionsOf(i)));
    }
  }
  std::string problem = Wait();
  // A line that nobody reads may keep the handler for ever.
  interrupt_.LetSignalsEnd();
  worker_.Stop();
  client->Close();
  subscriptions.clear();
  client.reset();
  executor_->Stop();  // the last lines are out, and its thread is gone
  if (problem.empty()) problem = Ended().value_or("");
  if (problem.empty()) problem = Missing();
  if (const std::string lost = tally_.Text(); !lost.empty()) Remark(lost);
  return problem.empty() ? 0 : Fail(problem);
}

}  // namespace

int RunSub(const GlobalOptions& global, const SubCommand& command) {
  return SubRun(global, command).Run();
}

}  // namespace belfry::cli
