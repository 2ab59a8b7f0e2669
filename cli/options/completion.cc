// SPDX-License-Identifier: Apache-2.0
#include "cli/options/completion.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

namespace belfry::cli {
namespace {

constexpr std::string_view kHead =
    R"(# bash completion for belfry; made by: belfry completion bash
_belfry() {
  local word=${COMP_WORDS[COMP_CWORD]} before= path= i
  COMPREPLY=()
  [[ $word == = ]] && word=
  for ((i = 1; i < COMP_CWORD; ++i)); do
    # bash splits words at = and :, which belong to values.
    case ${COMP_WORDS[i]} in
      [=:]) continue ;;
    esac
    case $before in
)";
constexpr std::string_view kPaths = R"( before= ; continue ;;
    esac
    before=${COMP_WORDS[i]}
    case "$path ${COMP_WORDS[i]}" in
)";
constexpr std::string_view kValues = R"(    esac
  done
  case $before in
)";
constexpr std::string_view kWords = R"(  esac
  case $path in
)";
constexpr std::string_view kScriptEnd = R"sh(  esac
  [[ $word == -* ]] || _belfry_names
}
_belfry_files() {
  compopt -o filenames 2>/dev/null
  mapfile -t COMPREPLY < <(compgen -f -- "$1")
}
_belfry_names() {
  # kept: the start of the word, which bash does not replace.
  local line=${COMP_LINE-} words=() word= kept= quote= before_quote= c i name
  line=${line:0:${COMP_POINT-0}}
  for ((i = 0; i < ${#line}; ++i)); do
    c=${line:i:1}
    if [[ $c == \\ && $quote != \' ]]; then
      ((++i))
      word+=${line:i:1}
    elif [[ $quote ]]; then
      if [[ $c == "$quote" ]]; then quote=; else word+=$c; fi
    elif [[ $c == [\'\"] ]]; then
      quote=$c before_quote=$word
    elif [[ $c == [[:space:]] ]]; then
      [[ $word ]] && words+=("$word")
      word= kept=
    else
      word+=$c
      [[ $c == [:=] ]] && kept=$word
      # Bash breaks words at @, too, but replaces it with the rest.
      [[ $c == @ && ${COMP_WORDBREAKS-@} == *@* ]] && kept=${word%@}
    fi
  done
  ((${#words[@]} > 0)) || return 0
  [[ $quote ]] && kept=$before_quote
  type -P "${words[0]}" >/dev/null || words[0]=belfry
  local found=()
  while IFS= read -r name; do
    name=${name#"$kept"}
    # Inside quotes, bash inserts a name as it is, so one that could end them or expand is left out.
    case $quote in
      \') [[ $name == *[\'\\]* ]] && continue ;;
      \") [[ $name == *[\"\\\$\`!]* ]] && continue ;;
      *) printf -v name %q "$name" ;;
    esac
    found+=("$name")
  done < <("${words[0]}" __complete "${words[@]:1}" "$word" 2>/dev/null)
  ((${#found[@]} == 0)) || COMPREPLY=("${found[@]}")
}
complete -F _belfry belfry
)sh";

struct ValueChoices {
  std::string_view option;
  std::string_view values;
};
constexpr ValueChoices kValueChoices[] = {
    {"--ack", "none accepted stored replicated"},
    {"--overflow", "drop-oldest drop-newest conflate disconnect"},
    {"--from", "now earliest state last: offset: time: age:"},
    {"--server", "127.0.0.1:7450"},
    {"--replay", "none memory disk"},
    {"--durability", "sync async"},
    {"--sort", "name size rate subscribers idle queued lost subscriptions age"},
    {"SHELL", "bash zsh fish"},
};

void CollectValueOptions(const CommandReference& command, std::set<std::string>& names) {
  for (const OptionReference& option : command.options) {
    if (!option.value.empty()) names.insert(option.name);
  }
  for (const CommandReference& each : command.commands) CollectValueOptions(each, names);
}

// The words before a command, as the script gathers them: " session kick".
std::string PathOf(const CommandReference& command, const CommandReference& belfry) {
  return command.path.substr(belfry.path.size());
}

void AddPaths(const CommandReference& command, const CommandReference& belfry,
              std::string& script) {
  for (const CommandReference& each : command.commands) {
    const std::string path = PathOf(each, belfry);
    script += fmt::format("      \"{0}\") path=\"{0}\" ;;\n", path);
    AddPaths(each, belfry, script);
  }
}

void AddChoices(std::string_view option, std::vector<std::string>& words) {
  for (const ValueChoices& choices : kValueChoices) {
    if (choices.option != option) continue;
    std::istringstream values{std::string(choices.values)};
    for (std::string value; values >> value;) words.push_back(value);
  }
}

// Its commands and options.
std::vector<std::string> WordsOf(const CommandReference& command, const CommandReference& belfry) {
  std::vector<std::string> words;
  for (const CommandReference& each : command.commands) words.push_back(each.name);
  for (const OptionReference& option : command.options) words.push_back(option.name);
  if (&command != &belfry) {
    for (const OptionReference& option : belfry.options) {
      if (option.name != "--version" && option.name != "--help") words.push_back(option.name);
    }
  }
  for (const OptionReference& positional : command.positionals) AddChoices(positional.name, words);
  return words;
}

const OptionReference* FindOption(const CommandReference& command, std::string_view name) {
  const auto found = std::ranges::find(command.options, name, &OptionReference::name);
  return found == command.options.end() ? nullptr : &*found;
}

// Of the value of an option, or of a positional.
Completions::Names NamesOf(const OptionReference& option, const CommandReference& command) {
  using Names = Completions::Names;
  if (option.value == "FILE" || option.value == "DIR") return Names::kFiles;
  if (option.name == "--context") return Names::kContexts;
  if (option.name == "--group") return Names::kGroups;
  if (option.name == "NAME") {
    return command.path.starts_with("belfry group") ? Names::kGroups : Names::kContexts;
  }
  const auto is_topic = [](std::string_view text) { return text == "TOPIC" || text == "FILTER"; };
  return is_topic(option.name) || is_topic(option.value) ? Names::kTopics : Names::kNone;
}

void AddWords(const CommandReference& command, const CommandReference& belfry,
              std::string& script) {
  script += fmt::format("    \"{}\") COMPREPLY=($(compgen -W '{}' -- \"$word\")) ;;\n",
                        PathOf(command, belfry), fmt::join(WordsOf(command, belfry), " "));
  for (const CommandReference& each : command.commands) AddWords(each, belfry, script);
}

}  // namespace

std::string BashCompletion(const CommandReference& belfry) {
  std::set<std::string> with_value;
  CollectValueOptions(belfry, with_value);
  const std::string values = fmt::format("{}", fmt::join(with_value, "|"));
  std::string script(kHead);
  script += fmt::format("      {})", values);
  script += kPaths;
  AddPaths(belfry, belfry, script);
  script += kValues;
  script +=
      "    --tls-ca|--tls-cert|--tls-key|--password-file|--token-file) _belfry_files \"$word\"; "
      "return ;;\n";
  for (const auto& [option, choices] : kValueChoices) {
    script += fmt::format("    {}) COMPREPLY=($(compgen -W '{}' -- \"$word\")); return ;;\n",
                          option, choices);
  }
  script += fmt::format("    {}) _belfry_names; return ;;\n", values);
  script += kWords;
  AddWords(belfry, belfry, script);
  script += kScriptEnd;
  return script;
}

std::string ZshCompletion() {
  return fmt::format(R"sh(#compdef belfry
# zsh completion for belfry; made by: belfry completion zsh
_belfry() {{
  local program=${{words[1]}} found
  whence -p $program >/dev/null || program=belfry
  found=$($program {} "${{(@Q)words[2,CURRENT-1]}}" "${{(Q)PREFIX}}" 2>/dev/null)
  if (( $? == {} )); then
    _files
  else
    compadd -- ${{(f)found}}
  fi
}}
if [[ $funcstack[1] == _belfry ]]; then
  _belfry "$@"
else
  (( $+functions[compdef] )) || {{ autoload -Uz compinit && compinit }}
  compdef _belfry belfry
fi
)sh",
                     kCompleteCommand, kCompleteFiles);
}

std::string FishCompletion() {
  return fmt::format(R"sh(# fish completion for belfry; made by: belfry completion fish
function __belfry_complete
    set -l words (commandline -opc)
    set -l typed (commandline -ct)
    set -l word (string trim --chars "'\"" -- "$typed")
    set -l program $words[1]
    set -e words[1]
    command -q $program; or set program belfry
    command $program {} $words "$word" 2>/dev/null
    if test $status = {}
        __fish_complete_path "$typed"
    end
end
complete --command belfry --no-files --arguments '(__belfry_complete)'
)sh",
                     kCompleteCommand, kCompleteFiles);
}

Completions Complete(const CommandReference& belfry, const std::vector<std::string>& words) {
  Completions found;
  if (words.empty()) return found;
  const CommandReference* command = &belfry;
  // The option whose value comes next.
  const OptionReference* open = nullptr;
  size_t positionals = 0;
  for (auto word = words.begin(); word + 1 != words.end(); ++word) {
    if (const OptionReference* const option = std::exchange(open, nullptr)) {
      if (option != FindOption(belfry, option->name)) continue;
      found.global_options.insert(found.global_options.end(), {option->name, *word});
    } else if (word->starts_with('-')) {
      const std::string name = word->substr(0, word->find('='));
      const OptionReference* const global = FindOption(belfry, name);
      const OptionReference* const own = global != nullptr ? global : FindOption(*command, name);
      if (own != nullptr && !own->value.empty() && name == *word) open = own;
      if (global != nullptr && name != *word) found.global_options.push_back(*word);
    } else if (const auto below =
                   std::ranges::find(command->commands, *word, &CommandReference::name);
               below != command->commands.end()) {
      command = &*below;
    } else {
      ++positionals;
    }
  }
  const std::string& typed = words.back();
  const auto& wanted = command->positionals;
  if (open == nullptr && !typed.starts_with('-') && !wanted.empty() &&
      (positionals < wanted.size() || wanted.back().repeated)) {
    open = &wanted[std::min(positionals, wanted.size() - 1)];
  }
  if (open != nullptr) {
    found.names = NamesOf(*open, *command);
    AddChoices(open->name, found.words);
  } else {
    found.words = WordsOf(*command, belfry);
  }
  std::erase_if(found.words, [&](const std::string& word) {
    return !word.starts_with(typed) || (word.starts_with('-') && typed.empty());
  });
  return found;
}

}  // namespace belfry::cli
