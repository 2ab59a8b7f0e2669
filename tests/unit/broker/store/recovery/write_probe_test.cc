// SPDX-License-Identifier: Apache-2.0
#include "broker/store/recovery/write_probe.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

TEST(WriteProbe, SeesThatItsFileWasRemoved) {
  const test::TempFolder folder;
  const std::string file = folder.Path("lock");
  std::ofstream(file) << "x";
  const WriteProbe probe(file);
  EXPECT_EQ(probe.Look(), "");
  std::filesystem::remove(file);
  EXPECT_NE(probe.Look(), "");
}

}  // namespace
}  // namespace belfry::store
