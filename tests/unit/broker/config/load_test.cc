// SPDX-License-Identifier: Apache-2.0
#include "broker/config/load.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "broker/config/print.h"
#include "broker/config/toml_entries.h"

namespace belfry::config {
namespace {

using observability::LogFormat;
using observability::LogLevel;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

std::string ErrorOf(std::string_view text, std::vector<std::string> sets = {}) {
  const StatusOr<Config> config = LoadText(text, "belfry.toml", sets);
  return config.ok() ? "no error" : MessageOf(config.status());
}

class LoadFile : public testing::Test {
 protected:
  LoadFile() {
    char name[] = "/tmp/belfry_load_test.XXXXXX";
    folder_ = mkdtemp(name);
  }
  ~LoadFile() override { std::filesystem::remove_all(folder_); }

  std::string Write(const std::string& name, std::string_view text) {
    const std::string path = folder_ + "/" + name;
    std::ofstream(path, std::ios::binary) << text;
    return path;
  }
  std::string ErrorOfFile(const std::string& path) {
    const StatusOr<Config> config = Load(path, {});
    return config.ok() ? "no error" : MessageOf(config.status());
  }

  std::string folder_;
};

TEST(Load, WithoutAFileGivesTheDefaultsAndAnId) {
  const StatusOr<Config> config = Load(std::nullopt, {});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->listen.grpc, "127.0.0.1:7450");
  EXPECT_EQ(config->listen.peer, "127.0.0.1:7451");
  EXPECT_EQ(config->listen.http, "127.0.0.1:7452");
  EXPECT_THAT(config->node.id, testing::MatchesRegex("belfry-[A-Za-z0-9._-]+"));
  EXPECT_LE(config->node.id.size(), 64u);
}

TEST(Load, ReadsEveryKindOfValue) {
  const StatusOr<Config> config = LoadText(R"(
[node]
id = "town-1"
[listen]
http = ""
[io]
threads = 3
[limits]
payload_bytes = "2MiB"
topic_bytes = 600
[session]
heartbeat = "250ms"
[log]
level = "warn"
format = "json"
[security]
insecure = true
tls.cert = "/etc/belfry/node.pem"
tls.key = "/etc/belfry/node.key"
)",
                                           "belfry.toml", {});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->node.id, "town-1");
  EXPECT_EQ(config->listen.http, "");
  EXPECT_EQ(config->io.threads, 3u);
  EXPECT_EQ(config->limits.payload_bytes, uint64_t{2} << 20);
  EXPECT_EQ(config->limits.topic_bytes, 600u);
  EXPECT_EQ(config->session.heartbeat, Duration(std::chrono::milliseconds(250)));
  EXPECT_EQ(config->log.level, LogLevel::kWarn);
  EXPECT_EQ(config->log.format, LogFormat::kJson);
  EXPECT_TRUE(config->security.insecure);
  EXPECT_EQ(config->security.tls.cert, "/etc/belfry/node.pem");
}

TEST(Load, SetsWinOverTheFileAndTheLastSetWins) {
  const std::vector<std::string> sets = {"io.threads=2",           "listen.grpc = 127.0.0.1:0",
                                         "security.insecure=true", "io.threads=4",
                                         "log.level=debug",        "limits.payload_bytes=64KiB"};
  const StatusOr<Config> config = LoadText("[io]\nthreads = 1\n", "belfry.toml", sets);
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->io.threads, 4u);
  EXPECT_EQ(config->listen.grpc, "127.0.0.1:0");
  EXPECT_TRUE(config->security.insecure);
  EXPECT_EQ(config->log.level, LogLevel::kDebug);
  EXPECT_EQ(config->limits.payload_bytes, 65536u);
}

// A file of an older version, which knew a smaller default, still loads.
TEST(Load, TheLargestPayloadFitsIntoWhatTheFileAllows) {
  const auto payload_of = [](std::string_view text) {
    const StatusOr<Config> config = LoadText(text, "belfry.toml", {});
    EXPECT_TRUE(config.ok()) << config.status();
    return config.ok() ? config->limits.payload_bytes : 0;
  };
  EXPECT_EQ(payload_of("[slow]\nqueue_bytes = \"2MiB\"\n"), (2u << 20) - (64u << 10));
  EXPECT_EQ(payload_of("[limits]\nframe_bytes = \"1088KiB\"\n"), 1u << 20);
  EXPECT_EQ(payload_of("[slow]\nqueue_bytes = \"1GiB\"\n"), 3u << 20);
  EXPECT_THAT(ErrorOf("[limits]\npayload_bytes = \"3MiB\"\nframe_bytes = \"2MiB\"\n"),
              HasSubstr("limits.frame_bytes = \"2MiB\" cannot hold"));
  EXPECT_THAT(ErrorOf("[limits]\nframe_bytes = \"64KiB\"\n"), HasSubstr("cannot hold"));
}

TEST(Load, RedisClientsMayLeaveAsMuchUnreadAsOthers) {
  const std::vector<std::string> sets = {"slow.queue_bytes=1GiB"};
  const StatusOr<Config> config = LoadText("", "belfry.toml", sets);
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->slow.redis_queue_bytes, uint64_t{1} << 30);
}

TEST(Load, SaysWhatIsWrongWithASet) {
  EXPECT_THAT(ErrorOf("", {"io.threads"}),
              HasSubstr("--set \"io.threads\": write it as key=value"));
  EXPECT_THAT(ErrorOf("", {"io.thread=2"}), HasSubstr("unknown key \"io.thread\"; the nearest known"
                                                      " key is io.threads"));
  EXPECT_THAT(ErrorOf("", {"io.threads=65"}),
              HasSubstr("--set: io.threads = \"65\" is not allowed; allowed: a whole number from 0"
                        " to 64"));
  EXPECT_THAT(ErrorOf("", {"=1"}), HasSubstr("unknown key \"\""));
}

TEST(Load, NamesFileLineAndNearestKeyOfAnUnknownKey) {
  EXPECT_EQ(ErrorOf("# first line\n[limits]\npayload_byte = 5\n"),
            "belfry.toml:3: unknown key \"limits.payload_byte\"; the nearest known key is "
            "limits.payload_bytes");
}

// A key of a later release must not be taken and ignored.
TEST(Load, RefusesKeysOfLaterReleases) {
  for (const char* text :
       {"[listen]\nmqtt = \"\"", "[[topics]]\nmatch = \"orders.>\"\ncopies = 3", "[[other]]",
        "[other]", "other = {}"}) {
    EXPECT_THAT(ErrorOf(text), HasSubstr("unknown key")) << text;
  }
}

TEST(Load, ReportsTheFirstErrorFromTheTopOfTheFile) {
  EXPECT_THAT(ErrorOf("[slow]\nzzz = 1\n[io]\naaa = 1\n"), StartsWith("belfry.toml:2:"));
}

TEST(Load, ReportsDuplicatesWithTheirLine) {
  EXPECT_THAT(ErrorOf("[io]\nthreads = 1\nthreads = 2\n"), StartsWith("belfry.toml:3:"));
  EXPECT_THAT(ErrorOf("[io]\nthreads = 1\n[log]\n[io]\n"), StartsWith("belfry.toml:4:"));
  EXPECT_THAT(ErrorOf("io.threads = 1\n[io]\nthreads = 2\n"), StartsWith("belfry.toml:2:"));
  // One quoted part is not the dotted key, so it cannot hide a duplicate.
  EXPECT_THAT(ErrorOf("\"io.threads\" = 1\n[io]\nthreads = 2\n"),
              AllOf(StartsWith("belfry.toml:1:"), HasSubstr("unknown key")));
}

TEST(Load, NamesMissingQuotes) {
  for (const char* text : {"[limits]\r\npayload_bytes = 5 MB\r\n", "[session]\ngrace = 10s # soon",
                           "[[topics]]\nreplay = disk"}) {
    EXPECT_THAT(ErrorOf(text), AllOf(StartsWith("belfry.toml:2: "), HasSubstr("need quotes")))
        << text;
  }
  EXPECT_THAT(ErrorOf("[io]\nthreads = 1\nthreads = 2\n"), Not(HasSubstr("quotes")));
}

TEST(Load, ReportsSyntaxErrorsWithTheirLine) {
  for (const char* text :
       {"[io]\nthreads = ", "[io]\n= 1", "[io]\nthreads = 1 2", "[io\n", "\n\xff",
        "[io]\nthreads = \"1", "[io]\nthreads = 99999999999999999999"}) {
    EXPECT_THAT(ErrorOf(text), testing::ContainsRegex("^belfry.toml:[12]: ")) << text;
  }
}

TEST(Load, RefusesWrongTypesAndSaysWhatIsAllowed) {
  EXPECT_EQ(
      ErrorOf("[io]\nthreads = \"4\"\n"),
      "belfry.toml:2: io.threads = \"4\" is not allowed; allowed: a whole number from 0 to 64");
  EXPECT_EQ(
      ErrorOf("[log]\nlevel = \"loud\"\n"),
      "belfry.toml:2: log.level = \"loud\" is not allowed; allowed: one of \"debug\", \"info\", "
      "\"warn\", \"error\"");
  for (const char* text : {"[io]\nthreads = -1",
                           "[io]\nthreads = 1.5",
                           "[io]\nthreads = true",
                           "[io]\nthreads = [1]",
                           "[io]\nthreads = {}",
                           "[io]\nthreads = 1979-05-27",
                           "[session]\nheartbeat = 5",
                           "[session]\nheartbeat = \"5\"",
                           "[limits]\npayload_bytes = -1",
                           "[limits]\npayload_bytes = \"1Mbit\"",
                           "[limits]\npayload_bytes = 1.5",
                           "[security]\ninsecure = \"true\"",
                           "[security]\ninsecure = 1",
                           "[node]\nid = 5",
                           "[node]\nid = \"a b\"",
                           "[cluster]\nid = \"\"",
                           "[listen]\ngrpc = \"\"",
                           "[listen]\ngrpc = \"nowhere\"",
                           "[log]\nlevel = \"loud\"",
                           "[security.tls]\ncert = \"a\\u0000b\"",
                           "[security.tls]\ncert = \"a\\nb\""}) {
    EXPECT_THAT(ErrorOf(text), AllOf(StartsWith("belfry.toml:2: "), HasSubstr("allowed: ")))
        << text;
  }
}

// The listeners look no names up, so --check-config must not let one pass.
TEST(Load, RefusesNamesOfHosts) {
  for (const char* set :
       {"listen.grpc=localhost:0", "listen.grpc=example.com:7450", "listen.http=localhost:7452"}) {
    EXPECT_THAT(ErrorOf("", {set}),
                AllOf(HasSubstr("is not allowed"),
                      HasSubstr("\"127.0.0.1:7450\" (use this instead of localhost)")));
  }
}

TEST(Load, ReadsAListFromAFileAndInBothFormsFromTheCommandLine) {
  const std::vector<std::string> seeds = {"10.0.0.1:7451", "belfry.internal:7451", "[::1]:7451"};
  const std::string open = "[listen]\npeer = \"0.0.0.0:7451\"\n[security]\ninsecure = true\n";
  const StatusOr<Config> from_file = LoadText(
      open + "[cluster]\nseeds = [\"10.0.0.1:7451\", \"belfry.internal:7451\", \"[::1]:7451\"]\n",
      "belfry.toml", {});
  ASSERT_TRUE(from_file.ok()) << from_file.status();
  EXPECT_EQ(from_file->cluster.seeds, seeds);
  for (const char* set : {"cluster.seeds=10.0.0.1:7451,belfry.internal:7451,[::1]:7451",
                          "cluster.seeds = [\"10.0.0.1:7451\", \"belfry.internal:7451\", "
                          "\"[::1]:7451\"]"}) {
    const StatusOr<Config> config = LoadText(open, "belfry.toml", std::vector<std::string>{set});
    ASSERT_TRUE(config.ok()) << config.status();
    EXPECT_EQ(config->cluster.seeds, seeds) << set;
    const StatusOr<Config> none =
        LoadText(open, "belfry.toml", std::vector<std::string>{set, "cluster.seeds="});
    ASSERT_TRUE(none.ok()) << none.status();
    EXPECT_TRUE(none->cluster.seeds.empty());
  }
}

TEST(Load, RefusesListsThatAreNone) {
  for (const char* text :
       {"[cluster]\nseeds = \"127.0.0.1:7451\"", "[cluster]\nseeds = [1]",
        "[cluster]\nseeds = [\"127.0.0.1\"]", "[cluster]\nseeds = [\"127.0.0.1:0\"]",
        "[cluster]\nseeds = [\"\"]", "[cluster]\nseeds = [\"127.0.0.1:7451\", \"a b:7451\"]",
        "[io]\nthreads = [\"1\"]"}) {
    EXPECT_THAT(ErrorOf(text), AllOf(StartsWith("belfry.toml:2: "), HasSubstr("allowed: ")))
        << text;
  }
  EXPECT_THAT(ErrorOf("", {"cluster.seeds=127.0.0.1:7451,,"}), HasSubstr("is not allowed"));
}

TEST(Load, NodesOfOneMachineHaveIdsOfTheirOwn) {
  const auto id_with = [](const std::string& port) {
    const std::vector<std::string> sets = {"listen.grpc=127.0.0.1:" + port};
    const StatusOr<Config> config = LoadText("", "", sets);
    return config.ok() ? config->node.id : MessageOf(config.status());
  };
  const std::string usual = id_with("7450");
  EXPECT_EQ(id_with("7460"), usual + "-7460");
  EXPECT_EQ(id_with("0"), usual + "-" + std::to_string(getpid()));
}

TEST(Load, SaysWhenATableIsMeant) {
  EXPECT_EQ(ErrorOf("limits = 5\n"),
            "belfry.toml:1: limits is a table; write [limits] and its keys below");
  EXPECT_THAT(ErrorOf("[[limits]]\npayload_bytes = 1\n"), HasSubstr("limits is a table"));
  EXPECT_EQ(ErrorOf("[limits]\n[security.tls]\n"), "no error");
}

TEST(Load, ErrorsStayOneShortPrintableLine) {
  const std::string name(5'000, 'k');
  for (const std::string& error :
       {ErrorOf(name + " = 1"), ErrorOf("[node]\nid = \"" + name + "\""),
        ErrorOf("[node]\nid = \"\\u001b[2J\\n\""), ErrorOf("\"\\u001b\\n\" = 1"),
        ErrorOf("", {"\x1b[2J\n"}), ErrorOf("", {"node.id=\x1b[2J\n"})}) {
    EXPECT_LT(error.size(), 400u) << error;
    EXPECT_EQ(error.find_first_of("\n\x1b"), std::string::npos) << error;
  }
}

TEST(Load, RefusesDeepNestingInsteadOfRecursing) {
  EXPECT_THAT(ErrorOf("a = " + std::string(100'000, '[')), StartsWith("belfry.toml:1:"));
}

// Whatever stands in a file, it loads or is refused with one line that says where.
TEST(Load, ASyntaxErrorTakesOneLine) {
  EXPECT_THAT(ErrorOf("[security]\ninsecure = fa\nlse"), HasSubstr("saw 'fa'"));
}

RC_GTEST_PROP(LoadText, SurvivesAnyDamage, ()) {
  std::string text = Print(Config{});
  const auto edits = *rc::gen::inRange(0, 8);
  for (int i = 0; i < edits && !text.empty(); ++i) {
    const auto at = *rc::gen::inRange<size_t>(0, text.size());
    switch (*rc::gen::inRange(0, 4)) {
      case 0:
        text[at] = *rc::gen::arbitrary<char>();
        break;
      case 1:
        text.erase(at, *rc::gen::inRange<size_t>(1, 40));
        break;
      case 2:
        text.insert(at, text.substr(*rc::gen::inRange<size_t>(0, text.size()), 40));
        break;
      default:
        text.insert(at,
                    *rc::gen::element<std::string>("[", "{", "\"", "\"\"\"", "=", ".", "\n", "[["));
    }
  }
  const StatusOr<Config> config = LoadText(text, "f", {});
  if (config.ok()) {
    RC_ASSERT(LoadText(Print(*config), "g", {}).ok());
  } else {
    const std::string error = MessageOf(config.status());
    RC_ASSERT(!error.empty());
    RC_ASSERT(error.find('\n') == std::string::npos);
  }
}

TEST_F(LoadFile, MayBeSavedInUtf16OrWithAMark) {
  std::string wide = "\xFF\xFE";
  for (const char c : std::string_view("[node]\r\nid = \"bell\"\r\n")) wide += {c, '\0'};
  for (const std::string& text : {wide, std::string("\xEF\xBB\xBF[node]\nid = \"bell\"\n")}) {
    const StatusOr<Config> config = Load(Write("saved.toml", text), {});
    ASSERT_TRUE(config.ok()) << config.status();
    EXPECT_EQ(config->node.id, "bell");
  }
  EXPECT_THAT(ErrorOfFile(Write("odd.toml", wide + "x")), HasSubstr("save it as UTF-8"));
}

TEST_F(LoadFile, ReadsAFile) {
  const StatusOr<Config> config = Load(Write("a.toml", "[io]\nthreads = 7\n"), {});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->io.threads, 7u);
}

TEST_F(LoadFile, SaysWhyAFileCannotBeRead) {
  EXPECT_EQ(ErrorOfFile(folder_ + "/none.toml"), "cannot read the configuration file " + folder_ +
                                                     "/none.toml: No such file or directory");
  EXPECT_THAT(ErrorOfFile(folder_), HasSubstr("not a regular file"));

  const std::string loop = folder_ + "/loop.toml";
  ASSERT_EQ(symlink(loop.c_str(), loop.c_str()), 0);
  EXPECT_THAT(ErrorOfFile(loop), HasSubstr("symbolic link"));

  const std::string pipe = folder_ + "/pipe.toml";
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  EXPECT_THAT(ErrorOfFile(pipe), HasSubstr("not a regular file"));
}

TEST_F(LoadFile, RefusesAnEmptyAndAHugeFile) {
  EXPECT_THAT(ErrorOfFile(Write("empty.toml", "")), HasSubstr("is empty"));
  EXPECT_THAT(ErrorOfFile(Write("huge.toml", std::string(20 << 20, '#'))),
              HasSubstr("is larger than 16MiB"));
  std::string largest((16 << 20) - 1, '#');
  EXPECT_EQ(ErrorOfFile(Write("largest.toml", largest)), "no error");
}

TEST(Load, DoesNotRepeatAVeryLongTableNameForEachOfItsKeys) {
  const auto entries = ParseTomlEntries("[" + std::string(100'000, 'a') + "]\nb = 1\nc = 2\n", "f");
  ASSERT_TRUE(entries.ok());
  EXPECT_EQ(entries->size(), 1u);
}

TEST(Load, RefusesAKeyOfVeryManyParts) {
  std::string key;
  for (int part = 0; part < 100'000; ++part) key += part % 2 == 0 ? "a." : "\"=\" . ";
  for (const std::string& line :
       {key + "a = 1", "[" + key + "a]", "[[" + key + "a]]", "a = {" + key + "a = 1}"}) {
    const auto config = LoadText("# it's\nx = '''\n''''\n" + line, "belfry.toml", {});
    EXPECT_EQ(MessageOf(config.status()), "belfry.toml:4: a key has at most 16 dotted parts");
  }
  const std::string dots(100, '.');
  EXPECT_TRUE(LoadText("# " + dots + "\nnode.data_dir = \"\\\"" + dots + "\"", "f", {}).ok());
}

}  // namespace
}  // namespace belfry::config
