// SPDX-License-Identifier: Apache-2.0
#include "cli/output/disk_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/output/delivery_report.h"
#include "cli/terminal/table.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/admin/topic_size.h"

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
  incomplete = incomplete || !topic.missing_nodes().empty() || !topic.problem().empty();
  if (topic.has_unserved()) {
    const uint64_t size = SizeOf(topic.unserved().log());
    ++unserved;
    unserved_bytes += size;
    total_bytes += size * topic.unserved().replicas();
    if (size >= largest_unserved_bytes) {
      largest_unserved_bytes = size;
      largest_unserved = topic.topic();
    }
  }
  if (!topic.has_log() || topic.settings().replay() != "disk") return;
  ++topics;
  messages += topic.log().head() - topic.log().floor();
  bytes += topic.log().bytes();
  entries += topic.log().values();
  entry_bytes += topic.log().entry_bytes();
  const uint32_t replicas = std::max(topic.settings().replicas(), 1U);
  replica_bytes += topic.log().bytes() * replicas;
  total_bytes += SizeOf(topic.log()) * replicas;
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
  if (sizes.entries != 0) {
    add("entries", sizes.entry_bytes,
        fmt::format("the values of {}, which retention does not remove",
                    Plural(sizes.entries, "key")));
  }
  if (sizes.unserved != 0) {
    add("unserved", sizes.unserved_bytes,
        fmt::format("{} without replay = \"disk\", {}{}; belfry topic delete frees the space",
                    Plural(sizes.unserved, "log"), sizes.unserved == 1 ? "of " : "the largest of ",
                    TerminalText(sizes.largest_unserved)));
  }
  if (sizes.total_bytes != sizes.bytes + sizes.entry_bytes + sizes.unserved_bytes) {
    add("replicas", sizes.total_bytes, "the same with all their replicas");
  }
  const uint64_t tables = OfAllNodes(use, &Node::table_bytes);
  const bool is_comparable = !sizes.incomplete && use.missing_nodes().empty();
  add("tables", tables,
      !is_comparable ? "the topics, their indexes, and deleted data until it is compacted"
      : tables > sizes.total_bytes
          ? fmt::format("of these, at least {} are indexes, idempotency keys, and deleted or "
                        "replaced data; compactions free only the last",
                        BytesText(tables - sizes.total_bytes))
          : "the topics, compressed, but for the latest writes");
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
      .Number("entries", sizes.entries)
      .Number("entry_bytes", sizes.entry_bytes)
      .Number("unserved_logs", sizes.unserved)
      .Number("unserved_bytes", sizes.unserved_bytes)
      .Number("total_bytes", sizes.total_bytes)
      .Bool("incomplete", sizes.incomplete)
      .Raw("nodes", JsonArray(use.nodes(), NodeDiskJson))
      .Raw("missing_nodes", JsonArray(use.missing_nodes(), MissingNodeJson))
      .Line();
}

}  // namespace belfry::cli
