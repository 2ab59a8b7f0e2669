// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/settings_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

#include "broker/store/files/file_bytes.h"
#include "broker/store/settings/topic_change.h"
#include "common/fnv1a.h"
#include "common/topic/topic.h"

namespace belfry::store {
namespace {

constexpr std::string_view kMagic = "belfry-topic-settings ";
constexpr uint64_t kFormatMax = 6;
constexpr int kReplicasSourceShift = 8;
constexpr std::string_view kRestoredLine = "restored ";
constexpr std::string_view kJournalLine = "journal";
constexpr std::string_view kResetItem = "reset ";
constexpr std::string_view kFiltersItem = "filters";
// A million topics of the longest names do not fit; nobody sets those one by one.
constexpr size_t kSettingsFileBytesMax = size_t{256} << 20;
constexpr uint64_t kNanosPerMilli = 1'000'000;

Status Damaged(const std::string& path, std::string_view what) {
  return DataLoss(fmt::format(
      "{} is damaged: {}; restore it from a backup, or move it aside: a node of a cluster "
      "then takes the topic settings that were made at run time from shared-settings, "
      "and a single node discards them",
      path, what));
}

// The text up to `end`, which is taken away with it; none: there is no such byte.
std::optional<std::string_view> Take(std::string_view& text, char end) {
  const size_t at = text.find(end);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view part = text.substr(0, at);
  text.remove_prefix(at + 1);
  return part;
}

bool ParseNumber(std::string_view text, uint64_t* number, int base = 10) {
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, *number, base);
  return error == std::errc() && rest == end && !text.empty();
}

bool TakeNumber(std::string_view& line, uint64_t* number) {
  const auto part = Take(line, ' ');
  return part && ParseNumber(*part, number);
}

bool TakeSettings(std::string_view& line, uint64_t format, PartialSettings& set) {
  TopicSettings* const settings = &set.values;
  const auto replay = Take(line, ' ');
  const auto durability = Take(line, ' ');
  uint64_t age_ms = 0;
  if (!replay || !durability || !TakeNumber(line, &age_ms) ||
      !TakeNumber(line, &settings->retain_bytes) || !TakeNumber(line, &settings->retain_messages)) {
    return false;
  }
  if (format > 1 && !TakeNumber(line, &settings->replicas)) return false;
  uint64_t keys = 0;
  if (format > 2 && !TakeNumber(line, &keys)) return false;
  uint64_t fields = field::kWhole;
  if (format > 3 && !TakeNumber(line, &fields)) return false;
  const uint64_t source = fields >> kReplicasSourceShift;
  if (source > (format > 5 ? static_cast<uint64_t>(ReplicasSource::kUser) : 0)) return false;
  set.replicas_source = static_cast<ReplicasSource>(source);
  fields &= field::kWhole;
  if (keys > kKeysMax || fields == 0 || (fields > field::kAll && fields != field::kWhole)) {
    return false;
  }
  set.fields = static_cast<SettingFields>(fields);
  settings->keys = static_cast<uint32_t>(keys);
  const auto kind = ReplayKindOf(*replay);
  const auto how = DurabilityOf(*durability);
  if (!kind || !how || age_ms > static_cast<uint64_t>(kRetainAgeMax.count()) / kNanosPerMilli) {
    return false;
  }
  settings->replay = *kind;
  settings->durability = *how;
  settings->retain_age = Duration(static_cast<int64_t>(age_ms * kNanosPerMilli));
  // The fields of a part have to be valid for some topic.
  return ValidateTopicSettings(set.whole() ? *settings : Consistent(set.Over({ReplayKind::kDisk})))
      .ok();
}

bool TakeLine(std::string_view text, uint64_t format, TopicRules::RunTime& rules) {
  const auto kind = Take(text, ' ');
  PartialSettings set;
  if (!kind || (*kind != "topic" && *kind != "filter") || !TakeSettings(text, format, set)) {
    return false;
  }
  const bool is_filter = *kind == "filter";
  if (is_filter) {
    rules.filters.push_back({std::string(text), set});
  } else {
    rules.topics.Set(text, set);
  }
  return ValidateName({.name = std::string(text), .is_filter = is_filter}).ok();
}

bool TakeChange(std::string_view text, TopicRules::RunTime& rules) {
  while (const auto item = Take(text, '\t')) {
    if (*item == kFiltersItem) {
      rules.filters.clear();
    } else if (item->starts_with(kResetItem)) {
      rules.topics.Erase(item->substr(kResetItem.size()));
    } else if (!TakeLine(*item, kFormatMax, rules)) {
      return false;
    }
  }
  return text.empty();
}

std::string LineText(uint64_t format, std::string_view kind, std::string_view match,
                     const PartialSettings& set) {
  const TopicSettings& settings = set.values;
  const uint32_t source = static_cast<uint32_t>(set.replicas_source) << kReplicasSourceShift;
  const std::string fields = format > 3 ? fmt::format("{} ", set.fields | source) : "";
  const std::string copies = format > 1 ? fmt::format("{} ", settings.replicas) : "";
  const std::string keys = format > 2 ? fmt::format("{} ", settings.keys) : "";
  return fmt::format("{} {} {} {} {} {} {}{}{}{}", kind, ReplayKindName(settings.replay),
                     DurabilityName(settings.durability),
                     static_cast<uint64_t>(settings.retain_age.count()) / kNanosPerMilli,
                     settings.retain_bytes, settings.retain_messages, copies, keys, fields, match);
}

bool HasGlobs(const TopicRules::RunTime& rules) {
  return std::ranges::any_of(
      rules.filters, [](const FilterPart& part) { return RuleFilter::Of(part.match).has_globs(); });
}

// Older versions know 1, so nothing else is written without need.
uint64_t FormatFor(const TopicRules::RunTime& rules) {
  uint64_t format = HasGlobs(rules) ? 5 : rules.restored_by.empty() ? 1 : 4;
  const auto need = [&](const PartialSettings& set) {
    if (set.values.replicas != 1) format = std::max<uint64_t>(format, 2);
    if (set.values.keys != 0) format = std::max<uint64_t>(format, 3);
    if (!set.whole()) format = std::max<uint64_t>(format, 4);
    if (set.replicas_source != ReplicasSource::kUnknown) format = 6;
  };
  for (const FilterPart& filter : rules.filters) need(filter.set);
  rules.topics.ForEach("", [&](const std::string&, const PartialSettings& set) { need(set); });
  return format;
}

std::string TextOf(const TopicRules::RunTime& rules, bool with_journal) {
  const uint64_t format = FormatFor(rules);
  std::string text = fmt::format("{}{}\n", kMagic, format);
  if (with_journal) text += fmt::format("{}\n", kJournalLine);
  if (!rules.restored_by.empty()) text += fmt::format("{}{}\n", kRestoredLine, rules.restored_by);
  for (const FilterPart& filter : rules.filters) {
    text += LineText(format, "filter", filter.match, filter.set) + "\n";
  }
  rules.topics.ForEach("", [&](const std::string& topic, const PartialSettings& set) {
    text += LineText(format, "topic", topic, set) + "\n";
  });
  const uint64_t check = Fnv1a(text);
  const auto lines = std::count(text.begin(), text.end(), '\n') - 1;
  fmt::format_to(std::back_inserter(text), "end {} {:016x}\n", lines, check);
  return text;
}

std::string ChangeText(const TopicRules::RunTime& before, const TopicRules::RunTime& now) {
  std::string text;
  const auto add = [&text](std::string_view item) { text.append(item) += '\t'; };
  if (now.filters != before.filters) {
    add(kFiltersItem);
    for (const FilterPart& part : now.filters) {
      add(LineText(kFormatMax, "filter", part.match, part.set));
    }
  }
  now.topics.ForEachChange(before.topics,
                           [&](const std::string& topic, const PartialSettings* set) {
                             add(set == nullptr ? std::string(kResetItem) + topic
                                                : LineText(kFormatMax, "topic", topic, *set));
                           });
  return text;
}

Status Parse(const std::string& path, std::string_view text, TopicRules& rules) {
  const std::string_view whole = text;
  const auto first = Take(text, '\n');
  if (!first || first->substr(0, kMagic.size()) != kMagic) {
    return Damaged(path, "it does not start with the header of a topic settings file");
  }
  uint64_t format = 0;
  if (!ParseNumber(first->substr(kMagic.size()), &format) || format == 0 || format > kFormatMax) {
    return DataLoss(
        fmt::format("{} has format {}, and this belfryd supports formats up to {}; run the version "
                    "that wrote it",
                    path, first->substr(kMagic.size(), 20), kFormatMax));
  }
  TopicRules::RunTime read;
  bool has_journal = false;
  for (uint64_t lines = 0;; ++lines) {
    const size_t begin = whole.size() - text.size();
    const auto line = Take(text, '\n');
    if (!line) return Damaged(path, fmt::format("it is truncated at line {}", lines + 2));
    if (*line == fmt::format("end {} {:016x}", lines, Fnv1a(whole.substr(0, begin)))) break;
    if (line->starts_with("end ")) return Damaged(path, "its checksum does not match its lines");
    if (format > 3 && *line == kJournalLine) {
      has_journal = true;
    } else if (format > 3 && line->starts_with(kRestoredLine)) {
      read.restored_by = line->substr(kRestoredLine.size());
    } else if (!TakeLine(*line, format, read)) {
      return Damaged(path, fmt::format("line {} has been changed or damaged", lines + 2));
    }
  }
  if (!has_journal && !text.empty()) return Damaged(path, "it has more text after its last line");
  const auto changes = JournalFile::ChangesIn(text);
  const auto take = [&read](std::string_view change) { return TakeChange(change, read); };
  if (has_journal && !(changes && std::ranges::all_of(*changes, take))) {
    return Damaged(path, "the lines after \"end\" have been changed or truncated");
  }
  rules.SetRunTime(std::move(read));
  return {};
}

}  // namespace

std::string SettingsFilePath(const std::string& data_dir) { return data_dir + "/topic-settings"; }

Status ReadSettingsFile(const std::string& path, TopicRules& rules) {
  const StatusOr<std::string> text = ReadWholeFile(path, kSettingsFileBytesMax);
  if (text.status().code() == StatusCode::kNotFound) return {};
  if (!text.ok()) return text.status();
  return Parse(path, *text, rules);
}

Status SettingsWriter::Write(const TopicRules& rules,
                             const std::function<Status()>& before_it_counts) {
  const TopicRules::RunTime& now = rules.run_time();
  const auto before = std::exchange(written_, std::nullopt);
  const bool has_sources = rules.has_replicas_sources();
  const bool has_same_format = std::exchange(had_sources_, has_sources) == has_sources;
  const bool appends = before && has_same_format &&
                       rules.has_partial() && before->restored_by == now.restored_by &&
                       HasGlobs(*before) == HasGlobs(now) && file_.takes_changes();
  Status status = appends ? file_.Append(ChangeText(*before, now), before_it_counts)
                          : file_.Replace(TextOf(now, rules.has_partial()), rules.has_partial(),
                                          before_it_counts);
  if (status.ok() && rules.has_partial()) written_ = now;
  return status;
}

}  // namespace belfry::store
