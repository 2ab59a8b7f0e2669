// SPDX-License-Identifier: Apache-2.0
//
// Bugs that can be planted on purpose, to prove that the simulation's invariants find them
// (tests/sim/mutants_test.cc). In the product there are none: the question is a constant false and
// costs nothing. The preset "mutants" defines BELFRY_MUTANTS; ./dev test --long builds it.
//
// Threads: planted before a simulation starts; Confined to the test.
#pragma once

#include <cstdint>

namespace belfry::core {

enum class Mutant : uint8_t {
  kNone,
  // session/live_lane.cc
  kGapLost,
  kGapMiscounted,
  kGapBehindTheMessage,
  kPolicyIgnored,
  kConflatesNothing,
  kConflatedValueLost,
  kDisconnectDrops,
  kWrongVictim,
  kDoubleOnOverlap,
  kGapMovesInSweep,
  kGapsNotMerged,
  // session.cc, sent_frames.cc
  kGapAfterTheFrame,
  kWrongLane,
  kCutThroughOvertakes,
  kReconnectGapForgotten,
  kUnsubscribeIgnored,
  kRetryPublishedTwice,
  kFailureToldAsSuccess,
  kParkedIsActive,
  kParkedLanesAge,
  kAttachDoesNotTouch,
  kResumeOffByOne,
  kResumeWithoutFrames,
  kUnwrittenForgotten,
  kWindowIgnored,
  kNoHeartbeat,
  kSilenceTolerated,
  // broker.cc, outbox.cc, session_directory.cc, interest_table.cc
  kSubscribedTooEarly,
  kOldRecordsDelivered,
  kInterestStays,
  kBudgetIgnored,
  kShedsBeforeFlush,
  kGraceNeverEnds,
  kTakeoverKeepsOld,
  kStaleAccepted,
  kSpillDropped,
  kSpillReordered,
  kRoomNotAwaited,
  // routing/router.cc, node_news.cc: what concerns peers
  kPeersNotAwaited,
  kNoEarlyDelivery,
  kWaitersNotWoken,
  kPeerLossUntold,
  // broker/cluster: interest_feed.cc, link_queue.cc, receiving_link.cc
  kInterestDeltaLost,
  kResyncSkipped,
  kInterestAckEarly,
  kPeerGapDropped,
  kHealMiscounted,
  kForwardedTwice,
  kNoGapAtHeal,
  kQuietAfterPublish,
  // broker/cluster: trunks, in calling.cc, receiving_link.cc and sending_link.cc
  kStaleTrunkFrameTaken,
  kTrunkHoleIgnored,
  kTrunkNotRewound,
  kNoFallbackFromRelay,
  // replay_lane.cc, replay_beginning.cc
  kHintUnchecked,
  kHintForgotten,
  kOldHintDelivered,
  kReadSkipsOne,
  kAsideUnchecked,
  kResumeSkipsOne,
  kRetentionGapLost,
  kRetentionGapShort,
  kResetUntold,
  kAttachedForgotten,
  kReturnKeepsCursor,
  kSelectedUnread,
  kStateIsTheFirst,
  kNowFromTheHint,
  kNewTopicFromFloor,
  kSlowReplayReaderLoses,
  kValuesSentEarly,
  kNoValuesAfterGap,
  kBackBeforeValues,
  // replay_lane_losses.cc, replay_lane_checkpoints.cc
  kForgottenLogSkipped,
  kGoneLogUntold,
  kVanishedHintUntold,
  kSummaryIgnored,
  kMissingStoreIgnored,
  kCheckpointPassesUnread,
  kDeadHandleKept,
  kSweepSkipsTopic,
  // broker/groups: group_store.cc
  kCheckpointBeforePositions,
  // broker/store: forgotten_rows.cc, store_opening.cc
  kRowsNotListed,
  kRevivedInNewEpoch,
  kEraOutlivesLoss,
  kNoLossMark,
  // session_publishes.cc
  kToldBeforeCommit,
  // broker/store: latest_values.cc, value_chunk.cc
  kAddsToExpired,
  kRemovalIgnored,
  kExpiredValueRead,
  // broker/store: producer_window.cc, memory_log.cc, disk_writer.cc
  kDedupByHighest,
  kDedupForgotten,
  kEpochReused,
  kAckBeforeSync,
  // broker/store: holder_watch.cc, latest_values.cc
  kHolderStaysGone,
  kHoldersNotDiscovered,
  kReleasedWithoutCondition,
  kLeaseShared,
  // broker/replicas/disk: stored_raft_log.cc
  kPromiseNotSynced,
  kPromiseNotLogged,
  kVoteForgotten,
  kMemberIdReused,
  // broker/replicas/disk: replica_store.cc, raft_host.cc
  kAppliedTwice,
  kFlushesParts,
  kForgetsUnflushed,
  kAckBeforeMajority,
  kLeadsTooEarly,
  kDropForgotten,
  kMarkForgotten,
  kRecoveredWithoutLog,
  kRecoveredInOldEpoch,
  // broker/replicas/raft: catch_up_pacer.cc
  kCatchUpTurnNeverEnds,
  kCatchUpUnpaced,
  // broker/replicas: lost_groups.cc, group_recovery.cc
  kRecoveredWithAnyCopy,
  kRecoveredTwice,
  // broker/replicas: replica_host.cc, shared_topics.cc, leader_transfers.cc
  kTransferWithoutPause,
  kOneCopyWhileForming,
  kKeepersNotPassedOn,
  // broker/replicas/settings: ballots.cc
  kPromiseWithOtherSettings,
  kConfirmedBelowPromise,
  kMinorityConfirms,
  kEmptyNodeCounts,
  kUnchangedNodesNotConfirmed,
  kUnconfirmedByClock,
  // broker/replicas/settings: the record, the logs, and leases
  kRecordNotFirst,
  kEdgeNodesAgree,
  kSilenceIsConsent,
  kStaleLeaderConforms,
  kListNotAwaited,
  kListNotStored,
  kLeaseWithOtherSettings,
  kInformedWithoutLease,
  // broker/replicas/moves, led_topics.cc; broker/store/disk/moving_log.cc
  kSettledWithoutSource,
  kOldLeaderHasNoLogs,
  kLogMadeInGroupTooEarly,
  kLogMadeAtHomeTooEarly,
  kMovedWithoutProducers,
  kMovedWithoutValues,
  // broker/replicas/raft: multi_raft.cc
  kSaidBeforeStored,
  // broker/groups: progress.cc, dispatcher.cc
  kUndoneNotStored,
  kDoneReadAgain,
  kKeyReleasedOnFailure,
  kDeadlineIgnored,
  kDoneBeforeDeadLetter,
  kStaleFailureCounted,
  kSuspectsPrefetched,
  // Sessions that move: session/move_out.cc, move_in.cc, standbys.cc; broker/cluster/move_sender.cc
  kCutBeforeStandbyIsKnown,
  kOldSessionTakesAll,
  kStandbyTakesAll,
  kCutBehindTheNumber,
  kCutSkipsThreads,
  kCutSkipsPeers,
  kGoAwayOvertakes,
  kReleaseSkipsThreads,
  kStandbyIgnoresNewPeer,
  kStandbyKeepsFiltering,
  kFramesNotCounted,
  kReleaseBeforePublishesArrive,
  kLateSubscribeAnswered,
  kLanesNotHeld,
  kLateSubscriptionGetsNoGap,
  kStandbyIgnoresLoss,
  kOwedGapsStay,
  kStayingSessionGetsNoGap,
  kMovedSubscriberUncounted,
  kCrossedCutIgnored,
  kNextLeaderLacksCut,
  // publishing/ingress.cc; broker/store/disk/idempotency_rows.cc
  kIdempotencyKeyWithoutUser,
  kIdempotencyKeyNotStored,
};

#ifdef BELFRY_MUTANTS
inline Mutant planted_mutant = Mutant::kNone;
inline bool Mutated(Mutant mutant) { return planted_mutant == mutant; }
#else
constexpr bool Mutated(Mutant) { return false; }
#endif

}  // namespace belfry::core
