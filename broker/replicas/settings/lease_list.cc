// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/lease_list.h"

#include <algorithm>
#include <vector>

namespace belfry::replicas {
namespace {

// An ended entry is kept so that it also ends the entry on a storage node that was unavailable.
// Otherwise changes of replay would wait for that node's entry to expire.
constexpr Duration kEndedFor = std::chrono::hours(24);
constexpr size_t kEndedMax = 1024;

}  // namespace

const LeaseList::Entry& LeaseList::Raise(const Key& key, uint32_t renewal, uint32_t ended,
                                         Instant now, Duration time) {
  Entry& entry = entries_[key];
  const Entry news = {.renewal = std::max(renewal, ended), .ended = ended};
  if (news.renewal > entry.renewal || news.ended > entry.ended) {
    entry = {.renewal = std::max(entry.renewal, news.renewal),
             .ended = std::max(entry.ended, news.ended),
             .until = entry.holds() ? entry.until : now,
             .generation = ++generation_};
  }
  if (news.holds() == entry.holds()) {
    if (time == Duration()) time = entry.holds() ? kListedFor : kEndedFor;
    entry.until = std::max(entry.until, now + time);
  }
  return entry;
}

bool LeaseList::Add(const peer::v1::LeaseHolder& holder, Instant now) {
  for (auto other = entries_.lower_bound({holder.node_id(), 0});
       other != entries_.end() && other->first.first == holder.node_id(); ++other) {
    if (other->first.second != holder.incarnation() && other->second.holds()) {
      Raise(other->first, 0, other->second.renewal, now);
    }
  }
  return Raise({holder.node_id(), holder.incarnation()}, holder.renewal(), 0, now).ended <
         holder.renewal();
}

void LeaseList::End(const std::string& node_id, uint64_t incarnation, uint32_t renewal,
                    Instant now) {
  const auto known = entries_.find({node_id, incarnation});
  if (known == entries_.end() || known->second.ended < renewal) {
    Raise({node_id, incarnation}, 0, renewal, now);
  }
}

void LeaseList::Remove(const std::string& node_id, Instant now) {
  for (const auto& [key, entry] : entries_) {
    if (key.first == node_id) End(node_id, key.second, entry.renewal, now);
  }
}

void LeaseList::Merge(const peer::v1::LeaseList& others, Instant now) {
  for (const peer::v1::LeaseHolder& holder : others.holders()) {
    Raise({holder.node_id(), holder.incarnation()}, holder.renewal(), holder.ended(), now,
          std::chrono::seconds(holder.seconds()));
  }
}

void LeaseList::Expire(Instant now) {
  std::vector<Instant> ended;
  for (const auto& [key, entry] : entries_) {
    if (!entry.holds()) ended.push_back(entry.until);
  }
  Instant ended_before = now;
  if (ended.size() > kEndedMax) {
    std::ranges::sort(ended, std::greater());
    ended_before = std::max(now, ended[kEndedMax]);
  }
  const auto is_over = [&](const auto& one) {
    return one.second.until <= (one.second.holds() ? now : ended_before);
  };
  if (std::erase_if(entries_, is_over) != 0) ++generation_;
}

std::set<std::string> LeaseList::holders() const {
  std::set<std::string> holders;
  for (const auto& [key, entry] : entries_) {
    if (entry.holds()) holders.insert(key.first);
  }
  return holders;
}

bool LeaseList::HasAskedSince(const std::string& node_id, Instant time) const {
  // ToSend makes an entry look older by up to this much.
  constexpr Duration kRounding = std::chrono::seconds(2);
  return std::ranges::any_of(entries_, [&](const auto& one) {
    return one.first.first == node_id && one.second.holds() &&
           one.second.until + kRounding > time + kListedFor;
  });
}

peer::v1::LeaseList LeaseList::ToStore() const {
  peer::v1::LeaseList list;
  for (const auto& [key, entry] : entries_) {
    peer::v1::LeaseHolder& holder = *list.add_holders();
    holder.set_node_id(key.first);
    holder.set_incarnation(key.second);
    holder.set_renewal(entry.renewal);
    holder.set_ended(entry.ended);
  }
  return list;
}

peer::v1::LeaseList LeaseList::ToSend(Instant now, bool only_ended) const {
  peer::v1::LeaseList list;
  const peer::v1::LeaseList all = ToStore();
  for (const peer::v1::LeaseHolder& holder : all.holders()) {
    const Entry& entry = entries_.at({holder.node_id(), holder.incarnation()});
    // Round down, so that passing an entry from node to node cannot keep it alive.
    const auto seconds = std::chrono::floor<std::chrono::seconds>(entry.until - now).count() - 1;
    if (seconds <= 0 || (only_ended && entry.holds())) continue;
    peer::v1::LeaseHolder& sent = *list.add_holders() = holder;
    sent.set_seconds(static_cast<uint32_t>(seconds));
  }
  return list;
}

uint64_t LeaseList::GenerationOf(const peer::v1::LeaseHolder& holder) const {
  const auto found = entries_.find({holder.node_id(), holder.incarnation()});
  return found == entries_.end() ? generation_ + 1 : found->second.generation;
}

}  // namespace belfry::replicas
