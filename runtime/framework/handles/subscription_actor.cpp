// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/handles/subscription_actor.hpp"

#include "runtime/framework/handles/actor_inbox.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>

#include <deque>
#include <utility>

namespace quorate {

namespace {

class subscription_actor : public caf::event_based_actor {
public:
  subscription_actor(caf::actor_config& config, subscription_setup setup)
      : caf::event_based_actor(config), setup_(std::move(setup)) {}

  [[nodiscard]] const char* name() const override { return "quorate.subscription"; }

  caf::behavior make_behavior() override {
    monitor(setup_.subscriber);
    set_down_handler([this](caf::down_msg&) { quit(); });
    stream_ = setup_.connection->follow(
        setup_.service, setup_.from,
        [this, self = caf::actor{this}](const feed_part& part) { arrivals_.push(self, part); });
    return {[this](caf::tick_atom) { take_arrivals(); }};
  }

  void on_exit() override {
    setup_.connection->unfollow(stream_);
    setup_.subscriber = nullptr;
  }

private:
  void take_arrivals() {
    for (auto& part : arrivals_.take()) {
      // A subscriber that never responds must not keep the actor system from shutting down.
      if (part.code == errc::shutting_down)
        return end({part.code, std::string{part.why.view()}});
      parts_.push_back(std::move(part));
    }
    deliver();
  }

  void deliver() {
    while (!awaiting_response_ && !parts_.empty()) {
      const auto part = std::move(parts_.front());
      parts_.pop_front();
      if (part.code != errc::ok)
        return end({part.code, std::string{part.why.view()}});
      auto decoded = setup_.decode(id(), part.rows);
      if (const auto* failed = std::get_if<failure>(&decoded))
        return end(*failed);
      std::size_t bytes = 0;
      for (const auto& row : part.rows)
        bytes += row.bytes.size();
      if (auto& changes = std::get<caf::message>(decoded); changes.empty())
        setup_.connection->acknowledge(stream_, bytes);
      else
        offer(std::move(changes), bytes);
    }
  }

  void offer(caf::message changes, std::size_t bytes) {
    awaiting_response_ = true;
    request(setup_.subscriber, caf::infinite, std::move(changes))
        .then(
            [this, bytes] {
              awaiting_response_ = false;
              setup_.connection->acknowledge(stream_, bytes);
              deliver();
            },
            [this](const caf::error& error) {
              end({errc::invalid_command,
                   "the subscriber failed to handle a change: " + caf::to_string(error)});
            });
  }

  void end(const failure& why) {
    // Anonymous, so that a subscriber without a handler for it has no one to return an error to.
    caf::anon_send(setup_.subscriber, setup_.make_end(id(), why));
    quit();
  }

  subscription_setup setup_;
  std::uint64_t stream_ = 0;
  actor_inbox<feed_part> arrivals_;
  std::deque<feed_part> parts_;
  bool awaiting_response_ = false;
};

}  // namespace

caf::actor spawn_subscription(caf::actor_system& system, subscription_setup setup) {
  return system.spawn<subscription_actor>(std::move(setup));
}

}  // namespace quorate
