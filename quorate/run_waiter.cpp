// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/run_waiter.hpp"

#include "quorate/builtin.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>

namespace quorate {

namespace {

void deliver_and_quit(caf::event_based_actor* self, caf::response_promise& promise,
                      const caf::expected<caf::message>& response) {
  if (response)
    promise.deliver(caf::message{*response});
  else
    promise.deliver(response.error());
  self->quit();
}

class run_waiter : public caf::event_based_actor {
public:
  run_waiter(caf::actor_config& config, std::shared_ptr<backend> connection, run_wait wait)
      : caf::event_based_actor(config), connection_(std::move(connection)), wait_(std::move(wait)) {}

  caf::behavior make_behavior() override {
    return {[this](caf::tick_atom) {
      promise_ = make_response_promise();
      begin();
    }};
  }

private:
  void begin() {
    event_reader_setup reader{connection_,
                              {{wait_.shard, wait_.after}},
                              wait_.workflow,
                              {std::string{wait_.event_type}},
                              this,
                              [](const effect_wire::Event& event, std::uint32_t, std::uint64_t) {
                                return caf::make_message(event.body());
                              }};
    reader.entity.emplace().set_key(wait_.key);
    reader.make_end = [](caf::actor_id id, const failure& why) {
      return caf::make_message(subscription_ended{id, detail::to_error(why)});
    };
    reader_ = spawn_event_reader(system(), std::move(reader));
    timeout_ = run_delayed(wait_.timeout, [this] { fail(wait_.timeout_text, "wait_timeout"); });
    become(
        [this](const std::string& event) {
          if (const auto response = wait_.convert(event))
            finish(*response);
        },
        [this](const subscription_ended& end) {
          fail("the wait failed: " + error_message(end.reason), error_cause(end.reason));
        });
  }

  void fail(std::string why, std::string cause) {
    finish(caf::make_error(request_error::unknown_outcome, std::move(why), std::move(cause)));
  }

  void finish(const caf::expected<caf::message>& response) {
    reader_ = nullptr;
    timeout_.dispose();
    deliver_and_quit(this, promise_, response);
  }

  std::shared_ptr<backend> connection_;
  run_wait wait_;
  caf::response_promise promise_;
  caf::actor reader_;
  caf::disposable timeout_;
};

}  // namespace

caf::actor spawn_responder(caf::actor_system& system, caf::expected<caf::message> response) {
  // NOLINTNEXTLINE(clang-analyzer-unix.Malloc): a message counts the references to its data
  return system.spawn([response = std::move(response)](caf::event_based_actor* self) -> caf::behavior {
    return {[=](caf::tick_atom) {
      auto promise = self->make_response_promise();
      deliver_and_quit(self, promise, response);
    }};
  });
}

caf::actor spawn_run_waiter(const completed_request& done, run_wait wait) {
  return done.system.spawn<run_waiter>(done.connection, std::move(wait));
}

}  // namespace quorate
