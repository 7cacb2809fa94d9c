// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/keys.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>

namespace quorate::cli {

using nlohmann::json;

namespace {

/// The key of an entry under another name, in the form in which the node has written it: it may be any bytes.
void name_key(json& to, const std::string& as, const json& entry) {
  if (entry.contains("key"))
    to[as] = entry["key"];
  else
    to[as + "_base64"] = entry["key_base64"];
}

}  // namespace

void scan(const common& c, const scan_options& o) {
  auto to = c.cluster();
  std::vector<std::vector<std::string>> rows;
  if (on_terminal())
    rows.push_back({"KEY", "VALUE", "REVISION"});
  std::uint64_t seen = 0;
  for (std::string after;;) {
    const auto page = std::min<std::uint64_t>(o.limit == 0 ? 1'000 : o.limit - seen, 1'000);
    const auto answer = ask(to, {"GET", "/kv" + parameters({{"prefix", o.prefix},
                                                            {"from", o.from},
                                                            {"to", o.to},
                                                            {"after", after},
                                                            {"limit", std::to_string(page)},
                                                            {"keys_only", o.keys_only ? "true" : ""}})});
    if (c.raw)
      print(answer.body + "\n");
    const auto read = json::parse(answer.body);
    for (const auto& e : read["entries"]) {
      ++seen;
      if (c.raw)
        continue;
      if (!on_terminal())
        print(text_of(e, "key") + (o.keys_only ? "" : "\t" + text_of(e, "value")) + "\n");
      else
        rows.push_back({text_of(e, "key"), text_of(e, "value"), e["mod_revision"].dump()});
    }
    after = read.value("next", std::string{});
    if (after.empty() || (o.limit != 0 && seen >= o.limit))
      break;
  }
  if (!c.raw && on_terminal())
    print_table(rows);
}

std::uint64_t delete_prefix(const common& c, const std::string& prefix) {
  auto to = c.cluster();
  std::uint64_t deleted = 0;
  // One command deletes so many keys, and fewer where they are long.
  for (std::size_t most = 10'000;;) {
    const auto page = json::parse(ask(to, {"GET", "/kv" + parameters({{"prefix", prefix},
                                                                      {"limit", std::to_string(most)},
                                                                      {"keys_only", "true"}})})
                                      .body);
    const auto& entries = page["entries"];
    if (entries.empty())
      return deleted;
    json steps = json::array();
    if (entries.size() > 1) {
      json range = json::object();
      name_key(range, "from", entries.front());
      name_key(range, "to", entries.back());
      steps.push_back(json{{"delete", range}});
    }
    json last = json::object();
    name_key(last, "key", entries.back());
    steps.push_back(json{{"delete", last}});
    const auto told = to.ask({"POST", "/txn", json{{"success", steps}}.dump()});
    if (told.status == 413 && entries.size() > 1) {
      most = entries.size() / 2;
      continue;
    }
    if (told.status != 200)
      throw refused{told};
    const auto answer = json::parse(told.body);
    for (const auto& r : answer["responses"])
      deleted += r["delete"]["deleted"].get<std::uint64_t>();
    if (!page.contains("next"))
      return deleted;
  }
}

/// What the key-value store keeps of its past; changed first, where something is given.
void show_history(const common& c, std::uint64_t revisions, std::uint64_t bytes) {
  auto to = c.cluster();
  json wanted = json::object();
  if (revisions > 0)
    wanted["revisions_max"] = revisions;
  if (bytes > 0)
    wanted["bytes_max"] = bytes;
  if (!wanted.empty())
    static_cast<void>(ask(to, {"PUT", "/history", wanted.dump()}));
  const auto answer = ask(to, {"GET", "/history"});
  if (c.raw)
    return print_value(answer.body);
  std::vector<std::vector<std::string>> rows{{"FIELD", "VALUE"}};
  const auto page = json::parse(answer.body);
  for (const auto& [name, value] : page.items())
    rows.push_back({name, value.dump()});
  print_table(rows);
}

void watch(const common& c, const watch_options& o) {
  auto to = c.cluster();
  std::string last;
  std::string seen;
  const auto again = [&] {
    request r{"GET", "/watch" + parameters({{"key", o.key},
                                            {"prefix", o.prefix},
                                            {"from", o.from == 0 ? "" : std::to_string(o.from)},
                                            {"previous", o.previous ? "true" : ""}})};
    if (!last.empty())
      r.fields["Last-Event-ID"] = last;
    return r;
  };
  std::string error;
  to.follow(again, [&](const std::string& line) {
    if (line.starts_with("id: "))
      seen = line.substr(4);
    // Only now the event is whole.
    if (line.empty())
      last = seen;
    if (line == "event: error")
      error = line;
    if (!line.starts_with("data: "))
      return true;
    const auto data = json::parse(line.substr(6), nullptr, false);
    if (!error.empty())
      throw std::runtime_error{data.is_object() ? text_of(data, "message") : line};
    if (c.raw) {
      print(line.substr(6) + "\n");
    } else {
      for (const auto& e : data["events"])
        print(e["type"].get<std::string>() + "\t" +
              (e.contains("entry") ? text_of(e["entry"], "key") + "\t" + text_of(e["entry"], "value")
                                   : text_of(e, "key")) +
              "\n");
    }
    return std::fflush(stdout) == 0;
  });
}

}  // namespace quorate::cli
