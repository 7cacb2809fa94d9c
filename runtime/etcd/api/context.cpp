// SPDX-License-Identifier: BSD-3-Clause
// The context's view of the cluster, its response headers and its event streams.
#include "runtime/etcd/api/context.hpp"

#include "actors/state_machine.hpp"
#include "runtime/etcd/api/members_view.hpp"
#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/members/feature_level.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

constexpr std::chrono::milliseconds cluster_age_max{100};
constexpr std::chrono::milliseconds leader_check_interval{250};

bool hosts_key_value_store(const data_backend& data) {
  const auto* machine = data.hosted_machine();
  if (machine == nullptr)
    return true;
  if (!data.has_services())
    return machine->name() == "key_value";
  return std::ranges::any_of(machine->events(),
                             [](const event_rows& rows) { return rows.service == key_value_service; });
}

// The server limits the memory of responses, so the channel needs no budget for them.
channel_settings channel_settings_of(const options& settings) {
  return {.edge = gateway_edge,
          .limits = settings.limits,
          .queues_requests = true,
          .repeats_reads = true,
          .default_timeout = settings.request_timeout,
          .trace_ratio = settings.trace_ratio};
}

channel_backend channel_backend_of(data_backend& data, monitor_backend& monitor) {
  return {std::bind_front(&data_backend::submit, &data), data.access(),
          std::bind_front(&data_backend::subscribe, &data), std::bind_front(&data_backend::credit, &data),
          std::bind_front(&monitor_backend::report, &monitor)};
}

}  // namespace

context::context(grpc_server& server, etcd::options settings, data_backend& data, admin_backend& admin,
                 monitor_backend& monitor)
    : server_(server), options_(std::move(settings)), data_(data), admin_(admin), monitor_(monitor),
      access_(data.access()), has_services_(data.has_services()), has_store_(hosts_key_value_store(data)),
      channel_(channel_settings_of(options_), channel_backend_of(data, monitor), thread_of_channel()) {
  own_flags_.set_request_bytes_max(request_bytes_max);
  own_flags_.set_txn_ops_max(kvs::txn_ops_max);
  const auto parsed = own_flags_.MergeFromString(options_.own_flags);
  ENSURE(parsed, "the node's own flags cannot be parsed");
  store_limits_ = own_flags_;
  ticker_ = server_.after({}, [this] { tick(); });
}

port_thread context::thread_of_channel() {
  return {[this](std::function<void()> action) { server_.post(std::move(action)); },
          [this](duration delay, std::function<void()> action) {
            channel_timer_ = server_.after(delay, std::move(action));
          },
          [this] { return now(); }};
}

// --- the cluster ---------------------------------------------------------------------------------

const cluster_status& context::cluster() {
  return now() - cluster_read_at_ < cluster_age_max ? cluster_ : refresh_cluster();
}

const cluster_status& context::refresh_cluster() {
  cluster_ = monitor_.status_of_cluster();
  cluster_read_at_ = now();
  if (cluster_.has_majority)
    no_majority_since_.reset();
  else if (!no_majority_since_)
    no_majority_since_ = now();
  header_ids_.clear();
  append_number(header_ids_, 1, cluster_.cluster_id);
  append_number(header_ids_, 2, member_id_in(cluster_, cluster_.self));
  if (options_.is_etcd_mode)
    store_limits_ = common_limits(cluster_, own_flags_);
  return cluster_;
}

bool context::has_large_limits() const {
  return store_limits_.request_bytes_max() > request_bytes_max ||
         store_limits_.txn_ops_max() > kvs::txn_ops_max;
}

bool context::has_leader() {
  return cluster().has_majority || now() - no_majority_since_.value_or(now()) < options_.suspect_timeout;
}

bool context::requires_leader(const grpc_call& call) {
  return call.metadata("hasleader") == "true";
}

std::optional<error> context::unsupported() {
  if (!has_store_)
    return own_error(grpc_code::failed_precondition,
                     "This cluster's state machine has no key-value store. The etcd API needs a cluster "
                     R"(bootstrapped with cluster.machine = "services" or "key_value".)");
  if (cluster().level >= feature_level_min || refresh_cluster().level >= feature_level_min)
    return std::nullopt;
  if (cluster_.level == 0 || cluster_.level_may_be_outdated)
    return errors::not_executed;
  return own_error(grpc_code::failed_precondition, level_required("The etcd API", feature_level_min));
}

bool context::check_available(grpc_call& call) {
  auto why = unsupported();
  if (!why && !has_leader() && requires_leader(call))
    why = errors::no_leader;
  if (!why && is_starting() && !call.method()->path.starts_with("/etcdserverpb.Cluster/") &&
      !call.method()->path.starts_with("/etcdserverpb.Maintenance/"))
    why = errors::not_executed;
  if (why)
    fail(call, *why);
  return !why;
}

void context::end_without_leader(const grpc_call_ptr& call) {
  if (requires_leader(*call))
    need_leader_.push_back(call);
}

std::shared_ptr<void> context::on_drain(std::function<void()> handler) {
  auto held = std::make_shared<std::function<void()>>(std::move(handler));
  drain_handlers_.push_back(held);
  return held;
}

void context::begin_drain() {
  for (const auto& registered : std::exchange(drain_handlers_, {}))
    if (const auto handler = registered.lock())
      (*handler)();
}

void context::tick() {
  ticker_ = server_.after(leader_check_interval, [this] { tick(); });
  std::erase_if(need_leader_, [](const auto& call) { return call.expired(); });
  std::erase_if(drain_handlers_, [](const auto& handler) { return handler.expired(); });
  traffic_.observe(cluster());
  if (has_leader())
    return;
  for (const auto& waiting : std::exchange(need_leader_, {}))
    if (const auto call = waiting.lock())
      fail(*call, errors::no_leader);
}

std::optional<kvs::head> context::local_head() const {
  const auto state = has_store_ ? data_.local_state(service()) : nullptr;
  if (!state)
    return std::nullopt;
  try {
    return kvs::head_of(*state);
  } catch (const kvs::damaged&) {
    return std::nullopt;
  }
}

std::optional<event_window> context::local_window() const {
  const auto head = local_head();
  return head ? std::optional{event_window{head->compacted, head->revision + 1}} : std::nullopt;
}

// --- responses -----------------------------------------------------------------------------------

void context::append_header(std::string& out, std::int64_t revision) {
  answered_revision_ = std::max(answered_revision_, revision);
  const auto term = cluster().epoch + 1;
  append_message(out, 1, [&] {
    out += header_ids_;
    append_number(out, 3, revision);
    append_number(out, 4, term);
  });
}

std::int64_t context::local_revision() {
  const auto window = local_window();
  return std::max(answered_revision_, window ? static_cast<std::int64_t>(window->next) - 1 : 0);
}

void context::reply(grpc_call& call, std::int64_t revision, std::string_view fields) {
  reply_with(call, revision, [fields](std::string& out) { out += fields; });
}

// --- event streams -------------------------------------------------------------------------------

token context::subscribe(feed_subscribe request, std::function<void(feed_part)> sink) {
  const auto id = channel_.streams().open(std::move(request), std::move(sink));
  ENSURE(id.has_value(), "the gateway's streams have no limit");
  return id.value_or(token{});
}

void context::credit(token stream, std::size_t bytes) {
  channel_.streams().credit(stream, bytes);
}

void context::unsubscribe(token stream) {
  channel_.streams().close(stream);
}

void context::deliver(std::vector<feed_part> parts) {
  for (auto& part : parts)
    channel_.streams().deliver(std::move(part));
}

}  // namespace quorate::etcd
