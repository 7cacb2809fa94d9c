// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/pages.hpp"

#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/pages/custom_routes.hpp"

#include <array>
#include <string>
#include <vector>

namespace quorate {

namespace {

using namespace pages;
using enum http_method;
using enum page_class;

constexpr std::array<std::string_view, 3> append_parameters{"timeout_ms", "wait", "ordered"};
constexpr std::array<std::string_view, 6> log_parameters{"from",        "limit",      "key",
                                                         "consistency", "timeout_ms", "wait"};

constexpr std::array<std::string_view, 2> watch_parameters{"from", "key"};

constexpr std::array<std::string_view, 5> command_parameters{"service", "key", "timeout_ms", "wait",
                                                             "ordered"};
constexpr std::array<std::string_view, 4> query_parameters{"service", "consistency", "timeout_ms", "wait"};

constexpr std::array<std::string_view, 4> change_parameters{"expect", "force", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 1> welcome_parameters{"disk"};
constexpr std::array<std::string_view, 4> snapshot_parameters{"consistency", "without_keyspaces",
                                                              "timeout_ms", "wait"};
constexpr std::array<std::string_view, 4> cut_parameters{"keyspace", "skip", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 5> cut_page_parameters{"keyspace", "shard", "shards", "timeout_ms",
                                                              "wait"};
constexpr std::array<std::string_view, 3> cut_end_parameters{"saved", "timeout_ms", "wait"};

constexpr std::array<std::string_view, 5> put_parameters{"ttl_ms", "lease", "timeout_ms", "wait", "ordered"};
constexpr std::array<std::string_view, 4> get_parameters{"revision", "consistency", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 12> list_parameters{
    "prefix",          "from",        "to",         "limit", "after", "revision", "keys_only", "count_only",
    "value_bytes_max", "consistency", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 4> txn_parameters{"consistency", "timeout_ms", "wait", "ordered"};
constexpr std::array<std::string_view, 4> changes_parameters{"prefix", "key", "from", "previous"};
constexpr std::array<std::string_view, 3> lease_parameters{"consistency", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 2> access_parameters{"timeout_ms", "wait"};
constexpr std::array<std::string_view, 4> pool_call_parameters{"timeout_ms", "wait", "broadcast",
                                                               "cancel_on_close"};
constexpr std::array<std::string_view, 1> health_parameters{"verbose"};
constexpr std::array<std::string_view, 2> ready_parameters{"verbose", "shards"};
constexpr std::array<std::string_view, 5> removal_parameters{"expect", "force", "resume", "timeout_ms",
                                                             "wait"};
constexpr std::array<std::string_view, 1> since_parameters{"since"};
constexpr std::array<std::string_view, 3> past_parameters{"from", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 4> keyspace_parameters{"key", "consistency", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 3> drop_parameters{"force", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 5> shard_snapshot_parameters{"shard", "shards", "consistency",
                                                                    "timeout_ms", "wait"};
constexpr std::array<std::string_view, 2> upload_parameters{"upload", "offset"};
constexpr std::array<std::string_view, 10> restore_parameters{
    "paused", "upload", "replicas", "into", "empty", "shard", "shards", "dry_run", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 7> effect_list_parameters{"actor",       "key",        "from", "limit",
                                                                 "consistency", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 6> consumer_list_parameters{"actor",       "from",       "limit",
                                                                   "consistency", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 5> timer_parameters{"actor", "key", "timer", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 4> consumer_parameters{"actor", "consumer", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 5> skip_parameters{"actor", "consumer", "position", "timeout_ms",
                                                          "wait"};
constexpr std::array<std::string_view, 8> letter_parameters{"id",   "all",    "actor",      "key",
                                                            "from", "before", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 7> message_parameters{"key",     "consistency", "timeout_ms", "wait",
                                                             "ordered", "wait_for",    "any_cause"};
constexpr std::array<std::string_view, 9> worker_parameters{
    "consumer", "worker", "types", "epoch", "done", "start", "take_over", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 3> cursor_parameters{"consumer", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 5> retention_parameters{"max_events", "max_bytes", "max_age_ms",
                                                               "timeout_ms", "wait"};
constexpr std::array<std::string_view, 4> event_trim_parameters{"from", "before", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 4> start_parameters{"join_existing", "timeout_ms", "wait", "ordered"};
constexpr std::array<std::string_view, 4> signal_parameters{"start", "timeout_ms", "wait", "ordered"};
constexpr std::array<std::string_view, 5> show_run_parameters{"key", "details", "consistency", "timeout_ms",
                                                              "wait"};
constexpr std::array<std::string_view, 3> run_result_parameters{"key", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 15> run_list_parameters{
    "status",        "prefix",          "attribute.NAME", "started_from_ms", "started_before_ms",
    "ended_from_ms", "ended_before_ms", "consistency",    "timeout_ms",      "wait",
    "order",         "check",           "task_waited_ms", "limit",           "from"};
constexpr auto run_count_parameters = std::span{run_list_parameters}.first<10>();
constexpr std::array<std::string_view, 4> end_run_parameters{"key", "reason", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 5> retry_run_parameters{"key", "resend", "accept_changes",
                                                               "timeout_ms", "wait"};
constexpr std::array<std::string_view, 3> erase_run_parameters{"key", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 3> task_parameters{"task", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 5> task_wait_parameters{"type", "queue", "worker", "timeout_ms",
                                                               "wait"};
constexpr std::array<std::string_view, 5> queue_list_parameters{"from", "limit", "consistency", "timeout_ms",
                                                                "wait"};
constexpr std::array<std::string_view, 7> queue_parameters{"queue",       "task",       "from", "limit",
                                                           "consistency", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 4> queue_change_parameters{"queue", "group", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 6> entity_list_parameters{"prefix",      "from",       "limit",
                                                                 "consistency", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 6> entity_parameters{"key",         "from",       "limit",
                                                            "consistency", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 3> correction_parameters{"key", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 3> erasure_parameters{"prefix", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 3> purge_parameters{"id", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 1> node_purge_parameters{"id"};
constexpr std::array<std::string_view, 4> type_parameters{"actor", "name", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 4> move_parameters{"actor", "to", "timeout_ms", "wait"};
constexpr std::array<std::string_view, 2> winner_parameters{"node", "all_nodes"};
constexpr std::array<std::string_view, 1> survey_parameters{"all_nodes"};

/// It acts on this node alone, and does not need the log.
constexpr http_page program_admin_page(std::string_view path, std::span<const std::string_view> parameters,
                                       handler* handle, page_right right = page_right::admin) {
  return {{post}, path, at_once, parameters, handle, nullptr, nullptr, nullptr, right};
}

constexpr http_page actor_admin_page(http_method method, std::string_view path,
                                     std::span<const std::string_view> parameters, handler* handle) {
  return {{method},   path,    method == get ? read : write,
          parameters, handle,  bytes_answer,
          nullptr,    nullptr, page_right::admin};
}

constexpr auto table = std::to_array<http_page>({
    {{post}, "/append_log", write, append_parameters, post_append, append_answer},
    {{get}, "/log", read, log_parameters, get_log, log_answer},
    {{get}, "/log/watch", stream, watch_parameters, watch_log, nullptr, log_events},
    {{post}, "/log/trim", write, append_parameters, post_trim, trim_answer},
    {{post}, "/command", write, command_parameters, post_command, bytes_answer, nullptr, ask_again},
    {{post}, "/query", read, query_parameters, post_query, bytes_answer},
    {{get}, "/livez", at_once, health_parameters, get_live, nullptr, nullptr, nullptr, page_right::anybody},
    {{get}, "/readyz", at_once, ready_parameters, get_ready, nullptr, nullptr, nullptr, page_right::anybody},
    {{get}, "/healthz", at_once, ready_parameters, get_ready, nullptr, nullptr, nullptr, page_right::anybody},
    {{get}, "/metrics", at_once, {}, get_metrics, nullptr, nullptr, nullptr, page_right::observe},
    {{get}, "/", at_once, {}, get_root, nullptr, nullptr, nullptr, page_right::anybody},
    {{get}, "/console/", at_once, {}, get_console_file, nullptr, nullptr, nullptr, page_right::anybody},
    {{get}, "/console/{name}", at_once, {}, get_console_file, nullptr, nullptr, nullptr, page_right::anybody},
    {{get},
     "/console/state",
     at_once,
     since_parameters,
     get_console_state,
     nullptr,
     nullptr,
     nullptr,
     page_right::observe},
    {{get}, "/trace/{name}", at_once, {}, get_trace, nullptr, nullptr, nullptr, page_right::observe},
    {{get}, "/doctor", read, {}, get_doctor, bytes_answer, nullptr, nullptr, page_right::observe},
    {{get}, "/log_level", at_once, {}, get_log_level, nullptr, nullptr, nullptr, page_right::observe},
    {{put}, "/log_level", at_once, {}, put_log_level, nullptr, nullptr, nullptr, page_right::admin},
    {{get}, "/cluster", at_once, {}, get_cluster, nullptr, nullptr, nullptr, page_right::observe},
    {{get}, "/cluster/peers", at_once, {}, get_peers, nullptr, nullptr, nullptr, page_right::known},
    {{put}, "/balancer", at_once, {}, put_balancer, nullptr, nullptr, nullptr, page_right::admin},
    {{post},
     "/cluster/nodes",
     write,
     change_parameters,
     post_node,
     nullptr,
     nullptr,
     nullptr,
     page_right::joining,
     reconfiguration_answer},
    {{del},
     "/cluster/nodes/{name}",
     write,
     removal_parameters,
     delete_node,
     nullptr,
     nullptr,
     nullptr,
     page_right::admin,
     reconfiguration_answer},
    {{post},
     "/cluster/nodes/{name}/replace",
     write,
     change_parameters,
     replace_node,
     nullptr,
     nullptr,
     nullptr,
     page_right::admin,
     reconfiguration_answer},
    {{post},
     "/cluster/nodes/{name}/cancel_removal",
     write,
     access_parameters,
     cancel_removal,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{put},
     "/cluster/members",
     write,
     change_parameters,
     put_members,
     nullptr,
     nullptr,
     nullptr,
     page_right::admin,
     reconfiguration_answer},
    {{put},
     "/cluster/protocol",
     write,
     change_parameters,
     put_protocol,
     nullptr,
     nullptr,
     nullptr,
     page_right::admin,
     reconfiguration_answer},
    {{put},
     "/cluster/level",
     write,
     change_parameters,
     put_level,
     nullptr,
     nullptr,
     nullptr,
     page_right::admin,
     reconfiguration_answer},
    {{get},
     "/cluster/welcome",
     at_once,
     welcome_parameters,
     get_welcome,
     nullptr,
     nullptr,
     nullptr,
     page_right::joining},
    {{get},
     "/cluster/changes/{name}",
     read,
     {},
     get_change,
     nullptr,
     nullptr,
     nullptr,
     page_right::observe,
     change_status_answer},
    {{get},
     "/snapshot",
     read,
     snapshot_parameters,
     get_snapshot,
     bytes_answer,
     nullptr,
     nullptr,
     page_right::backup},
    {{post}, "/cuts", write, cut_parameters, post_cut, access_done, nullptr, nullptr, page_right::backup},
    {{post},
     "/cuts/{name}/read",
     read,
     cut_page_parameters,
     read_cut,
     bytes_answer,
     nullptr,
     nullptr,
     page_right::backup},
    {{post},
     "/cuts/{name}/renew",
     write,
     access_parameters,
     renew_cut,
     access_done,
     nullptr,
     nullptr,
     page_right::backup},
    {{del},
     "/cuts/{name}",
     write,
     cut_end_parameters,
     delete_cut,
     access_done,
     nullptr,
     nullptr,
     page_right::backup},
    {{put}, "/kv/{name}", write, put_parameters, put_key, put_key_answer},
    {{get}, "/kv/{name}", read, get_parameters, get_key, get_key_answer},
    {{del}, "/kv/{name}", write, append_parameters, delete_key, delete_key_answer},
    {{get}, "/kv", read, list_parameters, list_keys, list_keys_answer},
    {{post}, "/kv/{name}/increment", write, append_parameters, increment_key, increment_answer},
    {{post}, "/compact", write, append_parameters, post_compact, compact_answer},
    {{get}, "/history", read, lease_parameters, get_history, history_answer},
    {{put}, "/history", write, append_parameters, put_history, kept_answer},
    {{post}, "/txn", write, txn_parameters, post_txn, txn_answer, nullptr, ask_again},
    {{get}, "/watch", stream, changes_parameters, watch_keys, nullptr, key_events},
    {{post}, "/leases", write, append_parameters, post_lease, lease_answer},
    {{get}, "/leases", read, lease_parameters, get_leases, leases_answer},
    {{get}, "/leases/{name}", read, lease_parameters, get_leases, one_lease_answer},
    {{put}, "/leases/{name}", write, append_parameters, renew_lease, lease_answer},
    {{del}, "/leases/{name}", write, append_parameters, delete_lease, revoked_answer},
    {{get},
     "/programs",
     at_once,
     survey_parameters,
     get_programs,
     nullptr,
     nullptr,
     nullptr,
     page_right::observe},
    program_admin_page("/programs/abort", survey_parameters, abort_slow_calls, page_right::joining),
    program_admin_page("/programs/force", survey_parameters, force_results, page_right::joining),
    program_admin_page("/programs/resume", survey_parameters, resume_handlers, page_right::joining),
    program_admin_page("/programs/winner", winner_parameters, name_dispute_winner, page_right::joining),
    {{get}, "/actors", at_once, {}, get_actors, nullptr, nullptr, nullptr, page_right::known},
    {{get},
     "/actors/status",
     at_once,
     survey_parameters,
     get_actor_status,
     nullptr,
     nullptr,
     nullptr,
     page_right::observe},
    actor_admin_page(get, "/actors/backlog", lease_parameters, get_actor_backlog),
    actor_admin_page(get, "/actors/timers", effect_list_parameters, get_actor_timers),
    actor_admin_page(del, "/actors/timers", timer_parameters, delete_actor_timer),
    actor_admin_page(get, "/actors/inbox", effect_list_parameters, get_actor_inbox),
    actor_admin_page(del, "/actors/inbox", letter_parameters, delete_from_actor_inbox),
    actor_admin_page(get, "/actors/outbox", effect_list_parameters, get_actor_outbox),
    actor_admin_page(del, "/actors/outbox", letter_parameters, delete_from_actor_outbox),
    actor_admin_page(get, "/actors/dead_letters", effect_list_parameters, get_dead_letters),
    actor_admin_page(del, "/actors/dead_letters", letter_parameters, delete_dead_letters),
    actor_admin_page(post, "/actors/retry", letter_parameters, retry_dead_letters),
    actor_admin_page(get, "/actors/consumers", consumer_list_parameters, get_actor_consumers),
    actor_admin_page(del, "/actors/consumers", consumer_parameters, delete_actor_consumer),
    actor_admin_page(post, "/actors/skip", skip_parameters, skip_actor_events),
    actor_admin_page(post, "/actors/pause", access_parameters, pause_actors),
    actor_admin_page(post, "/actors/resume", access_parameters, resume_actors),
    actor_admin_page(post, "/actors/connect", access_parameters, connect_actors),
    actor_admin_page(post, "/actors/move", move_parameters, move_actor_data),
    actor_admin_page(get, "/actors/misplaced", consumer_list_parameters, get_misplaced_entries),
    actor_admin_page(del, "/actors/type", type_parameters, forget_stored_type),
    {{get}, "/schema", at_once, {}, get_schema, nullptr, nullptr, nullptr, page_right::observe},
    actor_admin_page(put, "/schema", access_parameters, put_schema),
    actor_admin_page(post, "/actors/reset_time", access_parameters, reset_actor_time),
    actor_admin_page(post, "/actors/purge", purge_parameters, begin_purge),
    program_admin_page("/purge", node_purge_parameters, purge_node),
    actor_admin_page(get, "/actors/retention", lease_parameters, get_event_retention),
    actor_admin_page(put, "/actors/retention", retention_parameters, put_event_retention),
    actor_admin_page(del, "/actors/events", event_trim_parameters, trim_actor_events),
    {{put}, "/actors/{name}/lease", write, worker_parameters, change_consumer_lease, bytes_answer},
    {{del}, "/actors/{name}/lease", write, worker_parameters, change_consumer_lease, bytes_answer},
    {{del}, "/actors/{name}/consumer", write, cursor_parameters, remove_consumer, bytes_answer},
    {{get}, "/actors/{name}/events", stream, watch_parameters, watch_actor_events, nullptr, actor_events},
    {{get}, "/actors/{name}/entities", read, entity_list_parameters, get_entities, bytes_answer},
    actor_admin_page(get, "/actors/{name}/entity", entity_parameters, get_entity),
    actor_admin_page(put, "/actors/{name}/entity", correction_parameters, put_entity_row),
    actor_admin_page(del, "/actors/{name}/entity", correction_parameters, erase_entity),
    actor_admin_page(del, "/actors/{name}/entities", erasure_parameters, erase_entities),
    {{post}, "/actors/{name}/{message}", write, message_parameters, post_actor_message, bytes_answer},
    {{get},
     "/pools",
     read,
     access_parameters,
     get_pools,
     bytes_answer,
     nullptr,
     nullptr,
     page_right::observe},
    actor_admin_page(del, "/pools/{name}/fences", access_parameters, delete_pool_fences),
    {.methods = {post},
     .path = "/pools/{name}/{message}",
     .kind = write,
     .parameters = pool_call_parameters,
     .handle = post_pool_message,
     .answer = bytes_answer,
     .timeout_max = limits::pool_time_max,
     .timeout_default = std::chrono::seconds{30}},
    {{get}, "/workflows", at_once, {}, get_workflows, nullptr, nullptr, nullptr, page_right::known},
    {{post}, "/workflows/{name}", write, start_parameters, post_run, bytes_answer},
    {{post}, "/workflows/{name}/signals/{message}", write, signal_parameters, post_run_signal, bytes_answer},
    {{get}, "/workflows/{name}/run", read, show_run_parameters, get_run, bytes_answer},
    {{get}, "/workflows/{name}/result", read, run_result_parameters, get_run_result, bytes_answer},
    {{get}, "/workflows/{name}/runs", read, run_list_parameters, get_runs, bytes_answer},
    {{get}, "/workflows/{name}/count", read, run_count_parameters, get_run_count, bytes_answer},
    {{post}, "/workflows/{name}/cancel", write, end_run_parameters, post_run_cancel, bytes_answer},
    actor_admin_page(post, "/workflows/{name}/retry", retry_run_parameters, post_run_retry),
    actor_admin_page(post, "/workflows/{name}/terminate", end_run_parameters, post_run_terminate),
    actor_admin_page(post, "/workflows/{name}/erase", erase_run_parameters, post_run_erase),
    {{get}, "/workflows/{name}/tasks", read, task_parameters, get_task, bytes_answer},
    {{post}, "/workflows/{name}/tasks", write, access_parameters, post_task_outcome, bytes_answer},
    {{post}, "/workflows/{name}/claim", write, access_parameters, post_claim, bytes_answer},
    {{get}, "/workflows/{name}/wait", read, task_wait_parameters, wait_for_tasks, bytes_answer},
    {{get}, "/workflows/{name}/queues", read, queue_list_parameters, get_queues, bytes_answer},
    {{get}, "/workflows/{name}/queue", read, queue_parameters, get_queue, bytes_answer},
    actor_admin_page(http_method::patch, "/workflows/{name}/queue", queue_change_parameters, patch_queue),
    {{get},
     "/access",
     read,
     access_parameters,
     get_users,
     access_answer,
     nullptr,
     nullptr,
     page_right::known},
    {{get}, "/access/me", at_once, {}, get_me, nullptr, nullptr, nullptr, page_right::known},
    {{get},
     "/access/mode",
     read,
     access_parameters,
     get_mode,
     mode_answer,
     nullptr,
     nullptr,
     page_right::known},
    {{put},
     "/access/mode",
     write,
     access_parameters,
     put_mode,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{get},
     "/access/users",
     read,
     access_parameters,
     get_users,
     users_answer,
     nullptr,
     nullptr,
     page_right::known},
    {{put},
     "/access/users/{name}",
     write,
     access_parameters,
     put_user,
     access_done,
     nullptr,
     nullptr,
     page_right::known},
    {{http_method::patch},
     "/access/users/{name}",
     write,
     access_parameters,
     put_user,
     revocation_answer,
     nullptr,
     nullptr,
     page_right::admin},
    {{del},
     "/access/users/{name}",
     write,
     access_parameters,
     delete_user,
     revocation_answer,
     nullptr,
     nullptr,
     page_right::admin},
    {{get},
     "/access/roles",
     read,
     access_parameters,
     get_users,
     roles_answer,
     nullptr,
     nullptr,
     page_right::known},
    {{put, http_method::patch},
     "/access/roles/{name}",
     write,
     access_parameters,
     put_role,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{del},
     "/access/roles/{name}",
     write,
     access_parameters,
     delete_role,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{get},
     "/access/tokens",
     read,
     access_parameters,
     get_tokens,
     tokens_answer,
     nullptr,
     nullptr,
     page_right::known},
    {{post},
     "/access/tokens",
     write,
     access_parameters,
     post_token,
     access_done,
     nullptr,
     nullptr,
     page_right::known},
    {{post},
     "/access/tokens/{name}/rotate",
     write,
     access_parameters,
     rotate_token,
     access_done,
     nullptr,
     nullptr,
     page_right::known},
    {{del},
     "/access/tokens/{name}",
     write,
     access_parameters,
     delete_token,
     revocation_answer,
     nullptr,
     nullptr,
     page_right::known},
    {{post},
     "/access/login",
     write,
     access_parameters,
     post_login,
     access_done,
     nullptr,
     nullptr,
     page_right::anybody},
    {{get},
     "/access/changes",
     read,
     past_parameters,
     get_changes,
     changes_answer,
     nullptr,
     nullptr,
     page_right::admin},
    {{get},
     "/keyspaces",
     at_once,
     lease_parameters,
     get_keyspaces,
     nullptr,
     nullptr,
     nullptr,
     page_right::observe},
    {{get},
     "/keyspaces/{keyspace}",
     at_once,
     keyspace_parameters,
     get_keyspace,
     nullptr,
     nullptr,
     nullptr,
     page_right::observe},
    {{put},
     "/keyspaces/{keyspace}",
     write,
     access_parameters,
     put_keyspace,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{del},
     "/keyspaces/{keyspace}",
     write,
     drop_parameters,
     delete_keyspace,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{post},
     "/keyspaces/{keyspace}/split",
     write,
     drop_parameters,
     post_keyspace_split,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{del},
     "/keyspaces/{keyspace}/split",
     write,
     access_parameters,
     delete_keyspace_split,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{get},
     "/keyspaces/{keyspace}/snapshot",
     read,
     shard_snapshot_parameters,
     get_shard_snapshot,
     bytes_answer,
     nullptr,
     nullptr,
     page_right::backup},
    {{put},
     "/keyspaces/{keyspace}/upload",
     write,
     upload_parameters,
     put_shard_upload,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{post},
     "/keyspaces/{keyspace}/restore",
     write,
     restore_parameters,
     post_shard_restore,
     access_done,
     nullptr,
     nullptr,
     page_right::admin},
    {{get}, "/openapi.json", at_once, {}, get_openapi, nullptr, nullptr, nullptr, page_right::known},
});

std::vector<http_page>& all_pages() {
  static std::vector<http_page> pages = [] {
    auto rows = keyspace_data_pages(table);
    rows.insert(rows.begin(), table.begin(), table.end());
    return rows;
  }();
  return pages;
}

}  // namespace

std::span<const http_page> http_pages() {
  return all_pages();
}

status add_page(const http_page& own) {
  const auto fail = [&](const std::string& why) {
    return failure{errc::bad_config, "the endpoint \"" + std::string{own.path} + "\" " + why};
  };
  if (!own.path.starts_with('/') || own.handle == nullptr ||
      (own.kind != page_class::at_once && own.answer == nullptr && own.events == nullptr &&
       own.reconfigured == nullptr))
    return fail("must begin with a slash and have handler functions");
  for (const auto& page : all_pages())
    if (page.path == own.path && page.methods.meets(own.methods) &&
        (page.is_custom || is_reserved_route(page)))
      return fail("is already registered");
  all_pages().emplace_back(own).is_custom = true;
  return std::nullopt;
}

http_answer pages::bad_parameter(std::string_view message) {
  return error_answer(http_error::bad_parameter, message);
}

http_answer pages::unreadable_answer() {
  return error_answer(http_error::internal, "The state machine's response cannot be parsed.");
}

payload pages::bytes_for(service_id service, std::string_view bytes, const edge_backend& node) {
  return node.services ? to_service(service, bytes) : payload{std::string{bytes}};
}

}  // namespace quorate
