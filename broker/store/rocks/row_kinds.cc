// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/row_kinds.h"

#include <string>
#include <utility>

#include "broker/store/files/store_bytes.h"

namespace belfry::store {

rocksdb::ColumnFamilyHandle* RowKind::FamilyIn(RocksStore& store) const {
  return std::array{store.batches(), store.topics(), store.producers(), store.state()}.at(
      std::to_underlying(family));
}

void EraseRows(RowEraser& rows, uint64_t topic, RowKind::Erased when) {
  for (const RowKind& kind : kRowKinds) {
    if (kind.erased != when) continue;
    const auto key_of = [&kind](uint64_t id) {
      std::string key(kind.prefix);
      PutNumber(key, id);
      return key;
    };
    if (kind.key == RowKind::Key::kTopicId) {
      rows.batch().Delete(kind.FamilyIn(rows.store()), key_of(topic));
    } else {
      rows.Erase(kind.FamilyIn(rows.store()), key_of(topic), key_of(topic + 1));
    }
  }
}

}  // namespace belfry::store
