// SPDX-License-Identifier: Apache-2.0
//
// What --version prints.
//
// Threads: Immutable.
#pragma once

#include <string>

namespace belfry {

// "belfryd 0.6.0 (1a2b3c4)". A build from sources without their git repository has no commit.
std::string VersionLine(const std::string& program);

}  // namespace belfry
