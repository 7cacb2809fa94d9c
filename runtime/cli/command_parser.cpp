// SPDX-License-Identifier: BSD-3-Clause
// CLI11 only collects the words; parameter::checked converts them. This keeps values byte for byte, and
// avoids CLI11's conversion templates, which are slow to compile.
#include "runtime/cli/command_parser.hpp"

#include "actors/wording.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

#include <algorithm>
#include <utility>

namespace quorate::cli {

namespace {

/// Precedes a word that CLI11 would interpret: it splits "[a,b]", and "++" ends a subcommand.
constexpr char literal_mark = '\x01';

/// Returns the words in the reverse order that CLI11 expects.
std::vector<std::string> protected_words(const std::vector<std::string>& words) {
  std::vector<std::string> out;
  auto options_ended = false;
  for (const auto& word : words) {
    if (word.starts_with('[') || word == "++" || word.starts_with(literal_mark)) {
      out.push_back(literal_mark + word);
    } else if (!options_ended && word.starts_with("--") && word.find('=') == word.size() - 1) {
      // CLI11 would take the next word as the value of "--option=".
      out.push_back(word + literal_mark);
    } else {
      out.push_back(word);
    }
    options_ended = options_ended || word == "--";
  }
  std::ranges::reverse(out);
  return out;
}

/// Gives an option its implied value, unless a number follows it.
std::vector<std::string> with_implied_values(const command& root, std::vector<std::string> words) {
  const auto* at = &root;
  for (std::size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
    if (const auto child = std::ranges::find(at->subcommands, words[i], &command::name);
        child != at->subcommands.end())
      at = &*child;
    const auto option = std::ranges::find(at->accepts, words[i], &parameter::name);
    const auto has_value = i + 1 < words.size() && words[i + 1].find_first_of("0123456789") == 0;
    if (option != at->accepts.end() && !option->implied.empty() && !has_value)
      words[i].append("=").append(option->implied);
  }
  return words;
}

std::string unprotected(const std::string& word) {
  return word.substr(word.starts_with(literal_mark) ? 1 : 0);
}

/// Returns `text` in lines that fit a terminal, followed by an empty line; nothing if it is empty.
std::string help_paragraph(std::string_view text) {
  constexpr std::size_t columns_max = 80;
  std::string lines;
  std::string line;
  for (const auto& word : split_words(text)) {
    if (!line.empty() && line.size() + 1 + word.size() > columns_max)
      lines.append(std::exchange(line, {})).append("\n");
    line.append(line.empty() ? "" : " ").append(word);
  }
  return line.empty() ? "" : lines + line + "\n\n";
}

void declare(CLI::App& app, const command& described) {
  app.footer(help_paragraph(described.details) + "Example:\n  " + std::string{described.example});
  app.require_subcommand(described.run == nullptr ? 1 : 0, 1);
  for (const auto& p : described.accepts) {
    const std::string help{p.help};
    if (p.type == value_type::flag) {
      app.add_flag(std::string{p.name}, help)->disable_flag_override();
      continue;
    }
    auto* option = app.add_option(std::string{p.name}, CLI::callback_t{}, help);
    option->type_name(p.label())->default_str(std::string{p.fallback})->required(p.is_required);
    if (p.is_option())
      option->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
    else if (p.is_repeated)
      option->expected(1, -1)->allow_extra_args();
  }
  for (const auto& child : described.subcommands) {
    auto* below = app.add_subcommand(std::string{child.name}, std::string{child.summary});
    if (!child.alias.empty())
      below->alias(std::string{child.alias});
    if (!child.heading.empty())
      below->group(std::string{child.heading});
    declare(*below, child);
  }
}

/// Returns the subcommand on the command line, or nulls.
std::pair<const CLI::App*, const command*> chosen_below(const CLI::App& app, const command& described) {
  for (const auto* below : app.get_subcommands())
    for (const auto& child : described.subcommands)
      if (child.name == below->get_name())
        return {below, &child};
  return {};
}

void collect(const CLI::App& app, const command& described, invocation& out) {
  out.chosen = &described;
  for (const auto& p : described.accepts) {
    const auto name = p.long_name();
    for (const auto& word : app.get_option(name)->results())
      out.values[name].push_back(p.checked(unprotected(word)));
    if (name == "--timeout" && out.has(name))
      out.has_own_timeout = true;
    if (!out.has(name) && !p.fallback.empty())
      out.values[name].push_back(p.checked(std::string{p.fallback}));
  }
  if (const auto [below, child] = chosen_below(app, described); below != nullptr)
    collect(*below, *child, out);
}

std::vector<std::string> subcommand_names(const command& parent) {
  std::vector<std::string> names;
  names.reserve(parent.subcommands.size());
  for (const auto& child : parent.subcommands)
    names.emplace_back(child.name);
  return names;
}

std::string unknown_subcommand_text(const command& parent, const std::string& word) {
  const auto names = subcommand_names(parent);
  const auto guess = nearest(word, names);
  return "unknown subcommand \"" + word + "\"" + (guess.empty() ? "" : "; did you mean " + guess + "?");
}

std::string unknown_option_remedy(const command& root, const command& chosen, const std::string& option) {
  if (chosen.is_data_command && chosen.name == "get")
    for (const auto* of_range : {"--prefix", "--from-key", "--from", "--to", "--limit", "--keys-only"})
      if (option == of_range)
        return "get reads one key: list several with quorate scan PREFIX";
  std::vector<std::string> options;
  for (const auto* owner : {&chosen, &root})
    for (const auto& p : owner->accepts) {
      if (p.is_option())
        options.push_back(p.long_name());
      else if (option == "--" + p.long_name())
        return std::string{chosen.name} + " takes the " + p.long_name() + " as a plain argument";
    }
  const auto guess = nearest(option, options);
  return guess.empty() || guess == option ? "put -- before a value that starts with a dash"
                                          : "did you mean " + guess + "?";
}

std::pair<const CLI::App*, const command*> last_chosen(const CLI::App& root_app, const command& root) {
  std::pair at{&root_app, &root};
  for (auto below = at; below.first != nullptr; below = chosen_below(*at.first, *at.second))
    at = below;
  return at;
}

std::string explain(const CLI::ParseError& error, const CLI::App& root_app, const command& root) {
  const auto at = last_chosen(root_app, root);
  const auto rest = root_app.remaining(true);
  if (!rest.empty() && rest.front().starts_with('-') && rest.front() != "--")
    return "unknown option " + rest.front() + "; " +
           unknown_option_remedy(root, *at.second, rest.front().substr(0, rest.front().find('=')));
  if (at.second->run != nullptr)
    return error.what();
  if (rest.empty())
    return dynamic_cast<const CLI::RequiredError*>(&error) == nullptr ? error.what()
           : at.second == &root                                       ? "a subcommand is required"
                                                                      : std::string{at.second->name} +
                                      " needs a subcommand: " + listed(subcommand_names(*at.second));
  return unknown_subcommand_text(*at.second, rest.front());
}

}  // namespace

std::optional<invocation> parse_command_line(const command& root, const std::string& version,
                                             const std::vector<std::string>& words) {
  CLI::App app{std::string{root.summary}, std::string{root.name}};
  // Global options may follow the subcommand.
  app.fallthrough();
  // Recent versions of CLI11 otherwise refuse an argument that is named like an option.
  app.option_defaults()->configurable(false);
  // They would also reflow the examples.
  [](auto& formatter) {
    if constexpr (requires { formatter.enable_footer_formatting(false); })
      formatter.enable_footer_formatting(false);
  }(*app.get_formatter());
  app.set_version_flag("--version", version, "Print the version and commit");
  declare(app, root);
  try {
    app.parse(protected_words(with_implied_values(root, words)));
  } catch (const CLI::Success& request) {
    const auto& parent = *last_chosen(app, root).second;
    if (const auto rest = app.remaining(true);
        parent.run == nullptr && !rest.empty() && !rest.front().starts_with('-'))
      throw std::invalid_argument{unknown_subcommand_text(parent, unprotected(rest.front())) +
                                  " (see --help)"};
    app.exit(request);
    return std::nullopt;
  } catch (const CLI::ParseError& error) {
    auto message = explain(error, app, root);
    std::erase(message, literal_mark);
    throw std::invalid_argument{message + " (see --help)"};
  }
  invocation out{&root, &root, {}, std::ranges::find(words, "--") != words.end()};
  collect(app, root, out);
  return out;
}

void print_help(const command& root, const std::vector<std::string>& names) {
  std::vector<std::string> words;
  const auto* at = &root;
  for (const auto& name : names)
    for (const auto& word : split_words(name)) {
      const auto child = std::ranges::find_if(
          at->subcommands, [&](const command& one) { return one.name == word || one.alias == word; });
      if (child == at->subcommands.end())
        throw std::invalid_argument{unknown_subcommand_text(*at, word) + " (see --help)"};
      at = &*child;
      words.push_back(word);
    }
  words.emplace_back("--help");
  static_cast<void>(parse_command_line(root, {}, words));
}

}  // namespace quorate::cli
