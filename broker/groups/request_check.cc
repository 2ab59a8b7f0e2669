// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/request_check.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "broker/groups/settings.h"
#include "broker/rights/denial.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {
namespace {

Status Validate(const v1::GroupRequest& request) {
  using Request = v1::GroupRequest;
  constexpr size_t kWorkerBytesMax = 256;
  if (!Request::Kind_IsValid(request.kind()) || request.worker().size() > kWorkerBytesMax) {
    return InvalidArgument(
        "the request is malformed, or comes from a newer client; upgrade the broker");
  }
  if (Status valid = ValidateGroupName(request.group()); !valid.ok()) return valid;
  constexpr int kLettersMax = 1000;
  const bool names_letters = request.kind() == Request::KIND_RETRY_LETTERS ||
                             request.kind() == Request::KIND_DISCARD_LETTERS;
  if (names_letters == request.letters().empty() || request.letters_size() > kLettersMax) {
    return InvalidArgument(
        "only a retry or discard of single dead letters names them, and it names 1 to 1,000");
  }
  const bool names_message = request.kind() >= Request::KIND_REDELIVER;
  if (names_message == request.message().topic().empty() ||
      (request.has_list_pending() && request.kind() != Request::KIND_SHOW)) {
    return InvalidArgument("only a change of a pending message names one, by topic and offset");
  }
  // Without a filter, the read permission could not be checked.
  const bool takes_messages = request.kind() < Request::KIND_ACKNOWLEDGE;
  if (takes_messages || !request.filter().empty()) {
    Status valid = ValidateFilter({FilterKind::kWildcard, request.filter()}, kTopicBytesMax);
    if (!valid.ok()) return valid;
  }
  return ValidateSettings(request.settings());
}

Right PermissionForStateTopic(v1::GroupRequest::Kind kind) {
  if (kind <= v1::GroupRequest::KIND_ACKNOWLEDGE) return Right::kPublish;
  return kind == v1::GroupRequest::KIND_SHOW ? Right::kOperate : Right::kAdminister;
}

}  // namespace

bool NeedsStoredFilter(const v1::GroupRequest& request, rights::Guard* guard) {
  constexpr FilterView kAll = {FilterKind::kWildcard, ">"};
  const bool touches_messages =
      request.kind() == v1::GroupRequest::KIND_ACKNOWLEDGE || request.has_list_pending() ||
      (request.kind() == v1::GroupRequest::KIND_SET && request.settings().has_dead_letter());
  return touches_messages && request.filter().empty() && guard != nullptr &&
         !(guard->Shows(Right::kSubscribe, kAll) && guard->Shows(Right::kRead, kAll));
}

std::optional<Refusal> CheckRequest(const v1::GroupRequest& request, std::string_view user,
                                    rights::Guard* guard, const GroupTopicRules& rules) {
  if (const Status valid = Validate(request); !valid.ok()) {
    return Refusal{ErrorCode::kBadGroup, MessageOf(valid)};
  }
  const std::string state = GroupStateTopic(request.group());
  const std::string& dead_letter = request.settings().dead_letter();
  const FilterView filter{FilterKind::kWildcard, request.filter()};
  std::vector<std::pair<Right, FilterView>> needs = {
      {PermissionForStateTopic(request.kind()), {FilterKind::kLiteral, state}}};
  if (!filter.text.empty()) needs.emplace_back(Right::kSubscribe, filter);
  if (!filter.text.empty() && guard != nullptr && !guard->Shows(Right::kRead, filter) &&
      !rules.IsLive(filter.text)) {
    needs.emplace_back(Right::kRead, filter);
  }
  if (!dead_letter.empty()) {
    needs.emplace_back(Right::kPublish, FilterView{FilterKind::kLiteral, dead_letter});
  }
  for (const auto& [right, what] : needs) {
    if (guard == nullptr || guard->Authorize(right, what)) continue;
    return Refusal{ErrorCode::kPermissionDenied, rights::DeniedText(user, right, what.text)};
  }
  // A worker that has joined keeps working even if its dead-letter topic loses replay.
  const bool sets = request.kind() != v1::GroupRequest::KIND_WORK &&
                    request.kind() != v1::GroupRequest::KIND_LEAVE;
  if (sets && !dead_letter.empty() && !dead_letter.starts_with(kDeadLetterPrefix) &&
      !rules.HasReplay(dead_letter)) {
    return Refusal{ErrorCode::kBadGroup,
                   fmt::format("the dead-letter topic {0} does not store messages; enable replay: "
                               "belfry topic set {0} --replay disk",
                               dead_letter)};
  }
  return std::nullopt;
}

}  // namespace belfry::groups
