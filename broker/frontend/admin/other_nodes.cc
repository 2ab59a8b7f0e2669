// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/other_nodes.h"

#include <memory>

namespace belfry::frontend::admin {
namespace {

v1::MissingNode Missing(const std::string& node_id, const char* reason) {
  v1::MissingNode missing;
  missing.set_node_id(node_id);
  missing.set_reason(reason);
  return missing;
}

struct OthersGathering {
  size_t open;
  OtherAnswers all;
  std::function<void(OtherAnswers)> then;
};

}  // namespace

v1::MissingNode Silent(const std::string& node_id) {
  return Missing(node_id, "it does not respond");
}

OtherNodes OthersOf(const NodeSources& sources) {
  OtherNodes others;
  if (!sources.peers || !sources.ask_node) return others;
  for (const cluster::PeerStatus& peer : sources.peers()) {
    if (peer.left()) continue;
    if (peer.answers_looks) {
      others.ids.push_back(peer.node_id);
    } else if (peer.sending == cluster::LinkState::kUp) {
      others.missing.push_back(Missing(peer.node_id, "it is still joining"));
    } else {
      others.missing.push_back(Missing(peer.node_id, "there is no link to it"));
    }
  }
  return others;
}

void AskNode(const NodeSources& sources, core::DestinationId home, const std::string& node_id,
             const peer::v1::LookQuestion& question, cluster::Looks::Done then) {
  sources.ask_node(
      node_id, question,
      [&node = sources.node(), home,
       then = std::move(then)](const peer::v1::LookAnswer* answer) mutable {
        const auto copy =
            answer == nullptr ? nullptr : std::make_shared<const peer::v1::LookAnswer>(*answer);
        // Handed on whole, so that it ends at home.
        node.control(home, [copy, then = std::move(then)](core::Broker&) { then(copy.get()); });
      });
}

void AskOthers(const NodeSources& sources, core::DestinationId home,
               const peer::v1::LookQuestion& question, std::function<void(OtherAnswers)> then) {
  OtherNodes others = OthersOf(sources);
  if (others.ids.empty()) return then({{}, std::move(others.missing)});
  // Filled on reactor 0, where answers come.
  auto gathering = std::make_shared<OthersGathering>(
      OthersGathering{others.ids.size(), {{}, std::move(others.missing)}, std::move(then)});
  for (const std::string& node_id : others.ids) {
    sources.ask_node(
        node_id, question,
        [&node = sources.node(), home, node_id, gathering](const peer::v1::LookAnswer* answer) {
          if (answer != nullptr) {
            gathering->all.answers.emplace_back(node_id, *answer);
          } else {
            gathering->all.missing.push_back(Silent(node_id));
          }
          if (--gathering->open != 0) return;
          // Taken out, so that it ends at home.
          node.control(home, [all = std::move(gathering->all),
                              then = std::move(gathering->then)](core::Broker&) { then(all); });
        });
  }
}

}  // namespace belfry::frontend::admin
