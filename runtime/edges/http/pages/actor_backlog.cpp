// SPDX-License-Identifier: BSD-3-Clause
// GET /actors/backlog and GET /actors/dead_letters: what one group's actors have pending, and what has failed.
#include "runtime/edges/http/http_options.hpp"
#include "runtime/edges/http/pages/pages.hpp"
#include "runtime/effects/effect_rows.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/machines/actor_machine.hpp"

#include <nlohmann/json.hpp>

namespace quorate::pages {

namespace {

nlohmann::ordered_json backlog_json(const effect_wire::Head& head) {
  nlohmann::ordered_json page{{"timers", head.timers()},    {"next_timer_ms", nullptr},
                              {"messages", head.letters()}, {"message_bytes", head.letter_bytes()},
                              {"events", head.events()},    {"dead_letters", head.dead_next()},
                              {"time_ms", head.now_ms()}};
  if (head.timers() > 0)
    page["next_timer_ms"] = effect_rows::number_in(head.first_timer());
  return page;
}

nlohmann::ordered_json dead_letters_json(const effect_wire::DeadLetters& found) {
  auto list = nlohmann::ordered_json::array();
  for (const auto& letter : found.letters()) {
    auto& entry =
        list.emplace_back(nlohmann::ordered_json{{"actor", letter.to().actor()},
                                                 {"message", letter.type()},
                                                 {"time_ms", letter.time_ms()},
                                                 {"reason", letter.reason()},
                                                 {"body_base64", encoding::to_base64(letter.body())}});
    if (letter.to().has_key())
      entry["key"] = letter.to().key();
    if (letter.has_timer())
      entry["timer"] = letter.timer();
  }
  return {{"dead_letters", std::move(list)}};
}

template <class Response>
page_result inspect_actors(const page_request& asked, const edge_backend& node, std::string_view query,
                           nlohmann::ordered_json (*to_json)(const Response&)) {
  // Another machine might take the query for one of its own.
  if (const auto* machine = node.data == nullptr ? nullptr : node.data->hosted_machine();
      machine != nullptr && actors_of(*machine).empty())
    return error_answer(http_error::not_found, "This node's program has no replicated actors.");
  own_request read;
  if (auto wrong = read_consistency(asked.query, read.request.kind))
    return std::move(*wrong);
  read.request.body = to_service(actor_service, query);
  read.answer = [to_json](std::string_view body) {
    Response response;
    if (!response.ParseFromArray(body.data(), static_cast<int>(body.size())))
      return unreadable_answer();
    // Keys, names and reasons are any bytes.
    return http_answer{.body =
                           to_json(response).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
  };
  return read;
}

}  // namespace

page_result get_actor_backlog(const page_request& asked, const edge_backend& node) {
  return inspect_actors(asked, node, effects_head_query, &backlog_json);
}

page_result get_dead_letters(const page_request& asked, const edge_backend& node) {
  return inspect_actors(asked, node, dead_letters_query, &dead_letters_json);
}

}  // namespace quorate::pages
