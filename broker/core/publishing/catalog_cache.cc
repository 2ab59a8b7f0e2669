// SPDX-License-Identifier: Apache-2.0
#include "broker/core/publishing/catalog_cache.h"

#include <utility>

namespace belfry::core {

const ReplayCatalog::Entry& CatalogCache::Open(ReplayCatalog& catalog, std::string_view topic) {
  if (const uint64_t version = catalog.version(); version != version_) {
    young_ = {};
    old_ = {};
    version_ = version;
  }
  const auto young = young_.find(topic);
  if (young != young_.end() && !young->IsDead()) return young->entry;
  if (young != young_.end()) young_.erase(young);
  Answer answer = Recall(topic);
  // A log that was deleted has another one in its place, or none.
  if (!answer.known() || answer.IsDead()) answer = Ask(catalog, topic);
  if (young_.size() >= kGeneration) old_ = std::exchange(young_, {});
  return young_.insert(std::move(answer)).first->entry;
}

void CatalogCache::Tick(Instant now) {
  if (now - young_since_ < kGenerationTime) return;
  young_since_ = now;
  old_ = std::exchange(young_, {});
}

CatalogCache::Answer CatalogCache::Recall(std::string_view topic) {
  const auto found = old_.find(topic);
  return found == old_.end() ? Answer() : std::move(old_.extract(found).value());
}

CatalogCache::Answer CatalogCache::Ask(ReplayCatalog& catalog, std::string_view topic) {
  Answer answer{.entry = catalog.Open(topic)};
  if (!answer.entry.topic) answer.name = std::make_unique<const std::string>(topic);
  return answer;
}

}  // namespace belfry::core
