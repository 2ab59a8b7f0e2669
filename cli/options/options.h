// SPDX-License-Identifier: Apache-2.0
//
// A command line in parsed form: what holds for every command, and one struct for each command with
// exactly what it may be told. Already checked: whoever gets one need not look again.
//
// Threads: Immutable values. Units: in the types.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "belfry/overflow_policy.h"
#include "belfry/publish.h"
#include "belfry/request.h"
#include "belfry/start.h"
#include "belfry/values.h"
#include "belfry/worker.h"
#include "bench/load/load.h"
#include "bench/load/replay_plan.h"
#include "cli/options/contexts.h"
#include "cli/options/option_values.h"
#include "common/admin/session_sort.h"
#include "common/admin/topic_sort.h"
#include "common/clock.h"
#include "common/topic/filter.h"
#include "common/topic/topic_settings.h"

namespace belfry::cli {

struct GlobalOptions {
  // HOST:PORT each; never empty.
  std::vector<std::string> servers = {"127.0.0.1:7450"};
  // As the user has given them. A node's certificate may name one of these instead of the node.
  std::vector<std::string> named_servers{};
  // PEM files; all empty for plaintext.
  std::string tls_ca;
  std::string tls_cert;
  std::string tls_key;
  // Who we are, to a broker that has users; both empty: nobody.
  std::string user;
  std::string token_file;
  // The first line of a file; "-" is standard input. Empty: the terminal is asked.
  std::string password_file;
  // What was found there, before the command runs.
  std::string password;
  // The URL has given it, so it is not asked for.
  bool has_password = false;
  // For what a command waits for: the connection, an outcome, readiness. Long enough for a broker
  // that is just starting.
  Duration timeout = std::chrono::seconds(10);
  // --timeout was given, so it also ends commands that follow the nodes at work.
  bool timeout_given = false;
  bool json = false;
};

struct PubCommand {
  std::string topic;
  // "-": what standard input has.
  std::optional<std::string> payload;
  // Instead of `payload`: each line of standard input.
  bool lines = false;
  // Lines are published byte by byte, whatever their text is encoded in.
  bool raw = false;
  uint64_t count = 1;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string key;
  AckLevel ack = AckLevel::kAccepted;
  std::optional<std::string> idempotency_key;
};

// How sub and fetch print a message, unless it is JSON.
struct MessageForm {
  bool time = false;
  bool offset = false;
  // Only the payload, as it is.
  bool raw = false;
};

struct SubCommand {
  MessageForm form;
  std::vector<Filter> filters;
  OverflowPolicy overflow = OverflowPolicy::kDropOldest;
  // None: all messages.
  std::vector<std::string> keys;
  // Unset: live.
  std::optional<Start> from;
  bool skip_damaged = false;
  bool caught_up = false;
  // Counts as no subscriber.
  bool observe = false;
  // Ends after that many messages.
  std::optional<uint64_t> count;
  // Ends after the global timeout, which was given for that.
  bool ends_by_time = false;
  // As a worker of this group. Then there is one filter, a wildcard.
  std::optional<std::string> group;
  GroupSettings group_settings;
};

struct FetchCommand {
  MessageForm form;
  std::string topic;
  // None: all messages.
  std::vector<std::string> keys;
  Start from = Start::Earliest();
  bool skip_damaged = false;
  // Exclusive; 0: to the end.
  uint64_t to_offset = 0;
  // Instead of `from`: the last `count` messages before this one.
  std::optional<Position> before;
  std::optional<uint64_t> count;
};

// Changes the value of a key.
struct PutCommand {
  std::string topic;
  std::string key;
  // Instead of `add` and `remove`. "-": what standard input has.
  std::optional<std::string> value;
  std::optional<int64_t> add;
  bool remove = false;
  PutOptions options;
};

struct GetCommand {
  std::string topic;
  // Unset: all.
  std::optional<std::string> key;
  // How many keys have a value, instead.
  bool count = false;
  // Name the clients that hold entries, also where the output is neither JSON nor a terminal.
  bool holders = false;
};

struct MembersCommand {
  std::string topic;
  bool watch = false;
  bool count = false;
  bool holders = false;
};

struct JoinCommand {
  std::string topic;
  std::string member;
  std::string data;
  Duration leave_after = std::chrono::seconds(10);
};

struct RequestCommand {
  std::string topic;
  // "-": what standard input has.
  std::string payload;
  // Instead of options.replies.
  bool all = false;
  RequestOptions options;
};

struct ReplyCommand {
  // A wildcard.
  std::string filter;
  // Unset: that of the request.
  std::optional<std::string> payload;
  std::optional<std::string> group;
};

struct GroupsCommand {};

struct GroupCommand {
  enum class Action : uint8_t { kShow, kSet, kReplay, kRetry, kDiscard, kDelete };
  Action action = Action::kShow;
  std::string group;
  // A wildcard; empty: not given.
  std::string filter;
  GroupSettings settings;
  std::optional<Start> from;
  bool skip_damaged = false;
  // Dead letters; epoch 0: the current one. None: all.
  std::vector<Position> letters;
  bool all = false;
  // Nobody need be asked.
  bool yes = false;
};

// Of a list. Unset: all.
using Limit = std::optional<uint64_t>;

struct DeadLettersCommand {
  std::string group;
  std::optional<Position> after;
  Limit limit;
};

struct PendingCommand {
  std::string group;
  std::optional<std::string> key;
  uint32_t limit = 100;
};

// belfry group redeliver, and belfry group give-up.
struct PendingChangeCommand {
  bool gives_up = false;
  std::string group;
  std::string topic;
  // Epoch 0: the topic's current one.
  Position id;
};

struct PublishersCommand {
  // Each may be empty.
  std::string topic;
  std::string client;
};

struct TopicsCommand {
  using Order = TopicSort;

  // Of the node that is asked, not of its cluster.
  bool local = false;
  // A wildcard filter, or with `glob` a glob; empty: all.
  std::string filter;
  bool glob = false;
  Order order = Order::kName;
  // Totals of the topics that begin with the same `depth` parts.
  bool by_prefix = false;
  uint32_t depth = 1;
  std::string after;
  Limit limit;
};

// Of the subscriptions that topic show and session show list.
inline constexpr uint64_t kShownSubscriptions = 100;

struct TopicShowCommand {
  std::string topic;
  uint64_t limit = kShownSubscriptions;
};

struct RulesCommand {
  Limit limit;
};

struct DiskCommand {};

// Each may be empty.
struct SubscriptionsCommand {
  std::string topic;
  std::string client;
  Limit limit;
};

struct WhyCommand {
  std::string client;
  std::string topic;
};

struct ContextCommand {
  enum class Action : uint8_t { kList, kAdd, kUse, kShow, kDelete };
  Action action = Action::kList;
  // For kUse and kShow it may be empty: none; the current one.
  std::string name;
  bool none = false;
};

// What is not given stays as it is.
struct TopicSetCommand {
  // With `wildcard` or `glob` a filter.
  std::string topic;
  bool wildcard = false;
  bool glob = false;
  bool reset = false;
  // Nobody need be asked whether messages may go.
  bool yes = false;
  // Without `yes`, even a lower limit that it names must delete nothing.
  bool protect = false;
  std::optional<ReplayKind> replay;
  std::optional<Durability> durability;
  // 0: no limit.
  std::optional<Duration> retain_age;
  std::optional<uint64_t> retain_bytes;
  std::optional<uint64_t> retain_messages;
  std::optional<uint64_t> replicas;
  std::optional<uint32_t> keys;
  // How long to wait for what may have to be copied.
  std::optional<Duration> at_most;
};

struct TopicDeleteCommand {
  std::string topic;
  // `topic` is a filter of that kind.
  bool wildcard = false;
  bool glob = false;
  // Nobody need be asked.
  bool yes = false;
};

struct SessionsCommand {
  // As above.
  bool local = false;
  bool slow_only = false;
  // As in v1::ListSessionsRequest.
  std::string client;
  // Unset: as they come.
  std::optional<SessionSort> order;
  Limit limit;
};

struct SessionShowCommand {
  // Or the name of a client or user.
  std::string session_id;
  uint64_t limit = kShownSubscriptions;
};
// 16 hexadecimal digits.
struct SessionKickCommand {
  std::string session_id;
};

struct StatusCommand {};

struct ClusterCommand {};

// Until the node has copies of all messages again.
struct ClusterReplaceCommand {
  std::string node_id;
};

// Another node keeps copies, or (`remove`) one does not any more.
struct ClusterChangeCommand {
  std::vector<std::string> node_ids;
  bool remove = false;
};

struct ClusterCopiesCommand {
  uint64_t copies = 3;
};

struct ClusterBalanceCommand {
  bool dry_run = false;
};

// Topics that have lost too many copies continue with the newest one that is left.
struct ClusterRecoverCommand {
  // It does not ask first.
  bool yes = false;
  // Those of which none is left begin again without messages.
  bool begin_empty = false;
};

struct NodeShowCommand {
  std::string node_id;
};

struct NodeDrainCommand {
  std::string node_id;
  bool undrain = false;
};

struct TopCommand {
  // From one look at the broker to the next.
  Duration interval = std::chrono::seconds(1);
  // Ends after that many looks.
  std::optional<uint64_t> count;
  bool cluster = false;
};

struct BackupCommand {
  // A new one, here.
  std::string folder;
  // Only the topics that the node that answers keeps alone.
  bool local = false;
};

struct AdoptCommand {
  std::string data_dir;
};

struct RestoreCommand {
  std::string backup;
  // A new one; empty with a filter.
  std::string data_dir;
  // Instead: topics that a running broker gets.
  std::string filter;
  // Also topics with other messages.
  bool append = false;
};

struct WhoAmICommand {};

struct CanCommand {
  // Empty: the user who asks.
  std::string user;
  // One of kRightNames.
  std::string right;
  // Or a filter; the broker judges it.
  std::string topic;
};

struct CompletionCommand {
  // "bash", "zsh" or "fish".
  std::string shell;
};

struct WaitCommand {
  // Unset: until the node is ready.
  std::optional<TopicCount> subscribers;
  // Also until no node of the cluster lacks copies of topics.
  bool copies = false;
};

using BenchCommand = bench::Load;

struct ReplayBenchCommand {
  bench::ReplayLoad load;
  // The topic of a run is below it.
  std::string topic_prefix = "belfry.bench";
};

using Command = std::variant<
    PubCommand, SubCommand, FetchCommand, PutCommand, GetCommand, TopicsCommand, TopicShowCommand,
    TopicSetCommand, TopicDeleteCommand, SessionsCommand, SessionShowCommand, SessionKickCommand,
    StatusCommand, ClusterCommand, NodeShowCommand, NodeDrainCommand, WaitCommand, TopCommand,
    BenchCommand, ReplayBenchCommand, BackupCommand, RestoreCommand, AdoptCommand,
    WhoAmICommand, CanCommand,
    CompletionCommand, ClusterReplaceCommand, ClusterChangeCommand, ClusterCopiesCommand,
    ClusterBalanceCommand, ClusterRecoverCommand, MembersCommand, JoinCommand, RequestCommand,
    ReplyCommand, GroupsCommand, GroupCommand, DeadLettersCommand, RulesCommand, DiskCommand,
    SubscriptionsCommand, WhyCommand, ContextCommand, PendingCommand, PendingChangeCommand,
    PublishersCommand>;

struct Invocation {
  GlobalOptions global;
  Command command;
  // What is probably meant otherwise, and allowed. Mostly empty.
  std::string remark;
  // Those that a context holds, as the command line gives them.
  Context given{};
};

}  // namespace belfry::cli
