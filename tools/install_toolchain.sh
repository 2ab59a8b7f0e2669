#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Installs GCC 16, CMake 4.4 and Node.js 26 from conda-forge, and makes them the machine's defaults. For a Debian or
# Ubuntu whose own are older. It needs root, and micromamba on the PATH.
#
#   tools/install_toolchain.sh
#
# It writes /opt/belfry-toolchain, the commands in /usr/local/bin, and /etc/ld.so.conf.d/00-belfry-toolchain.conf.
set -euo pipefail
folder=/opt/belfry-toolchain
commands=/usr/local/bin

die() {
  echo "install_toolchain: $1" >&2
  exit 1
}

[ $# = 0 ] || die "takes no arguments; see docs/start/build.md"
[ "$(id -u)" = 0 ] || die "needs root"
command -v micromamba >/dev/null || die "needs micromamba on the PATH"

# create NAME PACKAGE...
create() {
  micromamba create --yes --quiet --prefix "$folder/$1" --override-channels --channel conda-forge "${@:2}" </dev/null
}

cpu=$(uname -m)
# The compiler is apart, because the linker searches its folder, and must not find another OpenSSL or zlib there.
create gcc "gxx_impl_linux-${cpu/#x86_64/64}=16"
create programs cmake=4.4 nodejs=26
# CMake searches its own prefix, and would build with the c-ares, Abseil and OpenSSL that these programs bring along.
rm -rf "$folder"/programs/{include,lib/cmake,lib/pkgconfig}
find "$folder/programs/lib" -maxdepth 1 \( -type l -name '*.so' -o -name '*.a' \) -delete

# The compiler uses the system's C library and its multiarch folders. Its own specs would give each program an RPATH.
tool=$folder/gcc/bin/$cpu-conda-linux-gnu
specs=$(dirname "$("$tool-gcc" -print-libgcc-file-name)")/specs
rm -f "$specs"
printf '%s\n\n*multilib:\n.:../lib:%s ;\n\n' "$("$tool-gcc" -dumpspecs)" "$cpu-linux-gnu" >"$specs"
for name in cc c++ gcc g++; do
  rm -f "$commands/$name"
  printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$tool-$name" >"$commands/$name"
  chmod +x "$commands/$name"
done
ln -sf "$folder"/programs/bin/{cmake,cpack,ctest,node,npm,npx} "$commands"

# Its programs need its libstdc++, with which older programs also run.
mkdir -p "$folder/runtime"
ln -sf "$folder"/gcc/lib/lib{stdc++,gcc_s,atomic,asan,tsan,ubsan}.so.[0-9]* "$folder/runtime"
echo "$folder/runtime" >/etc/ld.so.conf.d/00-belfry-toolchain.conf
ldconfig
