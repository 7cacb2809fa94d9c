// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for the append-only log. Values are never parsed and written again, which would round
// numbers.
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/server_events.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/encoding/user_text.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// Returns the text of each element of an array, or of each member of an object, in compact JSON.
std::vector<std::string_view> json_parts(std::string_view text) {
  std::vector<std::string_view> parts;
  auto depth = 0;
  auto in_string = false;
  for (std::size_t begin = 1, at = 1; at < text.size(); ++at) {
    const auto c = text[at];
    if (c == '\\') {
      ++at;
    } else if (in_string || c == '"') {
      in_string = in_string != (c == '"');
    } else if (depth == 0 && (c == ',' || at + 1 == text.size())) {
      if (at > begin)
        parts.push_back(text.substr(begin, at - begin));
      begin = at + 1;
    } else {
      depth += c == '[' || c == '{' ? 1 : c == ']' || c == '}' ? -1 : 0;
    }
  }
  return parts;
}

std::string_view json_member(const std::vector<std::string_view>& members, const std::string& name) {
  const auto start = "\"" + name + "\":";
  for (const auto member : members)
    if (member.starts_with(start))
      return member.substr(start.size());
  throw std::runtime_error{"the response lacks the field \"" + name + "\""};
}

void print_entry(bool as_json, std::string_view entry) {
  if (as_json)
    return print(std::string{entry} + "\n");
  const auto members = json_parts(entry);
  const auto key = json::parse(std::string{json_member(members, "key")}).get<std::string>();
  // The value stays JSON, which has its own escapes.
  print(std::string{json_member(members, "index")} + "\t" + escaped(key) + "\t" +
        std::string{json_member(members, "value")} + "\n");
}

/// Returns JSON unchanged, and other text as a JSON string.
std::string log_value(std::string_view bytes) {
  const auto read = encoding::user_text(bytes);
  if (!read)
    throw std::invalid_argument{"the value must be JSON or UTF-8 text; store other bytes with quorate put"};
  std::string text{*read};
  std::string problem;
  try {
    if (!json::parse(text).is_discarded())
      return text;
  } catch (const json::exception& e) {
    problem = e.what();
    problem = problem.substr(problem.find(' ') + 1, 200);
  }
  const auto start = compact_json(text.substr(0, 64));
  if (start.starts_with("{\"") || start.starts_with("[{") || start.starts_with("[\""))
    throw std::invalid_argument{"the value is not valid JSON: " + problem};
  if (start.find_first_of("{[\"") == 0)
    print_note("the value is not valid JSON, so it is appended as a string: " + problem);
  return json(text).dump();
}

int run_append(const invocation& args) {
  const auto body = R"({"key":)" + json(args.utf8("key")).dump() + R"(,"value":)" +
                    log_value(read_value(args.text("value"))) + "}";
  print_result(args.as_json(), args.send({"POST", "/append_log", body}), "index");
  return done;
}

int run_log(const invocation& args) {
  const auto settings = args.settings();
  auto to = settings.cluster();
  const auto key = args.text("--key");
  auto from = args.number("--from") == 0 ? std::string{} : args.text("--from");
  std::string keyspace_id;
  for (auto at_end = false; !at_end;) {
    const auto query =
        parameters({{"from", from}, {"key", key}, {"limit", "1000"}, {"keyspace_id", keyspace_id}});
    const auto page = compact_json(ask(to, {"GET", settings.scoped("/log" + query)}).body);
    const auto members = json_parts(page);
    for (const auto entry : json_parts(json_member(members, "entries")))
      print_entry(args.as_json(), entry);
    flush_output();
    const auto next = json_member(members, "next");
    at_end = next == json_member(members, "end");
    from = next;
    if (std::ranges::any_of(members, [](auto member) { return member.starts_with(R"("keyspace_id":)"); }))
      keyspace_id = json::parse(json_member(members, "keyspace_id")).get<std::string>();
  }
  if (!args.has("--follow"))
    return done;
  // A start beyond the end waits for that entry.
  from = std::to_string(std::max<std::uint64_t>(std::stoull(from), args.number("--from")));
  follow_events(
      to,
      settings.scoped("/log/watch" +
                      parameters({{"from", from}, {"key", key}, {"keyspace_id", keyspace_id}})),
      [] {},
      [&](const std::string& data, std::string&) {
        if (!data.empty())
          print_entry(args.as_json(), compact_json(data));
        flush_output();
      });
  return done;
}

int run_trim(const invocation& args) {
  print_result(args.as_json(), args.send({"POST", "/log/trim", R"({"before":)" + args.text("before") + "}"}),
               "first");
  return done;
}

}  // namespace

void add_log_commands(command& root) {
  const auto before = number_value("before", "First index to retain").required();
  const auto* trim_summary = "Delete log entries before an index and print the first retained index";
  root.add_data("append", "Append a JSON value to the log and print its index",
                R"(quorate append orders '{"id":17}')",
                {text_value("key", "Key").required(),
                 text_value("value", "JSON, plain text for a string, or - for standard input").required()},
                run_append);
  root.add_data("log", "Print the log entries, one per line", "quorate log --key=orders --follow",
                {number_value("--from", "Start at this index (default: the oldest retained entry)"),
                 text_value("--key", "Print only entries with this key"),
                 flag("-f,--follow", "Wait for new entries")},
                run_log)
      .add_data("trim", trim_summary, "quorate log trim 5000", {before}, run_trim);
  root.add_data("trim", trim_summary, "quorate trim 5000", {before}, run_trim);
}

}  // namespace quorate::cli
