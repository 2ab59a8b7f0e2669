// SPDX-License-Identifier: Apache-2.0
//
// What one Redis client says and is told: requests in, replies and published messages out, in RESP2
// or RESP3. It knows no socket: whoever drives it brings bytes, and sends what stands in the
// output.
//
//     OnInput ─▶ RequestReader ─▶ command ─▶ broker, session ─▶ reply ─┐
//     fan-out ─▶ session's lane ─▶ SendDeliver ─▶ one message for each ├─▶ ReplyLine ─▶ output
//                                                 subscription          │
//     commands that Belfry does not have ─▶ Forwarding ─▶ upstream ─────┘
//
// The commands, their arity and their errors are those of redis-server 7.0.15; a differential test
// holds them to it (tests/integration/redis_difference_test.py). They stand by subject in
// commands_*.cc; command_table.cc says which is which.
//
// Its session begins with the first subscription, is no longer than the connection, and has the
// policy DISCONNECT: Redis cannot tell of a loss, so a client that does not keep up is cut.
//
// Threads: Confined to its reactor. Ownership: by its connection; context, broker and part
// outlive it. Fails: by replies; ending() tells that the client is to be sent away once the output
// is out.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/broker.h"
#include "broker/core/publishing/append_waiter.h"
#include "broker/core/session/session_sink.h"
#include "broker/frontend/redis/client_login.h"
#include "broker/frontend/redis/forwarding.h"
#include "broker/frontend/redis/redis_context.h"
#include "broker/frontend/redis/redis_nodes.h"
#include "broker/frontend/redis/reply_line.h"
#include "broker/frontend/redis/reply_writer.h"
#include "broker/frontend/redis/request_reader.h"
#include "broker/frontend/redis/shared_pushes.h"
#include "broker/frontend/redis/subscriptions.h"
#include "net/rpc/byte_chain.h"
#include "net/rpc/call.h"

namespace belfry::frontend::redis {

struct Command;

class Conversation final : public core::SessionSink,
                           private core::AppendWaiter,
                           private core::Intake,
                           private Forwarding::Owner {
 public:
  using Arguments = std::span<const std::string_view>;

  class Owner {
   public:
    // There is something to send, or the end has come.
    virtual void OnOutput() = 0;
    // It may take input again: see reading().
    virtual void OnReading() = 0;
    // The client is to be gone by then.
    virtual void LeaveBy(Instant time) = 0;
    // OnCounts follows, once for each call, when all nodes have told how many subscribers they
    // have. False: there is nobody to ask.
    virtual bool AskCounts() = 0;
    // OnArrival follows when all nodes have the messages that were published here so far. False:
    // there are no others.
    virtual bool AskArrival() = 0;
    // OnArrival follows when all nodes have the messages that the upstream has published so far.
    virtual void AskRelayed() = 0;
    // OnInfo follows, once for each call, with what the upstream says to INFO. Only if the context
    // has an upstream.
    virtual void AskInfo(std::vector<std::string> sections) = 0;
    // By which address the client has reached this node. Empty: the listener has no TCP address.
    virtual std::string OwnAddress() const = 0;
    // Only if the context has an upstream. It begins after `pause`.
    virtual std::unique_ptr<Upstream> OpenUpstream(const UpstreamState& state, Duration pause,
                                                   Upstream::User& user) = 0;

   protected:
    ~Owner() = default;
  };

  Conversation(RedisContext& context, core::Broker& broker, ReactorPart& part, rpc::PeerInfo peer,
               rpc::ByteChain& output, Owner& owner);
  ~Conversation() override;

  // Commands that it does not come to, for want of reading(), wait for Continue.
  void OnInput(std::string_view bytes);
  void Continue();
  // The client has taken some of the output. True: there may be more in the session's lanes.
  bool OnRoom();
  // See Owner::AskCounts.
  void OnCounts();
  // See Owner::AskArrival.
  void OnArrival();
  // See Owner::AskInfo. None: the upstream does not say.
  void OnInfo(const std::optional<std::string>& text);
  // SENTINEL names another master than before. Without an address it is this node.
  void TellMaster(const RedisNode& before, const RedisNode& now);
  // See Upstream::MoveTo.
  void MoveUpstream(std::string_view run_id) {
    if (forwarding_ != nullptr) forwarding_->MoveTo(run_id);
  }
  // The client is to go elsewhere: it gets what is queued for it, and no more.
  void GoAway();
  // The client sends no more. What it has sent is done all the same, as redis-server does it: a
  // command that blocks ends, and those behind it are dropped.
  void EndInput();
  // Disconnects the client if its user was removed, or if the upstream serves it without a right to
  // that. False: the client is leaving. `tolerates_expiry`: its next command may renew its token.
  bool CheckLogin(bool tolerates_expiry = false);
  // RedisContext::queue_bytes has changed, or the broker has given its sessions other bounds.
  void TakeLaneBounds();

  // See stream::Talk.
  size_t held_bytes() const;
  void Evict();

  // False while it takes no replies, or publishers have to wait.
  bool reading() const;
  // There are commands that Continue would come to now.
  bool behind() const { return behind_ && MayGoOn(); }
  // When the output is out, the client is to be sent away.
  bool ending() const { return (ending_ || (input_ended_ && !behind_)) && !RepliesToCome(); }

  // core::SessionSink
  bool writable() const override;
  bool takes_results() const override;
  bool tells_gaps() const override { return false; }
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void SendPublishResults(const core::PublishResults&) override {}
  void SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) override;
  void SendChunk(uint32_t, const Ref<const core::RecordBatch>&) override {}
  void SendAttached(uint32_t, const core::TopicAttached&) override {}
  // There is no way to tell it.
  void SendGap(uint32_t, const core::Gap&) override {}
  void SendHeartbeat() override {}
  // RedisServer::GoAway asks all clients, publishers too.
  void SendGoAway(ErrorCode, uint32_t) override {}
  void SendNotice(ErrorCode, uint32_t) override {}
  void Close(ErrorCode reason) override;

 private:
  friend struct CommandList;  // which names the functions below

  // What a client may leave unread before its messages wait in their lane, where they are bounded,
  // and replies of the upstream there.
  static constexpr size_t kOutputBytesMax = 256 << 10;
  // What a transaction may hold before it is run, here or with messages for the upstream's EXEC.
  static constexpr size_t kTransactionBytesMax = 16 << 20;
  // As redis-server words it.
  static constexpr char kNoPermission[] =
      "NOPERM this user has no permissions to access one of the channels used as arguments";
  static constexpr char kNoMemory[] = "OOM command not allowed when used memory > 'maxmemory'.";
  static constexpr char kNoLogin[] = "NOAUTH Authentication required.";
  static constexpr char kFull[] = "ERR max number of clients reached";
  // For a client that was cut, and for one that has to read what it has asked for.
  static constexpr Duration kCutPatience = std::chrono::seconds(1);
  static constexpr Duration kLastWordsPatience = std::chrono::seconds(10);

  // Commands between MULTI and EXEC.
  struct Transaction {
    // One was refused, so none is run.
    bool broken = false;
    size_t bytes = 0;
    std::vector<std::vector<std::string>> commands{};
  };
  enum class Replies : uint8_t { kOn, kOff, kSkipNext, kSkip };
  // A transaction that the upstream has.
  enum class Elsewhere : uint8_t {
    kNone,
    kOpen,
    // The upstream could not be reached, or the client wants something that no transaction there
    // can have. EXEC says so.
    kLost,
  };
  // CLIENT TRACKING: of which keys the client wants to hear.
  struct Tracking {
    bool broadcast = false;
    bool opt_in = false;
    bool opt_out = false;
  };

  // ---- conversation.cc
  // False: it has to wait for the replies of those before it, and nothing has happened.
  bool Execute(Arguments arguments);
  bool RepliesToCome() const { return line_.waiting() || Forwards(); }
  // The next command may run.
  bool MayGoOn() const;
  size_t RepliesBytesMax() const;
  bool TakesReplies() const;
  void PaceUpstream();
  // True if the command may run now; otherwise it has been answered.
  bool Admit(const Command& command, Arguments arguments);
  // For EXEC.
  void Enqueue(const Command& command, Arguments arguments);
  // A refusal, which a transaction remembers. `command`: if it is known.
  void Reject(const Command* command, std::string error);
  // For the log: applications often hide such errors.
  void NoteUnknown(Arguments arguments, std::string_view error);
  void NoteRefusal(std::string_view command, std::string_view kind, std::string_view why);
  void NoteRefusal(std::string_view command, ErrorCode error) {
    NoteRefusal(command, ErrorCodeName(error), ErrorCodeText(error));
  }
  bool silent() const { return replies_ == Replies::kOff || replies_ == Replies::kSkip; }
  ReplyWriter Reply();
  // Also to a client that wants no replies.
  ReplyWriter Push() { return {line_.tail(), resp_}; }
  void ReplyOk() { Reply().Simple("OK"); }
  void ReplyError(std::string error) { Reply().Error(std::move(error)); }
  void SyntaxError() { ReplyError("ERR syntax error"); }
  // A reply that comes later; nothing if nobody wants it.
  std::optional<uint64_t> ReserveReply();
  // What is queued for the client goes before what is said next, as Redis does it, also to a slow
  // one.
  void DeliverFirst();
  size_t unread_bytes() const { return output_.size() + line_.waiting_bytes(); }
  bool NoteRoom(bool room) const;
  // True: it has left so much unread that it gets no more, and is cut.
  bool Overrun();
  void Cut(ErrorCode reason, std::string_view why);
  // False: the node takes no more, and the client was told so.
  bool OpenSession();
  void EndSession();
  // Each connection is a client of its own, whatever it calls itself.
  std::string SessionName() const;
  std::string_view ClientName() const;
  // Once the client has read what it was told, and after `patience` in any case.
  void Leave(Duration patience);
  void OnIntake(bool open) override;
  void TellMessages(std::string_view topic, SharedPushes::Parcels parcels);

  // ---- commands_connection.cc
  void Hello(Arguments arguments);
  void Auth(Arguments arguments);
  void Select(Arguments arguments);
  void ClientSetName(Arguments arguments);
  void ClientGetName(Arguments arguments);
  void ClientSetInfo(Arguments arguments);
  void ClientId(Arguments arguments);
  void ClientReply(Arguments arguments);
  void ClientTracking(Arguments arguments);
  void Ping(Arguments arguments);
  void Echo(Arguments arguments);
  void Quit(Arguments arguments);
  void Reset(Arguments arguments);
  // Not kLater: what the client may do is up to date.
  ClientLogin::Answer Authenticate(std::string_view user, std::string_view password);
  void TellNoLogin(ClientLogin::Answer answer);
  void SetName(std::string_view name);

  // ---- commands_transaction.cc
  void Multi(Arguments arguments);
  void Exec(Arguments arguments);
  void Discard(Arguments arguments);
  void Watch(Arguments arguments);

  // ---- commands_pubsub.cc
  void Subscribe(Arguments arguments);
  void PatternSubscribe(Arguments arguments);
  void ShardSubscribe(Arguments arguments);
  void Unsubscribe(Arguments arguments);
  void PatternUnsubscribe(Arguments arguments);
  void ShardUnsubscribe(Arguments arguments);
  void Publish(Arguments arguments);
  void ShardPublish(Arguments arguments);
  void PubsubChannels(Arguments arguments);
  void PubsubShardChannels(Arguments arguments);
  void PubsubNumSub(Arguments arguments);
  void PubsubShardNumSub(Arguments arguments);
  void PubsubNumPat(Arguments arguments);
  void SubscribeTo(Subscriptions::Kind kind, Arguments names);
  void SubscribeToOne(Subscriptions::Kind kind, std::string_view name);
  void UnsubscribeFrom(Subscriptions::Kind kind, Arguments names);
  void UnsubscribeFromOne(Subscriptions::Kind kind, std::string_view name);
  size_t Subscribed(Subscriptions::Kind kind) const {
    return subscriptions_ == nullptr ? 0 : subscriptions_->Count(kind);
  }
  // Every one of them. Otherwise the client was told, and nothing is to be done.
  bool MaySubscribe(Subscriptions::Kind kind, Arguments names);
  bool SeesChannel(std::string_view topic);
  // What is wrong with the name of one, or with a pattern to look for; empty: nothing.
  std::string ProblemOf(Subscriptions::Kind kind, std::string_view name) const;
  void TellSubscription(std::string_view verb, std::optional<std::string_view> name, size_t count);
  void PublishTo(std::string_view topic, std::string_view payload);
  // With a cure, for the client and for the log.
  void RefuseSize(std::string_view command, std::string_view what, size_t bytes,
                  std::string_view key, size_t most);
  static std::string ErrorFor(ErrorCode error);
  void TellOutcome(ReplyWriter reply, const core::PublishOutcome& outcome);
  void OnSettled(const core::SettledAppend& settled) override;
  // A reply that is true of all nodes: tell(ReplyWriter).
  void TellOfAllNodes(std::function<void(ReplyWriter)> tell);
  void TellChannels(std::string_view mark, Arguments arguments);
  void TellSubscribers(Subscriptions::Kind kind, Arguments names);

  // ---- commands_upstream.cc
  bool IsForUpstream(const Command* command, Arguments arguments);
  // What scripts publish comes back from the upstream, perhaps by another node. It could overtake
  // what the client has published before, or be overtaken by what it publishes next. True: the
  // command waits until the messages before it are everywhere, and Continue runs it again.
  bool AwaitsArrival(const Command* command, Arguments arguments);
  // Of those: what this node answers all the same.
  bool AnswersItself(const Command* command, Arguments arguments);
  void Forward(const Command* command, Arguments arguments);
  // Made when it is first needed.
  Forwarding& GetForwarding();
  // The client sends nothing more for it.
  void EndForwarding();
  // Without the client, which has asked for something else.
  void ForwardSilently(std::initializer_list<std::string_view> words);
  static bool Publishes(const Command& command);
  std::string_view TopicOfPublish(const Command& command, Arguments arguments);
  // Why a PUBLISH cannot be part of the transaction; empty: it can.
  std::string_view RefusalElsewhere(const Command& command, Arguments arguments);
  // A PUBLISH of a transaction waits for its EXEC. False: it was refused.
  bool TakeElsewhere(const Command& command, Arguments arguments);
  // What the command changes for those that follow. False: it was answered.
  bool Follow(const Command& command, Arguments arguments);
  // Of a transaction that the upstream has, or had.
  void AnswerElsewhere(const Command* command, Arguments arguments);
  // The same: it cannot have this command, and is discarded.
  void AbortElsewhere(std::string error);
  // The client waits for the upstream.
  bool Forwards() const { return forwarding_ != nullptr && forwarding_->busy(); }
  std::unique_ptr<Upstream> OpenUpstream(Upstream::User& user) override;
  rpc::ByteChain& ReplyRoom() override;
  void OnReplies() override;
  void OnForwardingRoom() override { owner_.OnReading(); }
  void OnDatabase(int64_t database) override { database_ = database; }
  void OnTransactionMessage(const TransactionMessage& message, bool answered) override;
  void OnForwardingLost(const UpstreamLoss& loss, size_t unanswered) override;
  void OnForwardingCut(const UpstreamLoss& loss) override;

  // ---- commands_sentinel.cc
  void Role(Arguments arguments);
  std::vector<RedisNode> SentinelNodesOrRefuse();
  void SentinelAddress(Arguments arguments);
  void SentinelMaster(Arguments arguments);
  void SentinelMasters(Arguments arguments);
  void SentinelReplicas(Arguments arguments);
  void SentinelSentinels(Arguments arguments);

  // ---- commands_server.cc
  void Help(Arguments arguments);
  void Info(Arguments arguments);
  void CommandAll(Arguments arguments);
  void CommandCount(Arguments arguments);
  void CommandDocs(Arguments arguments);
  void CommandInfo(Arguments arguments);
  void ConfigGet(Arguments arguments);
  void NoCluster(Arguments arguments);
  void Flush(Arguments arguments);
  void Nothing(Arguments arguments);

  RedisContext& context_;
  core::Broker& broker_;
  ReactorPart& part_;
  const rpc::PeerInfo peer_;
  Owner& owner_;
  rpc::ByteChain& output_;
  RequestReader requests_;
  ReplyLine line_;
  // What nobody wants to hear.
  rpc::ByteChain nowhere_;
  const uint64_t id_;

  Resp resp_ = Resp::k2;
  Replies replies_ = Replies::kOn;
  ClientLogin login_;
  bool ending_ = false;
  bool input_ended_ = false;
  bool in_exec_ = false;
  bool delivering_first_ = false;
  // The session has found no room since it was last told that there is some.
  mutable bool was_full_ = false;
  // There may be commands that OnInput did not come to.
  bool behind_ = false;
  // The command is to run again: it waits for an answer.
  bool again_ = false;
  // The next one waits for the replies of those before it.
  bool waits_for_replies_ = false;
  // GoAway was called while replies were to come from the upstream.
  bool goes_away_ = false;
  bool intake_open_ = true;
  bool in_intake_ = false;
  std::string name_;
  std::string library_;
  std::string library_version_;
  std::unique_ptr<Transaction> transaction_;
  std::optional<Tracking> tracking_;

  // None: the client has sent nothing that was for the upstream.
  std::unique_ptr<Forwarding> forwarding_;
  // Which the upstream begins with.
  int64_t database_ = 0;
  Elsewhere elsewhere_ = Elsewhere::kNone;
  // Requests of that transaction, with MULTI; those that wait for EXEC; what it publishes.
  size_t sent_elsewhere_ = 0;
  size_t queued_elsewhere_ = 0;
  std::vector<TransactionMessage> messages_elsewhere_;
  size_t message_bytes_elsewhere_ = 0;
  // The connection there began with SCRIPT KILL: a script keeps a Redis from changing databases, so
  // this one is not where the client is, and ends with the reply.
  bool opens_to_kill_ = false;
  // The upstream watches keys for the client; the connection broke while it did.
  bool watches_ = false;
  bool watch_lost_ = false;
  // WAIT confirms the writes of one upstream connection, and this client has lost one.
  bool cannot_confirm_ = false;
  std::optional<Instant> upstream_failed_at_;

  // None: it has subscribed to nothing yet.
  std::unique_ptr<core::Session> session_;
  std::unique_ptr<Subscriptions> subscriptions_;
  // Of publishes to logs, as an AppendWaiter; 0: there was none.
  uint64_t waiter_ = 0;
  uint64_t last_sequence_ = 0;
  // By sequence: where the reply goes.
  absl::flat_hash_map<uint64_t, std::optional<uint64_t>> publishing_;
  // It has published since all nodes had its messages; it waits until they do.
  bool has_published_ = false;
  // The same for what its scripts may have published; one stands in a transaction.
  bool has_run_script_ = false;
  bool queues_script_ = false;
  bool awaits_arrival_ = false;
  // Who waits for OnInfo, in order: where the reply goes, and which sections were asked for.
  struct Informing {
    uint64_t place = 0;
    std::vector<std::string> sections{};
  };
  std::deque<Informing> informing_;
  // Who waits for OnCounts, in order.
  struct Counting {
    uint64_t place = 0;
    std::function<void(ReplyWriter)> tell{};
  };
  std::deque<Counting> counting_;
  // Kept for their capacity.
  std::string room_;
  std::vector<SharedPushes::Voice> voices_;
};

}  // namespace belfry::frontend::redis
