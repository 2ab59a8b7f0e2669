// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/move_receiver.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/reactor_round.h"
#include "broker/cluster/wire/move_messages.h"
#include "broker/core/node/mutant.h"
#include "broker/core/session/standbys.h"

namespace belfry::cluster {
namespace {

using Step = peer::v1::LookMove;

peer::v1::LookAnswer AnswerOf(bool ok, std::string_view why_not) {
  peer::v1::LookAnswer answer;
  if (!ok) SetStatus(Unavailable(why_not), answer);
  return answer;
}

// Partitions items by the reactor that owns their standby. Each reactor takes only its own items.
template <class Item>
class ByReactor {
 public:
  explicit ByReactor(const core::Node& node) : node_(node), items_(node.interest.reactors()) {}

  void Add(Item item) {
    items_[core::Standbys::ReactorOf(node_, item.id.key, item.id.internal)].push_back(
        std::move(item));
  }
  std::vector<Item> Take(const core::Broker& broker) { return std::move(items_[broker.self()]); }

 private:
  const core::Node& node_;
  std::vector<std::vector<Item>> items_;
};

}  // namespace

Status MoveReceiver::Answer(const peer::v1::LookMove& question, Mesh::Reply reply) {
  if (question.step() == Step::STEP_PREPARE) return Prepare(question, std::move(reply));
  if (question.step() == Step::STEP_CHECK) {
    const auto roster = mesh_.roster();
    reply(AnswerOf(roster && roster->digest == question.roster(), "the node has other peers"));
  } else if (question.step() == Step::STEP_CUT) {
    mesh_.AwaitReceipt({question.receivers().begin(), question.receivers().end()},
                       [this, reply = std::move(reply)](bool has_arrived) {
                         auto answer = AnswerOf(has_arrived, "the node's records have not arrived");
                         *answer.mutable_service() = mesh_.membership().service();
                         reply(std::move(answer));
                       });
  } else if (question.step() == Step::STEP_RELEASE) {
    Release(question, std::move(reply));
  } else {
    reply(AnswerOf(false, "the node does not know this step"));
  }
  return {};
}

Status MoveReceiver::Prepare(const peer::v1::LookMove& question, Mesh::Reply reply) {
  using Keys = std::vector<std::string>;
  const auto images = std::make_shared<ByReactor<core::SessionImage>>(mesh_.node());
  bool has_clients = false;
  for (const peer::v1::SessionImage& each : question.images()) {
    std::optional<core::SessionImage> image = FromProto(each);
    if (!image) return InvalidArgument("a peer sent a session with an invalid subscription");
    has_clients = has_clients || !image->id.internal;
    images->Add(*std::move(image));
  }
  if (!mesh_.roster() || (has_clients && !mesh_.membership().service().clients())) {
    reply(AnswerOf(false, "the node takes no sessions now"));
    return {};
  }
  AskReactors<Keys>(
      mesh_.node(),
      [images, links = mesh_.links_begun()](core::Broker& broker, const auto& answer) {
        broker.standbys().Prepare(images->Take(broker), links, answer);
      },
      [reply = std::move(reply)](const std::vector<Keys>& refused) {
        peer::v1::LookAnswer answer;
        for (const Keys& keys : refused)
          answer.mutable_refused_moves()->Add(keys.begin(), keys.end());
        reply(std::move(answer));
      });
  return {};
}

void MoveReceiver::Release(const peer::v1::LookMove& question, Mesh::Reply reply) {
  const auto moves = std::make_shared<ByReactor<core::EndedMove>>(mesh_.node());
  bool has_whole = false;
  for (const peer::v1::EndedMove& each : question.ended()) {
    core::EndedMove move = FromProto(each);
    has_whole = has_whole || move.result == core::MoveResult::kWhole;
    moves->Add(std::move(move));
  }
  auto release = [this, moves, reply = std::move(reply)] {
    TellReactors(
        mesh_.node(),
        [moves, links = mesh_.links_begun()](core::Broker& broker) {
          for (core::EndedMove& move : moves->Take(broker)) {
            broker.standbys().Release(std::move(move), links);
          }
        },
        [this, reply] { mesh_.SpreadCounts([reply] { reply({}); }); });
  };
  // A released standby accepts records with any stamp, so the records from before the cut must be
  // routed first.
  const bool waits = has_whole && !core::Mutated(core::Mutant::kReleaseSkipsThreads);
  waits ? mesh_.AwaitRouted(std::move(release)) : release();
}

}  // namespace belfry::cluster
