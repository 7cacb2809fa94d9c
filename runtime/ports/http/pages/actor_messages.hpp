// SPDX-License-Identifier: BSD-3-Clause
// Converts the messages and responses of replicated actors and pools from and to JSON.
#pragma once

#include "actors/wording.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/ports/http/http_page.hpp"

#include <nlohmann/json_fwd.hpp>

namespace quorate {
class data_backend;
struct probe_request;
}  // namespace quorate

namespace quorate::pages {

inline constexpr std::size_t json_error_bytes_max = 300;

/// Returns a JSON conversion's error as the end of a sentence: printable, shortened, and with a full stop.
[[nodiscard]] std::string json_error_text(std::string_view error);

/// Returns the replicated actors of this node's program.
[[nodiscard]] std::span<const replicated_actor> hosted_actors(const edge_backend& node);

/// Returns the state of the actors' service in group 0; null unless this node is ready. A full disk stops only writes.
[[nodiscard]] std::shared_ptr<const store_view> readable_actor_rows(const data_backend& data);

/// Whether `actor` is a workflow, and every workflow has this handler. Such messages have routes of their own.
[[nodiscard]] bool is_workflow_request(const replicated_actor& actor, const message_handler& handler);

/// A node that waits to join has no state machine yet. Its clients must try another node, not be told that the
/// actor does not exist.
[[nodiscard]] std::optional<http_answer> refusal_before_joining(const edge_backend& node);

[[nodiscard]] bool is_json_callable(const message_handler& handler);

/// Adds "response_type" to the description of a message whose "response" is only "struct".
void add_response_type(nlohmann::ordered_json& message, const message_handler& handler);

/// Returns the handler of a message that clients may send as JSON, or the error. `kind` is "actor", "pool" or "workflow".
[[nodiscard]] std::variant<const message_handler*, http_answer>
find_json_message(const replicated_actor& actor, std::string_view kind, std::string_view message_name);

/// Sets the key and body of `call`, and the conversion of its response. Returns what is wrong with `body`.
/// Without `needs_key`, the message's key may be empty.
[[nodiscard]] std::optional<http_answer> read_json_message(const replicated_actor& actor,
                                                           const message_handler& handler,
                                                           std::string_view body, const edge_backend& node,
                                                           own_request& call, bool needs_key = true);

/// For a probe: does what `read_json_message`, or its conversion of a response, would do.
void repeat_conversion(std::span<const replicated_actor> actors, const probe_request& request);

template <class Named>
std::string listed_names(std::span<const Named> all) {
  std::vector<std::string> names;
  names.reserve(all.size());
  for (const auto& one : all)
    names.push_back(one.name);
  return listed(names);
}

}  // namespace quorate::pages
