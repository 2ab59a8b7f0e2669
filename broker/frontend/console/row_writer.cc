// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/console/row_writer.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "broker/frontend/admin/message_json.h"
#include "common/admin/session_order.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::console {
namespace {

void AppendScanned(uint64_t scanned, std::string& lines) {
  lines += fmt::format("{{\"scanned\":{}}}\n", scanned);
}

class ListWriter final : public RowWriter {
 public:
  ListWriter(const google::protobuf::Message& prototype, uint64_t limit, size_t payload_bytes_max)
      : item_(prototype.New()), left_(limit), payload_bytes_max_(payload_bytes_max) {}

  void Add(std::string_view message, Instant /*now*/, std::string& lines) override {
    more_ = left_ == 0;
    if (more_ || !rpc::ParseMessage(message, *item_).ok()) return;
    --left_;
    AppendItem(*item_, payload_bytes_max_, lines);
  }
  bool more() const override { return more_; }

 private:
  const std::unique_ptr<google::protobuf::Message> item_;
  uint64_t left_;
  const size_t payload_bytes_max_;
  bool more_ = false;
};

class TopicOrderWriter final : public RowWriter {
 public:
  // One more than the limit shows that there are more.
  explicit TopicOrderWriter(const TopicOrder::Options& options)
      : limit_(options.limit), order_({options.sort, options.depth, options.limit + 1}) {}

  void Add(std::string_view message, Instant /*now*/, std::string& lines) override {
    if (!rpc::ParseMessage(message, topic_).ok()) return;
    if (topic_.missing_nodes_size() != 0) return AppendItem(topic_, 0, lines);
    ++scanned_;
    order_.Add(topic_);
  }
  void Tick(std::string& lines) override { AppendScanned(scanned_, lines); }
  void End(std::string& lines) override {
    Tick(lines);
    std::vector<TopicTotal> totals = order_.Take();
    more_ = totals.size() > limit_;
    if (more_) totals.pop_back();
    for (const TopicTotal& total : totals) {
      lines += fmt::format("{{\"item\":{{\"topics\":{},\"sums\":{}}}}}\n", total.topics,
                           admin::MessageJson(total.sums));
    }
  }
  bool more() const override { return more_; }

 private:
  const uint64_t limit_;
  TopicOrder order_;
  v1::TopicStatus topic_;
  uint64_t scanned_ = 0;
  bool more_ = false;
};

class SessionOrderWriter final : public RowWriter {
 public:
  SessionOrderWriter(SessionSort sort, std::string match, uint64_t limit)
      : match_(std::move(match)), limit_(limit), order_(limit + 1, {sort}) {}

  void Add(std::string_view message, Instant /*now*/, std::string& lines) override {
    v1::SessionStatus session;
    if (!rpc::ParseMessage(message, session).ok()) return;
    if (session.missing_nodes_size() != 0) return AppendItem(session, 0, lines);
    ++scanned_;
    if (Mentions(session, match_)) order_.Add(std::move(session));
  }
  void Tick(std::string& lines) override { AppendScanned(scanned_, lines); }
  void End(std::string& lines) override {
    std::vector<v1::SessionStatus> sessions = order_.Take();
    more_ = sessions.size() > limit_;
    if (more_) sessions.pop_back();
    for (const v1::SessionStatus& session : sessions) AppendItem(session, 0, lines);
  }
  bool more() const override { return more_; }

 private:
  const std::string match_;
  const uint64_t limit_;
  SessionOrder order_;
  uint64_t scanned_ = 0;
  bool more_ = false;
};

}  // namespace

void AppendItem(const google::protobuf::Message& item, size_t payload_bytes_max,
                std::string& lines) {
  lines += fmt::format("{{\"item\":{}}}\n", admin::MessageJson(item, payload_bytes_max));
}

std::unique_ptr<RowWriter> MakeListWriter(const google::protobuf::Message& prototype,
                                          uint64_t limit, size_t payload_bytes_max) {
  return std::make_unique<ListWriter>(prototype, limit, payload_bytes_max);
}

std::unique_ptr<RowWriter> MakeTopicOrderWriter(const TopicOrder::Options& options) {
  return std::make_unique<TopicOrderWriter>(options);
}

std::unique_ptr<RowWriter> MakeSessionOrderWriter(SessionSort sort, std::string match,
                                                  uint64_t limit) {
  return std::make_unique<SessionOrderWriter>(sort, std::move(match), limit);
}

}  // namespace belfry::frontend::console
