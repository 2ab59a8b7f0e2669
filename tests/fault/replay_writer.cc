// SPDX-License-Identifier: Apache-2.0
#include "tests/fault/replay_writer.h"

#include <future>
#include <utility>

#include "tests/fault/replay_traffic.h"

namespace belfry::test {

ReplayWriter::ReplayWriter(RunHistory& history, ClientOptions client, Options options,
                           uint64_t seed)
    : history_(history),
      options_(std::move(options)),
      random_(static_cast<uint32_t>(seed + options_.number)),
      client_(Client::Create(std::move(client))) {}

ReplayWriter::~ReplayWriter() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
}

void ReplayWriter::Start() {
  stopping_ = false;
  thread_ = std::thread([this] { Run(); });
}

void ReplayWriter::PublishOne(uint32_t topic, PublishCallback then) {
  const uint64_t id = oracle::PubId(options_.number, next_++);
  const std::string payload = RunHistory::PayloadOf(id, 20 + random_() % options_.payload_max);
  PublishOptions options;
  options.ack = options_.ack;
  options.timeout = options_.patience;
  history_.Invoked(id, topic, payload);
  client_->Publish(history_.TopicName(topic), payload, options,
                   [this, id, topic, then = std::move(then)](const PublishResult& outcome) {
                     history_.Settled(id, topic, outcome);
                     if (outcome.ok()) {
                       ++ok_;
                     } else {
                       last_error_ = outcome.error.code;
                     }
                     ++settled_;
                     if (then) then(outcome);
                   });
}

void ReplayWriter::Run() {
  while (!stopping_) {
    if (next_ - settled_ >= options_.unsettled_max) {
      client_->Flush(std::chrono::milliseconds(5));
      continue;
    }
    const uint32_t topic = options_.topics.empty()
                               ? 1 + random_() % static_cast<uint32_t>(history_.topics().size())
                               : options_.topics[random_() % options_.topics.size()];
    PublishOne(topic, nullptr);
    if (options_.pace.count() > 0) LetRun(options_.pace);
  }
}

bool ReplayWriter::Stop() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
  // Flush waits for outcomes, their callbacks come behind them.
  return client_->Flush(options_.patience + std::chrono::seconds(30)) &&
         WaitFor([&] { return settled_ == next_; });
}

PublishResult ReplayWriter::PublishAndWait(uint32_t topic) {
  std::promise<PublishResult> outcome;
  PublishOne(topic, [&outcome](const PublishResult& settled) { outcome.set_value(settled); });
  return outcome.get_future().get();
}

}  // namespace belfry::test
