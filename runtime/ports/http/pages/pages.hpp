// SPDX-License-Identifier: BSD-3-Clause
// All pages of a node: the table, and what its rows are made of.
#pragma once

#include "actors/errors.hpp"
#include "actors/service.hpp"
#include "runtime/ports/http/http_page.hpp"

#include <set>
#include <vector>

namespace quorate {

/// The table. A new page is a file that defines its functions, and a row.
[[nodiscard]] std::span<const http_page> http_pages();
/// One more, of a program's own, before a node is made; what its path and parameters point to lives as long as the program. Fails
/// where a custom or reserved route (custom_routes.hpp) has that path and one of its methods, or where nothing can answer it.
[[nodiscard]] status add_page(const http_page& own);

struct token_clock;

namespace pages {

using handler = page_result(const page_request&, const edge_backend&);
using answerer = http_answer(std::string_view body, std::string_view node);

handler post_append;
answerer append_answer;
handler get_log;
answerer log_answer;
handler post_trim;
answerer trim_answer;
handler watch_log;
std::optional<failure> log_events(std::string& out, const feed_row& row, stream_wish& wish);
handler put_key;
answerer put_key_answer;
handler get_key;
answerer get_key_answer;
handler delete_key;
answerer delete_key_answer;
handler list_keys;
answerer list_keys_answer;
handler increment_key;
answerer increment_answer;
handler post_txn;
answerer txn_answer;
/// See http_page::again.
payload ask_again(const payload& command, const payload& answer, const edge_backend& node);
handler post_compact;
answerer compact_answer;
handler get_history;
handler put_history;
answerer history_answer;
answerer kept_answer;
handler watch_keys;
std::optional<failure> key_events(std::string& out, const feed_row& row, stream_wish& wish);
handler post_lease;
handler renew_lease;
answerer lease_answer;
handler delete_lease;
answerer revoked_answer;
handler get_leases;
answerer leases_answer;
answerer one_lease_answer;
handler get_openapi;
/// All pages and errors as an OpenAPI document (https://spec.openapis.org/oas/v3.0.3).
[[nodiscard]] std::string openapi_text();
handler get_live;
handler get_ready;
handler get_metrics;
handler get_console_file;
handler get_console_state;
handler get_trace;
handler get_doctor;
handler get_log_level;
handler put_log_level;
handler get_cluster;
handler get_peers;
handler put_balancer;
handler post_command;
handler post_query;
answerer bytes_answer;
handler get_actors;
/// `page_request::name` is "ACTOR/MESSAGE".
handler post_actor_message;
handler watch_actor_events;
std::optional<failure> actor_events(std::string& out, const feed_row& row, stream_wish& wish);
/// Returns the call to an actor, which waits for an event if the request has the parameter "wait_for".
[[nodiscard]] page_result wait_if_asked(own_request call, const page_request& asked,
                                        const edge_backend& node);
/// Reads a comma-separated list of event types, and adds their full names. Returns what is wrong with it.
/// With `unknown`, names that the program does not publish are added there instead of being refused.
[[nodiscard]] std::optional<http_answer> read_event_types(std::string_view list, std::set<std::string>& types,
                                                          std::set<std::string>* unknown = nullptr);
[[nodiscard]] http_answer unknown_event_type(const std::string& name);
/// Returns the response if the actor in the path has no events there.
[[nodiscard]] std::optional<http_answer> refuse_event_reader(const page_request& asked,
                                                             const edge_backend& node);
/// Returns the response if the cluster is below the level that `feature` needs.
[[nodiscard]] std::optional<http_answer> refuse_below_level(const edge_backend& node, std::uint32_t level,
                                                            const std::string& feature);
handler change_consumer_lease;
handler remove_consumer;
handler get_event_retention;
handler put_event_retention;
handler trim_actor_events;
handler get_actor_status;
handler get_actor_backlog;
handler get_actor_timers;
handler delete_actor_timer;
handler get_entities;
handler get_entity;
handler erase_entity;
handler erase_entities;
handler begin_purge;
handler purge_node;
handler put_entity_row;
handler get_actor_inbox;
handler delete_from_actor_inbox;
handler get_actor_outbox;
handler delete_from_actor_outbox;
handler get_dead_letters;
handler delete_dead_letters;
handler retry_dead_letters;
handler get_actor_consumers;
handler delete_actor_consumer;
handler skip_actor_events;
handler reset_actor_time;
handler pause_actors;
handler connect_actors;
handler move_actor_data;
handler get_misplaced_entries;
handler forget_stored_type;
handler get_schema;
handler put_schema;
handler resume_actors;
/// Returns the response if the node has no actors with timers, messages and events, or lacks `actor`, which may be null.
[[nodiscard]] std::optional<http_answer> refuse_without_effects(const edge_backend& node,
                                                                const std::string* actor);
handler get_programs;
handler abort_slow_calls;
handler force_results;
handler resume_handlers;
handler name_dispute_winner;
handler get_workflows;
handler post_run;
/// `page_request::name` is "WORKFLOW/SIGNAL".
handler post_run_signal;
handler get_run;
handler get_run_result;
handler get_runs;
handler get_run_count;
handler post_run_cancel;
handler post_run_retry;
handler post_run_terminate;
handler post_run_erase;
handler get_task;
handler post_task_outcome;
handler post_claim;
handler wait_for_tasks;
handler get_queues;
handler get_queue;
handler patch_queue;
/// Whether a page for observers may show this user the keys and failure texts of handlers.
[[nodiscard]] bool may_see_handler_text(const page_request& asked, const edge_backend& node);
handler get_pools;
/// `page_request::name` is "POOL/MESSAGE".
handler post_pool_message;
handler delete_pool_fences;
handler post_node;
handler replace_node;
handler delete_node;
handler cancel_removal;
handler put_members;
handler put_protocol;
handler put_level;
http_answer reconfiguration_answer(const reconfiguration_reply& reply);
handler get_change;
http_answer change_status_answer(const reconfiguration_reply& reply);
handler get_welcome;
answerer access_answer;
handler get_me;
handler get_mode;
answerer mode_answer;
handler put_mode;
handler get_users;
answerer users_answer;
handler put_user;
handler delete_user;
answerer roles_answer;
handler put_role;
handler delete_role;
handler get_tokens;
answerer tokens_answer;
handler post_token;
handler rotate_token;
handler delete_token;
/// Lists the tokens that a change has revoked with it.
answerer revocation_answer;
handler post_login;
handler get_changes;
answerer changes_answer;
/// To what needs no more words.
answerer access_done;
handler get_root;
handler get_snapshot;
handler post_cut;
handler read_cut;
handler renew_cut;
handler delete_cut;
handler get_keyspaces;
handler get_keyspace;
handler put_keyspace;
handler delete_keyspace;
handler post_keyspace_split;
handler delete_keyspace_split;
handler get_shard_snapshot;
handler put_shard_upload;
handler post_shard_restore;
/// Returns the rows under /keyspaces/{keyspace}/ that correspond to the data routes among `rows`.
[[nodiscard]] std::vector<http_page> keyspace_data_pages(std::span<const http_page> rows);

/// The clock of the node's access control, or the system's if it has none.
[[nodiscard]] token_clock calendar_of(const edge_backend& node);
[[nodiscard]] http_answer bad_parameter(std::string_view message);
/// To what nobody but this node's own state machine can have said.
[[nodiscard]] http_answer unreadable_answer();

/// What is for one of the cluster's services, as its machine takes it.
[[nodiscard]] payload bytes_for(service_id service, std::string_view bytes, const edge_backend& node);

/// Puts what the parameter "consistency" says into `kind`: a linearizable read where it says nothing. \returns what is wrong
[[nodiscard]] std::optional<http_answer> read_consistency(const http_query& query, request_kind& kind);

}  // namespace pages
}  // namespace quorate
