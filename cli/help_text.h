// SPDX-License-Identifier: Apache-2.0
//
// What stands below the options in each command's --help: how it behaves, and examples that work as
// they are.
//
// Threads: Immutable.
#pragma once

namespace belfry::cli {

inline constexpr char kExamples[] =
    "Examples:\n"
    "  belfry wait --timeout 10s\n"
    "  belfry sub 'town.>' &\n"
    "  belfry pub town.square 'market day'\n"
    "\n"
    "Exit codes: 0 done, 1 failed, 2 wrong usage; belfry can: 3 no.\n"
    "Commands of other tools also work: publish, subscribe, consume, topic list, info, help, ...";
inline constexpr char kPubHelp[] =
    "Prints the outcome. With --json, prints one object for each message, or a single object\n"
    "with --count.\n"
    "Put -- before a payload that begins with a dash.\n"
    "--lines reads text as editors save it: LF or CRLF, in UTF-8 or (with a byte-order mark)\n"
    "UTF-16.\n"
    "--ack stored waits until a replay topic has stored the message as durably as the topic's\n"
    "settings promise. With the settings memory or async, the outcome is accepted, not\n"
    "stored. Other topics refuse it.\n"
    "\n"
    "Examples:\n"
    "  belfry pub town.square hello\n"
    "  belfry pub orders.eu 'two loaves' --ack stored\n"
    "  belfry pub town.square hello --header from=mayor --key bell\n"
    "  date | belfry pub town.clock -\n"
    "  tail -f log | belfry pub town.log --lines";
inline constexpr char kSubHelp[] =
    "Prints messages as TOPIC PAYLOAD until you press Ctrl-C. Lines that begin with # are\n"
    "remarks, not messages. Control characters are escaped; --json gives the exact bytes.\n"
    "Each filter gets its messages in order. Messages of different filters may be mixed in\n"
    "any order.\n"
    "Quote filters, because the shell also interprets * and >.\n"
    "--timeout ends the command after that time. The exit code is 1 if it could not connect,\n"
    "or received fewer messages than --count.\n"
    "--overflow decides what happens when messages arrive faster than they are printed: drop\n"
    "the oldest or the newest and report a gap, keep only the latest message of each topic\n"
    "and key, or end.\n"
    "\n"
    "--from first reads what replay topics have kept, then continues with new messages: each\n"
    "one once and in order, even when the broker restarts. A filter without wildcards must\n"
    "then name a replay topic. A pattern may also match other topics, and prints their new\n"
    "messages.\n"
    "--from state begins with the latest message of each key. Keys whose latest message is\n"
    "empty are left out. The topic needs the setting keys; see belfry help topic set.\n"
    "If part of a topic's log is damaged, the topic stops there. --skip-damaged continues\n"
    "after that part and reports a gap.\n"
    "\n"
    "--group shares the messages with the other workers of that group, and creates it if\n"
    "there is none. A message is done when it is printed. The broker keeps the position, so\n"
    "--from only says where a new group begins: earliest (the default), now, time: or age:.\n"
    "To take only a few, use --count: messages that go into a pipe such as head are done, too.\n"
    "\n"
    "Examples:\n"
    "  belfry sub 'town.>'\n"
    "  belfry sub 'orders.>' --group billing\n"
    "  belfry sub 'orders.>' --from earliest\n"
    "  belfry sub orders.eu --from age:15m\n"
    "  belfry sub 'orders.*.paid' 'orders.*.sent' --count 10 --json\n"
    "  belfry sub town.square --count 1 --timeout 5s\n"
    "  belfry sub 'prices.*' --overflow conflate\n"
    "  belfry sub --literal 'a.*'";
inline constexpr char kFetchHelp[] =
    "Prints what a replay topic keeps, in the format of belfry sub, and ends. A gap reports\n"
    "messages that retention has removed. --to is an offset, and the message at that offset\n"
    "is not printed. The exit code is 1 if the topic has no history.\n"
    "If part of the log is damaged, the command ends there. --skip-damaged continues after\n"
    "that part and reports a gap.\n"
    "\n"
    "Examples:\n"
    "  belfry fetch orders.eu\n"
    "  belfry fetch orders.eu --from last:10 --json\n"
    "  belfry fetch rooms.1 --from state --key topic\n"
    "  belfry fetch orders.eu --from offset:100 --to offset:200\n"
    "  belfry fetch orders.eu --from time:2026-11-25T20:00:00Z --count 5";
inline constexpr char kPutHelp[] =
    "The topic needs the setting keys (see belfry topic set). The value of a key is then its\n"
    "latest message, and stays when the topic's history is removed. Subscribers get each\n"
    "change as a message. Prints the id of the new value.\n"
    "If the key has another value than --if or --if-absent expect, nothing is changed, and\n"
    "the exit code is 1.\n"
    "\n"
    "Examples:\n"
    "  belfry put rooms.1 topic tea --ttl 1m\n"
    "  belfry put rooms.1 owner ann --if-absent\n"
    "  belfry put rooms.1 visits --add 1\n"
    "  belfry put rooms.1 topic --remove";
inline constexpr char kGetHelp[] =
    "Prints the value of KEY alone, byte by byte unless on a terminal. The exit code is 1 if\n"
    "it has none. Without KEY, prints KEY VALUE for all keys, the latest change last.\n"
    "--json adds the id, for a put that depends on it.\n"
    "belfry get nodes, topics, sessions and status show what belfry cluster, topics, sessions\n"
    "and status show. For topics with such names, add --literal.\n"
    "\n"
    "Examples:\n"
    "  belfry get rooms.1 topic\n"
    "  belfry get rooms.1\n"
    "  belfry get rooms.1 --count";
inline constexpr char kMembersHelp[] =
    "Prints MEMBER DATA for each member that a client has joined with. With --watch, each\n"
    "line begins with joined, updated or left; a member is gone if its last client has lost\n"
    "its connection for good. --count --watch asks once a second, and prints each new number.\n"
    "Without a topic, shows the nodes, as belfry cluster does.\n"
    "\n"
    "Examples:\n"
    "  belfry members rooms.1\n"
    "  belfry members rooms.1 --watch\n"
    "  belfry members rooms.1 --count";
inline constexpr char kJoinHelp[] =
    "The member stays until Ctrl-C. If this command is killed, the broker removes the member\n"
    "after --leave-after. The topic needs the setting keys.\n"
    "\n"
    "Examples:\n"
    "  belfry join rooms.1 ann\n"
    "  belfry join rooms.1 ann '{\"status\": \"away\"}' --leave-after 2s";
inline constexpr char kRequestHelp[] =
    "Publishes a request and prints the payload of the reply, byte by byte unless on a\n"
    "terminal. Fails at once if nobody subscribes to the topic, and after --timeout if\n"
    "replies are missing.\n"
    "\n"
    "Examples:\n"
    "  belfry request price.quote EURUSD\n"
    "  belfry request servers.load --all\n"
    "  belfry request documents save --key 42";
inline constexpr char kReplyHelp[] =
    "Prints each request and replies to it, until Ctrl-C.\n"
    "\n"
    "Examples:\n"
    "  belfry reply price.quote 1.08\n"
    "  belfry reply 'echo.>'\n"
    "  belfry reply price.quote 1.08 --group quotes";
inline constexpr char kGroupsHelp[] =
    "Lists the groups of workers of the cluster, as of a moment ago. LAG counts the messages\n"
    "that are not done, OPEN those that workers have now. OLDEST is the age of the oldest.\n"
    "\n"
    "Examples:\n"
    "  belfry groups\n"
    "  belfry groups --json";
inline constexpr char kGroupHelp[] =
    "The workers of a group share the messages of its topics. Each message is done by one of\n"
    "them, and comes again if that one fails. The first worker creates the group.\n"
    "\n"
    "Examples:\n"
    "  belfry group show billing\n"
    "  belfry group set billing --deadline 2m --tries 10";
inline constexpr char kGroupShowHelp[] =
    "Shows the lag, the settings and the workers, first those that have had a message for the\n"
    "longest time. Totals count from when the node began to run the group.\n"
    "\n"
    "Examples:\n"
    "  belfry group show billing\n"
    "  belfry group show billing --json";
inline constexpr char kGroupSetHelp[] =
    "Settings that are not given stay as they are. A worker that names a setting changes it\n"
    "again when it starts. With --filter, the group is created if there is none.\n"
    "\n"
    "Examples:\n"
    "  belfry group set billing --deadline 2m --tries 10\n"
    "  belfry group set audit --filter 'orders.>' --from now --order key\n"
    "  belfry group set cache-7 --expire-after 1m";
inline constexpr char kGroupReplayHelp[] =
    "The group forgets which messages are done, and begins again. Its workers go on.\n"
    "--from now skips all messages that wait.\n"
    "\n"
    "Examples:\n"
    "  belfry group replay billing --from age:2h\n"
    "  belfry group replay billing --from now --yes";
inline constexpr char kGroupDeleteHelp[] =
    "Deletes the settings and positions of a group without workers. Its topics and its dead\n"
    "letters stay.\n"
    "\n"
    "Examples:\n"
    "  belfry group delete billing\n"
    "  belfry group delete billing --yes";
inline constexpr char kTopicsHelp[] =
    "Lists topics that have a literal subscription, keep messages, or were published to in\n"
    "the last ten minutes. RATE is messages a second, averaged over 10 s. For topics that\n"
    "keep messages, OLDEST is the first offset available and NEXT the offset of the next\n"
    "message. LOG ID changes when the topic is deleted and created again. In a cluster, the\n"
    "numbers cover all nodes, and missing nodes are named.\n"
    "\n"
    "Examples:\n"
    "  belfry topics\n"
    "  belfry topics 'town.>' --json";
inline constexpr char kTopicHelp[] = "Example:\n  belfry topic show town.square";
inline constexpr char kTopicSetHelp[] =
    "Changes the settings of one topic, or with --wildcard of all topics that match and have\n"
    "no settings of their own. They override the broker's configuration file and survive a\n"
    "restart. Settings that you leave out stay as they are.\n"
    "A different --replay deletes the messages that a topic has kept. The command says how\n"
    "many and asks first; without a terminal, it needs --yes. Lower retention deletes\n"
    "messages without asking. If you give several --server addresses, the first that answers\n"
    "is used. Prints all settings in force.\n"
    "--replicas copies stored messages to the other nodes, and returns when the copies are\n"
    "complete.\n"
    "\n"
    "Examples:\n"
    "  belfry topic set orders.eu --replay disk --retain-age 7d\n"
    "  belfry topic set 'log.>' --replicas 3\n"
    "  belfry topic set 'status.*' --wildcard --replay memory --retain-messages 100\n"
    "  belfry topic set orders.eu --reset";
inline constexpr char kTopicDeleteHelp[] =
    "Deletes all messages that the topic keeps, and its settings from belfry topic set. If\n"
    "the configuration file gives the topic replay, the next message starts a new log with a\n"
    "new epoch. Asks first; without a terminal, it needs --yes. If you give several --server\n"
    "addresses, the first that answers is used.\n"
    "\n"
    "Example:\n"
    "  belfry topic delete orders.eu --yes";
inline constexpr char kTopicShowHelp[] =
    "Subscribers are all active subscriptions that match the topic, including wildcards and\n"
    "patterns: those that would receive a message published now. For a topic that keeps\n"
    "messages, it also shows how long, which setting decides that, and which offsets are\n"
    "available.\n"
    "\n"
    "Example:\n"
    "  belfry topic show town.square";
inline constexpr char kSessionsHelp[] =
    "Lists the sessions of all nodes in the cluster, in no particular order. A session\n"
    "waiting for its client has lost its connection; its queued messages do not age\n"
    "meanwhile. A slow session has used half of a queue limit, or lost messages in the last\n"
    "60 s.\n"
    "\n"
    "Examples:\n"
    "  belfry sessions\n"
    "  belfry sessions --slow --json";
inline constexpr char kSessionHelp[] = "Example:\n  belfry session show 00c5a80f3b9e2d17";
inline constexpr char kSessionShowHelp[] =
    "Finds the session on any node of the cluster. The exit code is 1 if it does not exist,\n"
    "or no longer exists.\n"
    "\n"
    "Example:\n"
    "  belfry session show 00c5a80f3b9e2d17";
inline constexpr char kSessionKickHelp[] =
    "When the command returns, the session has ended and receives no more messages. Its\n"
    "client may connect again with a new session. The exit code is 1 if the node has no such\n"
    "session.\n"
    "\n"
    "Example:\n"
    "  belfry session kick 00c5a80f3b9e2d17";
inline constexpr char kStatusHelp[] = "Example:\n  belfry status --server 10.0.0.7:7450";
inline constexpr char kClusterHelp[] =
    "Shows the cluster as the answering node (self) sees it. Up: connected in both\n"
    "directions. Joining: not connected yet, or no longer, in both directions. Left: shut\n"
    "down normally. SENT, QUEUED and LOST count messages to that node, RECEIVED messages from\n"
    "it. INTEREST says whether that node knows the subscriptions here; new subscriptions wait\n"
    "until it does.\n"
    "\n"
    "Examples:\n"
    "  belfry cluster\n"
    "  belfry cluster --json --server 10.0.0.7:7450";
inline constexpr char kClusterReplaceHelp[] =
    "For a node that has lost its disk or moves to another machine. Stop it, empty its\n"
    "node.data_dir, and start it with the same node.id, before you run this command or while\n"
    "it waits. The node gets its copies of topics from the other nodes. The command refuses\n"
    "if another node also lacks messages, because a majority of the disks could then be lost.\n"
    "You can interrupt and repeat it safely. It waits for as long as it takes, unless you\n"
    "set --timeout.\n"
    "\n"
    "Example:\n"
    "  belfry cluster replace belfry-1";
inline constexpr char kClusterAddHelp[] =
    "Start the node first, with the same [cluster] as the others. It gets copies of topics,\n"
    "and other nodes give up some of theirs, so that all keep about the same number. Topics\n"
    "stay in use. Returns when the node has its copies. You can interrupt and repeat it\n"
    "safely.\n"
    "\n"
    "Example:\n"
    "  belfry cluster add belfry-4 belfry-5";
inline constexpr char kClusterRemoveHelp[] =
    "Returns when the other nodes have all messages. You can then stop the node for good. A\n"
    "node that is already lost can be removed, too. The command refuses if too few nodes\n"
    "would be left for the copies that topics need. You can interrupt and repeat it safely.\n"
    "\n"
    "Example:\n"
    "  belfry cluster remove belfry-1";
inline constexpr char kClusterBalanceHelp[] =
    "Copies and leaders spread by themselves after a node was added or removed, one leader\n"
    "every 2 s. LEADS and WILL LEAD count groups of topics with copies; TO GET and TO GIVE UP\n"
    "count copies of a group.\n"
    "\n"
    "Examples:\n"
    "  belfry cluster balance\n"
    "  belfry cluster balance --dry-run";
inline constexpr char kClusterCopiesHelp[] =
    "For all topics with replay = \"disk\", also new ones, unless replicas is set for them. "
    "Topics\n"
    "stay in use while their messages move. Returns when that is done. A release without\n"
    "copies cannot read topics that have several.\n"
    "\n"
    "Example:\n"
    "  belfry cluster copies 3";
inline constexpr char kClusterConfirmHelp[] = "Example:\n  belfry cluster confirm-format";
inline constexpr char kClusterRecoverHelp[] =
    "When a majority of the disks with a topic's copies is lost, the topic takes no messages.\n"
    "This command lets it continue with the newest copy that is left. Messages that only the\n"
    "lost disks had are gone, and readers get RESET. If a missing node can come back with its\n"
    "disk, wait for it instead: then nothing is lost. Ask any node that is left. The command\n"
    "says what is missing and asks first; without a terminal, it needs --yes. You can interrupt\n"
    "and repeat it safely.\n"
    "\n"
    "Make sure that the missing nodes are stopped, and empty node.data_dir before you start one\n"
    "again. It then gets new copies. Topics of which no copy is left wait for a node that has\n"
    "one, unless you add --begin-empty.\n"
    "\n"
    "Examples:\n"
    "  belfry cluster recover\n"
    "  belfry cluster recover --yes --server 10.0.0.7:7450";
inline constexpr char kNodeHelp[] = "Example:\n  belfry node show belfry-1";
inline constexpr char kNodeDrainHelp[] =
    "Asks the node's clients to move to the other nodes, spread over session.drain_window.\n"
    "Clients that only know this node are refused (NODE_DRAINED). The node stays in the\n"
    "cluster until you stop it. Returns when all clients have left; the exit code is 1 if\n"
    "some have not.\n"
    "\n"
    "Example:\n"
    "  belfry node drain belfry-1";
inline constexpr char kNodeUndrainHelp[] =
    "Clients that have moved to other nodes do not come back by themselves.\n"
    "\n"
    "Example:\n"
    "  belfry node undrain belfry-1";
inline constexpr char kNodeShowHelp[] =
    "Asks the node itself, at the address it announces to clients, and adds how the node at\n"
    "--server sees it. The exit code is 1 if the cluster has no such node.\n"
    "\n"
    "Example:\n"
    "  belfry node show belfry-1";
inline constexpr char kWaitHelp[] =
    "You can run it before the broker has started. The exit code is 1 if --timeout (10s)\n"
    "expires first.\n"
    "\n"
    "Examples:\n"
    "  belfry wait --timeout 30s\n"
    "  belfry wait --copies --timeout 10m    # before you restart the next node\n"
    "  belfry wait --subscribers town.square=2";
inline constexpr char kTopHelp[] =
    "Fills the screen on a terminal; q or Ctrl-C ends it. Otherwise, and with --json, it\n"
    "prints one JSON object for each update. If the broker disappears, it says so and keeps\n"
    "trying. Long lists are updated less often than --interval.\n"
    "\n"
    "Examples:\n"
    "  belfry top\n"
    "  belfry top --json --interval 5s --count 12";
inline constexpr char kBackupHelp[] =
    "Copies all topics on disk and the settings from belfry topic set. Publishers go on. In a\n"
    "cluster it takes the topics of all nodes, whichever you ask. If something would be\n"
    "missing, it fails and leaves nothing behind.\n"
    "\n"
    "It connects to each node. If they have other addresses from here, name all of them with\n"
    "--server.\n"
    "\n"
    "Example:\n"
    "  belfry backup /backups/monday";
inline constexpr char kRestoreHelp[] =
    "For a broker that is not running: DATA_DIR is its node.data_dir, which must be empty or\n"
    "missing. The backup of a cluster becomes the data of one node, which others may join.\n"
    "The backup is checked first. Restored topics begin new epochs, and readers that return\n"
    "get RESET, because they may have seen messages that are not in the backup.\n"
    "\n"
    "With --topic, a running broker or cluster gets the messages of topics that were deleted\n"
    "by mistake. They are published again, in their order: subscribers get them as new\n"
    "messages, with new offsets and the time of now. The header belfry-restored has the old\n"
    "ones. If the command is interrupted, run it again: it continues. Topics that were not\n"
    "deleted stay as they are.\n"
    "\n"
    "Examples:\n"
    "  belfry restore /backups/monday /var/lib/belfry/belfry-data\n"
    "  belfry restore /backups/monday --topic orders.eu";
inline constexpr char kWhoAmIHelp[] =
    "Shows the user, how it logged in, and the rules that apply to it, each with the place\n"
    "where it is configured. A rule with \"not\" overrides the others.\n"
    "\n"
    "Examples:\n"
    "  belfry whoami\n"
    "  belfry whoami --user chat --password-file chat.password --json";
inline constexpr char kCanHelp[] =
    "Rights: publish, subscribe, read (stored messages), operate (look at topics, sessions\n"
    "and nodes), administer (change or delete them). All but publish also take a filter.\n"
    "Without USER, the answer is about you. To ask about others, you need the right to\n"
    "administer every topic.\n"
    "Exit code 0: allowed. 3: not allowed. 1: the broker did not answer.\n"
    "\n"
    "Examples:\n"
    "  belfry can publish rooms.1\n"
    "  belfry can chat subscribe 'rooms.>'\n"
    "  belfry can chat read 'glob:chat:room:*' --json";
inline constexpr char kCompletionHelp[] =
    "Completes commands in this shell. To keep it, write the output to ~/.local/share/bash-\n"
    "completion/completions/belfry.\n"
    "\n"
    "Example:\n"
    "  source <(belfry completion bash)";
inline constexpr char kBenchHelp[] = "Example:\n  belfry bench fanout --subscribers 10";
inline constexpr char kReplayBenchHelp[] =
    "Publishes to a new topic below PREFIX, which must have replay, as fast as outcomes\n"
    "arrive. Then each reader reads the topic from the beginning, and the topic is deleted.\n"
    "Prints the rates, how long outcomes took, and the CPU time of all clients and of the\n"
    "broker.\n"
    "\n"
    "Examples:\n"
    "  belfry topic set 'belfry.bench.>' --wildcard --replay disk\n"
    "  belfry bench replay --messages 1000000\n"
    "  belfry bench replay --publishers 4 --readers 4 --window 64 --json";
inline constexpr char kFanoutHelp[] =
    "Subscriber i subscribes to topic i mod TOPICS; publishers use the topics in turn. With a\n"
    "rate, the delay of a message counts from when it was due, not from when it was sent.\n"
    "With max, the number of messages in flight is limited. Times are in microseconds; CPU is\n"
    "that of all clients and of the broker.\n"
    "\n"
    "Examples:\n"
    "  belfry bench fanout --subscribers 100 --seconds 10\n"
    "  belfry bench fanout --publishers 4 --topics 4 --subscribers 40 --rate 10000 --json";
inline constexpr char kLatencyHelp[] =
    "Without --rate, one message is in flight at a time, from the publish to the last\n"
    "subscriber's handler.\n"
    "\n"
    "Examples:\n"
    "  belfry bench latency\n"
    "  belfry bench latency --subscribers 10 --rate 10000 --seconds 10";

}  // namespace belfry::cli
