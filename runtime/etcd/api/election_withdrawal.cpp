// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/election_withdrawal.hpp"

#include <algorithm>

namespace quorate::etcd {

namespace {

/// The time that other calls have to claim a shared key.
constexpr std::chrono::milliseconds shared_key_grace{2'000};
constexpr std::chrono::milliseconds withdrawal_pause_max{2'000};

/// Lives as long as one of its requests or timers is pending.
class withdrawal : public std::enable_shared_from_this<withdrawal> {
public:
  withdrawal(context& node, grpc_call_ptr call, principal who, contender_key own, key_claim claim,
             std::function<void()> done)
      : node_(node), call_(std::move(call)), who_(std::move(who)), own_(std::move(own)), claim_(claim),
        done_(std::move(done)) {}

  void start() {
    if (claim_.created == 0)
      find_key();
    else if (claim_.created == claim_.revision)
      delete_unshared_key();
    else
      read_place();
  }

private:
  using step = void (withdrawal::*)(std::string_view answer);

  void submit(request_kind kind, const google::protobuf::MessageLite& message, step next) {
    auto request = node_.store_request(kind, message.SerializeAsString());
    // The call may have ended because its token did. The key is still removed if the user may write it.
    const auto rules = node_.access().rules();
    request.who = rules && !rules->still(who_) ? rules->recognize(who_.name).value_or(who_) : who_;
    node_.submit(std::move(request), [self = shared_from_this(), next](const client_reply& reply) {
      if (reply.code == errc::ok)
        (*self.*next)(reply.body.view());
      else if (is_transient(reply.code) || reply.code == errc::disk_full)
        self->start_later();
      else
        self->finish();  // the key ends with its lease
    });
  }

  void start_later() {
    node_.server().after(pause_, [self = shared_from_this()] { self->start(); }).detach();
    pause_ = std::min(2 * pause_, withdrawal_pause_max);
  }

  void find_key() {
    kvs::msg::Query query;
    query.mutable_range()->set_key(own_.key);
    query.mutable_range()->set_keys_only(true);
    submit(request_kind::read, query, &withdrawal::on_key);
  }

  void on_key(std::string_view answer) {
    kvs::msg::RangeAnswer found;
    if (!found.ParseFromArray(answer.data(), static_cast<int>(answer.size())) || found.entries().empty())
      return finish();
    claim_.created = found.entries(0).create_revision();
    read_place();
  }

  void delete_unshared_key() {
    kvs::msg::Command command;
    if_written_at(command, own_.key, claim_.revision)
        .add_success()
        ->mutable_delete_range()
        ->set_key(own_.key);
    submit(request_kind::write, command, &withdrawal::on_written);
  }

  void read_place() {
    submit(request_kind::read, queue_place::query(own_, claim_.created), &withdrawal::on_place);
  }

  void on_place(std::string_view answer) {
    const auto place = queue_place::parse(answer, claim_.created);
    if (!place || !place->own || place->own->ttl_ms() != 0)
      return finish();
    const auto is_latest = place->own->mod_revision() == claim_.revision;
    claim_.precedes_grants = claim_.precedes_grants || (is_latest && place->predecessor);
    kvs::msg::Command command;
    if (is_latest && claim_.precedes_grants) {
      if_written_at(command, own_.key, claim_.revision);
    } else if (place->predecessor) {
      if_created_at(command, own_.key, claim_.created);
      if_created_at(command, place->predecessor->key(), place->predecessor->create_revision());
    } else {
      return finish();  // another call may hold the lock
    }
    set_rewrite(*command.mutable_txn()->add_success(), own_).set_ttl_ms(shared_key_grace.count());
    submit(request_kind::write, command, &withdrawal::on_written);
  }

  void on_written(std::string_view answer) {
    kvs::msg::Answer written;
    if (written.ParseFromArray(answer.data(), static_cast<int>(answer.size())) && !written.txn().succeeded())
      read_place();
    else
      finish();
  }

  void finish() {
    if (done_)
      std::exchange(done_, nullptr)();
  }

  context& node_;
  grpc_call_ptr call_;  ///< held, so that the withdrawal counts against the server's limit of calls
  principal who_;
  contender_key own_;
  key_claim claim_;
  std::function<void()> done_;
  std::chrono::milliseconds pause_ = election_retry_interval;
};

}  // namespace

void withdraw_claim(context& node, grpc_call_ptr call, principal who, contender_key own, key_claim claim,
                    std::function<void()> done) {
  std::make_shared<withdrawal>(node, std::move(call), std::move(who), std::move(own), claim, std::move(done))
      ->start();
}

}  // namespace quorate::etcd
