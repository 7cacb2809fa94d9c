// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_session.hpp"

#include "actors/limits.hpp"
#include "runtime/messages/shell/client_messages.hpp"

#include <caf/send.hpp>

#include <utility>

namespace quorate {

namespace {

constexpr std::size_t open_queries_max = 4'096;

}  // namespace

std::string default_error_message(errc code) {
  switch (code) {
  case errc::no_quorum:
    return "the request was not committed before its deadline and will not be executed; check that a "
           "majority of the members is up";
  case errc::unknown_outcome:
    return "the deadline has passed; the command may or may not have been executed, and may still be";
  case errc::overloaded:
    return "too many pending commands or queries; retry later, and see quorate doctor for lag or overload";
  case errc::shutting_down:
    return "this client is closed";
  case errc::disk_full:
    return "fewer than a majority of the members have free disk space above the reserve; the command was not "
           "and will not be executed. Add disk space, or delete data: an actor's command is accepted if its "
           "class marks it with frees_space";
  case errc::too_large:
    return "command too large: the limit is " + std::to_string(limits::command_bytes_max) +
           " bytes for a command, and for its key " + std::to_string(limits::key_bytes_max);
  default:
    return std::string{to_string(code)};
  }
}

void client_session::start(caf::actor_system& system, client_actor_setup setup) {
  waiting_max_ = setup.limits.waiting_max;
  actor_ = spawn_client_actor(system, inbox_, std::move(setup));
}

void client_session::wake() {
  caf::anon_send(caf::actor_cast<answerer_actor>(actor_), client_wake{});
}

void client_session::report_dial(std::uint64_t attempt, const caf::strong_actor_ptr& handshake,
                                 std::string why, bool may_come) {
  const std::lock_guard lock{inbox_->mutex};
  if (!inbox_->closed)
    caf::anon_send(caf::actor_cast<answerer_actor>(actor_),
                   client_dialled{attempt, handshake, std::move(why), may_come});
}

caf::strong_actor_ptr client_session::stop() {
  const std::lock_guard lock{inbox_->mutex};
  if (inbox_->closed)
    return nullptr;
  wake();
  inbox_->closed = true;
  return std::exchange(actor_, nullptr);
}

errc client_session::enqueue(request& one) {
  if (inbox_->closed)
    return errc::shutting_down;
  if (one.is_query && one.body.size() > limits::command_bytes_max)
    return errc::too_large;
  if (one.is_query ? inbox_->open_queries >= open_queries_max : inbox_->requests.size() >= waiting_max_)
    return errc::overloaded;
  inbox_->open_queries += one.is_query ? 1 : 0;
  inbox_->requests.push_back(std::move(one));
  // One wake-up serves all requests that arrive until the actor runs.
  if (inbox_->requests.size() == 1)
    wake();
  return errc::ok;
}

void client_session::submit(request one) {
  std::unique_lock lock{inbox_->mutex};
  const auto code = enqueue(one);
  lock.unlock();
  if (code != errc::ok)
    one.done({code, payload{default_error_message(code)}});
}

void client_session::submit(std::vector<request> requests) {
  std::vector<std::pair<request*, errc>> refused;
  {
    const std::lock_guard lock{inbox_->mutex};
    for (auto& one : requests)
      if (const auto code = enqueue(one); code != errc::ok)
        refused.emplace_back(&one, code);
  }
  for (const auto& [one, code] : refused)
    one->done({code, payload{default_error_message(code)}});
}

std::uint64_t client_session::follow(client_streams::wish wanted, follower receive, shard_selector shards) {
  const auto receiver = std::make_shared<client_inbox::stream_receiver>();
  receiver->receive = std::move(receive);
  {
    const std::lock_guard lock{inbox_->mutex};
    if (!inbox_->closed) {
      const token owner{++inbox_->streams_begun};
      inbox_->receivers[owner] = receiver;
      inbox_->stream_requests.push_back(
          {.owner = owner, .begins = std::move(wanted), .shards = std::move(shards)});
      wake();
      return owner.value;
    }
  }
  receiver->receive({{}, {}, errc::shutting_down, payload{default_error_message(errc::shutting_down)}});
  return 0;
}

std::uint64_t client_session::follow(service_id service, std::uint64_t from, follower receive) {
  return follow({.service = service, .from = from, .paced = true}, std::move(receive));
}

std::uint64_t client_session::follow_shard(const shard_selector& shard, service_id service,
                                           std::uint64_t from, follower receive) {
  return follow({.service = service, .from = from, .paced = true}, std::move(receive), shard);
}

std::uint64_t client_session::follow_key(const shard_selector& shard, service_id service, std::uint64_t from,
                                         const key_filter& only, follower receive) {
  auto where = shard;
  if (only.outline != nullptr && where.shards != 0)
    where.part = shard_selector::scope::key;
  return follow({.service = service, .from = from, .paced = true, .only_key = only}, std::move(receive),
                std::move(where));
}

void client_session::describe(const std::string& keyspace,
                              std::function<void(const keyspace_description&)> done) {
  std::unique_lock lock{inbox_->mutex};
  keyspace_description result;
  if (inbox_->closed || inbox_->descriptions_wanted.size() >= waiting_max_) {
    result.code = inbox_->closed ? errc::shutting_down : errc::overloaded;
    result.why = default_error_message(result.code);
  } else if (const auto known = inbox_->keyspaces.find(keyspace); known != inbox_->keyspaces.end()) {
    result = known->second;
  } else {
    inbox_->descriptions_wanted.emplace_back(keyspace, std::move(done));
    wake();
    return;
  }
  lock.unlock();
  done(result);
}

void client_session::post_warning(const std::string& message) {
  const std::lock_guard lock{inbox_->mutex};
  if (inbox_->closed)
    return;
  inbox_->warnings.push_back(message);
  wake();
}

void client_session::acknowledge(std::uint64_t stream, std::size_t bytes) {
  const std::lock_guard lock{inbox_->mutex};
  if (inbox_->closed)
    return;
  inbox_->stream_requests.push_back({.owner = token{stream}, .acknowledged = bytes});
  wake();
}

void client_session::unfollow(std::uint64_t stream) {
  std::shared_ptr<client_inbox::stream_receiver> receiver;
  {
    const std::lock_guard lock{inbox_->mutex};
    auto found = inbox_->receivers.extract(token{stream});
    if (!found)
      return;
    receiver = std::move(found.mapped());
    if (!inbox_->closed) {
      inbox_->stream_requests.push_back({.owner = token{stream}});
      wake();
    }
  }
  const std::lock_guard lock{receiver->mutex};
  receiver->cancelled = true;
}

}  // namespace quorate
