// SPDX-License-Identifier: Apache-2.0
// Settings of rooms that several servers share. Each has all of them in memory, hears of each
// change, and may change them: "1 topic tea" sets the topic of room 1, "1 topic" removes it.
//
//   shared_state [HOST:PORT]          end with Ctrl-D
#include <belfry/belfry.h>

#include <chrono>
#include <cstdio>
#include <iostream>
#include <sstream>
#include <string>

int main(int argc, char** argv) {
  belfry::ClientOptions options;
  if (argc > 1) options.endpoints = {argv[1]};
  belfry::Error error;
  const auto client = belfry::Client::Create(options, &error);
  if (client == nullptr) {
    std::fprintf(stderr, "shared_state: %s\n", error.text.c_str());
    return 2;
  }

  belfry::Mirror rooms =
      client->Mirror(belfry::Wildcard("rooms.*"), [](const belfry::Message& message, bool removed) {
        std::cout << message.topic() << " " << message.key()
                  << (removed ? " removed" : "=" + std::string(message.payload())) << std::endl;
      });
  if (!rooms.WaitUntilComplete(std::chrono::seconds(30))) {
    std::fprintf(stderr, "shared_state: no values: %s\n", rooms.error().text.c_str());
    return 1;
  }
  std::cout << "(" << rooms.size() << " values)" << std::endl;

  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    std::string room, key, value;
    words >> room >> key >> value;
    const belfry::PublishResult result = client->Put("rooms." + room, key, value).get();
    if (!result.ok()) std::cout << "(not changed: " << result.error.text << ")" << std::endl;
  }
}
