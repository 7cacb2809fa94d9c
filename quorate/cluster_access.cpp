// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/cluster_access.hpp"

#include "runtime/client/callback_thread.hpp"
#include "runtime/client/client_actor.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/framework/handles/event_reader.hpp"
#include "runtime/framework/handles/handle_actor.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <caf/scheduled_actor.hpp>
#include <unistd.h>

#include <future>
#include <map>
#include <mutex>
#include <stdexcept>

namespace quorate {

namespace {

request_options options_of_wait(const event_wait& wait, const actor_request& request) {
  if (request.is_query)
    throw std::invalid_argument{"only a command can wait for an event, and this message is a query"};
  if (wait.timeout.count() <= 0 || wait.timeout > std::chrono::days{365})
    throw std::invalid_argument{"the timeout of wait_for must be between 1 ms and 365 days"};
  return {wait.idempotency_key};
}

}  // namespace

actor_request detail::traced_as_in(actor_request request, const caf::message& message) {
  if (message.size() < 2 || !message.match_element<request_options>(1))
    return request;
  const auto& options = message.get_as<request_options>(1);
  if (const auto context = read_trace_context(options.traceparent, options.tracestate))
    request.body = with_trace(request.body, trace_link::of(*context));
  return request;
}

actor_request detail::apply_options(actor_request request, const caf::message& message) {
  if (message.size() < 2)
    return request;
  const auto waits = message.match_element<event_wait>(1);
  const auto options =
      waits ? options_of_wait(message.get_as<event_wait>(1), request) : message.get_as<request_options>(1);
  if (waits)
    request.body = awaiting_event(request.body);
  if (options.local && !request.is_query)
    throw std::invalid_argument{"request_options::local applies only to queries"};
  if (options.idempotency_key.size() > 255)
    throw std::invalid_argument{"request_options::idempotency_key may have 255 bytes"};
  if (options.start)
    request = starting_with(std::move(request), options.start->type, options.start->body);
  else if (options.join_existing)
    request = joining_any_run(std::move(request));
  if (!request.is_query)
    request = traced_as_in(std::move(request), message);
  request.linearizable = !options.local;
  if (!request.is_query)
    request.idempotency = options.idempotency_key;
  return request;
}

struct cluster_access::registry {
  std::shared_ptr<backend> connection;
  handle_options options;
  std::function<payload(const payload&)> wrap;  ///< set if the connection is shared
  pid_t process = ::getpid();

  std::mutex mutex;  ///< guards the fields below
  prng seeds{1};
  /// By keyspace, name and signatures.
  std::map<std::tuple<std::string, std::string, std::set<std::string>>, caf::actor> handles;
  bool keeps_handles = true;
  std::vector<caf::actor_addr> simulated_receivers;  ///< of events, in a test_cluster
};

cluster_access::cluster_access(caf::actor_system& system)
    : system_(system), registry_(std::make_unique<registry>()) {}

cluster_access::~cluster_access() {
  // In the child of a fork, closing the connection would write to the event loop of the parent.
  if (registry_->process != ::getpid())
    static_cast<void>(registry_.release());
  else
    disconnect();
}

void cluster_access::check(const handle_options& options) {
  if (options.timeout.count() <= 0 || options.requests_max == 0 || options.bytes_max == 0)
    throw std::invalid_argument{"handle_options: timeout, requests_max and bytes_max must be positive"};
  // Deadlines are counted in nanoseconds, and must not overflow.
  if (options.timeout > std::chrono::days{365})
    throw std::invalid_argument{"handle_options::timeout is " + std::to_string(options.timeout.count()) +
                                " ms; it must be at most 365 days"};
}

void cluster_access::connect(std::shared_ptr<backend> connection, const handle_options& options,
                             std::uint64_t seed) {
  registry_->connection = std::move(connection);
  registry_->options = options;
  registry_->seeds = prng{seed != 0 ? seed : random_seed()};
}

void cluster_access::share_connection(cluster_access& owner, std::function<payload(const payload&)> wrap) {
  const std::lock_guard lock{owner.registry_->mutex};
  connect(owner.connection(), owner.registry_->options, owner.registry_->seeds.next() | 1U);
  registry_->wrap = std::move(wrap);
}

void cluster_access::disconnect() {
  // The test ends, and CAF would print a subscription_ended that has no handler. No other thread runs these actors.
  for (const auto& address : registry_->simulated_receivers)
    if (const auto alive = caf::actor_cast<caf::strong_actor_ptr>(address))
      if (auto* receiver = dynamic_cast<caf::scheduled_actor*>(alive->get()))
        receiver->set_default_handler(caf::drop);
  if (registry_->connection && !registry_->wrap)
    registry_->connection->close();
  release_handle_actors();
}

void cluster_access::release_handle_actors() {
  const std::lock_guard lock{registry_->mutex};
  registry_->keeps_handles = false;
  registry_->handles.clear();
}

void cluster_access::check_may_block() const {
  reject_wait_in_callback(registry_->connection.get());
}

const std::string& cluster_access::default_keyspace() const {
  return registry_->options.keyspace;
}

kv_actor cluster_access::kv() {
  return typed<kv_actor>({}, detail::kv_operations());
}

log_actor cluster_access::log() {
  return typed<log_actor>({}, detail::log_operations());
}

caf::actor cluster_access::find_or_spawn(const std::string& name, std::set<std::string> signatures,
                                         std::vector<handle_operation> operations,
                                         const std::string& keyspace) {
  const std::lock_guard lock{registry_->mutex};
  caf::actor unshared;
  auto& handle = registry_->keeps_handles ? registry_->handles[{keyspace, name, signatures}] : unshared;
  if (!handle)
    handle = spawn_handle(
        system_, {.connection = registry_->connection,
                  .operations = std::move(operations),
                  .signatures = std::move(signatures),
                  .timeout = registry_->options.timeout,
                  .requests_max = registry_->options.requests_max,
                  .bytes_max = registry_->options.bytes_max,
                  .seed = registry_->seeds.next(),
                  .make_error = &detail::to_error,
                  .keyspace = keyspace,
                  .options_type = name.empty() ? caf::invalid_type_id : caf::type_id_v<request_options>,
                  .wait_type = name.empty() ? caf::invalid_type_id : caf::type_id_v<event_wait>,
                  .spawn_wait = &detail::spawn_wait,
                  .wrap_command = registry_->wrap});
  return handle;
}

caf::actor cluster_access::find_or_spawn_pool(const std::string& name, std::set<std::string> signatures,
                                              std::vector<handle_operation> operations,
                                              std::chrono::milliseconds timeout,
                                              const std::stop_token& stop) {
  if (timeout.count() <= 0 || timeout > limits::pool_time_max)
    throw std::invalid_argument{"the timeout of a pool's handle is " + std::to_string(timeout.count()) +
                                " ms; it must be from 1 ms to 24 hours"};
  // No keyspace has such a name.
  auto kind = "pool " + std::to_string(timeout.count()) + " ";
  for (const auto& operation : operations)
    kind += operation.is_idempotent ? 'i' : '-';
  const std::lock_guard lock{registry_->mutex};
  caf::actor unshared;
  const auto is_shared = registry_->keeps_handles && !stop.stop_possible();
  auto& handle = is_shared ? registry_->handles[{kind, name, signatures}] : unshared;
  if (!handle)
    handle = spawn_handle(system_, {.connection = registry_->connection,
                                    .operations = std::move(operations),
                                    .signatures = std::move(signatures),
                                    .timeout = timeout,
                                    .requests_max = registry_->options.requests_max,
                                    .bytes_max = registry_->options.bytes_max,
                                    .make_error = &detail::to_error,
                                    .options_type = caf::type_id_v<request_options>,
                                    .calls_pool = true,
                                    .stop = stop});
  return handle;
}

caf::expected<std::string> cluster_access::exchange(payload body, bool is_query, const std::string& keyspace,
                                                    std::optional<std::uint32_t> shard, std::size_t shards) {
  check_may_block();
  const auto promised = std::make_shared<std::promise<backend::response>>();
  auto pending = promised->get_future();
  registry_->connection->submit(
      {{is_query,
        {},
        std::move(body),
        [promised](const backend::response& response) { promised->set_value(response); },
        {},
        true,
        actor_shard(keyspace, shard, shards)}});
  if (drive_ &&
      !drive_([&] { return pending.wait_for(std::chrono::seconds{0}) == std::future_status::ready; }))
    return caf::error{caf::sec::request_timeout};
  const auto response = pending.get();
  if (response.code != errc::ok)
    return detail::to_error({response.code, std::string{response.body.view()}});
  return std::string{response.body.view()};
}

caf::expected<std::vector<std::string>> cluster_access::ask_groups(const std::string& keyspace,
                                                                   std::string_view query) {
  const auto body = exchange(to_service(actor_service, query), true, keyspace, std::nullopt);
  if (!body)
    return body.error();
  const auto parts = keyspace.empty() ? std::vector<std::string_view>{*body} : split_responses(*body);
  if (!parts)
    return detail::to_error(unreadable_result());
  return std::vector<std::string>{parts->begin(), parts->end()};
}

const std::shared_ptr<backend>& cluster_access::connection() const {
  return registry_->connection;
}

subscription cluster_access::start_reader(event_reader_setup setup,
                                          const std::function<caf::actor(event_reader_setup)>& spawn) {
  const std::lock_guard lock{registry_->mutex};
  if (drive_)
    registry_->simulated_receivers.push_back(setup.receiver.address());
  setup.holder = registry_->seeds.next();
  const auto source = spawn ? spawn(std::move(setup)) : spawn_event_reader(system_, std::move(setup));
  return {source.id(), 0, source};
}

caf::expected<std::vector<actor_backlog>> cluster_access::backlog(const std::string& keyspace) {
  const auto responses = ask_groups(keyspace, effects_head_query);
  if (!responses)
    return responses.error();
  std::vector<actor_backlog> groups;
  for (const auto& response : *responses) {
    effect_wire::Head head;
    if (!head.ParseFromString(response))
      return detail::to_error(unreadable_result());
    auto& group = groups.emplace_back(
        actor_backlog{head.timers(),
                      {},
                      head.letters(),
                      head.dead_next(),
                      head.ticks() + head.acks() + head.inbox_next() + head.outbox_next()});
    if (head.timers() > 0)
      group.next_timer.emplace(std::chrono::milliseconds{effect_rows::number_in(head.first_timer())});
  }
  return groups;
}

caf::expected<std::vector<dead_letter>> cluster_access::dead_letters(const std::string& keyspace) {
  const auto responses = ask_groups(keyspace, dead_letters_query);
  if (!responses)
    return responses.error();
  std::vector<dead_letter> letters;
  for (const auto& response : *responses) {
    effect_wire::DeadLetters found;
    if (!found.ParseFromString(response))
      return detail::to_error(unreadable_result());
    for (const auto& one : found.letters())
      letters.push_back({one.to().actor(), one.to().has_key() ? std::optional{one.to().key()} : std::nullopt,
                         one.type(), one.body(), one.reason(),
                         one.has_timer() ? std::optional{one.timer()} : std::nullopt,
                         one.has_job() ? std::optional{one.job().consumer()} : std::nullopt});
  }
  return letters;
}

}  // namespace quorate
