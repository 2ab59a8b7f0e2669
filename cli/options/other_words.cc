// SPDX-License-Identifier: Apache-2.0
#include "cli/options/other_words.h"

#include <algorithm>
#include <iomanip>
#include <span>
#include <sstream>
#include <utility>

namespace belfry::cli {
namespace {

using Row = std::pair<std::string_view, std::string_view>;

// Aliases of one word, and pairs of words that kResources and kActions do not translate correctly.
constexpr Row kCommands[] = {
    {"publish", "pub"},
    {"produce", "pub"},
    {"send", "pub"},
    {"topic produce", "pub"},
    {"subscribe", "sub"},
    {"consume", "sub"},
    {"listen", "sub"},
    {"tail", "sub"},
    {"topic consume", "sub"},
    {"psubscribe", "sub --glob"},
    {"group list", "groups"},
    {"group ls", "groups"},
    {"group create", "group set"},
    {"group info", "group show"},
    {"group rm", "group delete"},
    {"context list", "contexts"},
    {"context ls", "contexts"},
    {"context create", "context add"},
    {"context save", "context add"},
    {"context select", "context use"},
    {"context info", "context show"},
    {"context rm", "context delete"},
    {"config get-contexts", "contexts"},
    {"config set-context", "context add"},
    {"config use-context", "context use"},
    {"config current-context", "context show"},
    {"subscribers", "subscriptions"},
    {"topic rules", "rules"},
    {"kv put", "put"},
    {"kv update", "put"},
    {"kv create", "put --if-absent"},
    {"kv del", "put --remove"},
    {"kv get", "get"},
    {"kv watch", "sub --from state"},
    {"hget", "get"},
    {"hgetall", "get"},
    {"hset", "put"},
    {"hdel", "put --remove"},
    {"hlen", "get --count"},
    {"history", "fetch"},
    {"read", "fetch"},
    {"peek", "fetch"},
    {"topic read", "fetch"},
    {"topic view", "fetch"},
    {"stream view", "fetch"},
    {"list", "topics"},
    {"ls", "topics"},
    {"streams", "topics"},
    {"channels", "topics"},
    {"queues", "topics"},
    {"pubsub channels", "topics"},
    {"show", "topic show"},
    {"describe", "topic show"},
    {"pubsub numsub", "topic show"},
    {"clients", "sessions"},
    {"connections", "sessions"},
    {"server report", "sessions"},
    {"report connections", "sessions"},
    {"kick", "session kick"},
    {"kill", "session kick"},
    {"info", "status"},
    {"stat", "status"},
    {"stats", "status"},
    {"health", "status"},
    {"ping", "status"},
    {"server info", "status"},
    {"server ping", "status"},
    {"server status", "status"},
    {"get status", "status"},
    {"show status", "status"},
    {"nodes", "cluster"},
    {"servers", "cluster"},
    {"members", "cluster"},
    {"brokers", "cluster"},
    {"cluster-info", "cluster"},
    {"cluster health", "cluster"},
    {"cluster nodes", "cluster"},
    {"cluster drain", "node drain"},
    {"cluster undrain", "node undrain"},
    {"drain", "node drain"},
    {"cordon", "node drain"},
    {"undrain", "node undrain"},
    {"uncordon", "node undrain"},
    {"top node", "top"},
    {"top nodes", "top"},
    {"await startup", "wait"},
    {"acl whoami", "whoami"},
    {"auth whoami", "whoami"},
    {"auth can-i", "can"},
    {"benchmark", "bench"},
    {"version", "--version"},
};

// The remaining commands are a resource and an action: "topic delete". Other tools have other names
// for both, or put the action first: "stream rm", "delete topics".
constexpr Row kResources[] = {
    {"topic", "topic"},        {"topics", "topic"},        {"stream", "topic"},
    {"streams", "topic"},      {"channel", "topic"},       {"channels", "topic"},
    {"queue", "topic"},        {"queues", "topic"},        {"session", "session"},
    {"sessions", "session"},   {"client", "session"},      {"clients", "session"},
    {"connection", "session"}, {"connections", "session"}, {"node", "node"},
    {"nodes", "node"},         {"server", "node"},         {"servers", "node"},
    {"broker", "node"},        {"brokers", "node"},        {"member", "node"},
    {"members", "node"},       {"cluster", "cluster"},
};
constexpr Row kActions[] = {
    {"list", "list"},       {"ls", "list"},          {"show", "show"},    {"info", "show"},
    {"get", "show"},        {"describe", "show"},    {"inspect", "show"}, {"status", "show"},
    {"set", "set"},         {"create", "set"},       {"edit", "set"},     {"alter", "set"},
    {"config", "set"},      {"configure", "set"},    {"update", "set"},   {"add", "add"},
    {"delete", "delete"},   {"del", "delete"},       {"rm", "delete"},    {"remove", "delete"},
    {"drop", "delete"},     {"forget", "delete"},    {"kick", "kick"},    {"kill", "kick"},
    {"close", "kick"},      {"disconnect", "kick"},  {"drain", "drain"},  {"cordon", "drain"},
    {"undrain", "undrain"}, {"uncordon", "undrain"},
};
constexpr Row kResourceCommands[] = {
    {"topic list", "topics"},
    {"topic show", "topic show"},
    {"topic set", "topic set"},
    {"topic add", "topic set"},
    {"topic delete", "topic delete"},
    {"session list", "sessions"},
    {"session show", "session show"},
    {"session kick", "session kick"},
    {"session delete", "session kick"},
    {"node list", "cluster"},
    {"node show", "node show"},
    {"node drain", "node drain"},
    {"node undrain", "node undrain"},
    {"node add", "cluster add"},
    {"node delete", "cluster remove"},
    {"cluster list", "cluster"},
    {"cluster show", "cluster"},
    {"cluster add", "cluster add"},
    {"cluster delete", "cluster remove"},
};

constexpr std::string_view kKeys =
    "keys belong to a topic's key-value store: see belfry put --help and belfry get --help";
constexpr std::string_view kLogs =
    "use a replay topic: see belfry pub --help and belfry fetch --help";
constexpr std::string_view kWhere =
    "choose the broker with --server and --tls-ca, or BELFRY_SERVER and BELFRY_TLS_CA";
constexpr std::string_view kWho =
    "pass --user and --password-file, or --token-file, to each command";
constexpr std::string_view kEarliest = "use --from earliest";
constexpr std::string_view kCount = "use --count N";
constexpr std::string_view kServer = "use --server HOST:PORT";
constexpr std::string_view kPurge = "belfry topic delete TOPIC deletes a topic's stored messages";

constexpr std::string_view kLog =
    "read a node's log with journalctl -u belfry, or with docker logs in a container";
constexpr std::string_view kUsers =
    "belfry whoami shows your user; users are defined in each node's configuration file";
constexpr std::string_view kReaders =
    "belfry groups lists consumer groups, and belfry topic show TOPIC shows the slowest reader";
constexpr std::string_view kStop =
    "stop a node with SIGTERM; to move its clients first, run belfry node drain ID";
constexpr std::string_view kStart = "belfryd starts a node";
constexpr std::string_view kConfig =
    "belfryd --config FILE --print-config shows the configuration of a node";
constexpr std::string_view kLatency = "belfry bench latency measures latency";
constexpr std::string_view kPartitions = "omit it: topics have no partitions";

constexpr Row kInstead[] = {
    {"stream", "Belfry stores messages in replay topics: see belfry topic --help"},
    {"server", "belfry status shows one node, and belfry cluster shows all nodes"},
    {"client", "belfry sessions lists clients"},
    {"monitor", "belfry sub '>' prints every message, and belfry top shows the load"},
    {"unsubscribe", "press Ctrl-C to stop belfry sub"},
    {"create",
     "you do not need to create topics; belfry topic set TOPIC configures replay and retention"},
    {"delete", kPurge},
    {"purge", kPurge},
    {"flushall", kPurge},
    {"flushdb", kPurge},
    {"topic purge", kPurge},
    {"purge queue", kPurge},
    {"stream purge", kPurge},
    {"consumer", kReaders},
    {"consumers", kReaders},
    {"consumer-groups", kReaders},
    {"lag", kReaders},
    {"slowlog", "belfry sessions --slow lists slow consumers"},
    {"account", "belfry whoami shows your user and permissions"},
    {"config", kConfig},
    {"environment", kConfig},
    {"apply", "belfryd --reload applies a changed configuration file"},
    {"reload", "belfryd --reload applies a changed configuration file"},
    {"log", kLog},
    {"logs", kLog},
    {"events", kLog},
    {"users", kUsers},
    {"user", kUsers},
    {"list users", kUsers},
    {"get users", kUsers},
    {"add user", kUsers},
    {"start", kStart},
    {"run", kStart},
    {"serve", kStart},
    {"stop", kStop},
    {"shutdown", kStop},
    {"restart", kStop},
    {"latency", kLatency},
    {"rtt", kLatency},
    {"auth", kWho},
    {"connect", kWhere},
    {"login", kWho},
    {"acl", "belfry whoami shows your permissions, and belfry can checks another user's"},
    {"set", kKeys},
    {"del", kKeys},
    {"keys", kKeys},
    {"scan", kKeys},
    {"kv", kKeys},
    {"incr", kKeys},
    {"expire", kKeys},
    {"xadd", kLogs},
    {"xrange", kLogs},
    {"xread", kLogs},
    {"xlen", kLogs},
    {"cluster copies", "use belfry cluster replicas"},
    {"cluster confirm-format", "use belfry cluster replicas 3"},
    {"--copies", "use --replicas"},
    {"--tries", "use --max-attempts"},
    {"--from-beginning", kEarliest},
    {"--all", kEarliest},
    {"--since", "use --from age:DUR or --from time:RFC3339"},
    {"--last", "use --from last:N"},
    {"--offset", "use --from offset:N"},
    {"--max-messages", kCount},
    {"--limit", kCount},
    {"-n", kCount},
    {"--bootstrap-server", kServer},
    {"--broker", kServer},
    {"--host", kServer},
    {"--port", kServer},
    {"--url", kServer},
    {"-b", kServer},
    {"-p", kServer},
    {"-u", kServer},
    {"-s", kServer},
    {"--replication-factor", "use --replicas N"},
    {"--partitions", kPartitions},
    {"-a", "use --user NAME --password-file FILE"},
    {"--password", "use --password-file FILE: other users can see your command line"},
    {"--token", "use --token-file FILE: other users can see your command line"},
    {"--topic", "pass the topic as an argument after the command"},
    {"-t", "pass the topic as an argument after the command"},
    {"--message", "pass the message as an argument after the topic"},
    {"-m", "pass the message as an argument after the topic"},
};

std::string_view Find(std::span<const Row> rows, std::string_view theirs) {
  const auto found =
      std::find_if(rows.begin(), rows.end(), [&](const Row& row) { return row.first == theirs; });
  return found == rows.end() ? std::string_view() : found->second;
}

// Translates "topic rm" and "delete topic" to "topic delete". Returns an empty string if the words
// are not a command. `alone` is true if no argument follows them, as in "get nodes".
std::string_view CommandForPair(std::string_view first, std::string_view second, bool alone) {
  std::string_view resource = Find(kResources, first);
  std::string_view action = Find(kActions, second);
  if (resource.empty() || action.empty()) {
    resource = Find(kResources, second);
    action = Find(kActions, first);
    if (alone && action == "show") action = "list";
  }
  if (resource.empty() || action.empty()) return "";
  return Find(kResourceCommands, std::string(resource).append(" ").append(action));
}

std::string Lower(std::string text) {
  for (char& c : text) c = 'A' <= c && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return text;
}

// Splits `text` into words, honouring quotes as a shell would.
std::vector<std::string> Split(const std::string& text) {
  std::istringstream in(text);
  std::vector<std::string> words;
  for (std::string word; in >> std::ws && !in.eof();) {
    in >> std::quoted(word, in.peek() == '\'' ? '\'' : '"');
    words.push_back(word);
  }
  return words;
}

// Returns the indexes of the first three words that are neither options nor option values.
std::vector<size_t> CommandWordIndexes(const std::vector<std::string>& words,
                                       const std::function<bool(const std::string&)>& takes_value) {
  std::vector<size_t> places;
  for (size_t i = 0; i < words.size() && places.size() < 3 && words[i] != "--"; ++i) {
    if (!words[i].starts_with('-')) {
      places.push_back(i);
    } else if (takes_value(words[i])) {
      ++i;
    }
  }
  return places;
}

void Replace(std::vector<std::string>& words, size_t place, const std::vector<std::string>& ours) {
  const auto at = words.erase(words.begin() + static_cast<ptrdiff_t>(place));
  words.insert(at, ours.begin(), ours.end());
}

// Splits a command that came as one word: belfry "topic delete" orders.eu, or rabbitmqctl's
// list_queues.
void SplitCommandWord(std::vector<std::string>& words, const std::vector<size_t>& places) {
  const std::string first = words[places[0]];
  if (places.size() > 1 && first != "topics" && first != "members" &&
      !Find(kResources, first).empty() && words[places[1]].find(' ') != std::string::npos) {
    Replace(words, places[1], Split(words[places[1]]));
  }
  std::string spaced = first;
  std::replace(spaced.begin(), spaced.end(), '_', ' ');
  const bool known = OurCommand(spaced) != spaced || !InsteadOf(spaced).empty();
  if (known || first.find(' ') != std::string::npos) {
    Replace(words, places[0], Split(known ? spaced : first));
  }
}

// Translates the form of kafka-topics --describe --topic orders.eu, where the action and the topic
// are options.
void TakeActionOption(std::vector<std::string>& words, size_t place) {
  const std::string_view resource = Find(kResources, words[place]);
  if (resource.empty() || place + 1 == words.size() || !words[place + 1].starts_with("--")) return;
  const std::string action = words[place + 1].substr(2);
  if (Find(kActions, action).empty()) return;
  words[place] = resource;
  words[place + 1] = action;
  std::erase(words, "--topic");
}

// Translates redis-cli's -h HOST -p PORT before the command. -h means --help unless a host follows.
void TakeServer(std::vector<std::string>& words,
                const std::function<bool(const std::string&)>& takes_value) {
  std::string host;
  std::string port;
  std::vector<std::string> others;
  size_t i = 0;
  for (; i + 1 < words.size() && words[i].starts_with('-') && words[i] != "--"; ++i) {
    if (words[i] == "-h" || words[i] == "-p") {
      std::string& value = words[i] == "-h" ? host : port;
      value = words[++i];
      continue;
    }
    others.push_back(words[i]);
    if (takes_value(words[i])) others.push_back(words[++i]);
  }
  if (port.empty() && host.find('.') == std::string::npos && host != "localhost") return;
  if (host.empty()) host = "127.0.0.1";
  if (host.find(':') != std::string::npos) host = "[" + host + "]";
  others.insert(others.end(), {"--server", host + ":" + (port.empty() ? "7450" : port)});
  others.insert(others.end(), words.begin() + static_cast<ptrdiff_t>(i), words.end());
  words = std::move(others);
}

// Returns the Belfry command for the alias in `words`, or an empty string. Shrinks `places` to the
// words of the alias.
std::string_view TranslateAlias(const std::vector<std::string>& words,
                                std::vector<size_t>& places) {
  const std::string first = Lower(words[places[0]]);
  // "get" is also a Belfry command. With --literal it reads a topic that is named like a resource.
  const bool literal = std::find(words.begin(), words.end(), "--literal") != words.end();
  // "members" is also a Belfry command, for a topic. Alone, and in "members list", it means the
  // nodes.
  const bool asks_help = std::find(words.begin(), words.end(), "--help") != words.end() ||
                         std::find(words.begin(), words.end(), "--watch") != words.end();
  if (first == "members" && (literal || asks_help)) return "";
  if (places.size() > 1 && !(first == "get" && literal)) {
    const std::string second = Lower(words[places[1]]);
    const bool alone = places.size() == 2;
    // "get cluster balance" reads a key, and must not move anything.
    if (first == "get" && second == "cluster" && !alone) return "";
    places.resize(2);
    const std::string_view pair = Find(kCommands, first + " " + second);
    if (!pair.empty()) return pair;
    // "topics list" may mean the topic "list".
    if (first != "topics" || !alone) {
      const std::string_view ours = CommandForPair(first, second, alone);
      if (!ours.empty()) return ours;
    }
    // "list users" must not become a list of topics.
    if (first == "members" || !InsteadOf(first + " " + second).empty()) return "";
  }
  places.resize(1);
  return Find(kCommands, first);
}

}  // namespace

std::vector<std::string> InOurWords(std::vector<std::string> words,
                                    const std::function<bool(const std::string&)>& takes_value) {
  TakeServer(words, takes_value);
  std::vector<size_t> places = CommandWordIndexes(words, takes_value);
  if (!places.empty()) {
    SplitCommandWord(words, places);
    places = CommandWordIndexes(words, takes_value);
  }
  if (!places.empty()) {
    TakeActionOption(words, places[0]);
    places = CommandWordIndexes(words, takes_value);
  }
  if (!places.empty() && words[places[0]] == "help") {
    Replace(words, places[0], {});
    words.emplace_back("--help");
    places = CommandWordIndexes(words, takes_value);
  }
  if (places.empty()) return words;
  const std::string_view ours = TranslateAlias(words, places);
  if (ours.empty()) {
    words[places[0]] = Lower(words[places[0]]);
    return words;
  }
  if (places.size() == 2) Replace(words, places[1], {});
  Replace(words, places[0], Split(std::string(ours)));
  return words;
}

std::vector<std::string> OtherWordsIn(std::string_view group) {
  std::vector<std::string> words;
  for (const auto& [theirs, ours] : kCommands) {
    const size_t space = theirs.rfind(' ');
    const bool grouped = space != std::string_view::npos;
    if (theirs.substr(0, grouped ? space : 0) == group) {
      words.emplace_back(theirs.substr(grouped ? space + 1 : 0));
    }
  }
  for (const auto& [action, ours] : kActions) {
    if (!CommandForPair(group, action, false).empty()) words.emplace_back(action);
  }
  return words;
}

std::string OurCommand(std::string_view command) {
  std::string_view ours = Find(kCommands, command);
  const size_t space = command.find(' ');
  if (ours.empty() && space != std::string_view::npos) {
    ours = CommandForPair(command.substr(0, space), command.substr(space + 1), false);
  }
  return std::string(ours.empty() ? command : ours);
}

std::string_view InsteadOf(std::string_view command_or_option) {
  return Find(kInstead, command_or_option);
}

}  // namespace belfry::cli
