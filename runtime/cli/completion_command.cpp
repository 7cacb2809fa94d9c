// SPDX-License-Identifier: BSD-3-Clause
// quorate completion: scripts for bash and zsh, generated from the description of the subcommands.
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

namespace {

// Both shells run this function. `node` is the subcommand so far, such as "/member/add".
constexpr std::string_view candidates_begin =
    R"sh(# Sets `reply` to the candidates for the word $1, which follows the other arguments.
_quorate_candidates() {
  local current=$1 node= word option= words= offered= values=
  shift
  for word in "$@"; do
    case $word in
      --) reply=; return ;;
      -*=* | help) option= ;;
      -*) option=$word ;;
      =) ;;
      *) option=; case $node/$word in @PATHS@) node=$node/$word ;; esac ;;
    esac
  done
  case $current in -*=*) option=${current%%=*} ;; esac
  case $node in
)sh";

constexpr std::string_view candidates_end = R"sh(  esac
  values=" $values @VALUES@ "
  case $values in
    *" $option:"*) reply=${values#*" $option:"}; reply=${reply%% *}; reply=${reply//,/ } ;;
    *) case $current in -*) reply="$offered @OPTIONS@ --help --version" ;; *) reply=$words ;; esac ;;
  esac
}
)sh";

constexpr std::string_view bash_entry = R"sh(_quorate() {
  local reply current=${COMP_WORDS[COMP_CWORD]}
  [[ $current == = ]] && current=
  _quorate_candidates "$current" "${COMP_WORDS[@]:1:COMP_CWORD-1}"
  mapfile -t COMPREPLY < <(compgen -W "$reply" -- "$current")
}
complete -o default -F _quorate quorate
)sh";

constexpr std::string_view zsh_entry = R"sh(_quorate() {
  local reply
  _quorate_candidates "${words[CURRENT]}" "${(@)words[2,CURRENT-1]}"
  compset -P '-*='
  if [[ -n $reply ]]; then compadd -- ${=reply}; else _files; fi
}
if [[ ${funcstack[1]} == _quorate ]]; then _quorate "$@"; else compdef _quorate quorate; fi
)sh";

void append_word(std::string& list, std::string_view word, std::string_view separator = " ") {
  if (!word.empty())
    list.append(list.empty() ? "" : separator).append(word);
}

struct completions {
  std::string words;    ///< subcommands and suggested arguments
  std::string options;  ///< names
  std::string values;   ///< "--option:a,b" for each option that takes a value

  explicit completions(const command& of) {
    for (const auto& child : of.subcommands)
      append_word(words, child.name);
    for (const auto& p : of.accepts) {
      std::string suggestions{p.suggestions};
      if (!p.is_option()) {
        append_word(words, suggestions);
        continue;
      }
      std::ranges::replace(suggestions, ' ', ',');
      for (auto& name : split_words(p.name, ",")) {
        append_word(options, name);
        if (p.type != value_type::flag)
          append_word(values, name.append(":").append(suggestions));
      }
    }
  }
};

/// Appends a `case` branch for `of` and each command below it. Subcommands accept their parents' options.
void append_branches(const command& of, const std::string& path, const completions* parent,
                     std::string& paths, std::string& branches) {
  completions own{of};
  if (parent != nullptr) {
    append_word(own.options, parent->options);
    append_word(own.values, parent->values);
  }
  append_word(paths, path, "|");
  branches += "    \"" + path + "\") words=\"" + own.words + "\"";
  if (!path.empty())
    branches += " offered=\"" + own.options + "\" values=\"" + own.values + "\"";
  branches += " ;;\n";
  for (const auto& child : of.subcommands)
    for (const auto name : {child.name, child.alias})
      if (!name.empty())
        append_branches(child, path + "/" + std::string{name}, path.empty() ? nullptr : &own, paths,
                        branches);
}

int run_completion(const invocation& args) {
  std::string paths;
  std::string branches;
  append_branches(*args.root, "", nullptr, paths, branches);
  const auto zsh = args.text("shell") == "zsh";
  std::string script = zsh ? "#compdef quorate\n" : "";
  script.append(candidates_begin)
      .append(branches)
      .append(candidates_end)
      .append(zsh ? zsh_entry : bash_entry);
  const completions global{*args.root};
  for (const auto& [mark, text] : {std::pair<std::string_view, std::string>{"@PATHS@", paths},
                                   {"@OPTIONS@", global.options},
                                   {"@VALUES@", global.values}})
    for (std::size_t at = 0; (at = script.find(mark)) != std::string::npos;)
      script.replace(at, mark.size(), text);
  if (args.as_json())
    print_object({{"shell", args.text("shell")}, {"script", script}});
  else
    print(script);
  return done;
}

}  // namespace

void add_completion_command(command& root) {
  root.add("completion", "Print a completion script for bash or zsh", "source <(quorate completion zsh)",
           {text_value("shell", "Shell").one_of("bash zsh").by_default("bash")}, run_completion);
}

}  // namespace quorate::cli
