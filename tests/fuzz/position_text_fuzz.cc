// SPDX-License-Identifier: Apache-2.0
//
// Positions as text that comes back from where it was kept: files of FilePositionStore, the ids of
// events that a browser sends again, and what people write behind --from. What is read is what was
// written; a file in which anything has changed is refused, never taken for a new start.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

#include "belfry/position_store.h"
#include "broker/frontend/web/stream_position.h"
#include "cli/options/start_text.h"
#include "common/fnv1a.h"
#include "common/topic/topic.h"
#include "tests/fuzz/byte_source.h"
#include "tests/support/temp_folder.h"

namespace belfry::test {
namespace {

class Files {
 public:
  void Write(const std::string& text) { std::ofstream(path_, std::ios::binary) << text; }
  std::string Read() {
    std::ifstream file(path_, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  std::optional<Positions> Load() {
    std::optional<Positions> positions;
    const Error error = store_.Load("f", &positions);
    EXPECT_NE(error.ok(), !positions.has_value()) << "a damaged file is a new start";
    return positions;
  }
  void ExpectKept(const Positions& positions) {
    EXPECT_TRUE(store_.Save("f", positions).ok());
    EXPECT_EQ(Load(), positions);
  }

 private:
  const TempFolder folder_{kTmpfs};  // in memory, because each file is synced
  const std::string path_ = folder_.path() + "/f.positions";
  FilePositionStore store_{folder_.path()};
};

uint64_t AnyNumber(ByteSource& source) {
  return source.Flag() ? source.Number() : source.Number() * 0x9e3779b97f4a7c15;
}

void KeptAndHarmed(ByteSource& source, Files& files) {
  Positions positions;
  positions.others_from_earliest = source.Flag();
  for (size_t left = source.Below(3); left > 0; --left) {
    positions.others_after.push_back({AnyNumber(source), AnyNumber(source)});
  }
  for (size_t left = source.Below(5); left > 0; --left) {
    const std::string topic = source.Bytes(source.Below(12));
    if (IsDoorTopic(topic)) positions.topics[topic] = {AnyNumber(source), AnyNumber(source)};
  }
  files.ExpectKept(positions);
  std::string text = files.Read();
  const size_t at = (source.Byte() * 256u + source.Byte()) % text.size();
  if (source.Flag()) {
    text.resize(at);
  } else {
    text[at] = static_cast<char>(text[at] ^ (1 + source.Below(255)));
  }
  files.Write(text);
  EXPECT_EQ(files.Load(), std::nullopt) << text;
}

// With a checksum that holds, so that what stands before it is looked at.
void SealedLines(ByteSource& source, Files& files) {
  constexpr std::array<const char*, 6> kBeginnings = {
      "others ", "others earliest\n", "store ", "topic ", "topic 00000000000000a1 7 ", ""};
  std::string text = "belfry-positions 1\n";
  while (!source.done()) {
    text += source.Pick(kBeginnings);
    text += source.Bytes(source.Below(24));
    if (source.Flag()) text += '\n';
  }
  if (text.back() != '\n') text += '\n';
  files.Write(text + fmt::format("end {:016x}\n", Fnv1a(text)));
  if (const auto positions = files.Load()) files.ExpectKept(*positions);
}

void EventIds(ByteSource& source) {
  namespace web = frontend::web;
  const std::vector<Filter> filters = {{FilterKind::kLiteral, "a"}, {FilterKind::kGlob, "b*"}};
  const core::Position last = {AnyNumber(source) | 1, AnyNumber(source) >> 1};
  const std::string topic = "b" + source.Bytes(source.Below(20));
  web::StreamPosition position(filters);
  position.OnStart(1, core::ReplayStart(), 0);
  position.OnResult({.id = 1, .lane = 5});
  position.OnMessage(5, topic, last);
  const std::string id = position.Id();
  const auto resume = web::ParseStreamId(id, filters);
  ASSERT_TRUE(resume) << id;
  EXPECT_EQ(resume->starts[1]->topics.at(0).topic, topic);
  EXPECT_EQ(resume->starts[1]->topics.at(0).next, (core::Position{last.epoch, last.offset + 1}));
  const std::string harmed = id.substr(0, source.Below(id.size())) + source.Bytes(source.Below(64));
  if (const auto read = web::ParseStreamId(harmed, filters)) {
    web::StreamPosition again(filters);
    for (uint32_t i = 0; i < read->starts.size(); ++i) again.OnStart(i, read->starts[i], 0);
    EXPECT_TRUE(web::ParseStreamId(again.Id(), filters));
  }
}

void StartsOfPeople(ByteSource& source) {
  constexpr std::array<const char*, 6> kBeginnings = {
      "last:", "offset:", "age:", "time:", "time:2026-11-25T20:00:00", ""};
  const std::string text = source.Pick(kBeginnings) + source.Bytes(source.Below(40));
  const auto start = cli::ParseStart(text);
  if (!start.ok()) {
    EXPECT_NE(MessageOf(start.status()), "");
  } else if (start->kind() == Start::Kind::kOffset) {
    EXPECT_EQ(start->number(), std::stoull(text.substr(7)));
  }
}

}  // namespace
}  // namespace belfry::test

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static belfry::test::Files files;
  belfry::test::ByteSource source({data, size});
  switch (source.Below(4)) {
    case 0:
      belfry::test::KeptAndHarmed(source, files);
      break;
    case 1:
      belfry::test::SealedLines(source, files);
      break;
    case 2:
      belfry::test::EventIds(source);
      break;
    default:
      belfry::test::StartsOfPeople(source);
  }
  return 0;
}
