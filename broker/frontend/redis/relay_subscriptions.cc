// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/relay_subscriptions.h"

#include <algorithm>
#include <array>

#include "broker/frontend/redis/request_writer.h"
#include "common/topic/channel.h"

namespace belfry::frontend::redis {
namespace {

std::string PlainPatternOf(FilterView filter) {
  const std::string_view text = filter.text;
  if (filter.kind == FilterKind::kGlob || filter.kind == FilterKind::kChannelGlob) {
    return std::string(text);
  }
  std::string pattern;
  for (size_t at = 0; at < text.size(); ++at) {
    const bool is_last = at + 1 == text.size();
    const bool is_segment = filter.kind == FilterKind::kWildcard &&
                            (at == 0 || text[at - 1] == '.') && (is_last || text[at + 1] == '.');
    if (is_segment && (text[at] == '*' || (text[at] == '>' && is_last))) {
      pattern += '*';
      continue;
    }
    if (std::string_view("*?[]\\").find(text[at]) != std::string_view::npos) pattern += '\\';
    pattern += text[at];
  }
  return pattern;
}

}  // namespace

std::string PatternOf(FilterView filter) {
  std::string pattern = PlainPatternOf(filter);
  if (pattern == "*") pattern += '*';
  return pattern;
}

RelaySubscriptions::RelaySubscriptions(rpc::ByteChain& output) : output_(output) {
  patterns_["*"].emplace(kEverything, "");
}

void RelaySubscriptions::KeepOnlyEverything() {
  constexpr std::array<std::string_view, 1> kAllChannels = {"UNSUBSCRIBE"};
  AppendRequest(output_, kAllChannels);
  for (const auto& [pattern, reasons] : patterns_) dropping_.insert(pattern);
  std::set<std::string> unwanted(dropping_.begin(), dropping_.end());
  unwanted.erase("*");
  dropping_ = {unwanted.begin(), unwanted.end()};
  for (const std::string& pattern : unwanted) Write("PUNSUBSCRIBE", pattern);
  patterns_ = {{"*", {{kEverything, ""}}}};
  stored_.clear();
}

void RelaySubscriptions::SetWanted(FilterView filter, bool is_wanted) {
  if (filter.kind != FilterKind::kLiteral) {
    return Set(PatternOf(filter), {static_cast<uint8_t>(filter.kind), std::string(filter.text)},
               is_wanted);
  }
  if (const std::optional<std::string_view> channel = ChannelOf(filter.text)) {
    Write(is_wanted ? "SUBSCRIBE" : "UNSUBSCRIBE", *channel);
  }
}

void RelaySubscriptions::SetStored(const std::vector<Filter>& filters) {
  std::set<std::string> stored;
  for (const Filter& filter : filters) stored.insert(PatternOf(filter));
  // The new ones first, so that no message falls between two patterns.
  for (const std::string& pattern : stored) Set(pattern, {kStored, ""}, true);
  for (const std::string& pattern : stored_) Set(pattern, {kStored, ""}, stored.contains(pattern));
  stored_ = std::move(stored);
}

void RelaySubscriptions::Set(const std::string& pattern, const Reason& reason, bool is_wanted) {
  const auto [known, is_new] = patterns_.try_emplace(pattern);
  std::set<Reason>& reasons = known->second;
  if (is_wanted) {
    reasons.insert(reason);
  } else {
    reasons.erase(reason);
  }
  if (is_new != reasons.empty()) Write(is_new ? "PSUBSCRIBE" : "PUNSUBSCRIBE", pattern);
  if (!is_new && reasons.empty()) dropping_.insert(pattern);
  if (reasons.empty()) patterns_.erase(known);
}

void RelaySubscriptions::OnDropped(std::string_view pattern) {
  if (const auto found = dropping_.find(pattern); found != dropping_.end()) dropping_.erase(found);
}

void RelaySubscriptions::Write(std::string_view command, std::string_view name) {
  const std::array<std::string_view, 2> words = {command, name};
  AppendRequest(output_, words);
  written_ = true;
}

// The copies of one PUBLISH follow each other. The next PUBLISH to that channel matches the same
// subscriptions, so it begins with one that has brought a copy already.
bool RelaySubscriptions::IsRepeat(std::string_view channel,
                                  std::optional<std::string_view> pattern) {
  if (channel != channel_ ||
      std::find(matched_.begin(), matched_.end(), pattern) != matched_.end()) {
    matched_.clear();
    channel_ = channel;
  }
  matched_.emplace_back(pattern);
  return matched_.size() > 1;
}

}  // namespace belfry::frontend::redis
