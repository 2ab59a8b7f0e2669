// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/deliver_writer.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include "belfry/v1/broker.pb.h"
#include "broker/core/message/parcel_builder.h"
#include "tests/support/fake_call.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::frontend::grpc {
namespace {

// Frames written by hand are byte for byte what generated code writes, also around the size from
// which payloads are referenced, and whether messages stand alone or in groups.
RC_GTEST_PROP(DeliverWriter, EqualsGeneratedCode, ()) {
  const ManualClock clock;
  reactor::Reactor reactor(0, clock);
  test::FakeCall call(reactor);
  const auto sizes = *rc::gen::container<std::vector<size_t>>(
      rc::gen::oneOf(rc::gen::inRange<size_t>(0, 300), rc::gen::inRange<size_t>(3900, 4300)));
  const auto lane = *rc::gen::element<uint32_t>(0, 1, 127, 128, 70000);
  v1::ServerFrame frame;
  v1::SubscribeResponse response;
  frame.mutable_deliver()->set_lane(lane);
  response.mutable_batch();
  core::MemoryBudget budget(0);
  core::ParcelBuilder builder(budget);
  std::vector<core::Parcel> parcels;
  for (size_t i = 0; i < sizes.size(); ++i) {
    const std::string payload(sizes[i], static_cast<char>('a' + i % 26));
    const wire::PublishView publish = test::Message("topic", payload);
    if (*rc::gen::weightedElement<bool>({{1, true}, {3, false}}) && !builder.empty()) {
      parcels.push_back(builder.Take());
    }
    if (!builder.Add(publish, {.time_unix_us = 5, .publisher = "ann"})) {
      parcels.push_back(builder.Take());
      RC_ASSERT(builder.Add(publish, {.time_unix_us = 5, .publisher = "ann"}));
    }
    v1::Message message;
    message.set_topic("topic");
    message.set_payload(payload);
    message.set_time_unix_us(5);
    message.set_publisher("ann");
    *frame.mutable_deliver()->add_messages() = message;
    *response.mutable_batch()->add_messages() = message;
  }
  if (!builder.empty()) parcels.push_back(builder.Take());
  WriteDeliverFrame(call, lane, parcels);
  WriteBatchResponse(call, parcels);
  const std::vector<std::string> written = call.TakeMessages();
  RC_ASSERT(written.size() == 2u);
  RC_ASSERT(written[0] == frame.SerializeAsString());
  RC_ASSERT(written[1] == response.SerializeAsString());
}

RC_GTEST_PROP(DeliverWriter, WritesPublishResultsAsGeneratedCodeReadsThem,
              (const std::string& producer_id, uint64_t ok_through)) {
  const ManualClock clock;
  reactor::Reactor reactor(0, clock);
  test::FakeCall call(reactor);
  WriteOkThroughFrame(call, producer_id, ok_through);
  v1::ServerFrame frame;
  RC_ASSERT(frame.ParseFromString(call.TakeMessages().at(0)));
  RC_ASSERT(frame.published().producer_id() == producer_id);
  RC_ASSERT(frame.published().ok_through() == ok_through);
}

}  // namespace
}  // namespace belfry::frontend::grpc
