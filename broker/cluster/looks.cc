// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/looks.h"

#include <utility>
#include <vector>

namespace belfry::cluster {

void SetStatus(const Status& status, peer::v1::LookAnswer& answer) {
  answer.set_refusal_code(static_cast<uint32_t>(status.code()));
  answer.set_refusal(MessageOf(status));
}

Status StatusOf(const peer::v1::LookAnswer& answer) {
  return MakeStatus(static_cast<StatusCode>(answer.refusal_code()), answer.refusal());
}

void Looks::Ask(const std::string& node_id, PeerConnection& connection,
                peer::v1::LookQuestion question, Instant now, Done done) {
  if (pending_.size() >= kAtOnce) return done(nullptr);
  question.set_id(++last_id_);
  const std::string bytes = question.SerializeAsString();
  const bool changes = question.settings().has_nodes() || question.settings().make() ||
                       !question.remains().recover().empty();
  const Duration patience = changes                             ? kChangePatience
                            : question.has_leaving()            ? kLogsPatience
                            : question.settings().ballot() != 0 ? kBallotPatience
                                                                : kPatience;
  pending_.emplace(last_id_, Pending{node_id, now + patience, std::move(done)});
  connection.StartMessage(PeerStream::kLooks, bytes.size()).Append(bytes);
}

Status Looks::OnAnswer(std::string_view node_id, std::string_view message) {
  peer::v1::LookAnswer answer;
  if (!answer.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return InvalidArgument("malformed response from a peer to a query");
  }
  const auto found = pending_.find(answer.id());
  // Ignore an answer that arrives after its timeout.
  if (found == pending_.end() || found->second.node_id != node_id) return {};
  const Done done = std::move(pending_.extract(found).mapped().done);
  done(&answer);
  return {};
}

// Runs the callbacks only after erasing, because they may call Ask.
template <class Which>
void Looks::FailMatching(const Which& which) {
  std::vector<Done> given_up;
  std::erase_if(pending_, [&](auto& one) {
    if (!which(one.second)) return false;
    given_up.push_back(std::move(one.second.done));
    return true;
  });
  for (const Done& done : given_up) done(nullptr);
}

void Looks::OnDown(std::string_view node_id) {
  FailMatching([&](const Pending& request) { return request.node_id == node_id; });
}

void Looks::Tick(Instant now) {
  if (!pending_.empty()) FailMatching([&](const Pending& request) { return now >= request.until; });
}

}  // namespace belfry::cluster
