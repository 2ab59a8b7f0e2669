// SPDX-License-Identifier: Apache-2.0
#include <absl/container/flat_hash_map.h>
#include <fmt/format.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>

#include "cli/commands/commands.h"
#include "cli/connection/client_setup.h"
#include "cli/output/event_format.h"
#include "cli/output/pub_summary.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/progress.h"
#include "cli/terminal/standard_input.h"
#include "cli/text/text_lines.h"
#include "common/mutex.h"

namespace belfry::cli {
namespace {

class PubRun {
 public:
  PubRun(const GlobalOptions& global, const PubCommand& command)
      : global_(global), command_(command), progress_(clock_, ProgressFor(global, command)) {}

  int Run();

 private:
  PublishOptions OptionsOf(bool want_counts) const;
  // Gives one of several messages an idempotency key of its own, so that the command can be rerun.
  void SetKeyOf(uint64_t number, std::string_view payload, PublishOptions& options);
  int PublishOne(std::string_view payload);
  // Messages go out without waiting for each other's outcome; the library batches what gathers.
  int PublishCount(std::string_view payload);
  int PublishLines();
  // With what is wrong with the text whose lines were published, if anything is.
  int Finish(const std::string& text_problem = "");
  // What is typed, and its outcomes, must not be written over.
  static Progress::Write ProgressFor(const GlobalOptions& global, const PubCommand& command);
  void Note(const PublishResult& outcome);
  // Reports the first line of each run of failures at once, since the input may never end.
  void NoteLine(PublishResult outcome, uint64_t number);
  void Print(std::string_view line);

  const GlobalOptions& global_;
  const PubCommand& command_;
  const SystemClock clock_;
  const Instant start_ = clock_.Now();
  Printer printer_;
  Progress progress_;
  // Set when a line could not be written; any thread.
  std::atomic<bool> output_failed_{false};
  LastReason last_reason_;
  // By the hash of a payload.
  absl::flat_hash_map<size_t, uint64_t> occurrences_;
  Mutex mutex_;
  PubSummary summary_ BELFRY_GUARDED_BY(mutex_);
  bool is_failing_ BELFRY_GUARDED_BY(mutex_) = false;
  // From then on, the summary reports what fails.
  std::atomic<bool> input_ended_{false};
  // Last: its end waits for callbacks into the above.
  std::unique_ptr<Client> client_;
};

Progress::Write PubRun::ProgressFor(const GlobalOptions& global, const PubCommand& command) {
  if (command.lines && isatty(STDIN_FILENO) == 1) return nullptr;
  return command.lines || command.count > 1 ? Progress::ForPeople(global) : nullptr;
}

PublishOptions PubRun::OptionsOf(bool want_counts) const {
  PublishOptions options;
  options.ack = command_.ack;
  options.headers = command_.headers;
  options.key = command_.key;
  options.idempotency_key = command_.idempotency_key;
  options.timeout = Millis(global_.timeout);
  options.want_counts = want_counts && command_.ack != AckLevel::kNone;
  return options;
}

void PubRun::SetKeyOf(uint64_t number, std::string_view payload, PublishOptions& options) {
  if (!command_.idempotency_key) return;
  options.idempotency_key = fmt::format("{}:{}", *command_.idempotency_key, number);
  options.idempotency_occurrence = ++occurrences_[std::hash<std::string_view>()(payload)];
}

int PubRun::PublishOne(std::string_view payload) {
  PublishResult outcome = client_->Publish(command_.topic, payload, OptionsOf(true)).get();
  const std::string problem = last_reason_.OfPublish(global_, outcome, OutcomeProblem(outcome));
  if (global_.json) {
    Print(OutcomeJson(outcome, std::nullopt));
  } else if (outcome.ok()) {
    Print(OutcomeText(outcome));
  }
  if (!problem.empty()) return Fail(problem);
  return output_failed_ ? Fail(kCannotWrite) : 0;
}

void PubRun::Print(std::string_view line) {
  if (!printer_.Line(line)) output_failed_ = true;
}

void PubRun::Note(const PublishResult& outcome) {
  const MutexLock lock(mutex_);
  summary_.Add(outcome);
}

void PubRun::NoteLine(PublishResult outcome, uint64_t number) {
  const MutexLock lock(mutex_);
  summary_.Add(outcome);
  const bool was_failing = std::exchange(is_failing_, !outcome.ok());
  if (input_ended_ || was_failing == is_failing_) return;
  const std::string what = was_failing
                               ? "published; publishing works again"
                               : last_reason_.OfPublish(global_, outcome, OutcomeProblem(outcome));
  // The progress line has no line break.
  Remark(fmt::format("{}# line {}: {}", progress_.shown() ? "\n" : "", number, what));
}

int PubRun::PublishCount(std::string_view payload) {
  PublishOptions options = OptionsOf(false);
  for (uint64_t i = 0; i < command_.count; ++i) {
    SetKeyOf(i + 1, payload, options);
    client_->Publish(command_.topic, payload, options,
                     [this](const PublishResult& outcome) { Note(outcome); });
    progress_.Show(
        [&] { return ProgressText("published", i + 1, command_.count, clock_.Now() - start_); });
  }
  return Finish();
}

int PubRun::PublishLines() {
  PublishOptions options = OptionsOf(global_.json);
  TextLines lines(stdin, command_.raw);
  std::string line;
  for (uint64_t number = 1; lines.Next(line); ++number) {
    SetKeyOf(number, line, options);
    client_->Publish(command_.topic, line, options, [this, number](const PublishResult& outcome) {
      NoteLine(outcome, number);
      if (global_.json) Print(OutcomeJson(outcome, number));
    });
    if (last_reason_.Hopeless()) break;
    progress_.Show([&] { return ProgressText("published", number, 0, clock_.Now() - start_); });
  }
  input_ended_ = true;
  return Finish(lines.problem());
}

int PubRun::Finish(const std::string& text_problem) {
  // Every message has its own deadline, so this ends soon after the last of them.
  client_->Drain(Millis(global_.timeout) + std::chrono::seconds(1));
  client_.reset();  // waits for the callbacks of the last outcomes
  progress_.Clear();
  PubSummary summary;
  {
    const MutexLock lock(mutex_);
    summary = summary_;
  }
  summary.seconds = std::chrono::duration<double>(clock_.Now() - start_).count();
  if (!global_.json) Print(SummaryText(summary));
  if (global_.json && !command_.lines) Print(SummaryJson(summary));
  if (!summary.all_ok()) {
    const std::string why = last_reason_.OfPublish(global_, summary.first_problem, "");
    return Fail(summary.ok == 0 && !why.empty() ? why : SummaryProblem(summary));
  }
  if (command_.lines && std::ferror(stdin) != 0) return Fail(kCannotRead);
  if (!text_problem.empty()) {
    return Fail(
        fmt::format("standard input {}, or send the bytes as they are with --raw", text_problem));
  }
  return output_failed_ ? Fail(kCannotWrite) : 0;
}

int PubRun::Run() {
  std::string payload = command_.payload.value_or("");
  if (!command_.lines && payload == "-") {
    StatusOr<std::string> all = ReadStandardInput();
    if (!all.ok()) return Fail(MessageOf(all.status()));
    payload = *std::move(all);
  }
  client_ = PatientClient(global_, last_reason_, [this] { return progress_.shown(); });
  if (client_ == nullptr) return 1;
  if (command_.lines) return PublishLines();
  return command_.count > 1 ? PublishCount(payload) : PublishOne(payload);
}

}  // namespace

int RunPub(const GlobalOptions& global, const PubCommand& command) {
  return PubRun(global, command).Run();
}

}  // namespace belfry::cli
