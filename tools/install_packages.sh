# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The part of ./dev that installs the packages of debian-packages.txt, or lists them if the user installs them.

# The entries of these sections, with their comments.
package_entries() {
  awk -v want=" $* " '/^\[/ { on = index(want, " " substr($0, 2, length($0) - 2) " "); next }
                      on && NF && !/^#/ && !seen[$1]++' tools/debian-packages.txt
}

has_apt() {
  command -v apt-get >/dev/null && command -v dpkg-query >/dev/null
}

may_install() {
  case ${BELFRY_INSTALL_PACKAGES:-ON} in
    [Oo][Nn] | 1) has_apt ;;
    [Oo][Ff][Ff] | 0) return 1 ;;
    *) die "BELFRY_INSTALL_PACKAGES is '$BELFRY_INSTALL_PACKAGES'; expected ON or OFF" 2 ;;
  esac
}

# Reads entries, and prints each with its first package alone.
first_packages() {
  sed 's/^[^ ]*=//; s/|[^ ]*//'
}

# Prints the path of the first of these commands that exists.
first_command() {
  local name
  for name in "$@"; do
    command -v "$name" && return 0
  done
  return 1
}

# is_installed ENTRY
is_installed() {
  local name names
  IFS='|' read -ra names <<<"${1%=*}"
  if [[ $1 == *=* ]]; then
    first_command "${names[@]}" >/dev/null
    return
  fi
  for name in "${names[@]}"; do
    [ "$(dpkg-query -W -f='${db:Status-Status}' "$name" 2>/dev/null)" != installed ] || return 0
  done
  return 1
}

# Reads entries, and prints for each the first package that apt can install, or the entry behind a "!" if there is none.
choose_packages() {
  awk 'FILENAME != "-" { if (/^[^ ]+:$/) name = substr($1, 1, length($1) - 1)
                         else if ($1 == "Candidate:" && $2 != "(none)") offered[name] = 1
                         next }
       { sub(/^[^ ]*=/, ""); count = split($1, names, "|")
         for (i = 1; i <= count; i++) if (names[i] in offered) { print names[i]; next }
         print "!" $0 }' <(LC_ALL=C apt-cache policy "$@") -
}

# For the user to install. Each section is listed once, and again by ./dev deps.
list_packages() {
  local section unlisted=()
  mkdir -p build/listed
  for section in "$@"; do
    [ -e "build/listed/$section" ] || unlisted+=("$section")
    touch "build/listed/$section"
  done
  if [ ${#unlisted[@]} -gt 0 ]; then
    echo "dev: nothing is installed here. Belfry needs these packages, by their Debian names:"
    for section in "${unlisted[@]}"; do
      echo "$section:"
      package_entries "$section" | first_packages | sed 's/ *# */\t/' |
        awk -F '\t' '{ if ($2) printf "  %-24s %s\n", $1, $2; else print "  " $1 }'
    done
    echo "dev: CMake also looks in CMAKE_PREFIX_PATH; see docs/start/build.md. ./dev deps prints this list again."
  fi
  local program
  for program in cmake ninja /usr/bin/python3; do
    command -v $program >/dev/null || die "$program is missing; ./dev deps build lists what Belfry needs"
  done
}

# Tests and benchmarks start these themselves. Debian starts a service that it installs, now and at each boot; nobody
# asked for that. What was there before stays as it was.
services=(redis-server nats-server prometheus nginx haproxy rabbitmq-server postgresql)

# install_packages SECTION...
install_packages() {
  may_install || { list_packages "$@" && return; }
  local entry comment names missing=() candidates=()
  while read -r entry comment; do
    is_installed "$entry" && continue
    missing+=("$entry${comment:+ $comment}")
    IFS='|' read -ra names <<<"${entry#*=}"
    candidates+=("${names[@]}")
  done < <(package_entries "$@")
  [ ${#missing[@]} -gt 0 ] || return 0

  local sudo=()
  if [ "$(id -u)" != 0 ]; then
    command -v sudo >/dev/null ||
      die "installing needs root: run as root, install sudo, or go on without with BELFRY_INSTALL_PACKAGES=OFF; \
missing: $(printf '%s\n' "${missing[@]%% *}" | first_packages | xargs)"
    sudo=(sudo)
  fi
  "${sudo[@]}" apt-get update -qq
  local chosen=()
  while read -r entry; do
    case $entry in
      !*) echo "dev: apt has no package ${entry#!}; going on without it (on Ubuntu, is universe enabled?)" >&2 ;;
      *) chosen+=("$entry") ;;
    esac
  done < <(printf '%s\n' "${missing[@]}" | choose_packages "${candidates[@]}")
  [ ${#chosen[@]} -gt 0 ] || return 0

  local service new=() environment=()
  for service in "${services[@]}"; do
    [[ " ${chosen[*]} " != *" $service "* ]] || new+=("$service")
  done
  # invoke-rc.d, which sysvinit's packages start services with, starts none in runlevel 1. systemd does not ask.
  [ ${#new[@]} = 0 ] || environment=(RUNLEVEL=1 PREVLEVEL=N)
  echo "dev: installing ${chosen[*]}"
  quietly "apt-get could not install: ${chosen[*]}" "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive "${environment[@]}" \
    apt-get install -y -q --no-install-recommends "${chosen[@]}"
  [ ${#new[@]} -gt 0 ] || return 0
  if [ -d /run/systemd/system ]; then
    "${sudo[@]}" systemctl disable --now --quiet "${new[@]}"
    return
  fi
  for service in "${new[@]}"; do
    [ ! -e "/etc/init.d/$service" ] || "${sudo[@]}" env PATH="$PATH:/usr/sbin" update-rc.d "$service" disable
  done
}
