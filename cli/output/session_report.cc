// SPDX-License-Identifier: Apache-2.0
#include "cli/output/session_report.h"

#include <fmt/format.h>

#include "cli/output/publisher_report.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

bool IsParked(const v1::SessionStatus& session) {
  return session.state() == v1::SESSION_STATE_PARKED;
}

std::string OldestText(const v1::SessionStatus& session) {
  return session.queued_messages() == 0 ? "-" : AgeText(session.oldest_ms());
}

}  // namespace

std::string StateText(const v1::SessionStatus& session) {
  return fmt::format("{}{}{}", IsParked(session) ? "waiting for its client" : "connected",
                     session.observer() ? ", observer" : "", session.slow() ? ", slow" : "");
}

std::vector<Table::Column> SessionColumns() {
  return {
      {"SESSION"},     {"NODE"},         {"STATE"},      {"SUBS", true},      {"QUEUED", true},
      {"BYTES", true}, {"OLDEST", true}, {"LOST", true}, {"IN CLIENT", true}, {"LOST THERE", true},
      {"PUB/S", true}, {"PUBLISHED", true}, {"REFUSED"},
      {"AGE", true},   {"CLIENT"},       {"ADDRESS"}};
}

void AddTo(Table& table, const v1::SessionStatus& session) {
  const auto reported = [&session](uint64_t count) {
    return session.has_client_queued() ? fmt::format("{}", count) : "-";
  };
  const v1::PublishStats& publishes = session.publishes();
  table.Add(
      {session.session_id(), TerminalText(session.node_id()), StateText(session),
       fmt::format("{}", session.subscriptions()), fmt::format("{}", session.queued_messages()),
       BytesText(session.queued_bytes()), OldestText(session), fmt::format("{}", session.dropped()),
       reported(session.client_queued()), reported(session.client_dropped()),
       session.has_publishes() ? fmt::format("{:.1f}", publishes.messages_per_s()) : "-",
       session.has_publishes() ? BytesText(publishes.bytes()) : "-",
       OrDash(publishes.last_refusal().error()),
       AgeText(session.age_ms()), TerminalText(session.client_id()),
       TerminalText(session.address())},
      session.slow());
}

std::string EvictionText(const std::string& node_id, const v1::Eviction& eviction) {
  const std::string client = eviction.client_id().empty() ? "a client" : eviction.client_id();
  const std::string user = eviction.principal().empty() ? "" : ", user " + eviction.principal();
  return TerminalText(fmt::format("# node {} evicted {} ({}{}) {} ago: it held {} (NODE_MEMORY)",
                                  node_id, client, eviction.address(), user,
                                  AgeText(eviction.age_ms()), BytesText(eviction.bytes())));
}

std::string SessionText(const v1::SessionStatus& session, const Style& style) {
  std::string text =
      fmt::format("session         {}, {}\n", TerminalText(session.session_id()),
                  session.slow() ? style.Yellow(StateText(session)) : StateText(session));
  if (!session.node_id().empty()) {
    text += fmt::format("node            {}\n", TerminalText(session.node_id()));
  }
  text += fmt::format("client          {} at {}\n", TerminalText(session.client_id()),
                      TerminalText(session.address()));
  if (!session.principal().empty()) {
    text += fmt::format("principal       {}\n", TerminalText(session.principal()));
  }
  if (!session.library().empty()) {
    text += fmt::format("library         {}\n", TerminalText(session.library()));
  }
  if (session.incarnation() != 0) {
    text += fmt::format("incarnation     {}\n", session.incarnation());
  }
  text += fmt::format(
      "age             {}{}\n", AgeText(session.age_ms()),
      IsParked(session) ? fmt::format(", disconnected for {}", AgeText(session.parked_ms())) : "");
  text += fmt::format("subscriptions   {}\n", session.subscriptions());
  text += fmt::format("queued          {}, {}{}\n", Plural(session.queued_messages(), "message"),
                      BytesText(session.queued_bytes()),
                      session.queued_messages() > 0 ? ", oldest " + OldestText(session) : "");
  text += fmt::format("unacknowledged  {}\n", BytesText(session.unacknowledged_bytes()));
  const std::string lost = fmt::format("{} lost", session.dropped());
  text += fmt::format("delivered       {}, {}\n", Plural(session.delivered(), "message"),
                      session.dropped() > 0 ? style.Red(lost) : lost);
  if (session.has_lost_on_links()) {
    text += fmt::format("between nodes   {}\n",
                        style.Red(session.lost_on_links() == 0
                                      ? "an unknown number lost"
                                      : fmt::format("at least {} lost", session.lost_on_links())));
  }
  if (session.has_client_queued()) {
    const std::string dropped = fmt::format("{} dropped", session.client_dropped());
    text += fmt::format("in the client   {} waiting for handlers, {}\n",
                        Plural(session.client_queued(), "message"),
                        session.client_dropped() > 0 ? style.Red(dropped) : dropped);
  }
  if (const v1::PublishStats& stats = session.publishes(); session.has_publishes()) {
    text += fmt::format("published       {}, {} ({:.1f}/s, {}/s)\n",
                        Plural(stats.messages(), "message"), BytesText(stats.bytes()),
                        stats.messages_per_s(), BytesText(static_cast<uint64_t>(stats.bytes_per_s())));
    if (stats.has_last_refusal()) {
      text += fmt::format("refused         {}, the last with {}\n",
                          style.Red(Plural(stats.refused(), "message")),
                          RefusalText(stats.last_refusal()));
    }
  }
  return text;
}

std::string SessionJson(const v1::SessionStatus& session) {
  JsonObject json;
  json.Text("session_id", session.session_id())
      .Text("client_id", session.client_id())
      .TextOrNull("principal", session.principal())
      .Text("address", session.address())
      .TextOrNull("library", session.library())
      .Text("state", IsParked(session) ? "parked" : "attended")
      .Bool("slow", session.slow())
      .Number("subscriptions", session.subscriptions())
      .Number("queued_messages", session.queued_messages())
      .Number("queued_bytes", session.queued_bytes())
      .Number("oldest_ms", session.oldest_ms())
      .Number("unacknowledged_bytes", session.unacknowledged_bytes())
      .Number("delivered", session.delivered())
      .Number("dropped", session.dropped())
      .Number("age_ms", session.age_ms())
      .Number("parked_ms", session.parked_ms());
  // An id: no reader may round it.
  if (session.incarnation() == 0) {
    json.Null("incarnation");
  } else {
    json.Text("incarnation", fmt::format("{}", session.incarnation()));
  }
  const auto reported = [&session](uint64_t count) {
    return session.has_client_queued() ? std::optional(count) : std::nullopt;
  };
  return json.TextOrNull("node", session.node_id())
      .OptionalNumber("client_queued", reported(session.client_queued()))
      .OptionalNumber("client_dropped", reported(session.client_dropped()))
      .Bool("observer", session.observer())
      .Raw("publishes", session.has_publishes() ? PublishStatsJson(session.publishes()) : "null")
      .Line();
}

}  // namespace belfry::cli
