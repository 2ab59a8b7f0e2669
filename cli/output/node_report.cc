// SPDX-License-Identifier: Apache-2.0
#include "cli/output/node_report.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/output/cluster_report.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

// Above this part of its memory the node sheds queued messages.
constexpr double kSheddingFrom = 0.7;

double UsedPart(const v1::NodeStatus& node) {
  return node.memory_limit() == 0
             ? 0
             : static_cast<double>(node.memory_used()) / static_cast<double>(node.memory_limit());
}

// Painted if there are any.
std::string Loss(uint64_t count, std::string_view what, const Style& style) {
  const std::string text = fmt::format("{} {}", count, what);
  return count > 0 ? style.Yellow(text) : text;
}

std::string HoldersText(const v1::StoreStatus& store) {
  if (store.holders() == 0 && store.holders_gone() == 0) return "";
  return fmt::format("holders       {} with members or leases here, {} expired since startup\n",
                     Plural(store.holders(), "client"), store.holders_gone());
}

// `shared`: other nodes take the messages of some topics that it has, too.
std::string StoreText(const v1::StoreStatus& store, bool shared, const Style& style) {
  if (store.state().empty() || store.state() == "none") return "store         not in use\n";
  const std::string state = TerminalText(store.state());
  if (store.state() == "offline") {
    return fmt::format("store         {} in {}\nreason        {}\n", style.Red(state),
                       TerminalText(store.data_dir()), TerminalText(store.reason()));
  }
  std::string text = fmt::format(
      "store         {} in {}, {} free, {}{}\n"
      "written       {} in {} since startup, {}, {} queued\n",
      store.state() == "serving" ? style.Green(state) : style.Red(state),
      TerminalText(store.data_dir()), BytesText(store.free_bytes()),
      shared ? "accepts writes for " : "", Plural(store.topics(), "topic"),
      Plural(store.messages(), "message"), Plural(store.commits(), "commit"),
      BytesText(store.bytes()), BytesText(store.queued_bytes()));
  if (store.created()) text += "new store     created empty since startup\n";
  if (!store.reason().empty()) {
    text += fmt::format("reason        {}\n", TerminalText(store.reason()));
  }
  return text;
}

std::string MemoryUseText(const v1::NodeStatus& node) {
  if (!node.has_memory_use()) return "";
  const v1::MemoryUse& use = node.memory_use();
  return fmt::format(
      "memory use    messages {}, in-memory topics {}, connections {}, storage {}, replication {}, "
      "other {}\n",
      BytesText(use.messages()), BytesText(use.in_memory_topics()), BytesText(use.connections()),
      BytesText(use.storage()), BytesText(use.replication()), BytesText(use.other()));
}

std::string MemoryUseJson(const v1::MemoryUse& use) {
  return JsonObject()
      .Number("messages", use.messages())
      .Number("in_memory_topics", use.in_memory_topics())
      .Number("connections", use.connections())
      .Number("storage", use.storage())
      .Number("replication", use.replication())
      .Number("other", use.other())
      .Line();
}

std::string StoreJson(const v1::StoreStatus& store) {
  return JsonObject()
      .Text("state", store.state())
      .Text("reason", store.reason())
      .Text("data_dir", store.data_dir())
      .Number("free_bytes", store.free_bytes())
      .Number("commits", store.commits())
      .Number("messages", store.messages())
      .Number("bytes", store.bytes())
      .Number("topics", store.topics())
      .Number("queued_bytes", store.queued_bytes())
      .Number("holders", store.holders())
      .Number("holders_gone", store.holders_gone())
      .Bool("created", store.created())
      .Line();
}

}  // namespace

std::string MemoryText(const v1::NodeStatus& node) {
  if (node.memory_limit() == 0) {
    return fmt::format("{}, no limit", BytesText(node.memory_used()));
  }
  return fmt::format("{} of {} ({:.0f} %)", BytesText(node.memory_used()),
                     BytesText(node.memory_limit()), UsedPart(node) * 100);
}

std::string NodeText(const v1::NodeStatus& node, const std::string& server, const Style& style,
                     const v1::NodeCopies* copies) {
  std::string text;
  text +=
      fmt::format("node          {} at {}, version {}\n", style.Bold(TerminalText(node.node_id())),
                  TerminalText(server), TerminalText(node.version()));
  if (!node.cluster_id().empty()) {
    const uint32_t nodes = node.cluster_nodes();
    const std::string up = fmt::format("{} of {} nodes up", node.cluster_nodes_up(), nodes);
    text += fmt::format("cluster       {}, {}\n", TerminalText(node.cluster_id()),
                        nodes == 1                         ? "single node"
                        : node.cluster_nodes_up() == nodes ? up
                                                           : style.Red(up));
  }
  text += fmt::format("state         {}, up {}\n",
                      node.ready() ? style.Green("ready") : style.Red("not ready"),
                      AgeText(node.uptime_ms()));
  for (const std::string& reason : node.reasons()) {
    text += fmt::format("reason        {}\n", TerminalText(reason));
  }
  for (const std::string& warning : node.warnings()) {
    text += fmt::format("warning       {}\n", TerminalText(warning));
  }
  text +=
      fmt::format("clients       {}, {}, {}\n", Plural(node.connections(), "connection"),
                  Plural(node.sessions(), "session"), Plural(node.subscriptions(), "subscription"));
  if (node.websockets() != 0) text += fmt::format("websockets    {}\n", node.websockets());
  text += fmt::format("sessions      {} waiting for their client, {} resumed after a disconnect\n",
                      node.sessions_parked(), node.sessions_resumed());
  text +=
      fmt::format("messages in   {} ({:.1f}/s)\n", node.messages_in(), node.messages_in_per_s());
  text += fmt::format("deliveries    {} ({:.1f}/s), {}, {} by newer ones\n", node.deliveries_out(),
                      node.deliveries_out_per_s(), Loss(node.dropped(), "lost", style),
                      fmt::format("{} replaced", node.conflated()));
  text += fmt::format("topics        {} tracked, {}\n", node.topics_tracked(),
                      Loss(node.messages_untracked(), "messages to untracked topics", style));
  const std::string memory = MemoryText(node);
  text += fmt::format("memory        {}, {}\n",
                      UsedPart(node) >= kSheddingFrom ? style.Red(memory) : memory,
                      Loss(node.shed(), "messages shed", style));
  text += MemoryUseText(node);
  if (node.evictions() != 0) {
    text += fmt::format("evicted       {}, to free memory; see belfry sessions\n",
                        style.Yellow(Plural(node.evictions(), "client")));
  }
  text += StoreText(node.store(), copies != nullptr, style) + HoldersText(node.store());
  if (copies != nullptr) {
    const std::string groups = CopiesText(*copies);
    text += fmt::format("replicas      {} (counted in shards)\n",
                        copies->whole() < copies->groups() ? style.Yellow(groups) : groups);
  }
  text += fmt::format("process       {} resident, {:.2f} s of CPU, {}\n",
                      BytesText(node.resident_bytes()), static_cast<double>(node.cpu_us()) / 1e6,
                      Plural(node.reactors(), "reactor"));
  return text;
}

std::string NodeJson(const v1::NodeStatus& node, const std::string& server,
                     const v1::NodeCopies* copies) {
  JsonObject json;
  json.Text("node", node.node_id())
      .Text("cluster", node.cluster_id())
      .Number("cluster_nodes", node.cluster_nodes())
      .Number("cluster_nodes_up", node.cluster_nodes_up())
      .Text("server", server)
      .Text("version", node.version())
      .Bool("ready", node.ready())
      .Raw("reasons", JsonArray(node.reasons(), JsonString))
      .Raw("warnings", JsonArray(node.warnings(), JsonString))
      .Number("uptime_ms", node.uptime_ms())
      .Number("reactors", node.reactors())
      .Number("connections", node.connections())
      .Number("websockets", node.websockets())
      .Number("sessions", node.sessions())
      .Number("sessions_parked", node.sessions_parked())
      .Number("sessions_resumed", node.sessions_resumed())
      .Number("subscriptions", node.subscriptions())
      .Number("messages_in", node.messages_in())
      .Number("deliveries_out", node.deliveries_out())
      .Number("dropped", node.dropped())
      .Number("client_queued", node.client_queued())
      .Number("client_dropped", node.client_dropped())
      .Number("shed", node.shed())
      .Number("conflated", node.conflated())
      .Decimal("messages_in_per_s", node.messages_in_per_s(), 1)
      .Decimal("deliveries_out_per_s", node.deliveries_out_per_s(), 1)
      .Number("resident_bytes", node.resident_bytes())
      .Number("cpu_us", node.cpu_us())
      .Number("memory_used", node.memory_used())
      .Number("memory_limit", node.memory_limit())
      .Raw("memory_use", node.has_memory_use() ? MemoryUseJson(node.memory_use()) : "null")
      .Number("evictions", node.evictions())
      .Number("topics_tracked", node.topics_tracked())
      .Number("messages_untracked", node.messages_untracked())
      .Raw("store", StoreJson(node.store()));
  if (copies != nullptr) json.Raw("copies", CopiesJson(*copies));
  return json.Line();
}

}  // namespace belfry::cli
