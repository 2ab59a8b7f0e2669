// SPDX-License-Identifier: Apache-2.0
//
// Answers the queries of a peer on which an operator views the whole cluster
// (proto/belfry/peer/v1/peer.proto). They load the reactors no more than a local operator does.
//
// Threads: called on reactor 0; `reply` is called there once, at any time.
#pragma once

#include <functional>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/frontend/admin/node_sources.h"
#include "broker/frontend/admin/overview_board.h"
#include "broker/frontend/admin/topic_status.h"

namespace belfry::frontend::admin {

void AnswerLook(const NodeSources& sources, OverviewBoard& board,
                const peer::v1::LookQuestion& question,
                std::function<void(peer::v1::LookAnswer)> reply);

// Adds one node's figures for a topic to `sums`.
void AddNumbers(const peer::v1::TopicNumbers& numbers, TopicSums* sums);

}  // namespace belfry::frontend::admin
