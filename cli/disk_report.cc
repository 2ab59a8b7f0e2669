// SPDX-License-Identifier: Apache-2.0
#include "cli/disk_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/amount_text.h"
#include "cli/delivery_report.h"
#include "cli/json_writer.h"
#include "cli/table.h"
#include "cli/text.h"

namespace belfry::cli {
namespace {

uint64_t UsedBytes(const v1::NodeDiskUse& node) {
  return node.table_bytes() + node.log_bytes() + node.reserved_bytes() + node.ballast_bytes() +
         node.other_bytes();
}

template <class Read>
uint64_t OfAllNodes(const v1::DiskUse& use, Read read) {
  uint64_t sum = 0;
  for (const v1::NodeDiskUse& node : use.nodes()) sum += std::invoke(read, node);
  return sum;
}

std::string NodeDiskJson(const v1::NodeDiskUse& node) {
  return JsonObject()
      .Text("node", node.node_id())
      .Text("data_dir", node.data_dir())
      .Number("used_bytes", UsedBytes(node))
      .Number("table_bytes", node.table_bytes())
      .Number("log_bytes", node.log_bytes())
      .Number("reserved_bytes", node.reserved_bytes())
      .Number("ballast_bytes", node.ballast_bytes())
      .Number("other_bytes", node.other_bytes())
      .Number("free_bytes", node.free_bytes())
      .TextOrNull("problem", node.problem())
      .Line();
}

}  // namespace

void TopicSizes::Add(const v1::TopicStatus& topic) {
  incomplete = incomplete || !topic.missing_nodes().empty();
  if (!topic.has_log() || topic.settings().replay() != "disk") return;
  ++topics;
  messages += topic.log().head() - topic.log().floor();
  bytes += topic.log().bytes();
  replica_bytes += topic.log().bytes() * std::max(topic.settings().replicas(), 1U);
}

std::string DiskText(const v1::DiskUse& use, const TopicSizes& sizes, const Style& style) {
  using Node = v1::NodeDiskUse;
  Table table({{"NODE"},
               {"USED", true},
               {"TABLES", true},
               {"LOGS", true},
               {"RESERVED", true},
               {"BALLAST", true},
               {"FREE", true},
               {"DIRECTORY"}},
              style);
  for (const Node& node : use.nodes()) {
    table.Add(
        {TerminalText(node.node_id()), BytesText(UsedBytes(node)), BytesText(node.table_bytes()),
         BytesText(node.log_bytes()), BytesText(node.reserved_bytes()),
         BytesText(node.ballast_bytes()), BytesText(node.free_bytes()),
         TerminalText(node.data_dir() +
                      (node.problem().empty() ? "" : " (" + node.problem() + ")"))},
        !node.problem().empty());
  }
  std::string text = fmt::format("{}\n\n", fmt::join(table.Take(), "\n"));
  const auto add = [&text](std::string_view label, uint64_t bytes, const std::string& what) {
    text += fmt::format("{:<10}{:>10}  {}\n", label, BytesText(bytes), what);
  };
  add("topics", sizes.bytes,
      fmt::format("{}{} in {}", sizes.incomplete ? "at least " : "",
                  Plural(sizes.messages, "message"), Plural(sizes.topics, "persistent topic")));
  if (sizes.replica_bytes != sizes.bytes) {
    add("replicas", sizes.replica_bytes, "the same with all their replicas");
  }
  const uint64_t tables = OfAllNodes(use, &Node::table_bytes);
  add("tables", tables,
      sizes.incomplete ? "the messages, their indexes, and deleted ones until they are compacted"
      : tables > sizes.replica_bytes
          ? fmt::format("of these, at least {} are indexes, and deleted or expired messages that "
                        "the next compaction removes",
                        BytesText(tables - sizes.replica_bytes))
          : "the messages, compressed, but for the latest");
  add("logs", OfAllNodes(use, &Node::log_bytes),
      "the latest writes, until they are in the tables and on all replicas");
  add("reserved", OfAllNodes(use, &Node::reserved_bytes), "allocated ahead for files that grow");
  add("ballast", OfAllNodes(use, &Node::ballast_bytes),
      "given up when the disk is full (store.ballast)");
  return text;
}

std::string DiskJson(const v1::DiskUse& use, const TopicSizes& sizes) {
  return JsonObject()
      .Number("used_bytes", OfAllNodes(use, UsedBytes))
      .Number("topics", sizes.topics)
      .Number("messages", sizes.messages)
      .Number("topic_bytes", sizes.bytes)
      .Number("replica_bytes", sizes.replica_bytes)
      .Bool("incomplete", sizes.incomplete)
      .Raw("nodes", JsonArray(use.nodes(), NodeDiskJson))
      .Raw("missing_nodes", JsonArray(use.missing_nodes(), MissingNodeJson))
      .Line();
}

}  // namespace belfry::cli
