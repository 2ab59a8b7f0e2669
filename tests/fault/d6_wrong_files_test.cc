// SPDX-License-Identifier: Apache-2.0
//
// D6: files that are missing, empty, in each other's place, or older, as after a backup that was
// put back in part. A store that is behind what it had acknowledged begins new epochs: no old
// offset is given to another message.
#include <gtest/gtest.h>

#include "tests/fault/replay_traffic.h"
#include "tests/fault/store_specimen.h"

namespace belfry::test {
namespace {

namespace fs = std::filesystem;
using Seen = StoreSpecimen::Seen;

class D6WrongFiles : public testing::Test {
 protected:
  static void SetUpTestSuite() { totals_ = {}; }
  static void TearDownTestSuite() { totals_.Print("D6", 0); }
  void TearDown() override { totals_.Add(specimen_); }
  fs::path At(const fs::path& file) const { return specimen_.in_place() / file; }
  Seen Try(const std::string& what, const std::function<void()>& harm) {
    SCOPED_TRACE(what);
    return specimen_.Try(harm);
  }

  static inline SpecimenTotals totals_;
  StoreSpecimen specimen_{StoreSpecimen::End::kKilled};
};

TEST_F(D6WrongFiles, Missing) {
  for (const fs::path& file : specimen_.Files()) {
    const Seen seen = Try("without " + file.string(), [&] { fs::remove(At(file)); });
    if (file == specimen_.LastLog()) {
      EXPECT_EQ(seen, Seen::kRenewed);
    }
  }
}

TEST_F(D6WrongFiles, Empty) {
  for (const fs::path& file : specimen_.Files()) {
    Try("empty: " + file.string(), [&] { Rewrite(At(file), ""); });
  }
}

TEST_F(D6WrongFiles, InEachOthersPlace) {
  const std::vector<fs::path> files = specimen_.Files();
  for (size_t i = 0; i + 1 < files.size(); ++i) {
    const fs::path one = files[i];
    const fs::path other = files[i + 1];
    if (BytesOf(specimen_.whole() / one) == BytesOf(specimen_.whole() / other)) continue;
    Try(one.string() + " and " + other.string(), [&] {
      const std::string bytes = BytesOf(At(one));
      Rewrite(At(one), BytesOf(At(other)));
      Rewrite(At(other), bytes);
    });
  }
}

TEST_F(D6WrongFiles, Older) {
  for (const fs::path& file : specimen_.Files()) {
    if (!fs::exists(specimen_.older() / file)) continue;
    if (BytesOf(specimen_.older() / file) == BytesOf(specimen_.whole() / file)) continue;
    Try("older: " + file.string(), [&] { Rewrite(At(file), BytesOf(specimen_.older() / file)); });
  }
}

TEST_F(D6WrongFiles, AnOlderStoreBelowTheTip) {
  const auto restore = [&] {
    const std::string tip = BytesOf(At("tip"));
    fs::remove_all(specimen_.in_place());
    fs::copy(specimen_.older(), specimen_.in_place(), fs::copy_options::recursive);
    return tip;
  };
  EXPECT_EQ(Try("an older store", [&] { Rewrite(At("tip"), restore()); }), Seen::kRenewed);
  // As docs/operate/backup.md says that a backup is put back.
  EXPECT_EQ(Try("a backup",
                [&] {
                  restore();
                  fs::remove(At("tip"));
                }),
            Seen::kRenewed);
}

}  // namespace
}  // namespace belfry::test
