// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/pool.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/handles/handle_operation.hpp"

#include <caf/scheduled_actor.hpp>

namespace quorate {

namespace {

constexpr std::size_t handler_error_bytes_max = 1'024;

class instance_access final : public cluster_access {
public:
  explicit instance_access(const pool_resources& pool) : cluster_access(*pool.system) {
    connect(pool.connect(), {.keyspace = pool.keyspace}, pool.seed);
    release_at_stop(pool);
  }
  /// For an instance whose commands carry its fence.
  instance_access(const pool_resources& pool, instance_access& shared, std::string fence)
      : cluster_access(*pool.system) {
    share_connection(shared,
                     [fence = std::move(fence), has_fences = pool.has_fences](const payload& command) {
                       return has_fences() ? payload{std::string{fence}.append(command.view())} : command;
                     });
    release_at_stop(pool);
  }

private:
  /// Call it after connecting, because it acts at once if the node has already stopped.
  void release_at_stop(const pool_resources& pool) {
    on_node_stop_.emplace(pool.node_stop.get_token(), [this] { release_handle_actors(); });
  }

  std::optional<std::stop_callback<std::function<void()>>> on_node_stop_;
};

caf::error error_of_exception(std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const rejection& refusal) {
    return reject_call(refusal.what());
  } catch (const std::exception& error) {
    return caf::make_error(caf::sec::runtime_error, std::string{error.what()});
  } catch (...) {
    return caf::make_error(caf::sec::runtime_error,
                           std::string{"it threw an object that is not a std::exception"});
  }
}

/// CAF has no other hook between an actor's mailbox and its handlers.
class guarded_behavior final : public caf::detail::behavior_impl {
public:
  guarded_behavior(caf::behavior inner, std::shared_ptr<instance_state> state)
      : behavior_impl(inner.timeout()), inner_(std::move(inner)), state_(std::move(state)) {}

  bool invoke(caf::detail::invoke_result_visitor& respond, caf::message& content) override {
    if (const auto call = state_->current_call();
        call == 0 || state_->calls.begin(call, state_->shared->now())) {
      // The handler may replace this behavior, which CAF then keeps until the message is done.
      state_->handled_call = call;
      const auto& pool = *state_->shared;
      const auto open = pool.crashes ? state_->calls.find(call) : std::nullopt;
      query_guard guard{open ? pool.crashes.get() : nullptr, 0, crash_notes::slot_use::untimed};
      if (open)  // the supervisor has checked it
        static_cast<void>(guard.enter({pool.pool, open->message, state_->key, open->guard_id, false}, {}));
      const auto is_handled = inner_(respond, content);
      state_->handled_call = 0;
      return is_handled;
    }
    caf::error skipped{caf::sec::request_timeout};
    respond(skipped);
    return true;
  }
  void handle_timeout() override { inner_.handle_timeout(); }

private:
  caf::behavior inner_;
  std::shared_ptr<instance_state> state_;
};

}  // namespace

bool pool_call_status::is_cancelled() const {
  const auto open = state_->calls.find(call_);
  return open ? open->is_cancelled : call_ != 0;
}

std::chrono::nanoseconds pool_call_status::time_left() const {
  if (call_ == 0)
    return std::chrono::nanoseconds::max();
  const auto open = state_->calls.find(call_);
  return open ? std::max(open->deadline - state_->shared->now(), duration{}) : duration{};
}

void detail::guard_calls(caf::behavior& behavior, std::shared_ptr<instance_state> state) {
  if (behavior)
    behavior.assign(caf::behavior::impl_ptr{caf::make_counted<guarded_behavior>(behavior, std::move(state))});
}

cluster_access& instance_context::cluster() const {
  auto& pool = *state_->shared;
  std::call_once(pool.connected, [&] { pool.access = std::make_shared<instance_access>(pool); });
  auto& shared = *static_cast<instance_access*>(pool.access.get());
  if (state_->fence.empty())
    return shared;
  std::call_once(state_->connected,
                 [&] { state_->access = std::make_shared<instance_access>(pool, shared, state_->fence); });
  return *static_cast<instance_access*>(state_->access.get());
}

caf::error reject_call(std::string why) {
  return detail::to_error({errc::precondition_failed, std::move(why)});
}

failure detail::read_handler_error(const caf::error& error) {
  const auto text = error_text(error).substr(0, handler_error_bytes_max);
  if (error == request_error::rejected)
    return {errc::precondition_failed, text};
  return {errc::unknown_outcome, "the handler has failed, and may have had effects: " + printable(text)};
}

bool detail::prepare_instance(caf::scheduled_actor& self, instance_state& state) {
  state.self = &self;
  // CAF's own handler would print to stdout.
  self.set_exception_handler(
      [](caf::scheduled_actor*, std::exception_ptr& thrown) { return error_of_exception(thrown); });
  return state.is_valid();
}

}  // namespace quorate
