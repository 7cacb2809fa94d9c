// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/handles/handle_actor.hpp"

#include "actors/hash.hpp"
#include "actors/limits.hpp"
#include "runtime/framework/handles/actor_inbox.hpp"
#include "runtime/framework/handles/call_sender.hpp"
#include "runtime/framework/handles/request_pipeline.hpp"
#include "runtime/framework/host/actor_batch.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/response_promise.hpp>

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

class handle_actor : public caf::event_based_actor {
public:
  handle_actor(caf::actor_config& config, handle_setup setup)
      : caf::event_based_actor(config), setup_(std::move(setup)), pipeline_(setup_.seed) {}

  [[nodiscard]] const char* name() const override { return "quorate.handle"; }
  [[nodiscard]] std::set<std::string> message_types() const override { return setup_.signatures; }

  caf::behavior make_behavior() override {
    set_default_handler([this](caf::scheduled_actor*, caf::message& request) { return accept(request); });
    // Many actors share a handle. One that cannot handle a response, or a linked one that fails, must not end it.
    set_error_handler([](caf::error&) {});
    set_exit_handler([](caf::exit_msg&) {});
    return {[this](caf::tick_atom) { flush(); }};
  }

  void on_exit() override {
    open_.clear();
    pool_calls_.clear();
  }

private:
  struct open_request {
    caf::response_promise promise;
    caf::message request;
    const handle_operation* operation = nullptr;
    std::size_t bytes = 0;
    payload awaiting = {};  ///< the command, if its sender waits for an event
    request_pipeline::sender_id sender = 0;
    bool is_reduced = false;
  };
  struct arrival {
    request_pipeline::ticket id;
    backend::response response;
  };

  [[nodiscard]] time_point current_time() {
    return std::chrono::duration_cast<time_point>(clock().now().time_since_epoch());
  }

  [[nodiscard]] caf::error overloaded() const {
    return setup_.make_error({errc::overloaded, "the handle has reached its limit of " +
                                                    std::to_string(setup_.requests_max) +
                                                    " open requests or " + std::to_string(setup_.bytes_max) +
                                                    " bytes; wait for responses, or raise handle_options"});
  }

  caf::skippable_result accept(const caf::message& request) {
    const auto has_options = request.size() == 2 && (request.type_at(1) == setup_.options_type ||
                                                     request.type_at(1) == setup_.wait_type);
    const auto operation = std::ranges::find(
        setup_.operations, request.size() == 1 || has_options ? request.type_at(0) : caf::invalid_type_id,
        &handle_operation::type);
    if (operation == setup_.operations.end())
      return caf::make_error(caf::sec::unexpected_message);
    const auto count = open_.size() - free_.size();
    if (count >= setup_.requests_max)
      return overloaded();
    actor_request encoded;
    try {
      encoded = operation->encode(request);
    } catch (const std::exception& e) {
      return setup_.make_error({errc::invalid_command, e.what()});
    }
    const auto bytes = encoded.key.size() + encoded.body.size();
    if (bytes > limits::command_bytes_max)
      return setup_.make_error({errc::too_large, "the message has " + std::to_string(bytes) +
                                                     " bytes; the limit is " +
                                                     std::to_string(limits::command_bytes_max)});
    if (count > 0 && open_bytes_ + bytes > setup_.bytes_max)
      return overloaded();

    request_pipeline::sender_id sender = current_sender() ? current_sender()->id() : 0;
    if (const auto* delegated = call_sender::of(current_sender()))
      sender = delegated->instance();
    // Each shard has an order of its own, so only messages with the same routing key wait for one another.
    if (!setup_.keyspace.empty())
      sender = hash_bytes(sender, routing_key(encoded.key));
    if (free_.empty()) {
      free_.push_back(token{open_.size()});
      open_.emplace_back();
    }
    const auto slot = free_.back();
    free_.pop_back();
    open_[slot.value] = {make_response_promise(), request, &*operation, bytes, {}, sender};
    if (has_options && request.type_at(1) == setup_.wait_type)
      open_[slot.value].awaiting = encoded.body;
    open_bytes_ += bytes;
    schedule_flush();
    if (setup_.calls_pool) {
      auto& call = pool_calls_.emplace_back();
      call.body = std::move(encoded.body);
      call.done = callback_for({0, slot.value});
      call.pool_timeout = setup_.timeout;
      call.is_idempotent = operation->is_idempotent;
      call.stop = setup_.stop;
    } else {
      enqueue_request(slot, std::move(encoded));
    }
    return caf::delegated<caf::message>{};
  }

  /// Requests that are already in the mailbox join the same flush, and so the same batch.
  void schedule_flush() {
    if (std::exchange(flush_scheduled_, true))
      return;
    deadline_ = current_time() + setup_.timeout;
    send(this, caf::tick_atom_v);
  }

  void enqueue_request(token slot, actor_request encoded) {
    if (setup_.wrap_command && !encoded.is_query)
      encoded.body = setup_.wrap_command(encoded.body);
    pipeline_.add(open_[slot.value].sender,
                  {slot, encoded.is_query, std::move(encoded.key), std::move(encoded.body), deadline_,
                   std::move(encoded.idempotency), encoded.linearizable});
  }

  [[nodiscard]] std::function<void(const backend::response&)> callback_for(request_pipeline::ticket ticket) {
    return [this, self = caf::actor{this}, ticket](const backend::response& response) {
      arrivals_.push(self, {ticket, response});
    };
  }

  /// A pool's call has its token as its ticket's position.
  void flush_pool_calls() {
    if (!pool_calls_.empty())
      setup_.connection->submit(std::exchange(pool_calls_, {}));
    for (auto& [ticket, response] : arrivals_.take())
      respond({token{ticket.position}, std::move(response)});
  }

  void flush() {
    flush_scheduled_ = false;
    if (setup_.calls_pool)
      return flush_pool_calls();
    const auto at = current_time();
    for (auto& [ticket, response] : arrivals_.take())
      pipeline_.on_response(ticket, std::move(response), at);
    auto todo = pipeline_.take(at);
    transmit(todo.transmissions);
    for (const auto& result : todo.results)
      respond(result);
  }

  void transmit(std::vector<request_pipeline::transmission>& transmissions) {
    if (transmissions.empty())
      return;
    std::vector<backend::request> requests;
    requests.reserve(transmissions.size());
    for (auto& one : transmissions) {
      requests.push_back(
          {one.is_query,
           std::move(one.routing_key),
           std::move(one.body),
           {},
           std::move(one.idempotency),
           one.linearizable,
           {.keyspace = setup_.keyspace,
            .machine = setup_.keyspace.empty() ? std::string{} : std::string{actor_machine_name}}});
      requests.back().done = callback_for(one.id);
    }
    setup_.connection->submit(std::move(requests));
  }

  [[nodiscard]] message_or_failure decode(const open_request& done, const backend::response& response) {
    if (response.code == errc::cross_shard)
      return failure{response.code, "in a keyspace, a message needs exactly one routing key, which an actor "
                                    "gives with `key()`: " +
                                        std::string{response.body.view()}};
    if (done.awaiting.size() > 1 && response.body.view() == malformed_envelope().body)
      return failure{errc::not_spoken,
                     "waiting for an event needs feature level 7; upgrade all nodes and raise the level"};
    if (response.code != errc::ok)
      return failure{response.code, std::string{response.body.view()}};
    // The user's `inspect` may throw, which must not end the handle for its other senders.
    try {
      return done.operation->decode(
          {done.request, done.promise, response.body.view(), system(), setup_.connection});
    } catch (const std::exception&) {
      return unreadable_result();
    }
  }

  void respond(const request_pipeline::result& result) {
    if (auto& open = open_[result.id.value]; result.response.code == errc::forbidden &&
                                             open.operation->encode_reduced &&
                                             !std::exchange(open.is_reduced, true)) {
      schedule_flush();
      return enqueue_request(result.id, open.operation->encode_reduced(open.request));
    }
    auto done = std::exchange(open_[result.id.value], {});
    free_.push_back(result.id);
    open_bytes_ -= done.bytes;
    const auto command =
        done.awaiting.empty() ? std::nullopt : parse_envelope(done.awaiting.view().substr(1));
    if ((command || done.operation->delegate) && result.response.code == errc::ok) {
      const completed_request executed{done.request, done.promise, result.response.body.view(), system(),
                                       setup_.connection};
      done.promise.delegate(command ? setup_.spawn_wait(executed, *command, setup_.keyspace)
                                    : done.operation->delegate(executed, setup_.keyspace),
                            caf::tick_atom_v);
      return;
    }
    auto decoded = decode(done, result.response);
    if (const auto* failed = std::get_if<failure>(&decoded))
      done.promise.deliver(setup_.make_error(*failed));
    else
      done.promise.deliver(std::get<caf::message>(std::move(decoded)));
  }

  const handle_setup setup_;
  request_pipeline pipeline_;
  std::vector<backend::request> pool_calls_;  ///< since the last flush
  actor_inbox<arrival> arrivals_;
  std::vector<open_request> open_;  ///< indexed by token
  std::vector<token> free_;
  std::size_t open_bytes_ = 0;
  bool flush_scheduled_ = false;
  time_point deadline_{};  ///< of the requests since the last flush
};

}  // namespace

std::string error_text(const caf::error& error) {
  const auto has_text = error && !error.context().empty() && error.context().match_element<std::string>(0);
  return has_text ? error.context().get_as<std::string>(0) : caf::to_string(error);
}

failure unreadable_result() {
  return {errc::unknown_outcome,
          "the request was executed, but its response cannot be decoded; check that the "
          "client and the nodes use compatible message types"};
}

caf::actor spawn_handle(caf::actor_system& system, handle_setup setup) {
  return system.spawn<handle_actor>(std::move(setup));
}

}  // namespace quorate
