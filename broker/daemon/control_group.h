// SPDX-License-Identifier: Apache-2.0
//
// Reads the memory and CPU limits that systemd, a container or an administrator has set for this
// process: the lowest limits of its cgroup (v1 or v2) and of that cgroup's ancestors. Inside a
// container the mount point itself may be the cgroup, whatever path /proc reports, so the root is
// always read too.
//
// Threads: Immutable; each call reads the files. Source: the kernel's Documentation/admin-guide,
// cgroup-v2.rst (memory.max, cpu.max), cgroup-v1/memory.rst and scheduler/sched-bwc.rst.
#pragma once

#include <cstddef>
#include <string>
#include <utility>

namespace belfry::daemon {

class ControlGroup {
 public:
  // Tests pass their own paths.
  explicit ControlGroup(std::string mount = "/sys/fs/cgroup",
                        std::string of_process = "/proc/self/cgroup")
      : mount_(std::move(mount)), of_process_(std::move(of_process)) {}

  // Both return SIZE_MAX if there is no limit. A fractional CPU quota is rounded up.
  size_t memory_bytes() const;
  size_t processors() const;

 private:
  // Returns the process's cgroup path in the v1 hierarchy of `controller`, or in the v2 hierarchy
  // if `controller` is empty.
  std::string PathIn(const std::string& controller) const;
  // Returns the lowest limit along the cgroup path. `limit_in` reads the limit from one directory.
  template <class LimitIn>
  size_t Least(const std::string& controller, const LimitIn& limit_in) const;

  const std::string mount_;
  const std::string of_process_;
};

}  // namespace belfry::daemon
