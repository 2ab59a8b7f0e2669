// SPDX-License-Identifier: Apache-2.0
//
// An append-only log of records in numbered files. Each Write is replayed completely or not at all.
//
//     FOLDER/00000001.seg …    (record* end)*
//     record   size:4 hash:8 check:4 bytes      hash: of the bytes; check: of size, hash and place
//     end      a record without bytes
//     manifest first:4 (size:8)*                the size of each file but the newest
//
// The owner stores the manifest elsewhere, so that a missing or truncated file is detected. Only
// the newest file may end early or in zeros, which a power cut does to unsynced data.
//
// Threads: Confined to its owner. Ownership: the Env outlives it. Errors: a Status that names the
// file; DATA_LOSS for corruption. After a failed write the object must not be used.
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
  // Zero if the place is unknown.
  uint32_t segment = 0;
  uint32_t offset = 0;
  // The record's size, including its header.
  uint32_t size = 0;
};

class SegmentFiles {
 public:
  // Files are written through RocksDB's Env, which simulations replace.
  SegmentFiles(rocksdb::Env& env, std::string folder) : env_(env), folder_(std::move(folder)) {}

  // Syncs the newest file, and visits all records in order. `visit` returns false for an invalid
  // record. Call StartSegment next; in a new directory, call it instead.
  using Visit = std::function<bool(std::string_view record, RecordPlace place)>;
  Status Replay(std::string_view manifest, const Visit& visit);
  // Syncs the newest file and starts the next one, reserving `reserved_bytes` if the disk has them.
  // The new file counts only once the manifest is stored; until then, only one Write may follow.
  Status StartSegment(uint64_t reserved_bytes);

  // Queues one record, `head` followed by `body`, for the next Write.
  RecordPlace Add(std::string_view head, std::string_view body = {});
  Status Write(bool sync);
  bool has_unwritten() const { return !unwritten_.empty(); }
  // Syncs what was written since the last sync, if anything.
  Status Sync();
  // Reads a record that has been written. The view is valid until the next Read.
  StatusOr<std::string_view> Read(RecordPlace place);

  uint32_t oldest() const { return sizes_.begin()->first; }
  uint32_t newest() const { return sizes_.rbegin()->first; }
  uint64_t newest_bytes() const { return sizes_.rbegin()->second; }
  uint64_t bytes() const { return bytes_; }

  // Takes the oldest file out of the manifest. It must not be the only file.
  void RetireOldest();
  std::string Manifest() const;
  // Deletes the files that the manifest does not list; store the manifest first. A file that cannot
  // be deleted stays until the next call.
  void DeleteRetired();

 private:
  std::string PathOf(uint32_t segment) const;
  // Size and number of the complete writes in a file.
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
