// SPDX-License-Identifier: Apache-2.0
//
// Records in numbered files, appended to the newest one. Each Write is replayed whole or not at
// all.
//
//     FOLDER/00000001.seg …    (record* end)*
//     record   size:4 hash:8 check:4 bytes      hash: of the bytes; check: of size, hash and place
//     end      a record without bytes
//     manifest first:4 (size:8)*                of each file but the newest
//
// The owner stores the manifest elsewhere, so that a file that is missing or cut short is noticed.
// Only the newest file may end early, or in zeros: a power cut does that to what was not synced.
//
// Threads: Confined. Ownership: the Env outlives it. Errors: as Status, naming the file; DATA_LOSS
// for damage. After a failed write the object must not be used.
#pragma once

#include <rocksdb/env.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"

namespace belfry::replicas {

struct RecordPlace {
  // 0: nowhere.
  uint32_t segment = 0;
  uint32_t offset = 0;
  // With the header.
  uint32_t size = 0;
};

class SegmentFiles {
 public:
  // Files are written through RocksDB's Env, which simulations replace.
  SegmentFiles(rocksdb::Env& env, std::string folder) : env_(env), folder_(std::move(folder)) {}

  // Visits all records in their order, and syncs them. `visit` returns false for one that makes no
  // sense. StartSegment has to follow; in a new folder it comes first.
  using Visit = std::function<bool(std::string_view record, RecordPlace place)>;
  Status Replay(std::string_view manifest, const Visit& visit);
  // Syncs the newest file, and begins the next one. That counts when the manifest is stored, and
  // until then only one Write may follow. So many bytes are reserved on the disk, if it has them.
  Status StartSegment(uint64_t reserved_bytes);

  // One record of two parts, for the next Write.
  RecordPlace Add(std::string_view head, std::string_view body = {});
  Status Write(bool sync);
  bool has_unwritten() const { return !unwritten_.empty(); }
  // Syncs what was written since the last sync, if anything.
  Status Sync();
  // Of a record that was written. The view is good until the next Read.
  StatusOr<std::string_view> Read(RecordPlace place);

  uint32_t oldest() const { return sizes_.begin()->first; }
  uint32_t newest() const { return sizes_.rbegin()->first; }
  uint64_t newest_bytes() const { return sizes_.rbegin()->second; }
  uint64_t bytes() const { return bytes_; }

  // Takes the oldest file, which is not the newest, out of the manifest.
  void RetireOldest();
  std::string Manifest() const;
  // Deletes the files that the manifest does not list, after that was stored. One that cannot be
  // deleted stays until the next call.
  void DeleteRetired();

 private:
  std::string PathOf(uint32_t segment) const;
  // Of the whole writes in a file.
  struct Replayed {
    uint64_t bytes = 0;
    uint64_t writes = 0;
  };
  StatusOr<Replayed> ReplayFile(uint32_t segment, const Visit& visit) const;
  Status CheckManifestIsCurrent() const;

  rocksdb::Env& env_;
  const std::string folder_;
  std::map<uint32_t, uint64_t> sizes_;
  uint64_t bytes_ = 0;
  std::unique_ptr<rocksdb::WritableFile> writer_;
  std::string unwritten_;
  bool is_synced_ = true;
  uint32_t read_segment_ = 0;
  std::unique_ptr<rocksdb::RandomAccessFile> reader_;
  std::string read_;
};

}  // namespace belfry::replicas
