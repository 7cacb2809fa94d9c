// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/command.hpp"

#include "actors/spelling.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/encoding/trace_context.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <filesystem>

namespace quorate::cli {

namespace {

/// Returns by how much a number with this suffix is multiplied, or 0.
std::uint64_t factor_of(std::string_view suffix, value_type type) {
  constexpr std::array<std::pair<std::string_view, std::uint64_t>, 6> units{
      {{"ms", 1}, {"s", 1'000}, {"m", 60'000}, {"min", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}}};
  if (suffix.empty())
    return 1;
  for (const auto& [name, ms] : units)
    if (name == suffix)
      return type == value_type::milliseconds ? ms : type == value_type::seconds ? ms / 1'000 : 0;
  return 0;
}

/// Returns the headers for all requests of this process. The first call prints the trace's ID.
const std::map<std::string, std::string>& trace_headers_of_process() {
  static const auto headers = [] {
    const auto* parent = std::getenv("TRACEPARENT");
    const auto* state = std::getenv("TRACESTATE");
    const auto context = read_trace_context(parent != nullptr ? parent : "", state != nullptr ? state : "")
                             .value_or(trace_context{random_key(), random_key().substr(0, 16)});
    print_note("trace " + context.trace);
    std::map<std::string, std::string> all{
        {"traceparent", "00-" + context.trace + '-' + context.parent + (context.is_random ? "-03" : "-01")}};
    if (!context.state.empty())
      all["tracestate"] = context.state;
    return all;
  }();
  return headers;
}

parameter changed(parameter copy, bool parameter::*field) {
  copy.*field = true;
  return copy;
}

/// Returns a name such as "lease grant", or an empty string if `wanted` is not below `parent`.
std::string full_name(const command& parent, const command& wanted) {
  for (const auto& child : parent.subcommands) {
    if (&child == &wanted)
      return std::string{child.name};
    if (const auto rest = full_name(child, wanted); !rest.empty())
      return std::string{child.name}.append(" ").append(rest);
  }
  return {};
}

std::string misplaced_option_text(const std::string& option, const std::string& subcommand) {
  const auto text = option + " does not apply to " + subcommand;
  if (option == "--shard" && (subcommand == "keyspace create" || subcommand == "keyspace split"))
    return text + "; did you mean --shards?";
  if (subcommand.starts_with("snapshot ") || subcommand == "backup create")
    return text + "; use quorate keyspace backup";
  return text + ": it selects the data of key, log, lease and lock commands and of actor call";
}

}  // namespace

parameter parameter::required() const {
  return changed(*this, &parameter::is_required);
}

parameter parameter::repeated() const {
  return changed(*this, &parameter::is_repeated);
}

parameter parameter::with_unit() const {
  return changed(*this, &parameter::needs_unit);
}

parameter parameter::by_default(std::string_view value) const {
  auto copy = *this;
  copy.fallback = value;
  return copy;
}

parameter parameter::implying(std::string_view value) const {
  auto copy = *this;
  copy.implied = value;
  return copy;
}

parameter parameter::between(std::uint64_t low, std::uint64_t high) const {
  auto copy = *this;
  copy.min = low;
  copy.max = high;
  return copy;
}

parameter parameter::suggest(std::string_view words) const {
  auto copy = *this;
  copy.suggestions = words;
  return copy;
}

parameter parameter::one_of(std::string_view words) const {
  return changed(suggest(words), &parameter::is_closed);
}

std::string parameter::label() const {
  if (is_closed) {
    std::string words{suggestions};
    std::ranges::replace(words, ' ', '|');
    return words;
  }
  switch (type) {
  case value_type::milliseconds:
    return needs_unit ? "TIME" : "MS";
  case value_type::seconds:
    return "SECONDS";
  case value_type::bytes:
    return "SIZE";
  case value_type::text:
    return "TEXT";
  default:
    return "N";
  }
}

std::string parameter::checked(const std::string& value) const {
  const auto invalid = [&](const std::string& cause) {
    return std::invalid_argument{long_name() + ": \"" + value + "\" " + cause + " (see --help)"};
  };
  if (const auto valid = split_words(suggestions);
      is_closed && std::ranges::find(valid, value) == valid.end())
    throw invalid("is not one of: " + std::string{suggestions});
  if (type == value_type::flag || type == value_type::text)
    return value;
  if (type == value_type::bytes && value.find_first_not_of("0123456789") != std::string::npos) {
    if (const auto bytes = spelling::parse_size(value))
      return checked(std::to_string(*bytes));
    throw invalid("is not a size, such as 500MB or 2GiB");
  }
  const auto negative = type == value_type::integer && value.starts_with('-');
  const auto* begin = value.data() + (negative ? 1 : 0);
  const auto* end = value.data() + value.size();
  std::uint64_t magnitude = 0;
  const auto [suffix, error] = std::from_chars(begin, end, magnitude);
  const auto factor = factor_of({suffix, end}, type);
  const auto is_duration = type == value_type::milliseconds || type == value_type::seconds;
  // A leading zero might be meant as octal.
  if (suffix == begin || factor == 0 || (*begin == '0' && suffix > begin + 1))
    throw invalid(is_duration ? "is not a duration, such as 30s, 5m, 12h or 7d"
                              : "is not a valid decimal integer");
  if (needs_unit && suffix == end && value != "0")
    throw invalid("needs a unit, such as " + value + "s or " + value + "ms");
  const auto limit = type == value_type::integer ? std::uint64_t{INT64_MAX} + (negative ? 1 : 0) : UINT64_MAX;
  if (error != std::errc{} || magnitude > limit / factor)
    throw invalid("does not fit into 64 bits");
  magnitude *= factor;
  if (magnitude < min || magnitude > max)
    throw invalid((max == UINT64_MAX ? "must be at least " + std::to_string(min)
                                     : "must be from " + std::to_string(min) + " to " + std::to_string(max)) +
                  (type == value_type::milliseconds ? " ms"
                   : is_duration                    ? " s"
                                                    : ""));
  return (negative ? "-" : "") + std::to_string(magnitude);
}

parameter flag(std::string_view name, std::string_view help) {
  return {name, value_type::flag, help};
}

parameter text_value(std::string_view name, std::string_view help) {
  return {name, value_type::text, help};
}

parameter number_value(std::string_view name, std::string_view help) {
  return {name, value_type::number, help};
}

parameter duration_value(std::string_view name, std::string_view help) {
  return {name, value_type::milliseconds, help};
}

std::vector<std::string> invocation::list(const std::string& name) const {
  return has(name) ? values.at(name) : std::vector<std::string>{};
}

std::string invocation::text(const std::string& name) const {
  return has(name) ? values.at(name).back() : std::string{};
}

std::uint64_t invocation::number(const std::string& name) const {
  return has(name) ? std::stoull(text(name)) : 0;
}

std::string invocation::path(const std::string& name) const {
  const auto given = text(name);
  const auto* home = std::getenv("HOME");
  std::error_code ignored;
  const auto is_home = (given == "~" || given.starts_with("~/")) && !std::filesystem::exists(given, ignored);
  return is_home && home != nullptr ? home + given.substr(1) : given;
}

std::string invocation::utf8(const std::string& name) const {
  if (!std::ranges::all_of(list(name), [](const std::string& value) { return is_valid_utf8(value); }))
    throw std::invalid_argument{name + " must be UTF-8 text"};
  return text(name);
}

std::string invocation::segment(const std::string& name) const {
  if (text(name).empty())
    throw std::invalid_argument{"the " + name + " must not be empty"};
  return percent_encoded(text(name));
}

common invocation::settings() const {
  // An unset shell variable must not select the default cluster, or other credentials.
  for (const std::string name : {"--endpoints", "--identity", "--config", "--token-file"})
    if (has(name) && text(name).empty())
      throw std::invalid_argument{name + " must not be empty"};
  const http_client::choices choices{text("--endpoints"), text("--config"), text("--token-file"),
                                     text("--identity")};
  common out{http_client::chosen_endpoints(choices), number("--timeout"), as_json()};
  out.who.add(http_client::chosen_credentials(choices));
  // QUORATE_IDENTITY is also set for C++ clients, whose port can use TLS where the HTTP port does not.
  out.who.optional_on_loopback = !has("--config") && !has("--identity") && !has("--token-file") &&
                                 std::getenv("QUORATE_CURL_CONF") == nullptr &&
                                 std::getenv("QUORATE_TOKEN_FILE") == nullptr;
  out.pin = pin;
  if (has("--trace"))
    out.trace_headers = trace_headers_of_process();
  if (chosen != nullptr && chosen->is_data_command) {
    out.keyspace = text("--keyspace");
    out.shard = text("--shard");
    out.shards = text("--shards");
  }
  return out;
}

void invocation::check_keyspace_options() const {
  const auto is_own = [&](const std::string& name) {
    return std::ranges::any_of(chosen->accepts, [&](const parameter& p) { return p.name == name; });
  };
  for (const std::string name : {"--keyspace", "--shard", "--shards"})
    if (has(name) && !chosen->is_data_command && !is_own(name))
      throw std::invalid_argument{misplaced_option_text(name, full_name(*root, *chosen)) + " (see --help)"};
  // An unset shell variable must not select the data outside keyspaces.
  if (has("--keyspace") && text("--keyspace").empty())
    throw std::invalid_argument{"--keyspace must not be empty"};
  if (has("--shard") && !has("--keyspace"))
    throw std::invalid_argument{"--shard needs --keyspace"};
  if (has("--shards") && chosen->is_data_command && !has("--shard"))
    throw std::invalid_argument{"--shards needs --shard"};
}

reply invocation::send(const request& what) const {
  const auto chosen_settings = settings();
  auto to = chosen_settings.cluster();
  auto sent = what;
  sent.target = chosen_settings.scoped(what.target);
  return ask(to, sent);
}

int invocation::remove(const std::string& collection, const std::string& name) const {
  const auto response = send({"DELETE", collection + segment(name)});
  print_listing(as_json(), response.body, {{"REMOVED"}, {text(name)}});
  return done;
}

command& command::add(std::string_view child, std::string_view child_summary, std::string_view child_example,
                      std::initializer_list<parameter> child_accepts, int (*child_run)(const invocation&)) {
  subcommands.push_back({child, child_summary, child_example, child_accepts, child_run});
  return subcommands.back();
}

command& command::add_data(std::string_view child, std::string_view child_summary,
                           std::string_view child_example, std::initializer_list<parameter> child_accepts,
                           int (*child_run)(const invocation&)) {
  auto& added = add(child, child_summary, child_example, child_accepts, child_run);
  added.is_data_command = true;
  return added;
}

command& command::with_details(std::string_view text) {
  details = text;
  return *this;
}

}  // namespace quorate::cli
