// SPDX-License-Identifier: Apache-2.0
//
// The lane of one subscription with a start: a cursor for each replay topic that it matches, and a
// queue of what goes out next. It never loses a message that its log still has:
//
//     the cursor is the truth, live records are hints
//       hint.offset == next   queued, if there is room
//       hint.offset <  next   dropped: it was delivered
//       hint.offset >  next   the head is known to be so far; the log is read from next on
//
// A queue that is full takes no hints, and its cursors read the log once it has drained: a slow
// reader costs a bounded queue and nothing else. One read is under way at a time, of one topic
// after the other. While it is, the newest hints of its topic are kept aside, so that a reader that
// has caught up gets off the log again.
//
// A topic has a cursor once there is something to do for it: messages to read, or a loss to report.
// Where a cursor begins is decided by the lane's start alone (replay_beginning.h), never by the
// message that happens to arrive.
//
// A lane may begin with the values of keys: the latest message of each, by their offsets. They may
// be older than the log. Then it reads the log from where that ended when it began. If retention
// overtakes the cursor, it begins with the values again, behind the gap.
//
// A lane may select messages of its topic by key. Its cursor skips the other messages, and the
// client gets the new position from time to time, so that a resume does not read them again.
//
// Only the lane decides what its reader has missed: by the logs in a listing, and by the listing's
// evidence of logs that are gone (replay_lane_losses.cc).
//
// A lane may be asked for checkpoints. It then lists its logs from time to time. Once it has queued
// all that a listing had, it sends the listing's commits, from which the reader resumes in topics
// without a position, and drops the cursors of logs that are empty or gone.
//
// Of logs that other nodes keep (ReplayCatalog::shared) only those know, so the lane asks: before
// it begins, and for each topic that it hears of. While a node is away, its topics rest, and a lane
// that cannot begin without it waits.
//
// Threads: Confined to its session's reactor; answers of the log come there by the control lane and
// find the lane by its key, if it is still there. Ownership: by its session.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/core/message/gap.h"
#include "broker/core/message/parcel.h"
#include "broker/core/message/record.h"
#include "broker/core/node/session_directory.h"
#include "broker/core/replay/far_reader.h"
#include "broker/core/replay/message_log.h"
#include "broker/core/replay/record_batch.h"
#include "broker/core/replay/replay_beginning.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/core/replay/replay_start.h"
#include "broker/core/routing/key_parking.h"
#include "common/error_code.h"
#include "common/ring_queue.h"
#include "common/topic/filter.h"
#include "common/topic/topic_map.h"

namespace belfry::core {

class ReplayLanes;

class ReplayLane final : public KeyedLane {
 public:
  struct Queued {
    size_t messages = 0;
    size_t bytes = 0;
  };

  // Its session.
  class Owner {
   public:
    // In all its replay lanes.
    const Queued& queued_for_replay() const { return queued_; }

    virtual SessionId id() const = 0;
    virtual const std::string& client_id() const = 0;
    // Somebody is there to read.
    virtual bool attended() const = 0;
    // Its reads rest while live messages flow (ReplayPace). Those of a group do not, because the
    // group's own deliveries are live messages.
    virtual bool gives_way() const { return true; }
    virtual ReadAhead read_ahead() const { return ReadAhead::kFully; }
    virtual void OnJoined(ReplayLane& lane, const Subscription& subscription) = 0;
    // The start is resolved, or refused.
    virtual void OnReplayResolved(ReplayLane& lane, ErrorCode error) = 0;
    // There is something to send.
    virtual void OnReplayReady(ReplayLane& lane) = 0;
    // The log cannot give what comes next.
    virtual void OnReplayTrouble(ReplayLane& lane, ErrorCode error) = 0;
    // For messages of live topics that match a filter with a start.
    virtual Lane& LiveLaneFor(const ReplayLane& lane) = 0;

   protected:
    ~Owner() = default;

   private:
    friend class ReplayLane;
    Queued queued_;
  };

  using Topics = std::vector<Ref<const ReplayTopic>>;
  using Listing = ReplayCatalog::Listing;

  ReplayLane(ReplayLanes& lanes, Owner& owner, uint32_t id, OverflowPolicy policy,
             uint32_t subscription_id, FilterView filter, ReplayStart start);
  ~ReplayLane() override;

  void OnJoined(const Subscription& subscription) override { owner_.OnJoined(*this, subscription); }
  void Deliver(const Delivery& delivery, Instant now) override;
  void OnLoss(std::string_view topic, uint64_t count, uint64_t fanout_number) override;
  SessionId session() const override { return owner_.id(); }
  std::optional<Wait> WaitsFor() const override;
  void OnUnparked(Offset next) override;

  const Owner& owner() const { return owner_; }
  uint32_t subscription_id() const { return subscription_id_; }
  // Whether topics without replay may match, too.
  bool live_too() const;
  // Changes the keys for the messages that follow.
  void Select(const KeySelection& keys);
  // From now on it skips corrupt messages, also where a cursor has stopped at them.
  void SkipDamaged();
  // The number of selected keys.
  size_t keys() const { return selected() ? selected()->size() : 0; }
  // Resolves the start; after the lane's interest is registered. kNone: Owner::OnReplayResolved
  // is called, now or in time. Otherwise the subscription is refused.
  ErrorCode Begin();
  bool resolved() const { return resolved_; }
  // The worst of what its cursors began with.
  Verdict verdict() const { return verdict_; }
  // The start leaves a part of a log out.
  bool left_out() const { return left_out_; }
  // Some of what the start asks for is gone.
  bool begins_with_gap() const { return begins_with_gap_; }
  // How many topics still have values to begin with.
  uint32_t topics_with_values() const;
  // What a resume has to send back for the topics without a position.
  const std::vector<StorePosition>& as_of() const { return as_of_; }

  // Some may never have come: looks at all logs again, or soon if it is just doing that.
  void OnHintsMissed();
  // Time for a checkpoint. True: the lane lists its logs.
  bool OnCheckpointDue();
  // The next checkpoint is due at once, also for a single topic.
  void HurryCheckpoint();
  // Reports the position behind the skipped messages, before their expiry can look like a loss.
  void OnPositionDue();
  // How many the last listing had.
  size_t logs_listed() const { return logs_listed_; }
  // An estimate of what it holds beside its queue.
  size_t state_bytes() const {
    constexpr size_t kTopicBytes = 256;
    const size_t unworked = listings_under_way_ == 0 ? 0 : logs_listed_;
    return sizeof(*this) + std::max(cursors_.size() + resume_at_.size(), unworked) * kTopicBytes;
  }
  // Nothing comes from the logs of that node for now; or there may be more there than was told.
  void OnLogsAway(std::string_view node_id);
  void OnLogsBack(std::string_view node_id) {
    if (MayRead(node_id)) OnHintsMissed();
  }
  void OnLogDeleted(const std::string& topic);

  // There is something to send.
  bool ready() const { return resolved_ && !queue_.empty(); }
  // Stands among the ready lanes of its session.
  void set_noted(bool noted) { noted_ = noted; }
  void NoteReady();
  // What goes out next: all messages that stand together there, as many as go into a frame. None:
  // they are in `records`.
  using Item = std::variant<Ref<const Record>, Ref<const RecordBatch>, Gap, TopicAttached>;
  std::optional<Item> TakeNext(std::vector<Parcel>* records);
  // Reads on, if there is room and something to read. After sending, and after a resume.
  void Pump();
  // See ReplayPace.
  void OnRested() {
    resting_ = false;
    rested_ = true;
    Pump();
  }

  // Gives its queue up and reads it again later: for the node's memory.
  void ReturnToLog();
  // How many messages of this topic it has still to queue. None: it has no cursor there.
  std::optional<uint64_t> Behind(std::string_view topic) const;
  // Topics whose messages wait for it in their logs, the first `most` of them: visit(const
  // Ref<const ReplayTopic>&, uint64_t behind).
  template <class Visit>
  void ForEachBehind(size_t most, Visit&& visit) const {
    const auto look = [&](const Ref<const ReplayTopic>& topic) {
      if (const auto behind = Behind(topic->name())) visit(topic, *behind);
    };
    if (reading_) look(reading_);
    for (size_t i = 0; i < std::min(most, behind_.size()); ++i) look(behind_[i]);
  }

  // Answers of the log, by the broker.
  void OnBeginning(Listing listing);
  void OnListedAgain(Listing listing);
  void OnListed(Topics topics);
  // `asked`: the hint that the question was about.
  void OnToldOf(const std::string& topic, const Position& asked, const Listing& listing);
  void OnLocated(const Ref<const ReplayTopic>& topic, const Landmark& landmark, ErrorCode error,
                 Offset offset);
  void OnRead(const Ref<const ReplayTopic>& topic, Offset from, const ReadAnswer& answer);

 private:
  struct Cursor {
    Ref<const ReplayTopic> topic;
    // The next offset to be queued.
    Offset next = 0;
    // Everything before is known to be there.
    Offset head_seen = 0;
    // Both as they were when it rested last, or read first.
    Offset next_at_rest = 0;
    Offset head_at_rest = 0;
    // Since then it has read twice what came in.
    bool gains() const { return next - next_at_rest >= 2 * (head_seen - head_at_rest); }
    Verdict verdict = Verdict::kNew;
    bool locating = false;
    // While it is locating: see ReplayBeginning.
    uint64_t back = 0;
    // There are messages for it.
    bool is_owed() const { return !locating && next < head_seen; }
    // Its TopicAttached has been queued.
    bool attached = false;
    // So has the Gap that says that its log is gone.
    bool reset_told = false;
    // It stands in behind_.
    bool waiting = false;
    // The log cannot give what comes next.
    bool damaged = false;
    // Before this offset it reads the values of keys, not the log.
    Offset values_end = 0;
    bool reads_values() const { return next < values_end; }
    // Where it reads the log if the topic keeps no values.
    Offset without_values = 0;
    // Values that changed while they were read come from the log. The client has all of them when
    // the cursor is here. 0: it has heard so.
    Offset values_complete_at = 0;
    // The last listing that has shown its log, or that was asked for before the log's last sign of
    // life.
    uint64_t listing = 0;
    // The topic's log before this one: its messages before this offset are accounted for.
    Position former{};
  };
  // Logs, and the heads that their cursors have yet to reach. The last is reached first.
  using Heads = std::vector<std::pair<Ref<const ReplayTopic>, Offset>>;
  // A complete listing, on its way to become a checkpoint.
  struct Review {
    // Its number among listings_.
    uint64_t listing = 0;
    std::vector<StorePosition> committed{};
    // See Checkpoint.
    uint64_t unix_us = 0;
    // Its sweep has come round to the topics that the reader's last sweep had passed.
    bool has_wrapped = false;
    // Topics whose logs are empty, with their heads.
    TopicMap<Offset> empty{};
    Heads heads{};
  };
  struct ResumedTopic {
    Position next{};
    // See ReplayStart::TopicNext.
    Offset values_end = 0;
    // The reader has got a gap because the log is gone, and keeps the position.
    bool reset_told = false;
  };

  // For a read of values. None: the log sends all values, and the lane selects.
  std::vector<std::string> KeysToLookUp() const;
  // Only a message with one of its keys would give it something to do.
  bool OnlySkips() const;
  Cursor* Find(std::string_view topic);
  // Null: the subscription is refused.
  Cursor* TakeUp(const Ref<const ReplayTopic>& topic);
  Cursor* AddCursor(const Ref<const ReplayTopic>& topic);
  KnownStores Stores() const;
  ReplayBeginning BeginningFor(const ReplayTopic& topic) const;
  // A message at this position was heard of, and no cursor stands in that log. Null: it is gone, or
  // its node is asked.
  Cursor* Meet(std::string_view topic, const Position& at);
  void AskOthers();
  void ListAgain();
  void ListLogs(ReplayCatalog::Want want, void (ReplayLane::*take)(Listing));
  // Whether the reader has a position in the filter's one topic, which says exactly what it lacks.
  bool HasExactPosition() const {
    return filter_.kind == FilterKind::kLiteral && !(resume_at_.empty() && cursors_.empty());
  }
  // Whether a listed log gives the lane anything to do.
  bool IsWanted(const ReplayTopic& topic);
  // A mirror has all entries that this topic had before the first message in its log.
  bool FollowsFromLog(const ReplayTopic& topic) const;

  // replay_lane_losses.cc
  // Before the listing's topics are taken up. Reports what is missing from them.
  void TellUnlisted(const Listing& listing);
  // One gap for all that may have been in logs of which the listing has only evidence.
  void TellLostLogs(const Listing& listing);
  // Whether an in-memory store that the checkpoint does not name may have come and gone since.
  bool MayHaveMissedStore(const Listing& listing) const;
  // Asks by name for a topic with a position or a cursor that a listing lacks.
  void LookUp(const std::string& topic, const Ref<const ReplayTopic>& log, bool was_sure = false);
  void OnLookedUp(const std::string& topic, const Ref<const ReplayTopic>& log, bool was_sure,
                  const Listing& listing);
  // Marks the handle of another node's in-memory log as forgotten, if the summary says so.
  void NoteIfForgotten(const Cursor& cursor, const Listing& listing) const;
  // The log of a resumed position is gone, and the topic has no other.
  void TellGone(const std::string& topic);
  // The same of the cursor's log.
  void TellGone(Cursor& cursor);
  // The log of this hint is gone.
  void TellVanished(const std::string& topic, const Position& hint);
  // Some messages are unaccounted for until the next complete listing.
  void LoseTrack();
  // No hint has been missed since the last complete listing.
  bool is_sure() const { return !unsure_ && !(asking_ && asked_unsure_) && looking_up_ == 0; }

  // replay_lane_checkpoints.cc
  void BeginReview(const Listing& listing);
  void FinishReviewIfDone();
  Heads HeadsAhead() const;
  // Removes those that have been reached. True: none is left.
  bool Reach(Heads& heads);
  // Sends the waiting checkpoint and "caught up", each if its heads have been reached.
  void TellProgress();
  void BeginCatchingUp();
  void BeginSweep();
  void TellSweep();
  // Drops the cursors that the reader needs no position for. False: the review's commits wait.
  void SendCheckpoint(const Review& review, bool advances);
  // The review has not found the cursor's log.
  static bool IsGone(const Cursor& cursor, const Review& review);
  // The reader needs no position in the cursor's topic after this checkpoint.
  static bool IsOver(const Cursor& cursor, const Review& review, bool advances);
  // Reports what such a cursor has not read.
  void TellRest(Cursor& cursor, const Review& review);
  void PlanCheckpoint(bool was_useful);

  void SearchLast(Cursor& cursor);
  // A topic of it is there, or may be made there.
  bool MayRead(std::string_view node_id) const;
  // Once.
  void TellTrouble(ErrorCode error);
  void AskAbout(const std::string& topic, const Position& heard);
  // Where "now" is.
  void BeginAfter(std::vector<StorePosition> committed);
  // Of a literal filter, whose one log this is, if there is one.
  ErrorCode BeginIn(const Ref<const ReplayTopic>& topic);
  void Place(Cursor& cursor, ReplayBeginning beginning);
  void Activate(Cursor& cursor);
  void LearnHead(Cursor& cursor, Offset head);
  void ResolveIfDone();
  void Refuse(ErrorCode error);
  // The log is gone, and what it had from the cursor on.
  void TellReset(Cursor& cursor);
  // Its log has another handle now: it has moved, was forgotten, or goes on after that. Null: the
  // subscription is refused.
  Cursor* FollowMove(Cursor& cursor, const Ref<const ReplayTopic>& topic);
  // The cursor's topic has this new log.
  Cursor& FollowReset(Cursor& cursor, const Ref<const ReplayTopic>& topic);
  void QueueAttached(Cursor& cursor);
  void QueueRecord(Cursor& cursor, Ref<const Record> record);
  void QueueChunk(Cursor& cursor, Ref<const RecordBatch> chunk);
  void QueueSelected(Cursor& cursor, const RecordBatch& chunk);
  void QueueValues(Cursor& cursor, const ReadAnswer& answer);
  // Once all of them are queued.
  void TellValuesSent(Cursor& cursor);
  void Push(Ref<const Record> record);
  // The topic's values as of now come next, and then what is new.
  void BeginWithValues(Cursor& cursor);
  // Counts skipped messages: with other keys.
  void Pass(const Cursor& cursor, uint64_t messages);
  void PushPassed(const Cursor& cursor, bool values_sent = false);
  void CountQueued(Queued more);
  void CountTaken(Queued fewer);
  void PushItem(Item item);
  // A message with a position that matches. Returns its cursor if that has moved past it.
  Cursor* OnHint(Ref<const Record> record, Instant now);
  // The same for consecutive messages whose keys are not selected.
  void SkipHints(std::span<RefLoan<const Record>> records, Instant now);
  void AwaitLog(Cursor& cursor);
  void Read(const Cursor& cursor, ReadAhead ahead);
  // Live messages flow, and it can afford to rest: since the last time it has read twice what came
  // in. False: it reads on.
  bool Rest(Cursor& cursor);
  void KeepAside(const Cursor& cursor, const Ref<const Record>& record);
  void DropAside();
  void TakeKeptAside(Cursor& cursor);
  Item TakeFront();

  ReplayLanes& lanes_;
  Owner& owner_;
  const uint64_t key_;
  const uint32_t subscription_id_;
  const Filter filter_;
  ReplayStart start_;
  // By name, of start_.topics: those that have no cursor yet.
  TopicMap<ResumedTopic> resume_at_;
  std::vector<StorePosition> as_of_;
  // The same as the reader knows it: without the checkpoints that are still queued.
  std::vector<StorePosition> sent_as_of_;
  bool left_out_ = false;
  bool begins_with_gap_ = false;
  // as_of_ is known.
  bool begun_ = false;
  // Some of what was there then could not be listed.
  bool incomplete_ = false;
  // Begin was called.
  bool joined_ = false;
  // A list of all logs is under way; and another one shall follow, for there may be more since.
  bool asking_ = false;
  bool ask_again_ = false;
  // Counts the listings that were asked for.
  uint64_t listings_ = 0;
  // Hints may have been missed: before the listing that is under way, and since it was asked for.
  bool asked_unsure_ = false;
  bool unsure_ = true;
  // Chunked listings that are not worked in yet.
  size_t listings_under_way_ = 0;
  size_t logs_listed_ = 0;
  uint64_t asked_unix_us_ = 0;
  // Of LookUp.
  size_t looking_up_ = 0;
  // The listing that is being worked in, and the checkpoint that waits for its heads.
  std::unique_ptr<Review> review_;
  std::unique_ptr<Review> waiting_;
  // Logs that were lost up to here are accounted for.
  std::vector<StorePosition> reviewed_;
  // They are those of a listing, not those that the reader has resumed with.
  bool has_reviewed_ = false;
  // The reader may lack messages from before as_of_, and no complete listing has shown which.
  bool has_backlog_ = false;
  // A checkpoint is due at the next tick; the listing for one has been asked for.
  bool hurried_ = false;
  bool owes_checkpoint_ = false;
  Duration checkpoint_every_{0};
  // Until "caught up". None: the heads are not known yet, or the lane has said so.
  std::optional<Heads> catching_up_;
  // Of the last gap for a vanished log.
  Epoch vanished_ = 0;
  // Only for SearchLast, which ends with it.
  std::shared_ptr<bool> searching_;
  // What the client was told that keeps logs away, until all answer again.
  ErrorCode trouble_told_ = ErrorCode::kNone;
  // Topics of which other nodes are asked, or will be, and the last position heard of.
  TopicMap<Position> heard_;
  bool resolved_ = false;
  bool listed_ = false;
  size_t locating_ = 0;
  Verdict verdict_ = Verdict::kNew;
  ErrorCode refused_ = ErrorCode::kNone;

  // The views are the cursors' topics' own.
  TopicMap<Cursor, std::string_view> cursors_;
  // Topics whose cursors have something to read, each once, in turn.
  std::deque<Ref<const ReplayTopic>> behind_;
  // Of which a read is under way.
  Ref<const ReplayTopic> reading_;
  // While the lane catches up with a log in another region.
  std::unique_ptr<FarReader> far_reader_;
  // The lane wants more than that read asks for, so its answer is dropped. And how often that has
  // happened in a row.
  bool read_is_stale_ = false;
  uint8_t stale_reads_ = 0;
  // Consecutive newest hints of that topic.
  std::deque<Ref<const Record>> aside_;
  size_t aside_bytes_ = 0;

  // Messages skipped since the client last got a position.
  uint64_t passed_ = 0;
  bool position_is_planned_ = false;

  RingQueue<Item> queue_;
  Queued queued_;
  bool noted_ = false;

  Instant read_began_;
  bool resting_ = false;
  bool rested_ = false;
};

}  // namespace belfry::core
