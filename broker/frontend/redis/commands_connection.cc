// SPDX-License-Identifier: Apache-2.0
//
// HELLO, AUTH, SELECT, CLIENT, PING, ECHO, QUIT, RESET: who the client is, and how it wants to be
// spoken to.
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "broker/frontend/redis/conversation.h"
#include "broker/frontend/redis/redis_info.h"
#include "broker/frontend/redis/strict_number.h"
#include "broker/frontend/redis/word.h"

namespace belfry::frontend::redis {
namespace {

constexpr int64_t kDatabases = 16;
constexpr char kWrongPassword[] = "WRONGPASS invalid username-password pair or user is disabled.";
constexpr char kNoPassword[] =
    "ERR AUTH <password> called without any password configured for the default user. Are you sure "
    "your configuration is correct?";
// For people who look at sessions; redis-server has no limit.
constexpr size_t kClientNameBytesMax = 512;

// Empty: there is none. `what`: such names, in words.
std::string ProblemOfName(std::string_view what, std::string_view name) {
  if (name.size() > kClientNameBytesMax) {
    return fmt::format("ERR {} cannot be longer than {} bytes.", what, kClientNameBytesMax);
  }
  if (std::all_of(name.begin(), name.end(), [](char c) { return c >= '!' && c <= '~'; })) return {};
  return fmt::format("ERR {} cannot contain spaces, newlines or special characters.", what);
}

}  // namespace

void Conversation::Hello(Arguments arguments) {
  std::optional<Resp> resp;
  if (arguments.size() > 1) {
    const auto version = StrictNumber(arguments[1]);
    if (!version) return ReplyError("ERR Protocol version is not an integer or out of range");
    if (*version < 2 || *version > 3) return ReplyError("NOPROTO unsupported protocol version");
    resp = *version == 2 ? Resp::k2 : Resp::k3;
  }
  std::optional<std::string_view> name;
  std::optional<std::pair<std::string_view, std::string_view>> login;
  for (size_t i = 2; i < arguments.size(); ++i) {
    const size_t more = arguments.size() - 1 - i;
    if (IsWord(arguments[i], "auth") && more >= 2) {
      login.emplace(arguments[i + 1], arguments[i + 2]);
      i += 2;
    } else if (IsWord(arguments[i], "setname") && more >= 1) {
      name = arguments[++i];
      if (std::string problem = ProblemOfName("Client names", *name); !problem.empty()) {
        return ReplyError(std::move(problem));
      }
    } else {
      return ReplyError(fmt::format("ERR Syntax error in HELLO option '{}'",
                                    arguments[i].substr(0, arguments[i].find('\0'))));
    }
  }
  if (login) {
    const ClientLogin::Answer answer = Authenticate(login->first, login->second);
    if (answer == ClientLogin::Answer::kLater) return;
    if (answer != ClientLogin::Answer::kYes) return TellNoLogin(answer);
  }
  if (!login_.in()) {
    return ReplyError(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP protocol version at the same time");
  }
  if (name) SetName(*name);
  if (resp && *resp != std::exchange(resp_, *resp)) {
    ForwardSilently({"HELLO", resp_ == Resp::k2 ? "2" : "3"});
  }
  ReplyWriter reply = Reply();
  reply.Map(7);
  const auto text = [&](std::string_view key, std::string_view value) {
    reply.Bulk(key);
    reply.Bulk(value);
  };
  text("server", "redis");
  text("version", VersionFor(context_));
  reply.Bulk("proto");
  reply.Integer(static_cast<int64_t>(resp_));
  reply.Bulk("id");
  reply.Integer(static_cast<int64_t>(id_));
  text("mode", "standalone");
  text("role", "master");
  reply.Bulk("modules");
  reply.Array(0);
}

ClientLogin::Answer Conversation::Authenticate(std::string_view user, std::string_view password) {
  const ClientLogin::Answer answer = login_.Try(user, password);
  if (answer == ClientLogin::Answer::kLater) {
    // Nothing in a transaction can wait.
    if (in_exec_)
      ReplyError("ERR AUTH is not possible inside this transaction; send it before MULTI");
    again_ = !in_exec_;
    return answer;
  }
  if (answer == ClientLogin::Answer::kYes) {
    requests_.set_trusted(true);
    // Its subscriptions go on as far as the new user may have them.
    if (session_ != nullptr) session_->set_login(login_.caller().login());
    return answer;
  }
  if (answer == ClientLogin::Answer::kNo) part_.wrong_passwords.Add();
  return answer;
}

void Conversation::Auth(Arguments arguments) {
  if (arguments.size() > 3) return SyntaxError();
  if (arguments.size() == 2 && !login_.asked_for()) return ReplyError(kNoPassword);
  const std::string_view user = arguments.size() == 3 ? arguments[1] : rights::kDefaultUser;
  const ClientLogin::Answer answer = Authenticate(user, arguments.back());
  if (answer == ClientLogin::Answer::kLater) return;
  answer == ClientLogin::Answer::kYes ? ReplyOk() : TellNoLogin(answer);
}

void Conversation::TellNoLogin(ClientLogin::Answer answer) {
  ReplyError(answer == ClientLogin::Answer::kBusy ? "ERR too many clients are logging in; try again"
             : answer == ClientLogin::Answer::kFull ? kFull
                                                    : kWrongPassword);
}

// There is one space of channels, whatever the database: it is for the upstream.
void Conversation::Select(Arguments arguments) {
  const auto database = StrictNumber(arguments[1]);
  if (!database || *database < std::numeric_limits<int32_t>::min() ||
      *database > std::numeric_limits<int32_t>::max()) {
    return ReplyError("ERR value is not an integer or out of range");
  }
  // How many the upstream has shows when there is a connection to it.
  if (*database < 0 || (*database >= kDatabases && context_.upstream == nullptr)) {
    return ReplyError("ERR DB index is out of range");
  }
  database_ = *database;
  ReplyOk();
}

void Conversation::ClientSetName(Arguments arguments) {
  if (std::string problem = ProblemOfName("Client names", arguments[2]); !problem.empty()) {
    return ReplyError(std::move(problem));
  }
  SetName(arguments[2]);
  ReplyOk();
}

void Conversation::SetName(std::string_view name) {
  name_ = name;
  login_.caller().Name(ClientName());
  ForwardSilently({"CLIENT", "SETNAME", name});
}

void Conversation::ClientGetName(Arguments) {
  name_.empty() ? Reply().Null() : Reply().Bulk(name_);
}

// Redis 7.2 has it, and clients send it to every server.
void Conversation::ClientSetInfo(Arguments arguments) {
  const bool is_name = IsWord(arguments[2], "lib-name");
  if (!is_name && !IsWord(arguments[2], "lib-ver")) {
    return ReplyError(fmt::format("ERR Unrecognized option '{}'",
                                  arguments[2].substr(0, arguments[2].find('\0'))));
  }
  if (std::string problem = ProblemOfName(arguments[2], arguments[3]); !problem.empty()) {
    return ReplyError(std::move(problem));
  }
  (is_name ? library_ : library_version_) = arguments[3];
  login_.caller().Name(ClientName());
  ReplyOk();
}

void Conversation::ClientId(Arguments) { Reply().Integer(static_cast<int64_t>(id_)); }

void Conversation::ClientReply(Arguments arguments) {
  if (IsWord(arguments[2], "on")) {
    replies_ = Replies::kOn;
    ReplyOk();
  } else if (IsWord(arguments[2], "off")) {
    replies_ = Replies::kOff;
  } else if (IsWord(arguments[2], "skip")) {
    if (replies_ != Replies::kOff) replies_ = Replies::kSkipNext;
  } else {
    SyntaxError();
  }
}

// There are no keys, so there is never anything to tell: it is enough to say what redis-server
// says.
void Conversation::ClientTracking(Arguments arguments) {
  Tracking wanted;
  bool has_prefix = false;
  for (size_t i = 3; i < arguments.size(); ++i) {
    const bool has_more = i + 1 < arguments.size();
    if (IsWord(arguments[i], "redirect") && has_more) {
      const auto id = StrictNumber(arguments[++i]);
      if (!id) return ReplyError("ERR value is not an integer or out of range");
      if (*id < 1 || static_cast<uint64_t>(*id) > context_.clients_ever.load()) {
        return ReplyError("ERR The client ID you want redirect to does not exist");
      }
    } else if (IsWord(arguments[i], "prefix") && has_more) {
      has_prefix = true;
      ++i;
    } else if (IsWord(arguments[i], "bcast")) {
      wanted.broadcast = true;
    } else if (IsWord(arguments[i], "optin")) {
      wanted.opt_in = true;
    } else if (IsWord(arguments[i], "optout")) {
      wanted.opt_out = true;
    } else if (!IsWord(arguments[i], "noloop")) {
      return SyntaxError();
    }
  }
  if (IsWord(arguments[2], "off")) {
    tracking_.reset();
    return ReplyOk();
  }
  if (!IsWord(arguments[2], "on")) return SyntaxError();
  const Tracking now = tracking_.value_or(wanted);
  if (has_prefix && !wanted.broadcast) {
    return ReplyError("ERR PREFIX option requires BCAST mode to be enabled");
  }
  if (now.broadcast != wanted.broadcast) {
    return ReplyError(
        "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
        "then re-enabling it with a different mode.");
  }
  if (wanted.broadcast && (wanted.opt_in || wanted.opt_out)) {
    return ReplyError("ERR OPTIN and OPTOUT are not compatible with BCAST");
  }
  if (wanted.opt_in && wanted.opt_out) {
    return ReplyError("ERR You can't specify both OPTIN mode and OPTOUT mode");
  }
  if ((wanted.opt_in && now.opt_out) || (wanted.opt_out && now.opt_in)) {
    return ReplyError(
        "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
        "then re-enabling it with a different mode.");
  }
  tracking_ = wanted;
  ReplyOk();
}

void Conversation::Ping(Arguments arguments) {
  if (arguments.size() > 2) {
    return ReplyError("ERR wrong number of arguments for 'ping' command");
  }
  const bool listens = subscriptions_ != nullptr && !subscriptions_->empty();
  if (resp_ == Resp::k2 && listens) {
    ReplyWriter reply = Reply();
    reply.Array(2);
    reply.Bulk("pong");
    return reply.Bulk(arguments.size() == 2 ? arguments[1] : std::string_view());
  }
  arguments.size() == 2 ? Reply().Bulk(arguments[1]) : Reply().Simple("PONG");
}

void Conversation::Echo(Arguments arguments) { Reply().Bulk(arguments[1]); }

// Whoever has read the answer is not counted any more.
void Conversation::Quit(Arguments) {
  DeliverFirst();
  EndSession();
  ReplyOk();
  Leave(kLastWordsPatience);
}

void Conversation::Reset(Arguments) {
  transaction_ = nullptr;
  DeliverFirst();
  EndSession();
  tracking_.reset();
  forwarding_ = nullptr;
  elsewhere_ = Elsewhere::kNone;
  watches_ = watch_lost_ = cannot_confirm_ = false;
  database_ = context_.upstream == nullptr ? 0 : context_.upstream->options().database;
  name_.clear();
  login_.caller().Name(ClientName());
  resp_ = Resp::k2;
  if (replies_ != Replies::kSkip) replies_ = Replies::kOn;
  login_.Reset();
  requests_.set_trusted(login_.in());
  Reply().Simple("RESET");
}

}  // namespace belfry::frontend::redis
