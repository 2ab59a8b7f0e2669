// SPDX-License-Identifier: Apache-2.0
//
// belfry topic delete, of one topic or of all that match a filter.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/topic_report.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/question.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/admin/topic_size.h"
#include "common/topic/group_topics.h"
#include "common/topic/topic_pattern.h"

namespace belfry::cli {
namespace {

// Returns true if the user may inspect all matching topics. A listing leaves out the others, which
// is an error if the user may delete them.
StatusOr<bool> SeesAll(Admin& admin, const TopicDeleteCommand& command, Duration patience) {
  const std::string filter = (command.glob ? std::string(kGlobMark) : "") + command.topic;
  const auto may = [&](const char* right) {
    return admin.CheckRight({.user = "", .right = right, .topic = filter}, patience);
  };
  const auto inspects = may("operate");
  if (!inspects.ok()) return inspects.status();
  if (inspects->allowed()) return true;
  const auto deletes = may("administer");
  if (!deletes.ok()) return deletes.status();
  if (deletes->allowed()) {
    return FailedPrecondition(fmt::format(
        "nothing was deleted: finding the topics that match {} needs the permission operate for "
        "all of them; delete each topic by name",
        TerminalText(command.topic)));
  }
  return false;
}

// Adds the topic's logs, served or not, to `contents`.
void AddContents(const v1::TopicStatus& topic, v1::TopicLog& contents) {
  AddLog(topic.log(), contents);
  AddLog(topic.unserved().log(), contents);
}

// Returns the matching topics that have a log, served or not.
StatusOr<std::vector<std::string>> StoredTopics(Admin& admin, const TopicDeleteCommand& command,
                                                Duration patience, v1::TopicLog& contents) {
  const StatusOr<bool> sees_all = SeesAll(admin, command, patience);
  if (!sees_all.ok()) return sees_all.status();
  const std::string& filter = command.topic;
  std::vector<std::string> topics;
  bool is_incomplete = false;
  const Status listed = admin.ListTopics(
      TopicsMatching(filter, command.glob), patience, [&](const v1::TopicStatus& status) {
        is_incomplete = is_incomplete || status.replay_incomplete();
        const bool is_meant = !IsOwnTopic(status.topic()) || IsOwnTopic(filter);
        if (!is_meant || (!status.has_log() && !status.has_unserved())) return true;
        topics.push_back(status.topic());
        AddContents(status, contents);
        return true;
      });
  if (!listed.ok()) return listed;
  if (!*sees_all) {
    constexpr std::string_view kUnseen = "topics for which you lack the permission operate";
    if (topics.empty()) {
      return FailedPrecondition(fmt::format("nothing was deleted; {} are not found", kUnseen));
    }
    Remark(fmt::format("# {} are not found, and are not deleted", kUnseen));
  }
  if (!is_incomplete) return topics;
  return FailedPrecondition(
      "some shards did not list their topics, so nothing was deleted; check belfry status");
}

// Returns a text such as "this deletes topic a with 3 messages, 17 B".
std::string LossOfTopic(Admin& admin, const std::string& name, Duration patience) {
  const auto topic = admin.GetTopic(name, /*cluster=*/true, patience);
  std::string what = "this deletes topic " + TerminalText(name);
  if (name.starts_with(kDeadLetterPrefix)) what += ", which holds a consumer group's dead letters,";
  if (name.starts_with(kGroupStatePrefix)) {
    what += ", which holds a consumer group's settings and positions,";
  }
  if (!topic.ok() || !topic->problem().empty()) return what + " and all of its stored messages";
  v1::TopicLog contents;
  AddContents(*topic, contents);
  what += " with " + ContentsText(contents);
  return topic->settings_from() == "run_time" ? what + ", and its settings" : what;
}

std::string LossOfTopics(const std::vector<std::string>& topics, const std::string& filter,
                         const v1::TopicLog& contents) {
  constexpr size_t kNamedMax = 5;
  std::string names;
  for (size_t i = 0; i < std::min(topics.size(), kNamedMax); ++i) {
    names += (i == 0 ? "" : ", ") + TerminalText(topics[i]);
  }
  if (topics.size() > kNamedMax) names += fmt::format(" and {} more", topics.size() - kNamedMax);
  return fmt::format("this deletes {} under {} ({}) with {}", Plural(topics.size(), "topic"),
                     filter, names, ContentsText(contents));
}

std::string DeletedLine(const std::string& topic, const v1::DeleteTopicResponse& deleted,
                        bool json) {
  const v1::TopicLog& log = deleted.log();
  if (!json) return "deleted: topic " + TerminalText(topic);
  JsonObject line;
  line.Text("topic", topic).Bool("deleted", true);
  if (!deleted.has_log()) return line.Line();
  return line.Number("messages", log.head() - log.floor())
      .Number("bytes", log.bytes())
      .Number("values", log.values())
      .Number("entry_bytes", log.entry_bytes())
      .Line();
}

}  // namespace

int RunTopicDelete(const GlobalOptions& global, const TopicDeleteCommand& command) {
  if (!command.yes && !CanAsk()) {
    Fail("deleting a topic cannot be undone, and there is no terminal to confirm on; add --yes");
    return kCannotAsk;
  }
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const bool is_filter = command.wildcard || command.glob;
  v1::TopicLog contents;
  const StatusOr<std::vector<std::string>> topics =
      is_filter ? StoredTopics(**admin, command, global.timeout, contents)
                : std::vector{command.topic};
  if (!topics.ok()) return Fail(AdminProblem(topics.status()));
  const std::string shown = TerminalText(command.topic);
  if (topics->empty()) {
    Remark(fmt::format("# no stored topic matches {}", shown));
    return 0;
  }
  if (!command.yes &&
      !Confirmed(global, is_filter ? LossOfTopics(*topics, shown, contents)
                                   : LossOfTopic(**admin, command.topic, global.timeout))) {
    return Fail("nothing was deleted; answer y to delete the topic");
  }
  uint64_t count = 0;
  bool has_total = false;
  v1::TopicLog total;
  for (const std::string& topic : *topics) {
    const auto deleted = (*admin)->DeleteTopic(topic, global.timeout);
    // The topic may have been deleted since it was listed.
    if (is_filter && deleted.status().code() == StatusCode::kNotFound) continue;
    if (!deleted.ok()) return Fail(AdminProblem(deleted.status()));
    if (!PrintBlock(DeletedLine(topic, *deleted, global.json))) return Fail(kCannotWrite);
    ++count;
    has_total = has_total || deleted->has_log();
    AddLog(deleted->log(), total);
  }
  if (count != 0 && !global.json) {
    // The broker does not report the contents of a log that it retains without serving it.
    const std::string with = has_total ? " with " + ContentsText(total) : "";
    Remark(fmt::format("# deleted {}{}", Plural(count, "topic"), with));
  }
  return 0;
}

}  // namespace belfry::cli
