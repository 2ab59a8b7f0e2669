// SPDX-License-Identifier: Apache-2.0
#include "common/version_line.h"

#include "common/version.h"

namespace belfry {

std::string VersionLine(const std::string& program) {
  const std::string commit = BELFRY_COMMIT;
  return program + " " + kVersionText + (commit.empty() ? "" : " (" + commit + ")");
}

}  // namespace belfry
