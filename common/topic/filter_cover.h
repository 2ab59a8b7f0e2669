// SPDX-License-Identifier: Apache-2.0
//
// What one filter says about all topics of another: whether it matches every one of them, and
// whether it matches any. Asked of rules that stand for groups of topics, about filters that were
// never a topic.
//
//     Covers("orders.>", "orders.*.eu")   yes     Meets("orders.*", "*.eu")   yes: orders.eu
//     Covers("orders.*", "orders.>")      no      Meets("orders.*", "orders") no
//
// Exact where both are literals or wildcards. Of a glob only the literal prefix is looked at, so
// the answers lean to the safe side: Covers is false when in doubt, Meets true.
// Threads: Thread-safe, pure functions. Expects filters that passed ValidateFilter.
#pragma once

#include <string>

#include "common/topic/filter.h"

namespace belfry {

// Each topic that matches `inner` matches the wildcard filter `outer`.
bool Covers(std::string_view outer, FilterView inner);

// Some topic matches both.
bool Meets(std::string_view wildcard, FilterView other);

// As Covers and Meets, for a glob.
bool GlobCovers(std::string_view glob, FilterView filter);
bool GlobMeets(std::string_view glob, FilterView filter);

// Some topic matches both, which are wildcards or globs. It looks at the whole of a glob, costs the
// product of their lengths, and is in doubt only about classes of bytes.
bool PatternsMeet(FilterView left, FilterView right);

// The wildcard filter of the topics that match both. Expects wildcard filters that meet.
std::string Intersection(std::string_view left, std::string_view right);

}  // namespace belfry
