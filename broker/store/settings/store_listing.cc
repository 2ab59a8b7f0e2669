// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/store_listing.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace belfry::store {
namespace {

// Returns true if a disk store that no longer has a reader's topics may have had them since the
// reader's checkpoint. A wildcard's checkpoint lacks the stores that were new or unavailable when
// its reader started.
bool MayHaveKept(uint64_t store, bool is_literal,
                 const std::vector<core::StorePosition>& checkpoint) {
  return is_literal ? core::SequenceOf(checkpoint, store).has_value() : !checkpoint.empty();
}

}  // namespace

void AddToListing(const TopicStore& store, const StoreShare& share, const TopicRules& rules,
                  FilterView filter, const core::ReplayCatalog::Query& query,
                  core::ReplayCatalog::Listing& listing) {
  using Want = core::ReplayCatalog::Want;
  const uint64_t id = store.committed().store;
  const bool is_literal = filter.kind == FilterKind::kLiteral;
  const auto may_keep = [&](const TopicSettings& settings) { return share.MayKeep(settings); };
  const bool is_in_memory = share.kind == ReplayKind::kMemory;
  const bool serves = rules.AnyWithin(filter, may_keep);
  if (serves) {
    listing.serving.push_back(id);
    listing.AddMemorySince(store.memory_since_unix_us());
    const TopicStore::LossMarks marks = store.loss_marks();
    const auto is_async = [&](const TopicSettings& settings) {
      return may_keep(settings) && settings.durability == Durability::kAsync;
    };
    const bool may_be_async = marks.of_async > marks.of_all && rules.AnyWithin(filter, is_async);
    const uint64_t mark = may_be_async ? marks.of_async : marks.of_all;
    if (mark != 0) listing.forgotten.push_back({.store = id, .last = {.commit = mark}});
  } else if (is_in_memory ? is_literal : !MayHaveKept(id, is_literal, query.after)) {
    return;
  }
  if (query.want == Want::kPositions) return;

  std::optional<uint64_t> after;
  if (query.want == Want::kForReader && (is_literal || !query.after.empty())) {
    after = core::SequenceOf(query.after, id).value_or(0);
  }
  const auto settings_of = [&](std::string_view topic) { return rules.For(topic).settings; };
  TopicStore::Listed listed = query.page ? store.ListPage(filter, *query.page, settings_of)
                                         : store.List(filter, after, settings_of);
  listing.EndPageAt(listed.page_through);
  // Names share the cells of a summary, which would give gaps for topics that were never here.
  if (listed.summary && (serves || !is_in_memory)) listing.forgotten.push_back(*listed.summary);
  for (Ref<const core::ReplayTopic>& log : listed.logs) {
    const TopicSettings settings = rules.For(log->name()).settings;
    const bool is_led_elsewhere = is_in_memory && settings.replicas != 1 &&
                                  !(share.leads && share.leads(log->name(), settings.replicas));
    if (may_keep(settings) && !is_led_elsewhere) {
      listing.topics.push_back(std::move(log));
    } else if ((is_in_memory || log->forgotten()) && log->head() != 0) {
      // In-memory logs do not move to their topic's new store, nor did rows before release 0.7.
      listing.forgotten.push_back(core::SummaryOf(*log));
    }
  }
}

void FollowPlacement(TopicStore& store, const TopicRules& rules, const TopicScope& scope) {
  TopicStore::Placement placement{rules.PlacementDigest(), rules.DiskDigest(), scope.filters};
  if (scope.all) placement.filters = {">"};
  for (const std::string& topic : scope.topics) {
    if (rules.ReplayOf(topic) != ReplayKind::kDisk) placement.left.push_back(topic);
  }
  store.FollowPlacement(placement);
}

}  // namespace belfry::store
