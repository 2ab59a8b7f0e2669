// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/cluster_lives.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

namespace belfry::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kSteps = 150;
constexpr size_t kSubscribersMax = 12;
constexpr size_t kEventsKept = 60;
// Longer than any link waits before it gives something up.
constexpr Duration kHealing = seconds(45);

}  // namespace

std::string_view NameOf(ClusterLives::Broken broken) {
  constexpr std::string_view kNames[] = {"nothing", "hole", "twice", "uncalled gap", "unsettled"};
  return kNames[static_cast<size_t>(broken)];
}

ClusterLives::ClusterLives(uint64_t seed, Regions regions) : random_(seed), gentle_(seed % 4 == 1) {
  town_.reactors = 1 + Below(2);
  town_.starts_quiet = true;
  // Links that lose much.
  if (!gentle_ && OneIn(3)) town_.options.queue_bytes = 3'000;
  const size_t nodes = 3 + Below(5);
  for (size_t i = 0; i < nodes; ++i) ids_.emplace_back(1, static_cast<char>('a' + i));
  for (const std::string& id : ids_) {
    if (regions == Regions::kTwo && !OneIn(8)) town_.regions[id] = OneIn(3) ? "syd" : "ams";
    Start(id);
  }
  Pass(seconds(2));
}

ClusterLives::Result ClusterLives::Run() {
  for (int i = 0; i < kSteps && result_.broken == Broken::kNothing; ++i) Step();
  if (result_.broken == Broken::kNothing) Heal();
  subscribers_.clear();
  return std::move(result_);
}

// ---- what happens

void ClusterLives::Step() {
  const size_t die = Below(20);
  if (die < 6) {
    const std::string id = AnyThatIsUp();
    for (size_t i = 1 + Below(8); i > 0; --i) Publish(id);
    if (OneIn(2)) town_.nodes.at(id)->Turn();
  } else if (die < 9) {
    Subscribe(AnyThatIsUp());
  } else if (die == 9 && !subscribers_.empty()) {
    subscribers_.erase(subscribers_.begin() + static_cast<long>(Below(subscribers_.size())));
  } else if (die < 12) {
    gentle_ ? CutForAMoment() : Cut();
  } else if (die < 14) {
    MendAll();
  } else if (die == 14) {
    const std::string &a = AnyId(), &b = AnyId();
    Note(fmt::format("connections of {} and {} break", a, b));
    if (a != b) town_.Break(a, b);
  } else if (die == 15 && town_.nodes.size() > 1 && OneIn(3)) {
    End(AnyThatIsUp());
  } else if (die == 16) {
    const std::string& id = AnyId();
    if (!town_.nodes.contains(id)) Start(id);
  } else if (die == 17) {
    Pass(milliseconds(50) * Below(20));
  } else if (die == 18) {
    Pass(seconds(1) * (OneIn(8) ? Below(50) : Below(8)));
  } else {
    // One stream runs ahead of the other.
    town_.network.Deliver(OneIn(2) ? cluster::PeerStream::kControl : cluster::PeerStream::kRecords);
    town_.network.Deliver(cluster::PeerStream::kTrunk);
  }
  Collect();
}

std::string ClusterLives::AnyThatIsUp() {
  return std::next(town_.nodes.begin(), static_cast<long>(Below(town_.nodes.size())))->first;
}

bool ClusterLives::AllReady() const {
  return town_.nodes.size() == ids_.size() &&
         std::all_of(town_.nodes.begin(), town_.nodes.end(),
                     [](const auto& node) { return node.second->mesh->ready(); });
}

void ClusterLives::Start(const std::string& id) {
  town_.Start(id);
  publishers_[id] = {fmt::format("{}{}", id, ++lives_), 0};
  Note(fmt::format("{} starts as {}", id, publishers_[id].name));
}

// Always on the same reactor: the order of a publisher is that of its session.
void ClusterLives::Publish(const std::string& id) {
  test::HandDrivenCluster::Node& node = *town_.nodes.at(id);
  if (!node.mesh->ready()) return;
  Publisher& publisher = publishers_.at(id);
  Note(fmt::format("{} publishes {}", publisher.name, publisher.next));
  node.Publish("t", fmt::format("{}:{}", publisher.name, publisher.next),
               static_cast<size_t>(publisher.name.back()) % town_.reactors);
  published_[publisher.name] = ++publisher.next;
  ++result_.messages;
}

void ClusterLives::Subscribe(const std::string& id) {
  test::HandDrivenCluster::Node& node = *town_.nodes.at(id);
  if (!node.mesh->ready() || subscribers_.size() >= kSubscribersMax) return;
  Note(fmt::format("somebody subscribes at {}", id));
  // As a Redis client.
  const bool is_early = subscribers_.size() % 3 == 1;
  subscribers_.push_back(
      {id, std::make_unique<Client>(node.core.broker(Below(town_.reactors)), is_early)});
  const Publisher& own = publishers_.at(id);
  if (is_early) subscribers_.back().places[own.name] = {.next = own.next, .counted = true};
  const FilterKind kind = OneIn(2) ? FilterKind::kLiteral : FilterKind::kWildcard;
  subscribers_.back().client->Subscribe(1, {kind, "t"});
}

void ClusterLives::Cut() {
  const std::string &a = AnyId(), &b = AnyId();
  if (a == b) return;
  const bool both = OneIn(2);
  Note(fmt::format("{} is cut off from {}{}", b, a, both ? ", and back" : ""));
  town_.Cut(a, b);
  if (both) town_.Cut(b, a);
}

void ClusterLives::CutForAMoment() {
  if (!AllReady()) return;
  Cut();
  for (size_t i = Below(4); i > 0; --i) {
    Publish(AnyThatIsUp());
    Pass(milliseconds(50) * Below(15));
  }
  MendAll();
  // The meshes may still have to find out.
  Pass(seconds(3));
}

// Planned, or without a word.
void ClusterLives::End(const std::string& id) {
  if (gentle_ && !AllReady()) return;
  const auto leave = [&] {
    Collect();
    std::erase_if(subscribers_, [&](const Subscriber& each) { return each.node == id; });
  };
  const bool is_harmless = gentle_ && publishers_.at(id).next == 0;
  if (!is_harmless && (gentle_ || OneIn(2))) {
    Note(fmt::format("{} stops", id));
    town_.nodes.at(id)->mesh->Stop();
    leave();
    Pass(seconds(1));
  }
  // Its links come back first.
  if (is_harmless) Pass(seconds(1));
  Note(fmt::format("{} is gone", id));
  leave();
  is_harmless || OneIn(2) ? town_.KillProcess(id) : town_.Kill(id);
  // Its peers find that nobody is there.
  if (is_harmless) Pass(seconds(1));
}

void ClusterLives::MendAll() {
  Note("all cuts are mended");
  for (const std::string& a : ids_) {
    for (const std::string& b : ids_) town_.Mend(a, b);
  }
}

// In pieces, so that confirmations are seen in time.
void ClusterLives::Pass(Duration time) {
  for (Duration passed{0}; passed < time; passed += milliseconds(50)) {
    town_.Run(milliseconds(50));
    Collect();
  }
}

void ClusterLives::Heal() {
  MendAll();
  // One that has stopped, planned, is looked for by nobody: it comes back by a seed.
  if (!town_.nodes.contains("a") && !town_.nodes.contains("b")) Start("a");
  Pass(kHealing);
  std::set<std::string> nodes;
  for (const Subscriber& each : subscribers_) nodes.insert(each.node);
  for (const auto& [id, node] : town_.nodes) {
    const core::PublishOutcome outcome = node->Publish("t", "counted");
    if (outcome.subscribers != subscribers_.size() || outcome.nodes != nodes.size()) {
      Break(Broken::kUnsettled,
            fmt::format("{} counts {} subscribers on {} nodes, not {} on {}", id,
                        outcome.subscribers, outcome.nodes, subscribers_.size(), nodes.size()));
    }
    Publish(id);
  }
  Pass(seconds(1));
  for (const Subscriber& each : subscribers_) {
    if (!each.confirmed) {
      Break(Broken::kUnsettled, fmt::format("a subscription at {} is not confirmed", each.node));
    }
    for (const auto& [name, count] : published_) {
      const auto place = each.places.find(name);
      const bool has_ended = !town_.nodes.contains(name.substr(0, 1)) ||
                             publishers_.at(name.substr(0, 1)).name != name;
      // Of a process that has never reached it, a node may know nothing.
      if (!has_ended || place == each.places.end() || !place->second.any) continue;
      if (std::max(place->second.next, place->second.covered) < count) {
        Break(Broken::kHole, fmt::format("the last of {} is missing at {}", name, each.node));
      }
    }
    for (const auto& [id, node] : town_.nodes) {
      const Publisher& publisher = publishers_.at(id);
      const auto place = each.places.find(publisher.name);
      if (publisher.next == 0 ||
          (place != each.places.end() && place->second.next == publisher.next)) {
        continue;
      }
      Break(Broken::kUnsettled,
            fmt::format("the last of {} does not reach {}", publisher.name, each.node));
    }
  }
}

// ---- what is seen

void ClusterLives::Collect() {
  for (Subscriber& subscriber : subscribers_) {
    for (const std::string& event : subscriber.client->sink.Take()) OnEvent(subscriber, event);
  }
}

void ClusterLives::OnEvent(Subscriber& subscriber, std::string_view event) {
  if (event.starts_with("subscribed")) {
    subscriber.confirmed = true;
    // From here on it misses nothing, of nobody; it may have had something before.
    for (const auto& [name, count] : published_) {
      Subscriber::Place& place = subscriber.places[name];
      if (!place.any && !place.counted) place.next = count;
    }
  } else if (event.starts_with("gap")) {
    ++result_.gaps;
    Note(fmt::format("a gap at {}", subscriber.node));
    if (gentle_) Break(Broken::kUncalledGap, fmt::format("at {}: {}", subscriber.node, event));
    for (const auto& [name, count] : published_) subscriber.places[name].covered = count;
  } else if (event.starts_with("t=") && event != "t=counted") {
    OnMessage(subscriber, event.substr(2));
  }
}

void ClusterLives::OnMessage(Subscriber& subscriber, std::string_view payload) {
  const size_t colon = payload.find(':');
  const std::string_view digits = payload.substr(colon + 1);
  uint64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  // Of one that has started since the subscription, everything.
  Subscriber::Place& place = subscriber.places[std::string(payload.substr(0, colon))];
  if (!subscriber.confirmed && !place.any && !place.counted) place.next = number;
  const std::string seen =
      fmt::format("{} at {}, expected {}", payload, subscriber.node, place.next);
  if (number < place.next && place.any) return Break(Broken::kTwice, seen);
  if (number > std::max(place.next, place.covered)) return Break(Broken::kHole, seen);
  place = {.next = number + 1, .any = true};
}

void ClusterLives::Note(std::string event) {
  if (result_.events.size() == kEventsKept) result_.events.erase(result_.events.begin());
  result_.events.push_back(std::move(event));
}

void ClusterLives::Break(Broken broken, std::string what) {
  if (result_.broken != Broken::kNothing) return;
  result_.broken = broken;
  result_.what = std::move(what);
}

}  // namespace belfry::sim
