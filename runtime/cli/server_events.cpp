// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/server_events.hpp"

#include "runtime/cli/asking.hpp"

namespace quorate::cli {

namespace {

[[noreturn]] void end_stream(const std::string& error_body) {
  const reply error{400, error_body, {}};
  const auto code = error_code_of(error);
  // Every node would say the same.
  for (const auto* final_code : {"compacted", "future_revision", "forbidden", "unauthenticated",
                                 "invalid_command", "bad_parameter", "not_spoken", "cross_shard"})
    if (code == final_code)
      throw refused{error};
  if (code == "no_such_keyspace")
    throw refused{reply{404, error_body, {}}};
  throw stream_interrupted{refused{error}.what()};
}

}  // namespace

void follow_events(endpoints& from, const std::string& target, const std::function<void()>& on_connect,
                   const std::function<void(const std::string& data, std::string& last_id)>& on_event,
                   std::string last_id) {
  std::map<std::string, std::string> event;
  const auto reconnect = [&] {
    on_connect();
    event.clear();
    request next{"GET", target};
    if (!last_id.empty())
      next.fields["Last-Event-ID"] = last_id;
    return next;
  };
  from.follow(reconnect, [&](const std::string& line) {
    if (!line.empty()) {
      const auto colon = std::min(line.find(':'), line.size() - 1);
      auto& field = event[line.substr(0, colon)];
      field.append(field.empty() ? "" : "\n").append(line, colon + (line[colon + 1] == ' ' ? 2 : 1));
      return true;
    }
    if (event["event"] == "error")
      end_stream(event["data"]);
    if (!event["id"].empty())
      last_id = event["id"];
    on_event(event["data"], last_id);
    event.clear();
    return true;
  });
}

}  // namespace quorate::cli
