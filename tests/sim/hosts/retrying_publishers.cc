// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/hosts/retrying_publishers.h"

#include <fmt/format.h>

namespace belfry::sim {

void RetryingPublishers::Add(const std::string& topic) {
  const std::string key = fmt::format("key{}", ++keys_);
  for (const char* const user : {"ann", "bob"}) {
    jobs_.push_back({.topic = topic, .user = user, .key = key});
  }
}

void RetryingPublishers::Step(std::span<core::Broker* const> brokers) {
  std::erase_if(jobs_, [](const Job& job) { return job.is_done; });
  if (brokers.empty()) return;
  for (Job& job : jobs_) {
    if (job.steps_left != 0 && --job.steps_left != 0) continue;
    Abandon(job);
    Attempt(job, *brokers[random_.Below(brokers.size())]);
  }
}

void RetryingPublishers::OnBrokerEnds(const core::Broker& broker) {
  for (Job& job : jobs_) {
    if (job.broker == &broker) Abandon(job);
  }
}

void RetryingPublishers::Abandon(Job& job) {
  if (job.attempt != nullptr && job.attempt->busy()) job.may_be_stored = true;
  job.attempt.reset();
  job.broker = nullptr;
}

void RetryingPublishers::Attempt(Job& job, core::Broker& broker) {
  // A library has a producer id, and an HTTP request has none.
  const std::string producer = random_.OneIn(2) ? fmt::format("process{}", ++processes_) : "";
  job.broker = &broker;
  job.attempt = std::make_unique<core::BatchPublisher>(broker, producer, /*first_sequence=*/1);
  job.has_other_content = job.offset && random_.OneIn(2);
  job.steps_left = random_.OneIn(4) ? 1 : 100;
  MessageTruth::Id id = job.id();
  if (job.has_other_content) {
    ++id.sequence;
    truth_.NoteFailed(id);
  }
  const std::string payload = id.Text();
  wire::PublishView publish;
  publish.topic = job.topic;
  publish.payload = payload;
  publish.idempotency_key = job.key;
  job.attempt->Add(publish, core::Publisher::Trusted(job.user));
  job.attempt->Send([this, &job](auto outcomes) { OnOutcome(job, outcomes.front()); });
}

void RetryingPublishers::OnOutcome(Job& job, const core::PublishOutcome& outcome) {
  job.steps_left = random_.Between(1, 20);
  if (outcome.ok()) return OnStored(job, outcome);
  if (outcome.error == ErrorCode::kIdempotencyKeyReused) {
    job.is_done = true;
    if (!job.has_other_content) truth_.Fail(job.id().Text() + " finds its key in use");
  } else if (outcome.unknown) {
    job.may_be_stored = true;
  } else if (!job.may_be_stored && !job.offset && random_.OneIn(8)) {
    job.is_done = true;
    truth_.NoteFailed(job.id());
  }
}

void RetryingPublishers::OnStored(Job& job, const core::PublishOutcome& outcome) {
  const bool is_duplicate = outcome.idempotency == core::Idempotency::kDuplicate;
  const bool is_right =
      job.offset
          ? is_duplicate && !job.has_other_content && outcome.position.offset == *job.offset
          : outcome.idempotency != core::Idempotency::kNone && (job.may_be_stored || !is_duplicate);
  if (!is_right) {
    truth_.Fail(fmt::format("{} gets offset {} {} a duplicate", job.id().Text(),
                            outcome.position.offset, is_duplicate ? "as" : "and is not"));
  }
  if (is_duplicate && !job.offset) ++recovered_;
  truth_.NoteAcknowledged(job.id(), outcome.replicated);
  job.offset = outcome.position.offset;
  job.is_done = random_.OneIn(2);
  // The next repeat may meet another leader, or the log's next place.
  job.steps_left = random_.Between(1, 150);
}

}  // namespace belfry::sim
