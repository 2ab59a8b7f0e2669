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
    "Exit codes: 0 success, 1 failure, 2 usage error, 3 no (belfry can and belfry why only).\n"
    "Aliases from other tools also work: publish, subscribe, consume, topic list, info, help, ...";
inline constexpr char kPubHelp[] =
    "Prints the publish result. With --json, prints one object per message, or one summary\n"
    "object with --count. If the payload starts with a dash, put -- before it.\n"
    "\n"
    "--lines accepts LF or CRLF line endings, in UTF-8 or in UTF-16 with a byte-order mark.\n"
    "\n"
    "--ack stored waits until a replay topic has stored the message as durably as its\n"
    "settings allow. In-memory topics and topics with async durability report accepted\n"
    "instead of stored. Topics without replay reject the message.\n"
    "\n"
    "--idempotency-key makes the command safe to repeat, and requires a persistent topic. With\n"
    "--lines or --count, each message's key is derived from K and its content, so any part of\n"
    "the input is safe to repeat.\n"
    "\n"
    "Examples:\n"
    "  belfry pub town.square hello\n"
    "  belfry pub orders.eu 'two loaves' --ack stored\n"
    "  belfry pub town.square hello --header from=mayor --key bell\n"
    "  date | belfry pub town.clock -\n"
    "  tail -f log | belfry pub town.log --lines";
inline constexpr char kSubHelp[] =
    "Prints each message as TOPIC PAYLOAD until you press Ctrl-C. Lines that start with # are\n"
    "status lines, not messages. Control characters are escaped; use --json for the exact\n"
    "bytes. Messages arrive in order for each filter, but there is no ordering across\n"
    "filters. Quote your filters so that the shell does not interpret * and >.\n"
    "\n"
    "With --timeout, the command exits after that time. The exit code is 1 if it could not\n"
    "connect or received fewer than --count messages.\n"
    "\n"
    "--overflow sets what happens when messages arrive faster than they can be printed.\n"
    "drop-oldest and drop-newest discard messages and report a gap, conflate keeps only the\n"
    "latest message per topic and key, and disconnect ends the subscription.\n"
    "\n"
    "--from replays stored messages, then continues with live ones. You receive each message\n"
    "once and in order, even across broker restarts. A filter without wildcards must name a\n"
    "replay topic. A pattern can also match topics without replay, which deliver only live\n"
    "messages. --from state starts with the latest message for each key, and skips keys whose\n"
    "latest message is empty. It requires the keys setting on the topic (see belfry help\n"
    "topic set). --caught-up prints a status line when the stored messages have been printed.\n"
    "\n"
    "If part of a topic's log is corrupt, delivery from that topic stops there.\n"
    "--skip-damaged skips the corrupt part and reports a gap.\n"
    "\n"
    "Without --observe, the command is a subscriber like any other, and a request to all\n"
    "subscribers waits for its reply. Use --observe to look at a production system.\n"
    "\n"
    "--group joins a consumer group, and creates the group if it does not exist. Each message\n"
    "is acknowledged once it is printed. The broker stores the group's position, so --from\n"
    "applies only to a new group: earliest (the default), now, time: or age:. To consume just\n"
    "a few messages, use --count. Do not pipe into head, because every message written to the\n"
    "pipe is acknowledged.\n"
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
    "Prints the messages stored in a replay topic, in the same format as belfry sub, then\n"
    "exits. Messages that retention has removed are reported as a gap. --to is exclusive: the\n"
    "message at that offset is not printed. The exit code is 1 if the topic has no history.\n"
    "\n"
    "--from last-matching:N starts N messages from the end, and counts only those that have\n"
    "one of the keys in --key. --before ID prints the last 50 messages, or --count, before that\n"
    "one. To page backwards, pass the id of each page's first message, which --json prints.\n"
    "\n"
    "If part of the log is corrupt, the command stops there. --skip-damaged skips the corrupt\n"
    "part and reports a gap.\n"
    "\n"
    "Examples:\n"
    "  belfry fetch orders.eu\n"
    "  belfry fetch orders.eu --from last:10 --json\n"
    "  belfry fetch rooms.1 --from state --key topic\n"
    "  belfry fetch rooms.1 --from last-matching:20 --key ann\n"
    "  belfry fetch orders.eu --from offset:100 --to offset:200\n"
    "  belfry fetch orders.eu --from time:2026-11-25T20:00:00Z --count 5";
inline constexpr char kPutHelp[] =
    "Writes an entry to a topic's key-value store and prints the id of the new value. The\n"
    "topic must have the keys setting (see belfry topic set). A key's value is its latest\n"
    "message, and it outlives the topic's history. Subscribers receive each change as a\n"
    "message.\n"
    "\n"
    "If the condition in --if or --if-absent is not met, nothing changes and the exit code is\n"
    "1.\n"
    "\n"
    "Examples:\n"
    "  belfry put rooms.1 topic tea --ttl 1m\n"
    "  belfry put rooms.1 owner ann --if-absent\n"
    "  belfry put rooms.1 visits --add 1\n"
    "  belfry put rooms.1 topic --remove";
inline constexpr char kGetHelp[] =
    "With KEY, prints only the value and a line break, as raw bytes unless the output is a\n"
    "terminal. The exit code is 1 if the key does not exist. Without KEY, prints every entry\n"
    "as KEY VALUE, with the most recently changed entry last. --json adds the id that you need\n"
    "for a conditional put.\n"
    "\n"
    "belfry get nodes, topics, sessions and status are aliases for belfry cluster, topics,\n"
    "sessions and status. So are their singulars and synonyms, such as queue, stream, channel\n"
    "and client. To read a topic with one of these names, add --literal.\n"
    "\n"
    "Examples:\n"
    "  belfry get rooms.1 topic\n"
    "  belfry get rooms.1\n"
    "  belfry get rooms.1 --count";
inline constexpr char kMembersHelp[] =
    "Prints MEMBER DATA for each member of the topic. With --watch, each line starts with\n"
    "joined, updated or left. A member is marked as gone when its last client disconnects and\n"
    "does not return. With both --count and --watch, the command polls once per second and\n"
    "prints the count whenever it changes.\n"
    "\n"
    "On a terminal, with --json or with --holders, each member also names the clients that\n"
    "hold it, if you may see their sessions.\n"
    "\n"
    "Without a topic, belfry members lists the nodes, like belfry cluster.\n"
    "\n"
    "Examples:\n"
    "  belfry members rooms.1\n"
    "  belfry members rooms.1 --watch\n"
    "  belfry members rooms.1 --count";
inline constexpr char kJoinHelp[] =
    "The member stays in the topic until you press Ctrl-C. If the command is killed, the\n"
    "broker removes the member after --leave-after. The topic must have the keys setting.\n"
    "\n"
    "Examples:\n"
    "  belfry join rooms.1 ann\n"
    "  belfry join rooms.1 ann '{\"status\": \"away\"}' --leave-after 2s";
inline constexpr char kRequestHelp[] =
    "Publishes a request and prints the payload of the reply and a line break, as raw bytes\n"
    "unless the output is a terminal. The command fails immediately if the topic has no\n"
    "subscribers, or after --timeout if replies are still missing.\n"
    "\n"
    "Examples:\n"
    "  belfry request price.quote EURUSD\n"
    "  belfry request servers.load --all\n"
    "  belfry request documents save --key 42";
inline constexpr char kReplyHelp[] =
    "Prints each request and replies to it until you press Ctrl-C.\n"
    "\n"
    "Examples:\n"
    "  belfry reply price.quote 1.08\n"
    "  belfry reply 'echo.>'\n"
    "  belfry reply price.quote 1.08 --group quotes";
inline constexpr char kGroupsHelp[] =
    "Lists the consumer groups in the cluster. The figures can be slightly out of date. LAG\n"
    "is the number of unacknowledged messages, IN FLIGHT is how many of them workers are\n"
    "processing, and OLDEST is the age of the oldest unacknowledged message. DEAD counts the\n"
    "dead letters since the node took over the group, and WAITING those that were neither\n"
    "retried nor discarded. STUCK messages have failed three times or more; see belfry group\n"
    "pending. LOST counts the messages that no worker will get, also since the takeover.\n"
    "\n"
    "Examples:\n"
    "  belfry groups\n"
    "  belfry groups --json";
inline constexpr char kGroupHelp[] =
    "The workers in a consumer group share the messages of the group's topics. Each message\n"
    "goes to one worker, and is redelivered if that worker fails. The first worker to join\n"
    "creates the group.\n"
    "\n"
    "Examples:\n"
    "  belfry group show billing\n"
    "  belfry group set billing --deadline 2m --max-attempts 10";
inline constexpr char kGroupShowHelp[] =
    "Shows the group's lag, settings and workers. Workers with the oldest in-flight messages\n"
    "are listed first. Totals count from the time the current node took over the group.\n"
    "\n"
    "Examples:\n"
    "  belfry group show billing\n"
    "  belfry group show billing --json";
inline constexpr char kGroupSetHelp[] =
    "Changes only the settings that you specify. A worker that specifies a setting overwrites\n"
    "it each time the worker starts. With --filter, the group is created if it does not\n"
    "exist.\n"
    "\n"
    "Examples:\n"
    "  belfry group set billing --deadline 2m --max-attempts 10\n"
    "  belfry group set audit --filter 'orders.>' --from now --order key\n"
    "  belfry group set cache-7 --expire-after 1m";
inline constexpr char kGroupReplayHelp[] =
    "Discards the group's acknowledgements and restarts delivery at --from. Workers keep\n"
    "running. --from now skips the entire backlog.\n"
    "\n"
    "Examples:\n"
    "  belfry group replay billing --from age:2h\n"
    "  belfry group replay billing --from now --yes";
inline constexpr char kGroupRetryHelp[] =
    "Delivers the group's dead letters to its workers again, with their original topic and a new\n"
    "set of attempts. Other groups and subscribers do not see them. Each dead letter is retried\n"
    "once, and stays in the dead-letter topic.\n"
    "\n"
    "Examples:\n"
    "  belfry group retry billing\n"
    "  belfry group retry billing 17 18";
inline constexpr char kGroupPendingHelp[] =
    "Lists the unacknowledged messages that the group has read, those with the most failed\n"
    "attempts first. A message is ready for a worker, in flight, in its backoff, blocked by an\n"
    "earlier message with its key, or dying: on its way to the dead-letter topic. The last error\n"
    "is not stored, so it is unknown after the group has moved or its node has restarted.\n"
    "\n"
    "Examples:\n"
    "  belfry group pending billing\n"
    "  belfry group pending billing --key customer-7 --json";
inline constexpr char kGroupRedeliverHelp[] =
    "Ends the backoff of a message from belfry group pending, so that the next free worker gets\n"
    "it. The message keeps its count of attempts.\n"
    "\n"
    "Example:\n"
    "  belfry group redeliver billing orders.eu 37";
inline constexpr char kGroupGiveUpHelp[] =
    "Makes a message from belfry group pending a dead letter, so that the later messages with\n"
    "its key are delivered. A handler that has the message may still finish. belfry group retry\n"
    "brings the message back.\n"
    "\n"
    "Example:\n"
    "  belfry group give-up billing orders.eu 37";
inline constexpr char kGroupDeadHelp[] =
    "Lists the dead letters that were neither retried nor discarded, oldest first. ID is the\n"
    "offset in the dead-letter topic. Long payloads are cut; --json has all of them.\n"
    "\n"
    "Examples:\n"
    "  belfry group dead billing\n"
    "  belfry group dead billing --after 17 --limit 100 --json";
inline constexpr char kGroupDiscardHelp[] =
    "Discarded dead letters no longer wait, and belfry group retry skips them. They stay in\n"
    "the dead-letter topic until its retention removes them. With --all, the command asks for\n"
    "confirmation; without a terminal, pass --yes.\n"
    "\n"
    "Examples:\n"
    "  belfry group discard billing 17\n"
    "  belfry group discard billing --all --yes";
inline constexpr char kGroupDeleteHelp[] =
    "Deletes a group's settings and positions. The group must have no workers. Its topics and\n"
    "its dead-letter topic are not deleted; for a new group of that name, all its letters wait.\n"
    "\n"
    "Examples:\n"
    "  belfry group delete billing\n"
    "  belfry group delete billing --yes";
inline constexpr char kTopicsHelp[] =
    "Lists topics that have a literal subscription, store messages, or received a message in\n"
    "the last ten minutes. RATE/S is messages per second, averaged over 10 s. For replay\n"
    "topics, OLDEST is the first available offset and NEXT is the offset of the next message.\n"
    "EPOCH changes when a topic is deleted and recreated. In a cluster, the figures cover all\n"
    "nodes, and the output names any node that is unavailable.\n"
    "\n"
    "--sort idle begins with the topics that had no message in the last ten minutes, the\n"
    "largest first.\n"
    "\n"
    "Examples:\n"
    "  belfry topics\n"
    "  belfry topics --sort size --limit 10\n"
    "  belfry topics --by-prefix\n"
    "  belfry topics --glob 'chat:*'\n"
    "  belfry topics 'town.>' --json";
inline constexpr char kTopicHelp[] = "Example:\n  belfry topic show town.square";
inline constexpr char kTopicSetHelp[] =
    "Changes the settings that you name, for one topic or for every topic that matches a\n"
    "filter. Each setting of a topic comes from the topic's own rule, else from the narrowest\n"
    "or, if they overlap, the latest filter that names it, else from the broker's\n"
    "configuration file. The settings survive restarts. The command prints the resulting\n"
    "settings. If you pass several --server addresses, it uses the first one that responds.\n"
    "\n"
    "If a change would delete messages or values as a side effect, as a change of --replay\n"
    "does, the command shows what and asks for confirmation; without a terminal, pass --yes.\n"
    "A shorter retention and --keys none delete by design, and ask only on a terminal, unless\n"
    "they shorten what a narrower or overlapping rule or [[topics]] table keeps.\n"
    "\n"
    "--replicas copies the stored messages to other nodes and returns when all replicas are\n"
    "in sync.\n"
    "\n"
    "Examples:\n"
    "  belfry topic set orders.eu --replay disk --retain-age 7d\n"
    "  belfry topic set 'log.>' --replicas 3\n"
    "  belfry topic set 'status.*' --wildcard --replay memory --retain-messages 100\n"
    "  belfry topic set --glob 'chat:*' --replay disk\n"
    "  belfry topic set orders.eu --reset";
inline constexpr char kTopicDeleteHelp[] =
    "Deletes the topic's stored messages and any settings made with belfry topic set. If the\n"
    "configuration file enables replay for the topic, the next message starts a new log with\n"
    "a new epoch. The command asks for confirmation; without a terminal, pass --yes. If you\n"
    "pass several --server addresses, it uses the first one that responds.\n"
    "\n"
    "With a filter, the command deletes every stored topic that matches. Settings made for\n"
    "the filter stay.\n"
    "\n"
    "Examples:\n"
    "  belfry topic delete orders.eu --yes\n"
    "  belfry topic delete 'answers.>' --yes\n"
    "  belfry topic delete --glob 'chat:*' --yes";
inline constexpr char kRulesHelp[] =
    "Lists what belfry topic set, applications and [[topics]] in the configuration have set.\n"
    "A topic takes each setting from the first rule in the list that matches it and names\n"
    "that setting.\n"
    "\n"
    "Example:\n"
    "  belfry rules";
inline constexpr char kDiskHelp[] =
    "Measures the data directory of every node, compares the total with the sizes of the\n"
    "topics, and explains the difference.\n"
    "\n"
    "Example:\n"
    "  belfry disk";
inline constexpr char kSubscriptionsHelp[] =
    "Lists the subscriptions of clients of every protocol, and those of consumer groups, on\n"
    "all nodes. With TOPIC, it lists those that would receive a message published to it.\n"
    "\n"
    "Examples:\n"
    "  belfry subscriptions town.square\n"
    "  belfry subscriptions --client web-1 --json";
inline constexpr char kPublishersHelp[] =
    "Lists up to 100 publishers of every protocol on all nodes, the busiest first, with their\n"
    "last refusals. Connections without a session count as one if they have the same name, user\n"
    "and host. With TOPIC, the command counts that topic's messages for a second, or since it\n"
    "was last asked for within a minute.\n"
    "\n"
    "Examples:\n"
    "  belfry publishers\n"
    "  belfry publishers town.square --json";
inline constexpr char kWhyHelp[] =
    "Says whether a message published to TOPIC now would reach each session of CLIENT. If not,\n"
    "it gives the first reason and its fix: the client is not connected, lacks the permission,\n"
    "has no matching subscription, has dropped messages in the last minute, or is on a node\n"
    "that is cut off. Nothing is published. If a publish of CLIENT was refused in the last ten\n"
    "minutes, the command explains that first.\n"
    "\n"
    "The exit code is 0 if the message would reach a session, 3 if not or if that is\n"
    "unknown, and 1 if the broker did not respond.\n"
    "\n"
    "Examples:\n"
    "  belfry why web-1 chat.eu.lobby\n"
    "  belfry why ann inbox.ann --json";
inline constexpr char kContextsHelp[] = "Example:\n  belfry contexts";
inline constexpr char kContextHelp[] =
    "A context holds --server, --tls-ca, --tls-cert, --tls-key, --user, --password-file and\n"
    "--token-file. Options on the command line override it. With --context or BELFRY_CONTEXT,\n"
    "the variables of these options do not apply. The current context applies unless --server,\n"
    "BELFRY_SERVER or BELFRY_URL names a server.\n"
    "\n"
    "Example:\n"
    "  belfry context add local --server 127.0.0.1:7450";
inline constexpr char kContextAddHelp[] =
    "Saves the connection options on this command line, but not those from variables, in\n"
    "~/.config/belfry/contexts/NAME. Only you can read the file. It has the paths of keys and\n"
    "passwords, not their contents; but a password in a belfry:// URL is saved with the URL.\n"
    "\n"
    "Example:\n"
    "  belfry context add local --server 127.0.0.1:7450";
inline constexpr char kContextUseHelp[] =
    "Examples:\n  belfry context use local\n  belfry context use --none";
inline constexpr char kContextShowHelp[] = "Example:\n  belfry context show local";
inline constexpr char kContextDeleteHelp[] = "Example:\n  belfry context delete local";
inline constexpr char kTopicShowHelp[] =
    "The subscriber count includes every active subscription that would receive a message\n"
    "published now, including wildcards and glob patterns. For a replay topic, the output\n"
    "also shows the retention, where that setting comes from, and the available offsets.\n"
    "Each subscriber is listed with its filter, client, user and node. If the topic gets ten or\n"
    "more messages a second, the command counts its busiest publishers for a second.\n"
    "\n"
    "Example:\n"
    "  belfry topic show town.square";
inline constexpr char kSessionsHelp[] =
    "Lists the sessions on all nodes, in no particular order. A session that is waiting for\n"
    "its client has lost its connection; its queued messages do not age while it waits. A\n"
    "session is slow if it has reached half of a queue limit or lost messages in the last 60\n"
    "s. IN CLIENT and LOST THERE are the messages that wait for handlers in the client library,\n"
    "and those that it has dropped, as of its last heartbeat. PUB/S, PUBLISHED and REFUSED are\n"
    "about the session's publishes; belfry publishers also has clients without a session.\n"
    "\n"
    "Examples:\n"
    "  belfry sessions\n"
    "  belfry sessions --slow --json";
inline constexpr char kSessionHelp[] = "Example:\n  belfry session show 00c5a80f3b9e2d17";
inline constexpr char kSessionShowHelp[] =
    "Looks up the session on any node in the cluster, or all sessions of a client or user. The\n"
    "exit code is 1 if there is none.\n"
    "\n"
    "Examples:\n"
    "  belfry session show 00c5a80f3b9e2d17\n"
    "  belfry session show web-1";
inline constexpr char kSessionKickHelp[] =
    "By the time the command returns, the session has ended and receives no more messages.\n"
    "The client can reconnect with a new session. The exit code is 1 if the node has no such\n"
    "session.\n"
    "\n"
    "Example:\n"
    "  belfry session kick 00c5a80f3b9e2d17";
inline constexpr char kStatusHelp[] = "Example:\n  belfry status --server 10.0.0.7:7450";
inline constexpr char kClusterHelp[] =
    "Shows the cluster from the point of view of the node that responds, which is marked\n"
    "self. A node is up if it is connected in both directions, joining if either direction is\n"
    "not connected, and left if it shut down cleanly. SENT, QUEUED and LOST count messages to\n"
    "a node, and RECEIVED counts messages from it. INTEREST shows whether a node knows the\n"
    "responding node's subscriptions; new subscriptions wait until it does. PROBLEM also\n"
    "reports a missing link between two other nodes.\n"
    "\n"
    "Examples:\n"
    "  belfry cluster\n"
    "  belfry cluster --json --server 10.0.0.7:7450";
inline constexpr char kClusterReplaceHelp[] =
    "Use this command when a node has lost its disk or is moving to another machine. Stop the\n"
    "node, empty its node.data_dir, and restart it with the same node.id, either before you\n"
    "run the command or while it waits. The node rebuilds its replicas from the other nodes.\n"
    "\n"
    "The command fails if another node is also missing messages, because quorum may then be\n"
    "lost. It waits indefinitely unless you set --timeout. It is safe to interrupt and rerun.\n"
    "\n"
    "Example:\n"
    "  belfry cluster replace belfry-1";
inline constexpr char kClusterAddHelp[] =
    "Start the new node first, with the same [cluster] section as the other nodes. Belfry\n"
    "moves replicas to it until every node has about the same number. Topics stay available\n"
    "during the move. The command returns when the node's replicas are in sync. It is safe to\n"
    "interrupt and rerun.\n"
    "\n"
    "With the third storage node, persistent topics get three replicas, if the disks have room\n"
    "and you have not chosen one replica with belfry cluster replicas 1.\n"
    "\n"
    "Example:\n"
    "  belfry cluster add belfry-4 belfry-5";
inline constexpr char kClusterRemoveHelp[] =
    "Returns when the other nodes have all of the node's messages. You can then shut the node\n"
    "down permanently. You can also remove a node that has already failed. The command fails\n"
    "if too few nodes would remain for the topics' replication factor. It is safe to\n"
    "interrupt and rerun.\n"
    "\n"
    "Example:\n"
    "  belfry cluster remove belfry-1";
inline constexpr char kClusterBalanceHelp[] =
    "After you add or remove a node, Belfry rebalances replicas and leaders automatically,\n"
    "moving one leader every 2 s. LEADS and WILL LEAD count the shards that a node leads now\n"
    "and after rebalancing. INCOMING and OUTGOING count the shard replicas that are moving to\n"
    "and from the node.\n"
    "\n"
    "Examples:\n"
    "  belfry cluster balance\n"
    "  belfry cluster balance --dry-run";
inline constexpr char kClusterCopiesHelp[] =
    "Applies to every existing and future topic with replay = \"disk\" that has no replicas\n"
    "setting. Topics stay available while their messages move, and the command returns when\n"
    "the move is complete. Versions of Belfry without replication cannot read replicated\n"
    "topics.\n"
    "\n"
    "Example:\n"
    "  belfry cluster replicas 3";
inline constexpr char kClusterRecoverHelp[] =
    "When a majority of a topic's replicas are lost, the topic loses quorum and rejects\n"
    "publishes. This command restarts the topic from the most recent surviving replica.\n"
    "Messages that existed only on the lost disks are gone, and readers receive RESET. If a\n"
    "missing node can come back with its disk, wait for it instead, and you lose nothing.\n"
    "\n"
    "Run the command against any surviving node. It shows what is missing and asks for\n"
    "confirmation; without a terminal, pass --yes. It is safe to interrupt and rerun.\n"
    "\n"
    "Make sure that the missing nodes are stopped. Before you restart a missing node, empty\n"
    "its node.data_dir; the node then rebuilds its replicas. Topics with no surviving replica\n"
    "wait until a node with a replica returns, unless you pass --begin-empty.\n"
    "\n"
    "Examples:\n"
    "  belfry cluster recover\n"
    "  belfry cluster recover --yes --server 10.0.0.7:7450";
inline constexpr char kNodeHelp[] = "Example:\n  belfry node show belfry-1";
inline constexpr char kNodeDrainHelp[] =
    "Asks the node's clients to reconnect to other nodes, spread over session.drain_window.\n"
    "Clients that know only this node are rejected with NODE_DRAINED. The node remains in the\n"
    "cluster until you stop it. The command returns when all clients have left. The exit code\n"
    "is 1 if some clients remain, other than plain gRPC subscribers, which the node still serves.\n"
    "\n"
    "Example:\n"
    "  belfry node drain belfry-1";
inline constexpr char kNodeUndrainHelp[] =
    "Clients that moved to other nodes do not move back automatically.\n"
    "\n"
    "Example:\n"
    "  belfry node undrain belfry-1";
inline constexpr char kNodeShowHelp[] =
    "Queries the node directly at the address that it advertises to clients, and adds how the\n"
    "node at --server sees it. The exit code is 1 if the cluster has no such node.\n"
    "\n"
    "Example:\n"
    "  belfry node show belfry-1";
inline constexpr char kWaitHelp[] =
    "You can run this command before the broker has started. The exit code is 1 if --timeout\n"
    "(default 10s) expires first.\n"
    "\n"
    "Examples:\n"
    "  belfry wait --timeout 30s\n"
    "  belfry wait --replicas --timeout 10m    # before you restart the next node\n"
    "  belfry wait --subscribers town.square=2";
inline constexpr char kTopHelp[] =
    "On a terminal, shows a full-screen view until you press q or Ctrl-C. With --json, or\n"
    "when the output is not a terminal, prints one JSON object per update. If the broker\n"
    "becomes unavailable, the command reports the error and keeps retrying. Long lists\n"
    "refresh less often than --interval.\n"
    "\n"
    "Examples:\n"
    "  belfry top\n"
    "  belfry top --cluster\n"
    "  belfry top --json --interval 5s --count 12";
inline constexpr char kBackupHelp[] =
    "Copies all persistent topics and the settings made with belfry topic set, without\n"
    "pausing publishers. In a cluster, the backup covers every node, whichever node you\n"
    "connect to. If the backup would be incomplete, the command fails and leaves no files\n"
    "behind.\n"
    "\n"
    "The command connects to each node. If this machine cannot reach the nodes at their\n"
    "advertised addresses, list all of them in --server.\n"
    "\n"
    "Example:\n"
    "  belfry backup /backups/monday";
inline constexpr char kRestoreHelp[] =
    "With DATA_DIR, restores the whole backup for a stopped broker. DATA_DIR is the broker's\n"
    "node.data_dir, and must be empty or not exist. A cluster backup is restored to a single\n"
    "node, which other nodes can then join. The backup is verified first. Restored topics\n"
    "start new epochs, and returning readers receive RESET, because they may have seen\n"
    "messages that are not in the backup.\n"
    "\n"
    "With --topic, restores accidentally deleted topics to a running broker or cluster. The\n"
    "messages are republished in their original order, so subscribers receive them as new\n"
    "messages with new offsets and timestamps. The belfry-restored header holds the original\n"
    "offset and timestamp. Topics that were not deleted are unchanged. If the command is\n"
    "interrupted, run it again to resume.\n"
    "\n"
    "Examples:\n"
    "  belfry restore /backups/monday /var/lib/belfry/belfry-data\n"
    "  belfry restore /backups/monday --topic orders.eu";
inline constexpr char kAdoptHelp[] =
    "A broker treats a copy of its data directory as a backup: the unreplicated topics start\n"
    "new epochs, and returning readers receive RESET. If you have copied the directory of a\n"
    "stopped broker to move it, run this command before the broker's first start there. Do\n"
    "not run it if the original has been used since the copy was made, because the broker\n"
    "would reuse offsets.\n"
    "\n"
    "Examples:\n"
    "  belfry adopt /mnt/new-disk/belfry-data";
inline constexpr char kWhoAmIHelp[] =
    "Shows your user, how you authenticated, and the permission rules that apply to you,\n"
    "along with where each rule is configured. Deny rules are shown with \"not\" and override\n"
    "all other rules.\n"
    "\n"
    "Examples:\n"
    "  belfry whoami\n"
    "  belfry whoami --user chat --password-file chat.password --json";
inline constexpr char kCanHelp[] =
    "The permissions are publish, subscribe, read (read stored messages), operate (inspect\n"
    "topics, sessions and nodes) and administer (change or delete them). Every permission\n"
    "except publish also accepts a filter. Without USER, the command checks your own\n"
    "permissions. To check another user, you need the administer permission on all topics.\n"
    "\n"
    "The exit code is 0 if the action is allowed, 3 if it is denied, and 1 if the broker did\n"
    "not respond.\n"
    "\n"
    "Examples:\n"
    "  belfry can publish rooms.1\n"
    "  belfry can chat subscribe 'rooms.>'\n"
    "  belfry can chat read 'glob:chat:room:*' --json";
inline constexpr char kCompletionHelp[] =
    "Source the output to enable completion in the current shell. To install it permanently,\n"
    "save it as ~/.local/share/bash-completion/completions/belfry, as _belfry in a directory\n"
    "of zsh's $fpath, or as ~/.config/fish/completions/belfry.fish.\n"
    "\n"
    "The names of topics and consumer groups come from the broker, if it answers within two\n"
    "seconds and needs no password from the terminal.\n"
    "\n"
    "Examples:\n"
    "  source <(belfry completion bash)\n"
    "  belfry completion fish";
inline constexpr char kBenchHelp[] = "Example:\n  belfry bench fanout --subscribers 10";
inline constexpr char kReplayBenchHelp[] =
    "Publishes to a new topic under PREFIX as fast as the broker acknowledges the messages.\n"
    "Replay must be enabled for topics under PREFIX. Each reader then reads the topic from\n"
    "the start, and the topic is deleted. The command prints throughput, publish latency, and\n"
    "the CPU time of the clients and the broker.\n"
    "\n"
    "Examples:\n"
    "  belfry topic set 'belfry.bench.>' --wildcard --replay disk\n"
    "  belfry bench replay --messages 1000000\n"
    "  belfry bench replay --publishers 4 --readers 4 --window 64 --json";
inline constexpr char kFanoutHelp[] =
    "Subscriber i subscribes to topic i mod TOPICS, and publishers cycle through the topics.\n"
    "At a fixed rate, latency is measured from the time a message was scheduled, not from the\n"
    "time it was sent. With --rate max, the number of messages in flight is capped. Times are\n"
    "in microseconds. CPU time is reported for all clients together and for the broker.\n"
    "\n"
    "Examples:\n"
    "  belfry bench fanout --subscribers 100 --seconds 10\n"
    "  belfry bench fanout --publishers 4 --topics 4 --subscribers 40 --rate 10000 --json";
inline constexpr char kLatencyHelp[] =
    "Measures the time from a publish to the last subscriber's handler. Without --rate, only\n"
    "one message is in flight at a time.\n"
    "\n"
    "Examples:\n"
    "  belfry bench latency\n"
    "  belfry bench latency --subscribers 10 --rate 10000 --seconds 10";

}  // namespace belfry::cli
