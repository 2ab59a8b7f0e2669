// SPDX-License-Identifier: Apache-2.0
//
// Tests the requests that a node sends to its peers (looks.h).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "tests/unit/broker/cluster/mesh_fixture.h"

namespace belfry::cluster {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// "c" answers no questions. The other nodes reply with the question's session_id and their own id
// when the test calls Answer.
class MeshLooksTest : public MeshTest {
 protected:
  MeshLooksTest() {
    town_.extend = [this](test::HandDrivenCluster::Node& one, const std::string& id) {
      if (id != "c") {
        one.mesh->AnswerLooksBy(
            [this, id](const peer::v1::LookQuestion& question, const auto& reply) {
              answers_.push_back([text = question.session_id() + " of " + id, reply] {
                peer::v1::LookAnswer answer;
                answer.add_sessions()->set_session_id(text);
                reply(std::move(answer));
              });
            });
      }
      return nullptr;
    };
    town_.StartTogether({"a", "b", "c"});
  }

  void Ask(const std::string& node_id, const std::string& text) {
    peer::v1::LookQuestion question;
    question.set_session_id(text);
    node("a").mesh->Look(node_id, question, [this](const peer::v1::LookAnswer* answer) {
      heard_.push_back(answer == nullptr ? "nothing" : answer->sessions(0).session_id());
    });
    town_.Settle();
  }
  void Answer() {
    for (const auto& answer : std::exchange(answers_, {})) answer();
    town_.Settle();
  }

  std::vector<std::function<void()>> answers_;
  std::vector<std::string> heard_;
};

TEST_F(MeshLooksTest, AnswersReachTheirCallers) {
  EXPECT_TRUE(StatusOf("a", "b").answers_looks);
  Ask("b", "1");
  Ask("b", "2");
  EXPECT_THAT(heard_, IsEmpty());
  Answer();
  EXPECT_THAT(heard_, ElementsAre("1 of b", "2 of b"));
}

TEST_F(MeshLooksTest, ANodeThatAnswersNoQuestionsIsNotAsked) {
  EXPECT_FALSE(StatusOf("a", "c").answers_looks);
  Ask("c", "1");
  Ask("nobody", "1");
  EXPECT_THAT(heard_, ElementsAre("nothing", "nothing"));
  EXPECT_TRUE(StatusOf("a", "c").up());
}

TEST_F(MeshLooksTest, ARequestTimesOutAndItsLateAnswerIsIgnored) {
  Ask("b", "1");
  town_.Run(Looks::kPatience);
  EXPECT_THAT(heard_, ElementsAre("nothing"));
  Answer();
  Ask("b", "2");
  Answer();
  EXPECT_THAT(heard_, ElementsAre("nothing", "2 of b")) << "the late one is for nobody";
}

TEST_F(MeshLooksTest, ABrokenConnectionEndsTheWait) {
  Ask("b", "1");
  town_.network.Break(test::HandDrivenCluster::AddressOf("a"),
                      test::HandDrivenCluster::AddressOf("b"));
  town_.Settle();
  EXPECT_THAT(heard_, ElementsAre("nothing"));
  Answer();
  EXPECT_THAT(heard_, ElementsAre("nothing"));
}

}  // namespace
}  // namespace belfry::cluster
