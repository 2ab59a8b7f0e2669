// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/producer_cache.h"

#include <iterator>

namespace belfry::store {
namespace {

// What malloc adds to a block, about: its header, and the rounding.
constexpr size_t kBlockBytes = 12;
// The links of the list, and the place in the index, which is half full on average.
constexpr size_t kLinkBytes = 2 * sizeof(void*) + 2 * sizeof(void*);

}  // namespace

size_t ProducerCache::BytesOf(const Entry& entry) {
  const size_t id = entry.producer.capacity() + 1;
  // Short ids stand in the string itself.
  const size_t id_block = id > sizeof(std::string) / 2 ? id + kBlockBytes : 0;
  return sizeof(Entry) - sizeof(ProducerWindow) + kLinkBytes + 2 * kBlockBytes + id_block +
         entry.window.memory_bytes();
}

void ProducerCache::Add(const ProducerWindow::Batch& batch) {
  Entry& entry = entries_.front();
  bytes_ -= BytesOf(entry);
  entry.window.Add(batch);
  bytes_ += BytesOf(entry);
}

void ProducerCache::Erase(Place place) {
  if (next_check_ == place) ++next_check_;
  bytes_ -= BytesOf(*place);
  index_.erase(place);
  entries_.erase(place);
}

void ProducerCache::Shrink() {
  for (; checks_due_ > 0 && !entries_.empty(); --checks_due_) {
    if (next_check_ == entries_.end()) next_check_ = entries_.begin();
    const auto place = next_check_++;
    if (!exists_(place->topic)) Erase(place);
  }
  while (bytes_ > bytes_max_ && entries_.size() > 1) Erase(std::prev(entries_.end()));
}

}  // namespace belfry::store
