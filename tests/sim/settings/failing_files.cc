// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/settings/failing_files.h"

#include <sys/types.h>

#include <cerrno>

namespace belfry::sim {
namespace {

thread_local FailingFiles* in_use = nullptr;

}  // namespace

FailingFiles::Use::Use(FailingFiles& files) { in_use = &files; }

FailingFiles::Use::~Use() { in_use = nullptr; }

bool FailingFiles::Write() {
  if (in_use == nullptr || !in_use->left_) return true;
  if (*in_use->left_ != 0) {
    --*in_use->left_;
    return true;
  }
  in_use->has_failed_ = true;
  errno = ENOSPC;
  return false;
}

// ReplaceFile counts from its rename, and WriteInFile seeks before it writes.
int RealRename(const char* from, const char* to) asm("__real_rename");
int WrapRename(const char* from, const char* to) asm("__wrap_rename");
int WrapRename(const char* from, const char* to) {
  return FailingFiles::Write() ? RealRename(from, to) : -1;
}

off_t RealSeek(int file, off_t offset, int whence) asm("__real_lseek");
off_t WrapSeek(int file, off_t offset, int whence) asm("__wrap_lseek");
off_t WrapSeek(int file, off_t offset, int whence) {
  return FailingFiles::Write() ? RealSeek(file, offset, whence) : -1;
}

}  // namespace belfry::sim
