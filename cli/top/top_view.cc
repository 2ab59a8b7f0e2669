// SPDX-License-Identifier: Apache-2.0
#include "cli/top/top_view.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/output/delivery_report.h"
#include "cli/output/event_format.h"
#include "cli/output/node_report.h"
#include "cli/output/session_report.h"
#include "cli/output/topic_report.h"
#include "cli/text/amount_text.h"
#include "cli/text/display_width.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

// How many topics and sessions an object of JSON holds.
constexpr int kListedMax = 10;
// Below this height a screen has no empty lines and no line about keys.
constexpr size_t kRowsForComfort = 16;

// "12:00:01Z" of "2026-01-02T12:00:01.000000Z".
std::string ClockText(int64_t unix_us) {
  const std::string time = Rfc3339(unix_us);
  return time.size() < 19 ? "" : time.substr(11, 8) + "Z";
}

// Narrower than the tables of `topics` and `sessions`: what ranks a row stands first, what may be
// long and cut off last.
std::vector<Table::Column> TopicsOnScreen() {
  return {{"RATE/S", true}, {"MESSAGES", true}, {"SUBS", true}, {"TOPIC"}};
}

std::vector<std::string> CellsOf(const v1::TopicStatus& topic) {
  return {fmt::format("{:.1f}", topic.messages_in_per_s()), fmt::format("{}", topic.messages_in()),
          fmt::format("{}", topic.subscribers()), TerminalText(topic.topic())};
}

std::vector<Table::Column> SessionsOnScreen() {
  return {{"QUEUED", true}, {"BYTES", true}, {"OLDEST", true}, {"LOST", true},
          {"STATE"},        {"SESSION"},     {"CLIENT"}};
}

std::vector<std::string> CellsOf(const v1::SessionStatus& session) {
  return {fmt::format("{}", session.queued_messages()),
          BytesText(session.queued_bytes()),
          session.queued_messages() == 0 ? "-" : AgeText(session.oldest_ms()),
          fmt::format("{}", session.dropped() + session.client_dropped()),
          StateText(session),
          session.session_id(),
          TerminalText(session.client_id())};
}

// The node that answers, with the figures of all.
v1::NodeStatus SumsOf(const TopView& view) {
  v1::NodeStatus sums = view.overview.node();
  const std::vector<v1::NodeStatus> nodes = NodesOf(view.overview, view.cluster);
  const auto sum = [&nodes](auto read) {
    decltype((nodes.front().*read)()) all = 0;
    for (const v1::NodeStatus& node : nodes) all += (node.*read)();
    return all;
  };
  using Node = v1::NodeStatus;
  sums.set_messages_in_per_s(sum(&Node::messages_in_per_s));
  sums.set_deliveries_out_per_s(sum(&Node::deliveries_out_per_s));
  sums.set_dropped(sum(&Node::dropped));
  sums.set_client_dropped(sum(&Node::client_dropped));
  sums.set_conflated(sum(&Node::conflated));
  sums.set_connections(sum(&Node::connections));
  sums.set_sessions(sum(&Node::sessions));
  sums.set_sessions_parked(sum(&Node::sessions_parked));
  sums.set_subscriptions(sum(&Node::subscriptions));
  sums.set_memory_used(sum(&Node::memory_used));
  sums.set_memory_limit(sum(&Node::memory_limit));
  return sums;
}

class Screen {
 public:
  Screen(const TopView& view, ScreenSize size, const Style& style)
      : view_(view), overview_(view.overview), node_(SumsOf(view)), size_(size), style_(style) {}

  std::vector<std::string> Lines() {
    AddHead();
    if (overview_.has_node()) {
      AddFigures();
      if (view_.cluster) AddNodes();
      AddTables();
    }
    if (comfortable()) {
      while (lines_.size() + 1 < size_.rows) lines_.emplace_back();
      Add("q to quit   " + ClockText(view_.time_unix_us), &Style::Dim);
    }
    if (lines_.size() > size_.rows) lines_.resize(size_.rows);
    return std::move(lines_);
  }

 private:
  using Paint = std::string (Style::*)(std::string_view) const;

  bool comfortable() const { return size_.rows >= kRowsForComfort; }

  void Add(const std::string& text, Paint paint = nullptr) {
    const std::string cut = CutToWidth(text, size_.columns);
    lines_.push_back(paint == nullptr ? cut : (style_.*paint)(cut));
  }

  void AddHead() {
    if (overview_.has_node() && view_.cluster) {
      Add(fmt::format("belfry top   {} of cluster {}, through {}",
                      Plural(NodesOf(overview_, true).size(), "node"),
                      TerminalText(node_.cluster_id()), TerminalText(view_.server)),
          &Style::Bold);
    } else if (overview_.has_node()) {
      const int nodes = overview_.nodes_size();
      Add(fmt::format("belfry top   node {} at {}{}   {}   up {}", TerminalText(node_.node_id()),
                      TerminalText(view_.server),
                      nodes > 1 ? fmt::format(" (1 of {} nodes)", nodes) : "",
                      node_.ready() ? "ready" : "not ready", AgeText(node_.uptime_ms())),
          &Style::Bold);
    } else {
      Add("belfry top", &Style::Bold);
    }
    if (!view_.problem.empty()) {
      Add(fmt::format("retrying: {}", TerminalText(view_.problem)), &Style::Red);
    } else if (overview_.has_node() && !node_.ready() && !node_.reasons().empty()) {
      Add(TerminalText(node_.reasons(0)), &Style::Yellow);
    }
  }

  void AddFigures() {
    Add(fmt::format("in {:.1f}/s   out {:.1f}/s   lost {}{}{}{}", node_.messages_in_per_s(),
                    node_.deliveries_out_per_s(), node_.dropped(),
                    view_.lost_per_s ? fmt::format(" ({:.0f}/s)", *view_.lost_per_s) : "",
                    node_.client_dropped() > 0
                        ? fmt::format("   lost in clients {}", node_.client_dropped())
                        : "",
                    node_.conflated() > 0 ? fmt::format("   replaced {}", node_.conflated()) : ""),
        view_.lost_per_s.value_or(0) > 0 ? &Style::Yellow : nullptr);
    Add(fmt::format("{}, {} ({} waiting for their client), {}",
                    Plural(node_.connections(), "connection"), Plural(node_.sessions(), "session"),
                    node_.sessions_parked(), Plural(node_.subscriptions(), "subscription")));
    Add(fmt::format("memory {}   CPU {}", MemoryText(node_),
                    view_.cpu_percent ? fmt::format("{:.0f} %", *view_.cpu_percent) : "-"));
  }

  // They get at most a third of the screen.
  void AddNodes() {
    for (const v1::MissingNode& node : overview_.missing_nodes()) {
      Add(TerminalText(fmt::format("node {} is missing: {}", node.node_id(), node.reason())),
          &Style::Yellow);
    }
    if (comfortable()) lines_.emplace_back();
    Table table({{"IN/S", true},
                 {"OUT/S", true},
                 {"SESSIONS", true},
                 {"LOST", true},
                 {"MEMORY", true},
                 {"NODE"}},
                Style());
    for (const v1::NodeStatus& node : NodesOf(overview_, true)) {
      if (table.rows() >= size_.rows / 3) break;
      table.Add({fmt::format("{:.1f}", node.messages_in_per_s()),
                 fmt::format("{:.1f}", node.deliveries_out_per_s()),
                 fmt::format("{}", node.sessions()), fmt::format("{}", node.dropped()),
                 BytesText(node.memory_used()), TerminalText(node.node_id())});
    }
    AddTable(table, "", "");
  }

  // Both tables share what is left of the screen; what one does not need is the other's.
  void AddTables() {
    const size_t gaps = comfortable() ? 2 : 0;
    const size_t taken = lines_.size() + gaps + (comfortable() ? 1 : 0);
    // A table is its heading and at least one row.
    if (size_.rows < taken + 2) return;
    const size_t space = size_.rows - taken;
    const bool both = space >= 4;
    const size_t sessions_want = std::max(overview_.slowest_sessions_size(), 1) + 1;
    const size_t topics_want = std::max(overview_.busiest_topics_size(), 1) + 1;
    const size_t half = space / 2;
    const size_t for_sessions =
        both ? std::min(sessions_want, std::max(half, space - std::min(topics_want, space))) : 0;
    AddTopics(space - for_sessions);
    if (both) AddSessions(for_sessions);
  }

  void AddTopics(size_t rows) {
    if (comfortable()) lines_.emplace_back();
    Table table(TopicsOnScreen(), Style());
    bool incomplete = false;
    for (const v1::TopicStatus& topic : overview_.busiest_topics()) {
      if (table.rows() + 1 < rows) table.Add(CellsOf(topic));
      incomplete = incomplete || topic.incomplete();
    }
    std::string note;
    if (overview_.lists_age_ms() >= 2000) {
      note = fmt::format("   (as of {} ago)", AgeText(overview_.lists_age_ms()));
    }
    if (incomplete) note += "   (incomplete: see limits.topics)";
    AddTable(table, note, overview_.busiest_topics().empty() ? "no topics" : "");
  }

  void AddSessions(size_t rows) {
    if (comfortable()) lines_.emplace_back();
    Table table(SessionsOnScreen(), Style());
    const int shown = std::min(overview_.slowest_sessions_size(), static_cast<int>(rows) - 1);
    for (int i = 0; i < shown; ++i) table.Add(CellsOf(overview_.slowest_sessions(i)));
    const size_t first = lines_.size() + 1;
    AddTable(table, "", shown == 0 ? "no sessions" : "");
    for (int i = 0; i < shown; ++i) {
      if (overview_.slowest_sessions(i).slow())
        lines_[first + i] = style_.Yellow(lines_[first + i]);
    }
  }

  void AddTable(Table& table, const std::string& note, const std::string& instead) {
    bool heading = true;
    for (const std::string& line : table.Take()) {
      Add(heading ? line + note : line, heading ? &Style::Bold : nullptr);
      heading = false;
    }
    if (!instead.empty()) Add(instead, &Style::Dim);
  }

  const TopView& view_;
  const v1::Overview& overview_;
  const v1::NodeStatus node_;
  const ScreenSize size_;
  const Style& style_;
  std::vector<std::string> lines_;
};

template <class Item>
std::string ListJson(const google::protobuf::RepeatedPtrField<Item>& items,
                     std::string (*json)(const Item&)) {
  std::string list;
  for (int i = 0; i < std::min(items.size(), kListedMax); ++i) {
    list += (i == 0 ? "" : ",") + json(items[i]);
  }
  return "[" + list + "]";
}

}  // namespace

std::vector<v1::NodeStatus> NodesOf(const v1::Overview& overview, bool cluster) {
  if (!cluster || overview.statuses().empty()) return {overview.node()};
  return {overview.statuses().begin(), overview.statuses().end()};
}

std::vector<std::string> TopScreen(const TopView& view, ScreenSize size, const Style& style) {
  return Screen(view, size, style).Lines();
}

std::string TopJson(const TopView& view) {
  JsonObject json;
  json.Text("time", Rfc3339(view.time_unix_us));
  if (view.problem.empty()) {
    json.Null("error");
  } else {
    json.Text("error", view.problem);
  }
  // What is no longer true is not repeated.
  if (!view.problem.empty() || !view.overview.has_node()) {
    return json.Null("node")
        .Null("lost_per_s")
        .Null("cpu_percent")
        .Null("lists_age_ms")
        .Raw("topics", "[]")
        .Raw("sessions", "[]")
        .Line();
  }
  json.Raw("node", NodeJson(view.overview.node(), view.server));
  if (view.cluster) {
    const auto node_json = [&view](const v1::NodeStatus& node) {
      return NodeJson(node, view.server);
    };
    json.Raw("nodes", JsonArray(NodesOf(view.overview, true), node_json))
        .Raw("missing_nodes", JsonArray(view.overview.missing_nodes(), MissingNodeJson));
  }
  for (const auto& [name, value] :
       {std::pair{"lost_per_s", view.lost_per_s}, std::pair{"cpu_percent", view.cpu_percent}}) {
    if (value) {
      json.Decimal(name, *value, 1);
    } else {
      json.Null(name);
    }
  }
  return json.Number("lists_age_ms", view.overview.lists_age_ms())
      .Raw("topics", ListJson(view.overview.busiest_topics(), &TopicJson))
      .Raw("sessions", ListJson(view.overview.slowest_sessions(), &SessionJson))
      .Line();
}

}  // namespace belfry::cli
