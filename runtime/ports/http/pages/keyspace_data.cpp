// SPDX-License-Identifier: BSD-3-Clause
// The data routes under /keyspaces/{keyspace}/. Each runs the handler of the route without that prefix, and then chooses
// the shards. The node's router checks that the request stays within them.
#include "actors/ensure.hpp"
#include "runtime/machines/kv/limits.hpp"
#include "runtime/machines/kv/needs.hpp"
#include "runtime/machines/kv/range_merge.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/keyspace_lookup.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>
#include <array>
#include <deque>

namespace quorate::pages {

namespace {

/// How a route finds its shard if the request has no `shard` parameter.
enum class shard_choice : std::uint8_t {
  by_key,            ///< the key that the handler has set
  by_key_parameter,  ///< the parameter `key`, which must be present
  by_transaction,    ///< the first key of the transaction
  by_range,          ///< the tag of the range, or else all shards
  by_watched_keys,   ///< the key, or the tag of the prefix
  every,             ///< all shards; the handler answers for one
  merged,            ///< all shards; the handler joins their responses
  none,              ///< `shard` is required
  by_lease_key,      ///< the parameter `key`, which the handler reads; a list without it covers all shards
};

struct keyspace_row {
  handler* plain;
  shard_choice choice;
  std::string_view machine = {};  ///< that understands its commands; empty: any
};

constexpr auto keyspace_rows = std::to_array<keyspace_row>({
    {put_key, shard_choice::by_key, "key_value"},
    {get_key, shard_choice::by_key, "key_value"},
    {delete_key, shard_choice::by_key, "key_value"},
    {increment_key, shard_choice::by_key, "key_value"},
    {list_keys, shard_choice::by_range, "key_value"},
    {post_txn, shard_choice::by_transaction, "key_value"},
    {watch_keys, shard_choice::by_watched_keys, "key_value"},
    {post_compact, shard_choice::none, "key_value"},
    {get_history, shard_choice::none, "key_value"},
    {put_history, shard_choice::none, "key_value"},
    {post_append, shard_choice::by_key, "append_log"},
    {get_log, shard_choice::by_key_parameter, "append_log"},
    {watch_log, shard_choice::by_key_parameter, "append_log"},
    {post_trim, shard_choice::none, "append_log"},
    {post_command, shard_choice::by_key_parameter},
    {post_query, shard_choice::by_key_parameter},
    {post_actor_message, shard_choice::by_key, "services"},
    {get_actor_backlog, shard_choice::every, "services"},
    {get_actor_timers, shard_choice::every, "services"},
    {get_actor_inbox, shard_choice::every, "services"},
    {get_actor_outbox, shard_choice::every, "services"},
    {get_dead_letters, shard_choice::every, "services"},
    {get_actor_consumers, shard_choice::every, "services"},
    {get_entities, shard_choice::merged, "services"},
    {get_entity, shard_choice::by_key, "services"},
    {put_entity_row, shard_choice::by_key, "services"},
    {erase_entity, shard_choice::by_key, "services"},
    {erase_entities, shard_choice::none, "services"},
    {begin_purge, shard_choice::none, "services"},
    {delete_actor_timer, shard_choice::by_key, "services"},
    {delete_from_actor_inbox, shard_choice::none, "services"},
    {delete_from_actor_outbox, shard_choice::none, "services"},
    {delete_dead_letters, shard_choice::none, "services"},
    {retry_dead_letters, shard_choice::none, "services"},
    {delete_actor_consumer, shard_choice::none, "services"},
    {skip_actor_events, shard_choice::none, "services"},
    {pause_actors, shard_choice::none, "services"},
    {resume_actors, shard_choice::none, "services"},
    {connect_actors, shard_choice::none, "services"},
    {move_actor_data, shard_choice::none, "services"},
    {get_misplaced_entries, shard_choice::every, "services"},
    {forget_stored_type, shard_choice::none, "services"},
    {reset_actor_time, shard_choice::none, "services"},
    {get_event_retention, shard_choice::every, "services"},
    {put_event_retention, shard_choice::none, "services"},
    {trim_actor_events, shard_choice::none, "services"},
    {change_consumer_lease, shard_choice::none, "services"},
    {remove_consumer, shard_choice::none, "services"},
    {watch_actor_events, shard_choice::by_key_parameter, "services"},
    {post_run, shard_choice::by_key, "services"},
    {post_run_signal, shard_choice::by_key, "services"},
    {get_run, shard_choice::by_key, "services"},
    {get_run_result, shard_choice::by_key, "services"},
    {post_run_cancel, shard_choice::by_key, "services"},
    {post_run_retry, shard_choice::by_key, "services"},
    {post_run_terminate, shard_choice::by_key, "services"},
    {post_run_erase, shard_choice::by_key, "services"},
    {get_task, shard_choice::by_key, "services"},
    {post_task_outcome, shard_choice::by_key, "services"},
    {get_runs, shard_choice::merged, "services"},
    {get_run_count, shard_choice::merged, "services"},
    {post_claim, shard_choice::by_key, "services"},
    {wait_for_tasks, shard_choice::by_key, "services"},
    {get_queues, shard_choice::merged, "services"},
    {get_queue, shard_choice::by_key, "services"},
    {patch_queue, shard_choice::by_key, "services"},
    {delete_pool_fences, shard_choice::none, "services"},
    {post_lease, shard_choice::by_lease_key, "key_value"},
    {get_leases, shard_choice::by_lease_key, "key_value"},
    {renew_lease, shard_choice::by_lease_key, "key_value"},
    {delete_lease, shard_choice::by_lease_key, "key_value"},
});

/// A user's machine may wrap a built-in one, so only built-in machines rule out routes.
std::optional<http_answer> refuse_machine(const keyspace_row& row, const shards::Keyspace& keyspace) {
  const auto& machine = keyspace.machine();
  if (row.machine.empty() || row.machine == machine || (machine != "key_value" && machine != "append_log"))
    return std::nullopt;
  return error_answer(http_error::not_spoken,
                      "The keyspace " + in_quotes(keyspace.name()) + " runs the state machine " +
                          in_quotes(machine) + ". This endpoint needs a keyspace created with the machine " +
                          in_quotes(row.machine) + (row.machine == "services" ? "." : R"( or "services".)"));
}

/// `other` names the alternatives to the parameter `shard`.
http_answer spans_shards(const shards::Keyspace& keyspace, std::string_view other) {
  return error_answer(http_error::cross_shard,
                      "The request spans the shards of the keyspace " + in_quotes(keyspace.name()) +
                          ", and was not executed. Add " + std::string{other} +
                          shard_parameters_text(keyspace) + ".",
                      R"("keyspace_id":")" + hexadecimal(identity_of(keyspace)) + R"(","shards":)" +
                          std::to_string(keyspace.shards()));
}

/// Parses the key-value command or query that a handler has made.
template <class Message>
Message message_in(const client_request& request, const edge_backend& machine) {
  const auto bytes = request.body.view().substr(machine.services ? 1 : 0);
  Message message;
  ENSURE(message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())),
         "a handler made an unreadable request");
  return message;
}

/// Returns the routing key of the first key or non-empty range.
std::string first_routing_key(std::span<const access_need> needs) {
  const auto first = std::ranges::find_if(
      needs, [](const access_need& need) { return need.to.empty() || need.from < need.to; });
  return std::string{first == needs.end() ? std::string_view{} : routing_key(first->from)};
}

/// Connects a merged scan to the rounds of a request.
class scan_rounds {
public:
  scan_rounds(const kvs::msg::Range& whole, const shards::Keyspace& keyspace)
      : scan_(whole, keyspace.shards()), machine_(backend_of_keyspace(keyspace.machine())) {}

  [[nodiscard]] payload query() const {
    return bytes_for(key_value_service, scan_.query().SerializeAsString(), machine_);
  }
  [[nodiscard]] std::optional<payload> follow_up(std::string_view body) {
    const auto responses = split_responses(body);
    step_ = responses ? scan_.take(*responses) : step::unreadable;
    return step_ == step::again ? std::optional{query()} : std::nullopt;
  }
  [[nodiscard]] http_answer answer(std::string_view) const {
    return step_ == step::done ? list_keys_answer(scan_.page().SerializeAsString(), {}) : unreadable_answer();
  }

private:
  using step = kvs::merged_scan::step;

  kvs::merged_scan scan_;
  const edge_backend& machine_;
  step step_ = step::again;
};

page_result route_scan(client_request request, const shards::Keyspace& keyspace,
                       const edge_backend& machine) {
  const auto query = message_in<kvs::msg::Query>(request, machine);
  const auto needs = kvs::needs_of(query);
  if (auto key = first_routing_key(needs);
      !check_scope({key}, needs, shard_of(key, keyspace.shards()), keyspace.shards())) {
    request.key = std::move(key);
    return request;
  }
  if (const auto wrong = kvs::check_mergeable(query.range()))
    return error_answer(wrong->code, wrong->message);
  const auto rounds = std::make_shared<scan_rounds>(query.range(), keyspace);
  request.body = rounds->query();
  request.shards.part = shard_selector::scope::every;
  request.shards.merged = true;
  return own_request{std::move(request), std::bind_front(&scan_rounds::answer, rounds),
                     std::bind_front(&scan_rounds::follow_up, rounds)};
}

/// Sets the shard in which a stream of this key begins. That may be a parent, whose events have IDs with its own number.
void select_stream_shard(std::string_view key, const found_keyspace& found, shard_selector& part) {
  part.shard = shard_of(key, part.shards);
  if (const auto parent = found.view->map->unsealed_parent(*found.entry->shards[part.shard])) {
    part.shard = parent->shard();
    part.shards = parent->shards();
  }
}

page_result route_stream(stream_wish stream, shard_selector part, const keyspace_row& row,
                         const found_keyspace& found) {
  const auto& keyspace = found.entry->settings;
  if (part.part == shard_selector::scope::key) {
    const auto key = stream.key ? routing_key(*stream.key) : tag_of_prefix(stream.prefix);
    if (!key)
      return spans_shards(keyspace, row.choice == shard_choice::by_watched_keys
                                        ? "key=KEY, a prefix with a whole tag such as {alice}/, or "
                                        : "key=KEY, or ");
    stream.routing_key = *key;
    select_stream_shard(*key, found, part);
  }
  stream.shards = std::move(part);
  return stream;
}

/// Log indices begin again in a re-created keyspace, so a client names the keyspace that its position belongs to.
std::optional<http_answer> refuse_other_identity(const page_request& asked,
                                                 const shards::Keyspace& keyspace) {
  const auto* expected = asked.query.find("keyspace_id");
  if (expected == nullptr)
    return std::nullopt;
  const auto id = hexadecimal(identity_of(keyspace));
  if (*expected == id)
    return std::nullopt;
  return error_answer(http_error::no_such_keyspace,
                      "The keyspace " + in_quotes(keyspace.name()) + " has the ID " + id + ", not " +
                          in_quotes(*expected) +
                          ". It is another keyspace of that name; read it from the start.");
}

own_request with_identity_in_page(client_request read, const shards::Keyspace& keyspace) {
  return {std::move(read), [id = hexadecimal(identity_of(keyspace))](std::string_view body) {
            auto page = log_answer(body, {});
            if (page.status == 200)
              page.body.insert(page.body.size() - 1, R"(,"keyspace_id":")" + id + '"');
            return page;
          }};
}

/// Responds with {"shards": [...]}: the JSON object that `read` makes of each shard's response, with its number.
own_request answer_per_shard(own_request read, std::optional<std::uint32_t> only) {
  if (!only)
    read.request.shards.part = shard_selector::scope::every;
  read.answer = [one = std::move(read.answer), only](std::string_view body) {
    const auto responses = only ? std::vector{body} : split_responses(body);
    if (!responses)
      return unreadable_answer();
    std::string list;
    for (auto shard = only.value_or(0); const auto response : *responses) {
      auto page = one(response);
      if (page.status != 200)
        return page;
      list.append(list.empty() ? "" : ",")
          .append(R"({"shard":)")
          .append(std::to_string(shard++))
          .append(",")
          .append(page.body, 1);
    }
    return http_answer{.body = R"({"shards":[)" + list + "]}"};
  };
  return read;
}

page_result route_in_keyspace(const keyspace_row& row, const page_request& asked, const found_keyspace& found,
                              const edge_backend& node) {
  const auto& entry = *found.entry;
  const auto& keyspace = entry.settings;
  std::optional<std::uint32_t> shard;
  auto wrong = refuse_other_identity(asked, keyspace);
  if (!wrong)
    wrong = refuse_machine(row, keyspace);
  if (!wrong)
    wrong = read_shard(asked, entry, shard);
  // The keyspace may have just been created again, with other settings.
  if (wrong)
    return asked.keyspace_lookup ? page_result{std::move(*wrong)} : look_up_keyspaces{true};

  const auto& machine = backend_of_keyspace(keyspace.machine());
  const auto is_lease = row.choice == shard_choice::by_lease_key;
  // Actors are the program's, and the same in a keyspace as outside. Leases depend on the node's access rules.
  auto result = row.plain(asked, row.machine == "services" || is_lease ? node : machine);
  shard_selector part{keyspace.name(), shard ? shard_selector::scope::shard : shard_selector::scope::key,
                      shard.value_or(0), keyspace.machine(), keyspace.shards()};
  if (auto* stream = std::get_if<stream_wish>(&result))
    return route_stream(std::move(*stream), std::move(part), row, found);
  auto* own = std::get_if<own_request>(&result);
  auto* request = own != nullptr ? &own->request : std::get_if<client_request>(&result);
  if (request == nullptr)
    return result;
  // A wait follows the key. The shard in the command's result may have been stored before a split.
  if (own != nullptr && own->then && !shard)
    select_stream_shard(request->key, found, part);
  request->shards = std::move(part);
  if (own != nullptr && row.choice == shard_choice::every)
    return answer_per_shard(std::move(*own), shard);
  if (!shard && (row.choice == shard_choice::merged || (is_lease && request->key.empty()))) {
    request->shards.part = shard_selector::scope::every;
    request->shards.merged = true;
  }
  if (shard || is_lease || row.choice == shard_choice::by_key || row.choice == shard_choice::merged)
    return result;
  if (row.choice == shard_choice::by_range)
    return route_scan(std::move(*request), keyspace, machine);
  if (row.choice == shard_choice::by_transaction) {
    request->key = first_routing_key(request->kind == request_kind::write
                                         ? kvs::needs_of(message_in<kvs::msg::Command>(*request, machine))
                                         : kvs::needs_of(message_in<kvs::msg::Query>(*request, machine)));
    return result;
  }
  const auto* key = asked.query.find("key");
  if (key == nullptr || row.choice == shard_choice::none)
    return spans_shards(keyspace, row.choice == shard_choice::none ? "" : "key=KEY, or ");
  request->key = *key;
  return result;
}

page_result handle_in_keyspace(const keyspace_row& row, const page_request& asked, const edge_backend& node) {
  auto found = find_keyspace(asked, node);
  const auto* known = std::get_if<found_keyspace>(&found);
  if (known == nullptr)
    return std::get<page_result>(std::move(found));
  auto result = route_in_keyspace(row, asked, *known, node);
  // Only from this level on does every node accept the ID as a parameter.
  if (auto* read = std::get_if<client_request>(&result);
      read != nullptr && row.plain == get_log && known->view->record->level() >= keyspace_identity_level)
    return with_identity_in_page(std::move(*read), known->entry->settings);
  return result;
}

/// A handler has no context, so each row gets a function of its own.
template <std::size_t... Index>
constexpr std::array<handler*, sizeof...(Index)> handlers_of_rows(std::index_sequence<Index...>) {
  return {[](const page_request& asked, const edge_backend& node) {
    return handle_in_keyspace(keyspace_rows[Index], asked, node);
  }...};
}

}  // namespace

std::vector<http_page> keyspace_data_pages(std::span<const http_page> rows) {
  constexpr auto handlers = handlers_of_rows(std::make_index_sequence<keyspace_rows.size()>{});
  // The rows point into these.
  static std::deque<std::string> paths;
  static std::deque<std::vector<std::string_view>> parameter_lists;
  std::vector<http_page> out;
  for (auto page : rows) {
    const auto row = std::ranges::find(keyspace_rows, page.handle, &keyspace_row::plain);
    if (row == keyspace_rows.end())
      continue;
    auto& parameters = parameter_lists.emplace_back(page.parameters.begin(), page.parameters.end());
    if ((row->choice == shard_choice::by_key_parameter || row->choice == shard_choice::by_lease_key) &&
        std::ranges::find(parameters, "key") == parameters.end())
      parameters.emplace_back("key");
    parameters.emplace_back("shard");
    parameters.emplace_back("shards");
    parameters.emplace_back("keyspace_id");
    page.parameters = parameters;
    page.path = paths.emplace_back(std::string{"/keyspaces/{keyspace}"}.append(page.path));
    page.handle = handlers[static_cast<std::size_t>(row - keyspace_rows.begin())];
    out.push_back(page);
  }
  return out;
}

}  // namespace quorate::pages
