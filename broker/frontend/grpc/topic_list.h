// SPDX-License-Identifier: Apache-2.0
//
// Admin.ListTopics: subscribed topics, those with a log and those published to lately, sorted,
// however many there are, within a bounded memory. In rounds: the node's indexes are searched
// for the next topics with the filter's prefix (topic_batch.h), which are then written as the
// reader takes them. Logs that are not served are asked for once, before. A round has some fifty
// thousand topics, or about the request's limit. Looking and writing go in steps of under a
// millisecond, or of a few with a million literal filters.
//
//     GatherLiterals ─▶ AskCatalog ─▶ AskLedger, reactor by reactor ─▶ AskOther, node by node ─▶
//           ▲                                                          Write ─▶ end
//           └──────────────────────── more behind ───────────────────────┘
//
// Threads: Confined to the call's reactor; ledgers are looked at on theirs, logs on the catalog's.
// Ownership: by the connection, as every CallHandler.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/node/destination.h"
#include "broker/frontend/admin/other_nodes.h"
#include "broker/frontend/admin/published_page.h"
#include "broker/frontend/admin/permission.h"
#include "broker/frontend/grpc/service_context.h"
#include "broker/frontend/grpc/topic_batch.h"
#include "common/topic/topic_map.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

class TopicList final : public rpc::CallHandler {
 public:
  static constexpr size_t kBatchBytesMax = 8 << 20;

  // The filter is valid or empty. `place` is let go when the list is.
  TopicList(const ServiceContext& context, const v1::ListTopicsRequest& request, rpc::Call& call,
            std::shared_ptr<void> place, size_t batch_bytes_max = kBatchBytesMax);

  // rpc::CallHandler
  void OnMessage(std::string_view) override {}
  void OnHalfClose() override {}
  void OnWritable() override;
  void OnClosed(const Status& how) override;

 private:
  // Runs the step in another turn, if the list is still there.
  void Later(void (TopicList::*step)());
  // Asks this node and the others at once, and then begins the first round.
  void AskUnserved();
  void OnUnserved(const std::string& node_id, const peer::v1::LookAnswer* answer);
  // Frees the handles that the last round has left, and begins the next round.
  void ForgetLogs();
  void GatherLiterals();
  void AskCatalog();
  void OnLogs(std::vector<Ref<const core::ReplayTopic>> logs);
  void GatherLogs();
  void AskLedger(core::DestinationId reactor, size_t place);
  void OnPage(core::DestinationId reactor, const admin::PublishedPage& page);
  // The `other`th of them, from that place on; none: from the beginning.
  void AskOther(size_t other, const std::optional<peer::v1::LookPlace>& place);
  void OnAnswer(size_t other, uint32_t reactor, const peer::v1::LookAnswer* answer);
  void Write();

  core::Broker& home() const { return context_.broker(call_.reactor()); }

  const ServiceContext& context_;
  rpc::Call& call_;
  const std::shared_ptr<void> place_;
  admin::Permission permission_;
  TopicBatch batch_;
  const size_t batch_bytes_max_;
  // Topics until the request's limit.
  uint64_t left_;
  // None, if the list is of this node alone.
  admin::OtherNodes others_;
  // To the batch, reactors of other nodes are more reactors of this one: the first of the node that
  // is being asked.
  size_t first_reactor_ = 0;
  // The part of the interest table that comes next, and literals of the last one still to be taken
  // in.
  size_t part_ = 0;
  std::vector<std::string> names_;
  // Still to be taken in.
  std::vector<Ref<const core::ReplayTopic>> logs_;
  bool lacks_logs_ = false;
  // Those that other nodes keep, as they have told. The views are the logs' own.
  TopicMap<Ref<const core::ReplayTopic>, std::string_view> elsewhere_;
  std::map<std::string, v1::UnservedLog> unserved_;
  size_t unserved_awaited_ = 0;
  bool incomplete_ = false;
  // For the reader to take what is written.
  bool waiting_ = false;
  bool ended_ = false;
  // A step that is due when this is gone finds out by it.
  const std::shared_ptr<TopicList*> self_ = std::make_shared<TopicList*>(this);
};

}  // namespace belfry::frontend::grpc
