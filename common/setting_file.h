// SPDX-License-Identifier: Apache-2.0
//
// Reads what a setting names: a file, or with env:NAME the value of an environment variable.
//
// Threads: reads the environment and the file system. Errors: FAILED_PRECONDITION with the end of
// a sentence about the path.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry {

inline constexpr std::string_view kVariableScheme = "env:";

// A variable without line breaks may have \n in their place, as files of variables need it.
StatusOr<std::string> ReadSettingFile(const std::string& path, size_t bytes_max);

// For messages. People put a secret where its file belongs, so a path that neither exists nor looks
// like one is "***".
std::string ShownPath(const std::string& path);

}  // namespace belfry
