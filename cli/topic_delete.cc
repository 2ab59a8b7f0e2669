// SPDX-License-Identifier: Apache-2.0
//
// belfry topic delete, of one topic or of all that match a filter.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>
#include <vector>

#include "cli/admin.h"
#include "cli/admin_problem.h"
#include "cli/commands.h"
#include "cli/json_writer.h"
#include "cli/printer.h"
#include "cli/question.h"
#include "cli/text.h"
#include "common/topic/group_topics.h"

namespace belfry::cli {
namespace {

// Those that have a log.
StatusOr<std::vector<std::string>> StoredTopics(Admin& admin, const std::string& filter,
                                                Duration patience) {
  std::vector<std::string> topics;
  bool is_incomplete = false;
  const Status listed =
      admin.ListTopics(filter, /*cluster=*/true, patience, [&](const v1::TopicStatus& status) {
        is_incomplete = is_incomplete || status.replay_incomplete();
        const bool is_meant = !IsOwnTopic(status.topic()) || IsOwnTopic(filter);
        if (status.has_log() && is_meant) topics.push_back(status.topic());
        return true;
      });
  if (!listed.ok()) return listed;
  if (!is_incomplete) return topics;
  return FailedPrecondition(
      "some shards did not list their topics, so nothing was deleted; check belfry status");
}

}  // namespace

int RunTopicDelete(const GlobalOptions& global, const TopicDeleteCommand& command) {
  if (!command.yes && !CanAsk()) {
    Fail("deleting a topic cannot be undone, and there is no terminal to confirm on; add --yes");
    return kCannotAsk;
  }
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const StatusOr<std::vector<std::string>> topics =
      command.wildcard ? StoredTopics(**admin, command.topic, global.timeout)
                       : std::vector{command.topic};
  if (!topics.ok()) return Fail(AdminProblem(topics.status()));
  const std::string shown = TerminalText(command.topic);
  if (topics->empty()) {
    Remark(fmt::format("# no stored topic matches {}", shown));
    return 0;
  }
  const std::string what =
      command.wildcard
          ? fmt::format("all topics that match {} ({} now) and their", shown, topics->size())
          : fmt::format("topic {} and all of its", shown);
  if (!command.yes && !Confirmed(fmt::format("Delete {} stored messages on {}?", what,
                                             fmt::join(global.servers, " or ")))) {
    return Fail("nothing was deleted; answer y to delete the topic");
  }
  for (const std::string& topic : *topics) {
    const Status status = (*admin)->DeleteTopic(topic, global.timeout);
    // It may have gone since it was listed.
    if (command.wildcard && status.code() == StatusCode::kNotFound) continue;
    if (!status.ok()) return Fail(AdminProblem(status));
    if (!PrintBlock(global.json ? JsonObject().Text("topic", topic).Bool("deleted", true).Line()
                                : fmt::format("deleted: topic {}", TerminalText(topic)))) {
      return Fail(kCannotWrite);
    }
  }
  return 0;
}

}  // namespace belfry::cli
