// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/record_group.h"

#include <cstring>
#include <memory>
#include <new>

#include "broker/core/message/framed_messages.h"
#include "common/check.h"

namespace belfry::core {

Ref<const RecordGroup> RecordGroup::Copy(std::string_view framed, size_t size, size_t topic_offset,
                                         size_t topic_size, MemoryBudget* budget,
                                         const DeliveryTimer* timer) {
  void* const memory = ::operator new(sizeof(RecordGroup) + framed.size());
  return Ref<const RecordGroup>::Adopt(
      new (memory) RecordGroup(framed, size, topic_offset, topic_size, budget, timer));
}

RecordGroup::RecordGroup(std::string_view framed, size_t size, size_t topic_offset,
                         size_t topic_size, MemoryBudget* budget, const DeliveryTimer* timer)
    : size_(static_cast<uint32_t>(size)),
      framed_size_(static_cast<uint32_t>(framed.size())),
      topic_offset_(static_cast<uint32_t>(topic_offset)),
      topic_size_(static_cast<uint32_t>(topic_size)),
      budget_(budget) {
  if (timer != nullptr) timer_ = Ref<const DeliveryTimer>::Share(*timer);
  std::memcpy(reinterpret_cast<char*>(this + 1), framed.data(), framed.size());
  if (budget_ != nullptr) budget_->Charge(sizeof(RecordGroup) + framed_size_);
}

RecordGroup::~RecordGroup() {
  delete records_.load(std::memory_order_acquire);
  if (budget_ != nullptr) budget_->Release(sizeof(RecordGroup) + framed_size_);
}

std::span<const Ref<const Record>> RecordGroup::records() const {
  const Records* records = records_.load(std::memory_order_acquire);
  return records == nullptr ? *TakeApart() : *records;
}

RecordGroup::Records* RecordGroup::TakeApart() const {
  auto made = std::make_unique<Records>();
  made->reserve(size_);
  const bool well_formed = ForEachFramedRecord(framed(), [&](std::string_view message) {
    made->push_back(Record::Copy(message, {.budget = budget_, .timer = timer_.get()}));
    return static_cast<bool>(made->back());
  });
  BELFRY_CHECK(well_formed && made->size() == size_);
  // Another reactor may have split the group first.
  Records* records = nullptr;
  const bool first =
      records_.compare_exchange_strong(records, made.get(), std::memory_order_acq_rel);
  return first ? made.release() : records;
}

}  // namespace belfry::core
