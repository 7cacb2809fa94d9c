// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/access_checker.hpp"

#include "actors/ensure.hpp"

namespace quorate {

void access_checker::check(const std::shared_ptr<repeatable_check>& check, bool current) {
  if (check->is_gone()) {
    if (check->dropped)
      check->dropped();
    return;
  }
  const auto& from = check->source;
  request_guard guard{access_, {from.address, from.operation, from.object}, current};
  if (check->run(guard))
    check->passed(guard);
  else
    resume(check, guard, current);
}

void access_checker::resume(const std::shared_ptr<repeatable_check>& check, const request_guard& guard,
                            bool current) {
  if (guard.next() == request_guard::step::catch_up) {
    ENSURE(!current, "a request has to catch up twice");
    return catch_up([this, check] { this->check(check, true); });
  }
  if (guard.next() != request_guard::step::verify_password)
    return check->denied(guard.denied());
  verify(guard.pending_password(), guard.entry(), [this, check, current](const std::optional<denial>& why) {
    if (why)
      check->denied(*why);
    else
      this->check(check, current);
  });
}

void access_checker::catch_up(std::function<void()> done) {
  waiters_.push_back(std::move(done));
  if (thread_.request_flush)
    thread_.request_flush();
}

std::function<void(const client_reply&)> access_checker::begin_catch_up() {
  if (waiters_.empty() || catch_ups_ >= catch_ups_max)
    return nullptr;
  ++catch_ups_;
  return [this, waiters = std::exchange(waiters_, {})](const client_reply& reply) {
    ENSURE(catch_ups_ > 0, "a second reply to one query");
    --catch_ups_;
    access_.catch_up_ended(reply.code, access_control::now());
    for (const auto& done : waiters)
      done();
    if (!waiters_.empty() && thread_.request_flush)
      thread_.request_flush();
  };
}

void access_checker::verify(std::shared_ptr<password_check> password, audit_entry audited,
                            std::function<void(std::optional<denial>)> done) {
  // The hash was read from the rules just now, however long the check waits for its turn.
  const auto began = access_control::now();
  // It holds the client, so it must also be destroyed on the port's thread.
  auto finish = std::make_shared<std::function<void(std::optional<denial>)>>(
      [this, began, audited = std::move(audited), done = std::move(done)](std::optional<denial> why) {
        if (why) {
          why = access_.confirm(std::move(*why), began);
          access_.record_outcome(audited, outcome_of(why->reason));
        }
        done(std::move(why));
      });
  const auto conclude = [this, finish](std::optional<denial> why) {
    thread_.post([finish, why = std::move(why)] { std::exchange(*finish, nullptr)(why); });
  };
  const auto hash = [this, password = std::move(password), conclude] {
    conclude(access_.identities().verify(*password, access_control::now()));
  };
  if (!verifier_.add(hash, password_checks_max))
    conclude(denial{denial_reason::too_many_attempts, "Too many password checks are pending; retry later.",
                    std::chrono::seconds{1}});
}

}  // namespace quorate
