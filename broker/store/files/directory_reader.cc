// SPDX-License-Identifier: Apache-2.0
#include "broker/store/files/directory_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "broker/store/files/file_bytes.h"

namespace belfry::store {
namespace {

Status CannotRead(const std::string& path, std::string_view why) {
  return FailedPrecondition(fmt::format("cannot read {}: {}", path, why));
}

}  // namespace

DirectoryReader::~DirectoryReader() { RemoveAll(folder_); }

Status DirectoryReader::List() {
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(folder_, error), end; !error && at != end;
       at.increment(error)) {
    if (!at->is_regular_file(error)) continue;
    const uint64_t bytes = at->file_size(error);
    files_.push_back(
        {.file = at->path().lexically_relative(folder_).generic_string(), .file_bytes = bytes});
  }
  return error ? CannotRead(folder_, error.message()) : Status();
}

StatusOr<std::optional<DirectoryReader::Piece>> DirectoryReader::Next(uint64_t bytes_max) {
  if (files_.empty()) return std::optional<Piece>();
  Piece piece = files_.back();
  const std::string path = folder_ + "/" + piece.file;
  if (!reading_.is_open()) {
    reading_.open(path, std::ios::binary);
    left_ = piece.file_bytes;
  }
  piece.bytes.resize(std::min(left_, bytes_max));
  reading_.read(piece.bytes.data(), static_cast<std::streamsize>(piece.bytes.size()));
  if (!reading_) return CannotRead(path, std::strerror(errno));
  left_ -= piece.bytes.size();
  if (left_ == 0) {
    reading_.close();
    files_.pop_back();
  }
  return std::optional(std::move(piece));
}

}  // namespace belfry::store
