# SPDX-License-Identifier: Apache-2.0
# The toolchain of the presets that need clang. Debian 12's default, clang 14, cannot compile Belfry.
find_program(CMAKE_C_COMPILER NAMES clang-16 clang-19 clang REQUIRED)
find_program(CMAKE_CXX_COMPILER NAMES clang++-16 clang++-19 clang++ REQUIRED)
