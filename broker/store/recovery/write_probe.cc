// SPDX-License-Identifier: Apache-2.0
#include "broker/store/recovery/write_probe.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "broker/store/files/pinned_directory.h"

namespace belfry::store {

WriteProbe::WriteProbe(const std::string& file)
    : path_(file), descriptor_(open(file.c_str(), O_WRONLY | O_CLOEXEC)) {
  if (descriptor_ >= 0) fstat(descriptor_, &opened_);
}

WriteProbe::~WriteProbe() {
  if (descriptor_ >= 0) close(descriptor_);
}

std::string WriteProbe::Look() const {
  if (descriptor_ < 0) return "";
  if (IsReplaced(path_, opened_)) {
    CheckPaths();
    return "its files were removed while it was in use";
  }
  // A change of the file's times takes part in the journal.
  if (futimens(descriptor_, nullptr) != 0) return std::strerror(errno);
  struct statvfs system;
  const bool read_only = fstatvfs(descriptor_, &system) == 0 && (system.f_flag & ST_RDONLY) != 0;
  return read_only ? std::strerror(EROFS) : "";
}

}  // namespace belfry::store
