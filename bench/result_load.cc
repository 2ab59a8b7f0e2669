// SPDX-License-Identifier: Apache-2.0
#include "bench/result_load.h"

#include <functional>
#include <memory>

#include "bench/load/histogram.h"
#include "bench/load/result_json.h"
#include "bench/small_load.h"

namespace belfry::bench {
namespace {

constexpr const char* kTopic = "belfry.bench.result";

// Returns whether the publish has succeeded.
std::function<bool()> PublisherOf(const ResultLoad& load, const std::string& payload) {
  SmallLoad options;
  options.server = load.server;
  if (load.system == "redis") {
    return [&payload, redis = std::shared_ptr(ConnectRedis(options))] {
      return redis->Ask({"PUBLISH", kTopic, payload}).ok();
    };
  }
  if (load.system == "nats") {
    return [&payload,
            nats = std::shared_ptr<natsConnection>(ConnectNats(options, /*send_at_once=*/false))] {
      return natsConnection_Publish(nats.get(), kTopic, payload.data(),
                                    static_cast<int>(payload.size())) == NATS_OK &&
             natsConnection_Flush(nats.get()) == NATS_OK;
    };
  }
  return [&payload, future = load.future, client = std::shared_ptr(ConnectBelfry(options))] {
    return (future ? client->Publish(kTopic, payload).get()
                   : client->PublishAndWait(kTopic, payload))
        .ok();
  };
}

}  // namespace

std::string RunResultLoad(const ResultLoad& load) {
  const std::string payload(load.payload_bytes, 'x');
  const std::function<bool()> publish = PublisherOf(load, payload);
  const Instant begin = Steady::now() + load.warmup;
  Histogram delays;
  for (Instant now = Steady::now(); now < begin + load.measured || delays.Count() == 0;) {
    const Instant before = now;
    Require(publish(), "a publish failed");
    now = Steady::now();
    if (before >= begin) delays.Record(static_cast<uint64_t>((now - before).count()));
  }
  ResultObject json;
  json.Decimal("publishes_per_s", PerSecond(delays.Count(), Since(begin)), 1);
  json.Delays(delays);
  return json.Text();
}

}  // namespace belfry::bench
