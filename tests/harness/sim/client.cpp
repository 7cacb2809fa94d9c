// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/client.hpp"

#include "runtime/shards/keyspace_messages.hpp"
#include "tests/harness/checks/shard_checks.hpp"
#include "tests/harness/sim/keyspace_load.hpp"

#include <algorithm>

namespace quorate::testing {

namespace {

// How much longer than its own deadline a client waits for the node to keep it.
constexpr duration patience = std::chrono::seconds(1);
constexpr double drift_within_patience = 10;  // percent

duration up_to(prng& random, duration low, duration high) {
  return duration{
      random.between(static_cast<std::uint64_t>(low.count()), static_cast<std::uint64_t>(high.count()))};
}

}  // namespace

client::client(node_id at, sim_context& around, history& operations, workload& work,
               std::function<bool(const box&)> ask, std::function<duration()> stood_still, std::uint64_t seed,
               std::function<principal(const std::string& user)> recognize)
    : at_(at), around_(around), operations_(operations), work_(work), ask_(std::move(ask)),
      stood_still_(std::move(stood_still)), recognize_(std::move(recognize)), prng_(seed) {}

void client::begin() {
  running_ = true;
  turn();
}

client_call client::draw_call(std::uint64_t number) {
  const auto& plan = around_.plan.clients;
  const auto local = prng_.chance(plan.local_reads);
  const auto read = local || prng_.chance(plan.reads);
  auto call = load_ != nullptr ? load_->draw(read, prng_, number, plan.value_bytes_max)
              : read           ? work_.read(prng_)
                               : work_.write(prng_, number, plan.value_bytes_max);
  if (local)
    call.kind = request_kind::read_local;
  return call;
}

void client::turn() {
  if (!running_ || asked_ >= around_.plan.clients.operations_max)
    return;
  const auto& plan = around_.plan.clients;
  if (open_.size() < plan.window) {
    std::vector<client_call> calls;
    for (auto left = std::min(plan.window - open_.size(), prng_.between(1, plan.burst)); left > 0; --left)
      calls.push_back(draw_call(operations_.list().size() + calls.size()));
    const auto count = calls.size();
    if (ask(std::move(calls), up_to(prng_, plan.timeout_min, plan.timeout_max)))
      asked_ += count;
  }
  // Not at once, even where it is to be at once: a node that refuses must not stop the time.
  const auto wait =
      up_to(prng_, std::chrono::microseconds(200), plan.think_max + std::chrono::microseconds(200));
  around_.events.after(wait, [this] { turn(); });
}

bool client::ask(std::vector<client_call> calls, duration timeout, bool as_admin) {
  client_requests message;
  keyspace_requests routed;
  std::vector<principal> senders;
  auto number = operations_.list().size();
  for (const auto& call : calls) {
    const auto waits = waits_without_majority(number);
    ++number;
    client_request request{token{number}, call.kind, call.key, payload{call.body}, timeout, waits};
    if (const auto users = around_.plan.users; users > 0)
      request.who = recognize_(as_admin ? "admin" : "u" + std::to_string(number % users));
    request.shards = call.shards;
    senders.push_back(request.who);
    (call.shards.keyspace.empty() ? message.list : routed.list).push_back(std::move(request));
  }
  // A node with a router has an edge too, so either both messages are taken or none.
  const auto any_routed = !routed.list.empty();
  if (any_routed && !ask_(box::of(std::move(routed))))
    return false;
  if ((!any_routed || !message.list.empty()) && !ask_(box::of(std::move(message))))
    return false;
  auto sender = senders.begin();
  for (auto& call : calls) {
    operation op;
    op.at = at_;
    op.kind = call.kind;
    op.key = std::move(call.key);
    op.argument = std::move(call.body);
    op.invoked = around_.events.now();
    op.shards = std::move(call.shards);
    op.who = std::move(*sender++);
    number = operations_.add(std::move(op));
    ++around_.count.operations;
    open_.insert(number);
    if (around_.shards != nullptr)
      around_.shards->invoked(operations_[number]);
    else
      around_.checks.tell(&check::invoked, operations_[number]);
    // A clock may run at half speed.
    const auto granted = around_.plan.clock_drift > drift_within_patience ? 2 * timeout : timeout;
    around_.events.after(granted + patience,
                         [this, number, still = stood_still_()] { give_up(number, still, duration{0}); });
  }
  return true;
}

void client::flood(std::uint64_t count) {
  const auto& plan = around_.plan.clients;
  std::vector<client_call> calls;
  for (auto number = operations_.list().size(); calls.size() < count; ++number)
    calls.push_back(load_ != nullptr ? load_->draw(false, prng_, number, plan.flood_bytes)
                                     : work_.write(prng_, number, plan.flood_bytes));
  ask(std::move(calls), up_to(prng_, plan.timeout_min, plan.timeout_max));
}

bool client::probe(duration timeout, bool read_all) {
  return probe(read_all ? work_.read_all() : work_.write(prng_, operations_.list().size(), 16), timeout);
}

void client::tell_returned(const operation& op) {
  if (around_.shards != nullptr)
    around_.shards->returned(op);
  else
    around_.checks.tell(&check::returned, op);
}

bool client::probe(client_call call, duration timeout) {
  const auto number = operations_.list().size();
  if (!ask({std::move(call)}, timeout, true))
    return false;
  last_probe_ = number;
  return true;
}

void client::give_up(std::uint64_t number, duration frozen_at_ask, duration waited) {
  if (!open_.contains(number))
    return;
  if (const auto still = stood_still_() - frozen_at_ask; still > waited) {
    around_.events.after(still - waited,
                         [this, number, frozen_at_ask, still] { give_up(number, frozen_at_ask, still); });
    return;
  }
  open_.erase(number);
  given_up_.insert(number);
  if (!around_.without.contains("deadline"))
    around_.result.fail("deadline", quorate::text(at_) + " has not answered operation " +
                                        std::to_string(number) + ", and its deadline is long over");
  tell_returned(operations_[number]);
}

void client::disconnected() {
  const auto open = std::move(open_);
  open_.clear();
  for (const auto number : open) {
    given_up_.insert(number);
    tell_returned(operations_[number]);
  }
}

void client::on(const client_replies& message) {
  for (const auto& reply : message.list) {
    const auto number = reply.id.value - 1;
    if (open_.erase(number) == 0) {
      if (given_up_.erase(number) == 0)
        around_.result.fail("client", "an answer to operation " + std::to_string(number) +
                                          ", which is not open, from " + quorate::text(at_));
      continue;
    }
    if (reply.code == errc::ok)
      ++around_.count.acknowledged;
    const auto& op = operations_.answer(number, reply.code, std::string{reply.body.view()},
                                        around_.events.now(), reply.shard);
    if (around_.log.tracing())
      around_.log.line(around_.events.now(), "client " + quorate::text(at_),
                       "operation " + std::to_string(number) + " " + std::string{to_string(reply.code)});
    tell_returned(op);
  }
}

}  // namespace quorate::testing
