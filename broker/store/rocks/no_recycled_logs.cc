// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/no_recycled_logs.h"

#include <rocksdb/file_system.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace belfry::store {
namespace {

// A block is a sequence of records: checksum (4 bytes), length (2), type (1), and the payload.
void HideRecycledTypes(std::span<uint8_t> block) {
  constexpr size_t kLengthAt = 4;
  constexpr size_t kTypeAt = 6;
  constexpr size_t kRecordHeadBytes = 7;
  constexpr uint8_t kUnknownType = 127;
  for (size_t at = 0; at + kRecordHeadBytes <= block.size();) {
    uint8_t& type = block[at + kTypeAt];
    if ((type >= 5 && type <= 8) || type == 11 || type == 131) type = kUnknownType;
    at += kRecordHeadBytes + block[at + kLengthAt] + (size_t{block[at + kLengthAt + 1]} << 8);
  }
}

class RecordFile final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  using FSSequentialFileOwnerWrapper::FSSequentialFileOwnerWrapper;

  // RocksDB reads records one block at a time. Reads of other sizes copy the file.
  rocksdb::IOStatus Read(size_t bytes, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* debug) override {
    constexpr size_t kLogBlockBytes = 32 << 10;
    rocksdb::IOStatus status = target()->Read(bytes, options, result, scratch, debug);
    if (status.ok() && bytes == kLogBlockBytes && result->data() == scratch) {
      HideRecycledTypes({reinterpret_cast<uint8_t*>(scratch), result->size()});
    }
    return status;
  }
};

class RecordFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "WithoutRecycledLogs"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewSequentialFile(path, options, file, debug);
    const std::string_view name = std::string_view(path).substr(path.rfind('/') + 1);
    if (status.ok() && (name.ends_with(".log") || name.starts_with("MANIFEST-"))) {
      *file = std::make_unique<RecordFile>(std::move(*file));
    }
    return status;
  }
};

class RecordEnv final : public rocksdb::EnvWrapper {
 public:
  explicit RecordEnv(rocksdb::Env* target) : EnvWrapper(target) {
    file_system_ = std::make_shared<RecordFileSystem>(target->GetFileSystem());
    system_clock_ = target->GetSystemClock();
  }
};

}  // namespace

std::unique_ptr<rocksdb::Env> WithoutRecycledLogs(rocksdb::Env* target) {
  return std::make_unique<RecordEnv>(target);
}

}  // namespace belfry::store
