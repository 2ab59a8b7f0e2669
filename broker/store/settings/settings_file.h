// SPDX-License-Identifier: Apache-2.0
//
// What was set at run time for topics, kept in <node.data_dir>/topic-settings so that it holds
// after a restart. What is not of the format is an error and never passed over:
//
//     file   = "belfry-topic-settings " format "\n" line* "end " count " " check "\n" [journal]
//     line   = kind " " replay " " durability " " age " " bytes " " messages " " text "\n"
//     format = 1; 2 if any topic has more than one copy: lines have their number before `text`;
//              3 if any topic keeps values: lines have the number of copies and the number of keys
//              4 if any setting is partial: lines also have their SettingFields, and a filter may
//                have several lines; or after a restore: there is a line "restored " node "\n"
//              5 if any filter has a glob, written as in rule_filter.h; otherwise as 4
//              6 if any setting has a ReplicasSource, which is added to its fields times 256
//     kind   = "topic" | "filter"        filters in their order of precedence
//     replay = "none" | "memory" | "disk"        durability = "sync" | "async"
//     age    = milliseconds; 0: no limit, as for bytes and messages
//     text   = the topic or filter; it holds no line break and no tab
//     count  = how many lines; check = FNV-1a 64 of all bytes before "end", 16 hexadecimal digits
//     journal = what follows the whole in journal_file.h, if format 4 has the line "journal\n". A
//              change has items, each ended by a tab: a line without its "\n"; "reset " topic; or
//              "filters", after which all filters follow
//
// Threads: Confined to the caller; all block on the disk. Errors: DATA_LOSS if the file is not
// whole or of a newer format, FAILED_PRECONDITION if it cannot be read or written; each names the
// file and what to do.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "broker/store/files/journal_file.h"
#include "broker/store/settings/topic_rules.h"
#include "common/status.h"

namespace belfry::store {

std::string SettingsFilePath(const std::string& data_dir);

// Puts what stands in the file, if there is one, into `rules`.
Status ReadSettingsFile(const std::string& path, TopicRules& rules);

class SettingsWriter {
 public:
  explicit SettingsWriter(std::string path) : file_(std::move(path)) {}

  // Makes the folder if it is not there (mode 0700). When it returns, the rules outlive a power
  // cut; when it fails, the old ones stand. `before_it_counts` as of ReplaceFile.
  Status Write(const TopicRules& rules, const std::function<Status()>& before_it_counts = {});

 private:
  JournalFile file_;
  // What the file says, if its format takes changes.
  std::optional<TopicRules::RunTime> written_;
  bool had_sources_ = false;
};

inline Status WriteSettingsFile(const std::string& path, const TopicRules& rules,
                                const std::function<Status()>& before_it_counts = {}) {
  return SettingsWriter(path).Write(rules, before_it_counts);
}

}  // namespace belfry::store
