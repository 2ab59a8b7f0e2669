# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The part of ./dev that checks, before it installs or builds anything, whether the extended tests can run.

# has_capability BIT
has_capability() {
  (("0x$(awk '$1 == "CapEff:" { print $2 }' /proc/self/status)" >> $1 & 1))
}

# Prints a line for each.
missing_privileges() {
  [ "$(id -u)" = 0 ] || echo "root"
  has_capability 12 || echo "CAP_NET_ADMIN, to connect and cut the networks of test clusters"
  if ! has_capability 21; then
    echo "CAP_SYS_ADMIN, to make namespaces and mount test disks"
  elif ! unshare --mount --net true 2>/dev/null; then
    echo "mount and network namespaces, which a seccomp or AppArmor profile may forbid"
  fi
  [ -w /dev/loop-control ] || echo "loop devices (/dev/loop-control), for disks that fill up or lose power"
}

require_privileges() {
  local missing
  missing=$(missing_privileges | sed 's/^/  /')
  [ -z "$missing" ] || die "these tests need privileges that this process lacks:
$missing
Run them as root, and in a container with --privileged. ./dev test needs none of these."
}
