// SPDX-License-Identifier: Apache-2.0
#include "cli/options/manual_page.h"

#include <fmt/format.h>

namespace belfry::cli {
namespace {

constexpr std::string_view kDescription =
    R"(.B belfry
publishes and subscribes to messages on a Belfry broker, and inspects, administers and benchmarks
the broker.
A topic is a name made of dot\-separated segments, such as
.IR town.square .
A filter selects the topics of a subscription. In a wildcard filter,
.B *
matches one segment and a trailing
.B >
matches one or more segments.
.PP
Human\-readable output can change between versions. With
.BR \-\-json ,
every command prints one JSON object per line, with stable field names and types.
Each line is written whole and without delay;
.B belfry sub
batches lines that are ready at the same time.
.PP
Aliases from other tools also work: publish, subscribe, consume, topic list, info, help and more.
)";

constexpr std::string_view kPageEnd =
    R"(.SH "EXIT STATUS"
.TP
.B 0
Success.
.B belfry sub
and
.B belfry top
also exit with 0 when you press Ctrl\-C.
.TP
.B 1
The operation failed. Standard error describes the problem and how to fix it.
.TP
.B 2
Usage error.
.TP
.B 3
.B belfry can
found that the permission is denied.
.SH ENVIRONMENT
.TP
.B BELFRY_URL
The servers and the login, as belfry://USER:PASSWORD@HOST:PORT,HOST:PORT. Options and the other variables override it.
.TP
.B BELFRY_SERVER
Default for
.BR \-\-server .
.TP
.BR BELFRY_TLS_CA ", " BELFRY_TLS_CERT ", " BELFRY_TLS_KEY
Defaults for
.BR \-\-tls\-ca ", " \-\-tls\-cert " and " \-\-tls\-key .
.TP
.BR BELFRY_USER ", " BELFRY_PASSWORD_FILE ", " BELFRY_TOKEN_FILE
Defaults for
.BR \-\-user ", " \-\-password\-file " and " \-\-token\-file .
.TP
.B NO_COLOR
Disables colours if set to a non\-empty value. Otherwise, colours are used only on terminals.
.TP
.B TERM
If unset or
.IR dumb ,
colours and progress indicators are disabled, and
.B belfry top
prints JSON.
)";

// "Publish a message."
std::string Sentence(std::string_view text) {
  std::string sentence(text);
  if (!sentence.empty() && sentence[0] >= 'a' && sentence[0] <= 'z') {
    sentence[0] = static_cast<char>(sentence[0] - 'a' + 'A');
  }
  return TroffText(sentence) + ".\n";
}

// "\fIFILTER\fR ..." or "[\fIPAYLOAD\fR]".
std::string Synopsis(const CommandReference& command) {
  std::string text = fmt::format("\\fB{}\\fR", TroffText(command.path));
  for (const OptionReference& each : command.positionals) {
    const std::string name = fmt::format("\\fI{}\\fR{}", each.name, each.repeated ? " ..." : "");
    text += each.required ? " " + name : " [" + name + "]";
  }
  return text;
}

void AddOption(const OptionReference& option, std::string& page) {
  page += fmt::format(".TP\n\\fB{}\\fR{}\n", TroffText(option.name),
                      option.value.empty() ? "" : " \\fI" + TroffText(option.value) + "\\fR");
  page += Sentence(option.description);
}

void AddExamples(const CommandReference& command, std::string& page) {
  if (command.examples.empty()) return;
  page += ".PP\nExamples:\n.PP\n.nf\n.RS\n";
  for (const std::string& example : command.examples) page += TroffText(example) + "\n";
  page += ".RE\n.fi\n";
}

void AddCommand(const CommandReference& command, std::string& page) {
  // What only groups others has nothing of its own to say.
  if (command.runs) {
    page += fmt::format(".SS \"{}\"\n", Synopsis(command));
    page += Sentence(command.description);
    if (!command.prose.empty()) page += ".PP\n" + TroffText(command.prose) + "\n";
    for (const OptionReference& each : command.positionals) {
      page += fmt::format(".TP\n\\fI{}\\fR\n", TroffText(each.name)) + Sentence(each.description);
    }
    for (const OptionReference& each : command.options) {
      if (each.name != "--help") AddOption(each, page);
    }
    AddExamples(command, page);
  }
  for (const CommandReference& each : command.commands) AddCommand(each, page);
}

}  // namespace

std::string TroffText(std::string_view text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '\\':
        out += "\\e";
        break;
      case '-':
        out += "\\-";
        break;
      case '\'':
        out += "\\(aq";
        break;
      case '"':
        out += "\\(dq";
        break;
      case '^':
        out += "\\(ha";
        break;
      case '~':
        out += "\\(ti";
        break;
      case '`':
        out += "\\(ga";
        break;
      default:
        out += c;
    }
  }
  // A dot at the beginning of a line would be a request.
  return !out.empty() && out[0] == '.' ? "\\&" + out : out;
}

std::string ManualPage(const CommandReference& belfry, std::string_view version) {
  std::string page = fmt::format(
      ".\\\" Generated from the command tree; do not edit.\n"
      ".TH BELFRY 1 \"\" \"Belfry {}\" \"User Commands\"\n"
      ".SH NAME\n"
      "belfry \\- command\\-line client for the Belfry broker\n"
      ".SH SYNOPSIS\n"
      "\\fBbelfry\\fR [\\fIoptions\\fR] \\fIcommand\\fR [\\fIarguments\\fR]\n"
      ".SH DESCRIPTION\n",
      version);
  page += kDescription;
  page += ".SH OPTIONS\nYou can put these options before or after any command.\n";
  for (const OptionReference& each : belfry.options) AddOption(each, page);
  page +=
      ".PP\n"
      "A duration is a number with a unit (us, ms, s, m, h or d), such as 250ms. A size is a "
      "number of bytes, optionally with a unit, such as 64KiB.\n"
      ".SH COMMANDS\n";
  for (const CommandReference& each : belfry.commands) AddCommand(each, page);
  page += kPageEnd;
  page +=
      ".SH EXAMPLES\n"
      "Wait for a broker to start, subscribe, and publish a message:\n"
      ".PP\n"
      ".nf\n"
      ".RS\n";
  for (const std::string& example : belfry.examples) page += TroffText(example) + "\n";
  page += ".RE\n.fi\n.SH \"SEE ALSO\"\n.BR belfryd (8)\n";
  return page;
}

}  // namespace belfry::cli
