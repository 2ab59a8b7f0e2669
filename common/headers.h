// SPDX-License-Identifier: Apache-2.0
//
// Headers of key-value writes, requests and republished messages, which the broker and the client
// library share. Message in broker.proto describes them.
//
// Threads: Immutable.
#pragma once

#include <string_view>

namespace belfry {

inline constexpr std::string_view kValueIfHeader = "belfry-if";
inline constexpr std::string_view kValueAddHeader = "belfry-add";
inline constexpr std::string_view kValueTtlHeader = "belfry-ttl";
inline constexpr std::string_view kHoldHeader = "belfry-hold";
inline constexpr std::string_view kLeaseHeader = "belfry-lease";
inline constexpr std::string_view kRenewHeader = "belfry-renew";
// Of the message that frees a lease: the holders whose turn it is, separated by spaces.
inline constexpr std::string_view kNextHeader = "belfry-next";
// Why a value was removed: "expired", "left" or "gone".
inline constexpr std::string_view kRemovedHeader = "belfry-removed";

inline constexpr std::string_view kReplyToHeader = "belfry-reply-to";
inline constexpr std::string_view kRequestIdHeader = "belfry-request-id";
inline constexpr std::string_view kErrorHeader = "belfry-error";
// How many milliseconds the requester waits.
inline constexpr std::string_view kTimeoutHeader = "belfry-timeout";

// Of a message that was published again, by a restore or as a dead letter: the part of its unique
// id after the topic.
inline constexpr std::string_view kOriginHeader = "belfry-origin";
// Of a message that belfry restore --topic has published: OFFSET@TIME of the original.
inline constexpr std::string_view kRestoredHeader = "belfry-restored";

// Of a dead letter: the group in which the message failed. A message without it is no dead letter.
inline constexpr std::string_view kDeadGroupHeader = "belfry-dead-group";
inline constexpr std::string_view kDeadTopicHeader = "belfry-dead-topic";
// The last header of a dead letter.
inline constexpr std::string_view kDeadReasonHeader = "belfry-dead-reason";

}  // namespace belfry
