// SPDX-License-Identifier: Apache-2.0
//
// Parses a protobuf message from text format: FromText<v1::TopicLog>("floor: 3 head: 10").
#pragma once

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>

namespace belfry::cli {

template <class Message>
Message FromText(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

}  // namespace belfry::cli
