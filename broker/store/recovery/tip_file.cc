// SPDX-License-Identifier: Apache-2.0
#include "broker/store/recovery/tip_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>
#include <xxhash.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "broker/store/files/store_bytes.h"

namespace belfry::store {
namespace {

constexpr uint64_t kMagic = 0x62656c6672797470;  // "belfrytp"
constexpr uint32_t kVersion = 1;
constexpr uint32_t kClean = 1;
constexpr size_t kBodyBytes = 8 + 4 + 4 + 8 + 8 + 8;

Status Failed(std::string_view what, const std::string& path) {
  return Internal(fmt::format("{} {}: {}", what, path, std::strerror(errno)));
}

}  // namespace

std::string TipFile::Encode(const Tip& tip) {
  std::string slot;
  PutNumber(slot, kMagic);
  PutNumber(slot, kVersion);
  PutNumber<uint32_t>(slot, tip.clean ? kClean : 0);
  PutNumber(slot, tip.store);
  PutNumber(slot, tip.number);
  PutNumber(slot, tip.sequence);
  PutNumber<uint64_t>(slot, XXH3_64bits(slot.data(), slot.size()));
  return slot;
}

std::optional<Tip> TipFile::Decode(std::string_view slot) {
  BytesReader reader(slot);
  const auto magic = reader.Take<uint64_t>();
  const auto version = reader.Take<uint32_t>();
  const auto flags = reader.Take<uint32_t>();
  Tip tip;
  tip.store = reader.Take<uint64_t>();
  tip.number = reader.Take<uint64_t>();
  tip.sequence = reader.Take<uint64_t>();
  const auto checksum = reader.Take<uint64_t>();
  if (!reader.good() || magic != kMagic || version != kVersion) return std::nullopt;
  if ((flags & ~kClean) != 0) return std::nullopt;
  if (checksum != XXH3_64bits(slot.data(), kBodyBytes)) return std::nullopt;
  tip.clean = (flags & kClean) != 0;
  return tip;
}

std::optional<Tip> TipFile::Newest(std::string_view bytes) {
  std::optional<Tip> newest;
  for (size_t at = 0; at < kFileBytes && at < bytes.size(); at += kSlotBytes) {
    const std::optional<Tip> tip = Decode(bytes.substr(at, kSlotBytes));
    if (tip && (!newest || tip->number > newest->number)) newest = tip;
  }
  return newest;
}

StatusOr<std::optional<Tip>> TipFile::Read(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) {
    if (errno == ENOENT) return std::optional<Tip>();
    return Failed("cannot open", path);
  }
  std::string bytes(kFileBytes, '\0');
  const ssize_t got = pread(fd, bytes.data(), bytes.size(), 0);
  const int error = errno;
  close(fd);
  errno = error;
  if (got < 0) return Failed("cannot read", path);
  return Newest(std::string_view(bytes).substr(0, static_cast<size_t>(got)));
}

StatusOr<std::unique_ptr<TipFile>> TipFile::Open(const std::string& path, uint64_t last_number) {
  const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return Failed("cannot open", path);
  std::unique_ptr<TipFile> file(new TipFile(path, fd, last_number));
  // Not only room for it: blocks that were never written would cost a journal entry when they are.
  if (lseek(fd, 0, SEEK_END) < static_cast<off_t>(kFileBytes)) {
    const std::string zeros(kFileBytes, '\0');
    if (pwrite(fd, zeros.data(), zeros.size(), 0) != static_cast<ssize_t>(zeros.size()) ||
        fsync(fd) != 0) {
      return Failed("cannot write", path);
    }
  }
  return file;
}

TipFile::~TipFile() { close(fd_); }

Status TipFile::Write(uint64_t store, uint64_t sequence, bool clean) {
  ++number_;
  const std::string slot =
      Encode({.store = store, .sequence = sequence, .clean = clean, .number = number_});
  const auto at = static_cast<off_t>(number_ % 2 * kSlotBytes);
  if (pwrite(fd_, slot.data(), slot.size(), at) != static_cast<ssize_t>(slot.size())) {
    return Failed("cannot write", path_);
  }
  if (fdatasync(fd_) != 0) return Failed("cannot sync", path_);
  return absl::OkStatus();
}

}  // namespace belfry::store
