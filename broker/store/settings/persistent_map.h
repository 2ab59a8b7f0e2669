// SPDX-License-Identifier: Apache-2.0
//
// An ordered map whose copies share their entries. Copying takes O(1), a change O(log n), and
// comparing two related maps takes time that grows with their differences rather than their size.
//
// The map is a treap with immutable nodes. A key's priority is its hash, so the same keys always
// give the same tree, and a comparison can skip shared subtrees by their address.
//
// Threads: a value. Different threads can use different copies.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "common/topic/topic.h"

namespace belfry::store {

template <class Value>
class PersistentMap {
 public:
  bool empty() const { return root_ == nullptr; }

  const Value* Find(std::string_view key) const {
    for (const Node* node = root_.get(); node != nullptr;) {
      const int order = key.compare(node->entry->key);
      if (order == 0) return &node->entry->value;
      node = (order < 0 ? node->left : node->right).get();
    }
    return nullptr;
  }
  void Set(std::string_view key, Value value) {
    const auto [left, right] = Split(root_, key);
    auto entry = std::make_shared<const Entry>(Entry{std::string(key), std::move(value)});
    root_ = Join(Join(left, Make(std::move(entry), nullptr, nullptr)), right);
  }
  void Erase(std::string_view key) {
    const auto [left, right] = Split(root_, key);
    root_ = Join(left, right);
  }

  // Calls test(key, value) in order for the keys with this prefix, until it returns true.
  template <class Test>
  bool Any(std::string_view prefix, const Test& test) const {
    return AnyIn(root_, prefix, test);
  }
  // Like Any, for the keys after `key`.
  template <class Test>
  bool AnyAfter(std::string_view key, const Test& test) const {
    return AnyIn(Split(root_, key).second, "", test);
  }
  template <class Visit>
  void ForEach(std::string_view prefix, const Visit& visit) const {
    Any(prefix, [&](const std::string& key, const Value& value) {
      visit(key, value);
      return false;
    });
  }
  // Calls visit(key, value) in order for each key that was added, changed or removed (null value)
  // since `before`. A value without operator== counts as changed whenever it was set.
  template <class Visit>
  void ForEachChange(const PersistentMap& before, const Visit& visit) const {
    Compare(before.root_, root_, visit);
  }

  bool operator==(const PersistentMap& other) const {
    bool same = true;
    ForEachChange(other, [&](const std::string&, const Value*) { same = false; });
    return same;
  }

 private:
  struct Entry {
    std::string key;
    Value value;
    uint64_t priority = TopicHash(key);
  };
  struct Node;
  using Link = std::shared_ptr<const Node>;
  struct Node {
    std::shared_ptr<const Entry> entry;
    Link left;
    Link right;
  };

  static Link Make(std::shared_ptr<const Entry> entry, Link left, Link right) {
    return std::make_shared<const Node>(Node{std::move(entry), std::move(left), std::move(right)});
  }
  static Link With(const Link& node, Link left, Link right) {
    if (left == node->left && right == node->right) return node;
    return Make(node->entry, std::move(left), std::move(right));
  }
  // Returns true if `one` belongs nearer to the root.
  static bool Outranks(const Link& one, const Link& other) {
    if (one == nullptr || other == nullptr) return one != nullptr;
    return std::tie(one->entry->priority, one->entry->key) >
           std::tie(other->entry->priority, other->entry->key);
  }
  // Returns the trees of the keys before and after `key`. Neither contains `key`.
  static std::pair<Link, Link> Split(const Link& node, std::string_view key) {
    if (node == nullptr) return {};
    const int order = key.compare(node->entry->key);
    if (order == 0) return {node->left, node->right};
    auto [left, right] = Split(order < 0 ? node->left : node->right, key);
    if (order < 0) return {std::move(left), With(node, std::move(right), node->right)};
    return {With(node, node->left, std::move(left)), std::move(right)};
  }
  static Link Join(const Link& left, const Link& right) {
    if (left == nullptr || right == nullptr) return left == nullptr ? right : left;
    if (Outranks(left, right)) return With(left, left->left, Join(left->right, right));
    return With(right, Join(left, right->left), right->right);
  }

  template <class Test>
  static bool AnyIn(const Link& node, std::string_view prefix, const Test& test) {
    if (node == nullptr) return false;
    const int order = node->entry->key.compare(0, prefix.size(), prefix);
    return (order >= 0 && AnyIn(node->left, prefix, test)) ||
           (order == 0 && test(node->entry->key, node->entry->value)) ||
           (order <= 0 && AnyIn(node->right, prefix, test));
  }

  static bool Differ(const Entry& one, const Entry& other) {
    if constexpr (std::equality_comparable<Value>) {
      return one.value != other.value;
    } else {
      return &one != &other;
    }
  }
  template <class Visit>
  static void Compare(const Link& before, const Link& now, const Visit& visit) {
    if (before == now) return;
    // A root that outranks the other tree's root cannot be in that tree.
    const bool is_removed = Outranks(before, now);
    const Entry& top = *(is_removed ? before : now)->entry;
    const auto [before_left, before_right] = Split(before, top.key);
    const auto [left, right] = Split(now, top.key);
    Compare(before_left, left, visit);
    if (is_removed || Outranks(now, before) || Differ(*before->entry, top)) {
      visit(top.key, is_removed ? nullptr : &top.value);
    }
    Compare(before_right, right, visit);
  }

  Link root_;
};

}  // namespace belfry::store
