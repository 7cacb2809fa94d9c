// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client.hpp"

#include "actors/idempotency_key.hpp"
#include "runtime/client/callback_thread.hpp"
#include "runtime/client/keyspace_client.hpp"
#include "runtime/client/network_session.hpp"

#include <future>
#include <stdexcept>
#include <thread>
#include <utility>

namespace quorate {

namespace {

/// Far below the lifetime of an automatic idempotency key.
constexpr std::chrono::seconds settled_within{60};
constexpr std::chrono::milliseconds check_pause{20};
/// As those that come over HTTP: behind who has sent them, and nobody has said.
constexpr std::string_view nobody_known = "\n";

}  // namespace

/// Not a subclass: the session's threads make virtual calls on it while a subclass would still be under construction.
struct client::shared {
  explicit shared(client_options options) : session(std::move(options)) {}

  network_session session;
};

client::client(client_options options) : shared_(std::make_shared<shared>(std::move(options))) {}

client::~client() {
  close();
}

bool client::on_own_thread() const {
  return callback_thread_of == &shared_->session;
}

void client::check_may_block() const {
  reject_wait_in_callback(&shared_->session);
}

void client::warn(const std::string& message) const {
  shared_->session.warn(message);
}

void client::submit(std::string key, payload body, std::string idempotency, callback done) {
  submit_to({}, std::move(key), std::move(body), std::move(idempotency), std::move(done));
}

void client::submit_to(shard_selector part, std::string key, payload body, std::string idempotency,
                       callback done) {
  if (!idempotency.empty())
    idempotency.insert(0, nobody_known);
  shared_->session.submit(backend::request{false, std::move(key), std::move(body), std::move(done),
                                           std::move(idempotency), true, std::move(part)});
}

client::answer client::settle(const std::string& key, const payload& body, std::string idempotency) {
  return settle_in({}, key, body, std::move(idempotency));
}

client::answer client::settle_in(const shard_selector& part, const std::string& key, const payload& body,
                                 std::string idempotency) {
  check_may_block();
  const auto random = std::to_string(random_seed()) + "-" + std::to_string(random_seed());
  if (idempotency.empty()) {
    const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
    idempotency = idempotency_key::automatic(
        static_cast<std::uint64_t>(since_1970 / std::chrono::milliseconds{1}), random);
  }
  auto in_doubt = false;  // whether an earlier attempt may have been executed
  for (const auto until = std::chrono::steady_clock::now() + settled_within;;) {
    std::promise<answer> told;
    submit_to(part, key, body, idempotency, [&told](const answer& a) { told.set_value(a); });
    auto a = told.get_future().get();
    if (a.code == errc::idempotency_expired && !in_doubt) {
      idempotency = idempotency_key::automatic(0, random);
      continue;
    }
    const auto open =
        a.code == errc::unknown_outcome || a.code == errc::session_expired || never_ordered(a.code);
    // No node has ever been reached, and each has said why: that is no outage.
    if (shared_->session.never_reached())
      return a;
    // These are decided before the idempotency key is looked up, so they say nothing about earlier attempts.
    const auto rejected = a.code == errc::shutting_down || a.code == errc::forbidden ||
                          a.code == errc::no_such_keyspace || a.code == errc::idempotency_expired ||
                          (a.code == errc::moved && !part.machine.empty());
    if (rejected ? in_doubt : open && std::chrono::steady_clock::now() > until)
      return {errc::unknown_outcome,
              payload{"the command may or may not have been executed; the last attempt failed: " +
                      std::string{a.body.view()}}};
    if (rejected || !open)
      return a;
    in_doubt = in_doubt || a.code == errc::unknown_outcome;
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
}

void client::query(std::string request, callback done, consistency wanted) {
  shared_->session.submit(backend::request{
      true, {}, payload{std::move(request)}, std::move(done), {}, wanted == consistency::linearizable});
}

client::answer client::ask(service_id service, std::string_view request, consistency wanted) {
  check_may_block();
  std::promise<answer> told;
  const auto done = [&told](const answer& a) { told.set_value(a); };
  query(std::string{to_service(service, request).view()}, done, wanted);
  return told.get_future().get();
}

void client::check() {
  for (auto warned = false;; std::this_thread::sleep_for(check_pause)) {
    // Whatever is answered to it: somebody was there.
    const auto a = ask(key_value_service, {}, consistency::local);
    if (a.code == errc::shutting_down || shared_->session.never_reached())
      throw std::runtime_error{std::string{a.body.view()}};
    if (!never_ordered(a.code))
      return;
    if (!std::exchange(warned, true))
      warn("still waiting for a node: " + std::string{a.body.view()});
  }
}

std::uint64_t client::follow(service_id service, std::optional<std::uint64_t> from, follower told) {
  return shared_->session.follow({service, from.value_or(0), !from}, std::move(told));
}

void client::unfollow(std::uint64_t stream) {
  shared_->session.unfollow(stream);
}

void client::close() {
  shared_->session.close();
}

keyspace_client client::keyspace(std::string name) {
  if (name.empty())
    throw std::invalid_argument{"a keyspace's name cannot be empty"};
  return {*this, {std::move(name)}};
}

// --- keyspace_client -----------------------------------------------------------------------------

keyspace_client keyspace_client::shard(std::uint32_t number, std::uint32_t shards) const {
  return {*client_, {part_.keyspace, shard_selector::scope::shard, number, part_.machine, shards}};
}

keyspace_client keyspace_client::shard(std::uint32_t number) const {
  return shard(number, 0);
}

keyspace_client keyspace_client::every_shard() const {
  return {*client_, {part_.keyspace, shard_selector::scope::every, 0, part_.machine}};
}

keyspace_client keyspace_client::for_machine(std::string machine) const {
  return {*client_, {part_.keyspace, part_.part, part_.shard, std::move(machine), part_.shards}};
}

void keyspace_client::submit(std::string key, payload body, std::string idempotency,
                             client::callback done) const {
  client_->submit_to(part_, std::move(key), std::move(body), std::move(idempotency), std::move(done));
}

client::answer keyspace_client::settle(const std::string& key, const payload& body,
                                       std::string idempotency) const {
  return client_->settle_in(part_, key, body, std::move(idempotency));
}

void keyspace_client::query(std::string key, std::string request, client::callback done,
                            client::consistency wanted) const {
  client_->shared_->session.submit(backend::request{true,
                                                    std::move(key),
                                                    payload{std::move(request)},
                                                    std::move(done),
                                                    {},
                                                    wanted == client::consistency::linearizable,
                                                    part_});
}

client::answer keyspace_client::ask(std::string key, std::string request, client::consistency wanted) const {
  client_->check_may_block();
  std::promise<client::answer> told;
  const auto done = [&told](const client::answer& a) { told.set_value(a); };
  query(std::move(key), std::move(request), done, wanted);
  return told.get_future().get();
}

std::uint64_t keyspace_client::follow(service_id service, std::optional<std::uint64_t> from,
                                      client::follower told) const {
  return client_->shared_->session.follow({service, from.value_or(0), !from}, std::move(told), part_);
}

std::uint64_t keyspace_client::follow_key(service_id service, std::uint64_t from, key_filter only,
                                          client::follower told, bool resumed) const {
  return client_->shared_->session.follow(
      {.service = service, .from = from, .only_key = std::move(only), .resumed = resumed}, std::move(told),
      part_);
}

void keyspace_client::describe(std::function<void(const keyspace_description&)> done) const {
  client_->shared_->session.describe(part_.keyspace, std::move(done));
}

keyspace_description keyspace_client::describe() const {
  client_->check_may_block();
  std::promise<keyspace_description> told;
  describe([&told](const keyspace_description& found) { told.set_value(found); });
  return told.get_future().get();
}

}  // namespace quorate
