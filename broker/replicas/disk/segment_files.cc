// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/segment_files.h"

#include <fmt/format.h>

#include <charconv>
#include <limits>
#include <vector>

#include "broker/store/files/file_bytes.h"
#include "broker/store/files/pinned_directory.h"
#include "broker/store/files/store_bytes.h"
#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/store_seal.h"
#include "common/check.h"

namespace belfry::replicas {
namespace {

using store::StatusOf;

constexpr size_t kCheckedBytes = sizeof(uint32_t) + sizeof(uint64_t);
constexpr size_t kHeaderBytes = kCheckedBytes + sizeof(uint32_t);
constexpr size_t kFileBytesMax = std::numeric_limits<uint32_t>::max();
// A larger buffer is freed after its write.
constexpr size_t kKeptBufferBytes = size_t{4} << 20;
constexpr std::string_view kSuffix = ".seg";

uint32_t CheckOf(std::string_view header, uint32_t segment, uint64_t offset) {
  const uint64_t place = uint64_t{segment} << 32 | offset;
  return static_cast<uint32_t>(store::SealHash(header.substr(0, kCheckedBytes), place));
}

struct Parsed {
  enum class Kind : uint8_t { kWhole, kCutOff, kDamaged };
  Kind kind = Kind::kDamaged;
  std::string_view record{};
};

// A power cut can leave a file with its new size, and zeros after the old size or after any sector.
// `bytes` begin at `offset`; the first `size` of them should have been a record.
Parsed::Kind WhyBroken(std::string_view bytes, uint64_t offset, size_t size) {
  constexpr uint64_t kSectorBytes = 512;
  const size_t last = bytes.find_last_not_of('\0');
  const bool ends_in_zeros = last == std::string_view::npos ||
                             ((offset + last) / kSectorBytes + 1) * kSectorBytes < offset + size;
  return ends_in_zeros ? Parsed::Kind::kCutOff : Parsed::Kind::kDamaged;
}

// Parses the record at `offset` of a segment, where `bytes` begin. The header has its own checksum;
// otherwise a corrupt size would look like a truncated file.
Parsed Parse(std::string_view bytes, uint32_t segment, uint64_t offset) {
  store::BytesReader reader(bytes);
  const auto size = reader.Take<uint32_t>();
  const auto hash = reader.Take<uint64_t>();
  const auto check = reader.Take<uint32_t>();
  if (!reader.good()) return {.kind = Parsed::Kind::kCutOff};
  if (check != CheckOf(bytes, segment, offset)) {
    return {.kind = WhyBroken(bytes, offset, kHeaderBytes)};
  }
  const std::string_view record = reader.TakeBytes(size);
  if (!reader.good()) return {.kind = Parsed::Kind::kCutOff};
  if (hash != store::SealHash(record)) {
    return {.kind = WhyBroken(bytes, offset, kHeaderBytes + size)};
  }
  return {.kind = Parsed::Kind::kWhole, .record = record};
}

Status Damaged(const std::string& path, uint64_t offset) {
  return DataLoss(fmt::format("{} is damaged at byte {}", path, offset));
}

// The previous process may not have synced the end of the file. If its sync failed, the page cache
// has bytes that the disk lacks, so the cache is dropped. Reserved space is released.
Status SyncForReplay(rocksdb::Env& env, const std::string& path) {
  std::unique_ptr<rocksdb::WritableFile> file;
  rocksdb::Status status = env.ReopenWritableFile(path, &file, {});
  uint64_t size = 0;
  if (status.ok()) status = env.GetFileSize(path, &size);
  if (status.ok()) status = file->Truncate(size);
  if (status.ok()) status = file->Sync();
  if (status.ok()) file->InvalidateCache(/*offset=*/0, /*length=*/0).PermitUncheckedError();
  return StatusOf(status);
}

}  // namespace

std::string SegmentFiles::PathOf(uint32_t segment) const {
  return fmt::format("{}/{:08}{}", folder_, segment, kSuffix);
}

Status SegmentFiles::Replay(std::string_view manifest, const Visit& visit) {
  store::BytesReader listed(manifest);
  for (auto segment = listed.Take<uint32_t>();; ++segment) {
    const bool is_newest = listed.rest().empty();
    const std::string path = PathOf(segment);
    if (env_.FileExists(path).IsNotFound()) return DataLoss(path + " is missing");
    Status synced = is_newest ? SyncForReplay(env_, path) : Status();
    if (!synced.ok()) return synced;
    const auto file = ReplayFile(segment, visit);
    if (!file.ok()) return file.status();
    if (!is_newest && listed.Take<uint64_t>() != file->bytes) return Damaged(path, file->bytes);
    sizes_[segment] = file->bytes;
    bytes_ += file->bytes;
    if (is_newest) return CheckManifestIsCurrent();
  }
}

Status SegmentFiles::CheckManifestIsCurrent() const {
  const auto next = ReplayFile(newest() + 1, [](std::string_view, RecordPlace) { return true; });
  if (!next.ok() || next->writes <= 1) return {};
  return DataLoss(fmt::format("{} is newer than the list of segments", PathOf(newest() + 1)));
}

StatusOr<SegmentFiles::Replayed> SegmentFiles::ReplayFile(uint32_t segment,
                                                          const Visit& visit) const {
  const std::string path = PathOf(segment);
  const auto file = store::ReadWholeFile(path, kFileBytesMax);
  if (!file.ok()) return file.status();
  std::vector<std::pair<std::string_view, RecordPlace>> write;
  Replayed whole;
  for (uint32_t offset = 0;;) {
    const Parsed parsed = Parse(std::string_view(*file).substr(offset), segment, offset);
    if (parsed.kind == Parsed::Kind::kCutOff) return whole;
    if (parsed.kind == Parsed::Kind::kDamaged) return Damaged(path, offset);
    const auto size = static_cast<uint32_t>(kHeaderBytes + parsed.record.size());
    const RecordPlace place{.segment = segment, .offset = offset, .size = size};
    offset += size;
    if (!parsed.record.empty()) {
      write.emplace_back(parsed.record, place);
      continue;
    }
    for (const auto& [record, at] : write) {
      if (!visit(record, at)) return Damaged(path, at.offset);
    }
    write.clear();
    whole = {.bytes = offset, .writes = whole.writes + 1};
  }
}

Status SegmentFiles::StartSegment(uint64_t reserved_bytes) {
  BELFRY_CHECK(unwritten_.empty());
  if (writer_ != nullptr) {
    if (Status synced = Sync(); !synced.ok()) return synced;
    if (Status closed = StatusOf(writer_->Close()); !closed.ok()) return closed;
  }
  const uint32_t next = sizes_.empty() ? 1 : newest() + 1;
  sizes_[next] = 0;
  store::CheckPaths();
  Status made = StatusOf(env_.NewWritableFile(PathOf(next), &writer_, {}));
  if (!made.ok()) return made;
  // Reserve space, so that a node whose disk suddenly fills can still resign. The file size is
  // unchanged.
  writer_->Allocate(/*offset=*/0, reserved_bytes).PermitUncheckedError();
  return store::SyncFolder(folder_);
}

RecordPlace SegmentFiles::Add(std::string_view head, std::string_view body) {
  const size_t begin = unwritten_.size();
  const uint64_t offset = newest_bytes() + begin;
  const size_t size = head.size() + body.size();
  BELFRY_CHECK(offset + kHeaderBytes + size <= kFileBytesMax);
  unwritten_.append(kHeaderBytes, '\0').append(head).append(body);
  std::string header;
  store::PutNumber(header, static_cast<uint32_t>(size));
  store::PutNumber(header,
                   store::SealHash(std::string_view(unwritten_).substr(begin + kHeaderBytes)));
  store::PutNumber(header, CheckOf(header, newest(), offset));
  header.copy(&unwritten_[begin], kHeaderBytes);
  return {.segment = newest(),
          .offset = static_cast<uint32_t>(offset),
          .size = static_cast<uint32_t>(kHeaderBytes + size)};
}

Status SegmentFiles::Write(bool sync) {
  Add({});
  const Status written = StatusOf(writer_->Append(unwritten_));
  sizes_.rbegin()->second += unwritten_.size();
  bytes_ += unwritten_.size();
  unwritten_.clear();
  if (unwritten_.capacity() > kKeptBufferBytes) unwritten_.shrink_to_fit();
  is_synced_ = false;
  return written.ok() && sync ? Sync() : written;
}

Status SegmentFiles::Sync() {
  return std::exchange(is_synced_, true) ? Status() : StatusOf(writer_->Sync());
}

StatusOr<std::string_view> SegmentFiles::Read(RecordPlace place) {
  if (read_segment_ != place.segment) {
    read_segment_ = 0;
    const Status opened = StatusOf(env_.NewRandomAccessFile(PathOf(place.segment), &reader_, {}));
    if (!opened.ok()) return opened;
    read_segment_ = place.segment;
  }
  read_.resize(place.size);
  rocksdb::Slice bytes;
  const Status read = StatusOf(reader_->Read(place.offset, place.size, &bytes, read_.data()));
  if (!read.ok()) return read;
  const Parsed parsed = Parse({bytes.data(), bytes.size()}, place.segment, place.offset);
  if (parsed.kind != Parsed::Kind::kWhole) return Damaged(PathOf(place.segment), place.offset);
  return parsed.record;
}

void SegmentFiles::RetireOldest() {
  BELFRY_CHECK(oldest() != newest());
  if (read_segment_ == oldest()) {
    // A deleted file keeps its disk space while it is open.
    read_segment_ = 0;
    reader_.reset();
  }
  bytes_ -= sizes_.extract(sizes_.begin()).mapped();
}

std::string SegmentFiles::Manifest() const {
  std::string manifest;
  store::PutNumber(manifest, oldest());
  for (const auto& [segment, size] : sizes_) {
    if (segment != newest()) store::PutNumber(manifest, size);
  }
  return manifest;
}

void SegmentFiles::DeleteRetired() {
  std::vector<std::string> names;
  env_.GetChildren(folder_, &names).PermitUncheckedError();
  for (const std::string& name : names) {
    uint32_t segment = 0;
    std::from_chars(name.data(), name.data() + name.size(), segment);
    if (name.ends_with(kSuffix) && !sizes_.contains(segment)) {
      store::CheckPaths();
      env_.DeleteFile(PathOf(segment)).PermitUncheckedError();
    }
  }
}

}  // namespace belfry::replicas
