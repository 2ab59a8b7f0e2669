// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/upstream_watch.h"

#include <chrono>
#include <utility>
#include <vector>

#include "broker/frontend/redis/request_writer.h"

namespace belfry::frontend::redis {
namespace {

constexpr Duration kConnectAgainAfter = std::chrono::seconds(1);
// Then a client gets INFO without the upstream.
constexpr uint64_t kPatienceTicks = 2;
// Longer than a script runs before Redis answers BUSY.
constexpr uint64_t kSilentTicks = 7;
constexpr uint64_t kProbeTicks = 15;
// INFO of a Redis with all its commands takes some 50 KiB.
constexpr size_t kReplyBytesMax = 4 << 20;

}  // namespace

UpstreamWatch::UpstreamWatch(UpstreamServer& server, UpstreamOpen open, MovedTo moved_to)
    : server_(server), open_(std::move(open)), moved_to_(std::move(moved_to)) {
  Connect(Duration(0));
}

void UpstreamWatch::Connect(Duration pause) {
  looks_again_ = false;
  scanner_ = {};
  reply_.clear();
  questions_.clear();
  upstream_ = open_({.name = std::string(kRelayName)}, pause, *this);
}

void UpstreamWatch::Tick() {
  ++ticks_;
  if (upstream_->open() && !questions_.empty() && ticks_ - questions_.front().tick > kSilentTicks) {
    server_.NoteLoss({UpstreamLoss::Kind::kAway, server_.options().address + ": it hangs"});
    // Its name may lead to another server by now.
    looks_again_ = true;
  }
  if (upstream_->open()) {
    const std::string newest = server_.TakeNewestServer();
    const bool has_moved = !newest.empty() && !primary_.empty() && newest != upstream_->run_id();
    looks_again_ = looks_again_ || has_moved;
  }
  RunProbe();
  if (looks_again_) {
    GiveUp(questions_.size());
    Connect(Duration(0));
  }
  size_t late = 0;
  while (late < questions_.size() && ticks_ - questions_[late].tick > kPatienceTicks) ++late;
  GiveUp(late);
  constexpr std::string_view kRole[] = {"ROLE"};
  if (questions_.empty()) Send(kRole, {.is_role = true});
}

void UpstreamWatch::RunProbe() {
  if (probe_.connection != nullptr) {
    if (probe_.connection->open()) probe_.connection = nullptr;
    return;
  }
  // A virtual IP address or a proxy can lead to another server, just as a host name can.
  const bool is_due = ticks_ % kProbeTicks == 0;
  if (!upstream_->open() || looks_again_ || !(is_due || server_.HasProblem())) return;
  probe_.connection = open_({.name = std::string(kRelayName)}, Duration(0), probe_);
}

void UpstreamWatch::Ask(std::span<const std::string> sections, Answer answer) {
  if (!upstream_->open()) return answer(std::nullopt);
  std::vector<std::string_view> words = {"INFO"};
  words.insert(words.end(), sections.begin(), sections.end());
  Send(words, {.answer = std::move(answer)});
}

void UpstreamWatch::Send(std::span<const std::string_view> words, Question question) {
  question.tick = ticks_;
  questions_.push_back(std::move(question));
  AppendRequest(upstream_->output(), words);
  upstream_->Send();
}

void UpstreamWatch::GiveUp(size_t questions) {
  for (size_t i = 0; i < questions; ++i) {
    if (const Answer answer = std::exchange(questions_[i].answer, nullptr)) answer(std::nullopt);
  }
}

bool UpstreamWatch::OnUpstreamBytes(std::string_view bytes) {
  while (!bytes.empty()) {
    size_t taken = 0;
    const ReplyScanner::Outcome outcome = scanner_.Scan(bytes, &taken);
    if (outcome == ReplyScanner::Outcome::kError || questions_.empty()) return false;
    reply_ += bytes.substr(0, taken);
    bytes.remove_prefix(taken);
    if (reply_.size() > kReplyBytesMax) return false;
    if (outcome == ReplyScanner::Outcome::kPart) break;
    TakeReply();
    reply_.clear();
  }
  return true;
}

void UpstreamWatch::TakeReply() {
  const Question question = std::move(questions_.front());
  questions_.pop_front();
  if (question.is_role) return TakeRole();
  if (!question.answer) return;
  if (!reply_.starts_with('$')) return question.answer(std::nullopt);
  const size_t begin = reply_.find('\n') + 1;
  question.answer(reply_.substr(begin, reply_.size() - begin - 2));
}

void UpstreamWatch::TakeRole() {
  // "*3\r\n$6\r\nmaster\r\n…". Who may not ask, or finds it busy, learns nothing.
  if (reply_.starts_with("-NOPERM") && !std::exchange(lacks_role_, true)) server_.NoteRoleRefused();
  if (reply_.starts_with('-')) return;
  const std::string_view role = std::string_view(reply_).substr(reply_.find('\n') + 1);
  const bool was_replica = std::exchange(is_replica_, !role.starts_with("$6\r\nmaster\r"));
  server_.NoteReplica(is_replica_);
  looks_again_ = is_replica_;
  if (is_replica_) return;
  const std::string before = std::exchange(primary_, upstream_->run_id());
  // Clients can have met the old one as a replica while this connection was away.
  if (was_replica || (!before.empty() && before != primary_)) moved_to_(primary_);
}

void UpstreamWatch::OnUpstreamLost(const UpstreamLoss&) {
  GiveUp(questions_.size());
  Connect(kConnectAgainAfter);
}

}  // namespace belfry::frontend::redis
