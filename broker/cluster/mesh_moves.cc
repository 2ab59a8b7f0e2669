// SPDX-License-Identifier: Apache-2.0
//
// The part of Mesh that supports session moves: determines which nodes take part in a cut, and
// waits until records have reached them. Logs that are forgotten or deleted wait in the same way.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/cluster/mesh.h"
#include "broker/core/node/mutant.h"
#include "broker/core/routing_fence.h"
#include "common/fnv1a.h"

namespace belfry::cluster {
namespace {

uint64_t DigestOf(std::string_view node_id, uint64_t incarnation) {
  return Fnv1a(fmt::format("{} {}", incarnation, node_id));
}

}  // namespace

std::optional<Mesh::Roster> Mesh::roster() const {
  if (!ready_) return std::nullopt;
  Roster roster{{}, DigestOf(membership_.options().node_id, membership_.options().incarnation)};
  for (const auto& [node_id, peer] : peers_) {
    if (peer->receiving.is_gone()) continue;
    const auto member = membership_.members().find(node_id);
    const bool is_linked = peer->sending.up() && peer->receiving.state() == LinkState::kUp;
    if (!is_linked || member == membership_.members().end()) return std::nullopt;
    roster.peers.push_back(&member->second);
    roster.digest += DigestOf(node_id, member->second.incarnation);
  }
  return roster;
}

void Mesh::AwaitRouted(std::function<void()> done) {
  core::DestinationSet peers;
  for (const auto& [node_id, peer] : peers_) peers.Add(peer->destination);
  core::AwaitRouted(node_, peers, std::move(done));
}

void Mesh::AwaitReceipt(std::vector<std::string> node_ids, std::function<void(bool)> done) {
  using Receipt = SendingLink::Receipt;
  struct Sent {
    std::string node_id;
    uint64_t records = 0;
    uint64_t lost = 0;
  };
  std::erase(node_ids, membership_.options().node_id);
  auto wait = [this, node_ids = std::move(node_ids), done = std::move(done)] {
    std::vector<Sent> sent;
    for (const std::string& node_id : node_ids) {
      const auto peer = peers_.find(node_id);
      if (peer == peers_.end()) return done(false);
      sent.push_back({node_id, peer->second->sending.records(), peer->second->sending.lost()});
    }
    waits_.emplace_back([this, sent, done, until = clock_.Now() + Looks::kPatience] {
      Receipt worst = Receipt::kComplete;
      for (const Sent& each : sent) {
        const auto peer = peers_.find(each.node_id);
        const Receipt receipt = peer == peers_.end()
                                    ? Receipt::kFailed
                                    : peer->second->sending.ReceiptOf(each.records, each.lost);
        if (worst != Receipt::kFailed && receipt != Receipt::kComplete) worst = receipt;
      }
      if (worst == Receipt::kPending && clock_.Now() < until) return false;
      done(worst == Receipt::kComplete);
      return true;
    });
  };
  core::Mutated(core::Mutant::kCutSkipsThreads) ? wait() : AwaitRouted(std::move(wait));
}

void Mesh::AwaitSettled(const std::string& node_id, std::function<void()> done) {
  const uint64_t records = peers_.at(node_id)->sending.records();
  waits_.emplace_back([this, node_id, records, done = std::move(done)] {
    const auto peer = peers_.find(node_id);
    if (peer != peers_.end() && !peer->second->sending.HasSettled(records)) return false;
    done();
    return true;
  });
}

void Mesh::AwaitDelivery(std::function<void()> done) {
  AwaitRouted([this, done = std::move(done)] {
    const auto all = Ref<const core::Marker>::Adopt(new core::Marker(peers_.size() + 1, done));
    for (const auto& [node_id, peer] : peers_) AwaitSettled(node_id, [all] { all->Arrive(); });
    all->Arrive();
  });
}

void Mesh::SendLogDeleted(const std::string& topic) {
  AwaitRouted([this, topic] {
    peer::v1::LookQuestion question;
    question.mutable_deleted()->add_topics(topic);
    // A peer that misses this lists the logs when its link is back, or at the next checkpoint.
    for (const auto& [node_id, peer] : peers_) {
      AwaitSettled(node_id,
                   [this, node_id, question] { Look(node_id, question, [](const auto*) {}); });
    }
  });
}

void Mesh::SpreadCounts(std::function<void()> done) {
  constexpr Duration kPatience = std::chrono::milliseconds(500);
  // Peers may have acknowledged the present version without the counts.
  const uint64_t version = node_.interest.NextVersion();
  GatherCounts();
  waits_.emplace_back([this, version, done = std::move(done), until = clock_.Now() + kPatience] {
    if (node_.known_interest.version() < version && clock_.Now() < until) return false;
    done();
    return true;
  });
}

void Mesh::EndWaits() {
  auto waits = std::exchange(waits_, {});
  std::erase_if(waits, [](const auto& wait) { return wait(); });
  waits_.insert(waits_.begin(), std::make_move_iterator(waits.begin()),
                std::make_move_iterator(waits.end()));
}

}  // namespace belfry::cluster
