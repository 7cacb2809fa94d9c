// SPDX-License-Identifier: BSD-3-Clause
// Lock and Campaign.
#include "actors/ensure.hpp"
#include "runtime/etcd/api/election_access.hpp"
#include "runtime/etcd/api/election_withdrawal.hpp"
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/api/watch_service.hpp"
#include "runtime/etcd/api/wire.hpp"

namespace quorate::etcd {

namespace {

constexpr known_error contender_expired{grpc_code::unknown, "mutex: session is expired"};
constexpr std::int64_t default_lease_seconds = 60;

/// A call to Lock or Campaign: claims its key, and waits until all older keys are gone. If the call ends in
/// any other way, its claim is withdrawn.
/// Invariant: the call is granted only if its claim was the latest one at a revision without an older key. A
/// withdrawal by another call with the same key then has no effect; see `withdraw_claim`.
/// Invariant: at most one request is in flight.
class contender : public std::enable_shared_from_this<contender> {
public:
  /// `value` is set for Campaign. Without a lease, the contender gets a new one.
  contender(const rpc& in, std::string name, std::int64_t lease, std::optional<std::string> value)
      : node_(in.node), watches_(in.watches), call_(in.call), needs_lease_(lease == 0),
        is_campaign_(value.has_value()), own_(std::move(name), lease == 0 ? draw_lease_id() : lease),
        value_(std::move(value).value_or("")) {}

  void start(std::size_t request_bytes) {
    const auto self = shared_from_this();
    call_->set_handlers({.on_cancel = [self] { self->advance(); }});
    node_.admit(call_, {.audited = audit_class::write, .bytes = request_bytes, .needs = needs()},
                [self](principal who) {
                  self->who_ = std::move(who);
                  self->monitor_access();
                  if (self->needs_lease_)
                    self->grant_lease();
                  else
                    self->enter();
                });
  }

private:
  [[nodiscard]] std::vector<access_need> needs() const {
    auto own_key = access_need::key(access_verb::write, own_.key);
    own_key.service = node_.service();
    return {own_key, need_of_contenders(node_, own_.name)};
  }

  void monitor_access() {
    access_.emplace(node_, who_, needs(), [this](const error& why) { give_up(why); });
  }

  void submit(request_kind kind, const google::protobuf::MessageLite& message,
              void (contender::*next)(const client_reply&)) {
    ENSURE(!busy_, "a contender has two requests in flight");
    busy_ = true;
    auto request = node_.store_request(kind, message.SerializeAsString());
    request.who = who_;
    sent_generation_ = who_.generation;
    // The first write stands for the call in traces and in reports of slow requests.
    const auto traced = next == &contender::on_entered ? call_ : nullptr;
    node_.submit(traced, std::move(request), [self = shared_from_this(), next](const client_reply& reply) {
      self->busy_ = false;
      (*self.*next)(reply);
    });
  }

  void grant_lease() {
    kvs::msg::Command command;
    command.mutable_grant()->set_id(own_.lease);
    command.mutable_grant()->set_ttl(default_lease_seconds);
    submit(request_kind::write, command, &contender::on_lease);
  }

  void on_lease(const client_reply& reply) {
    if (!call_->ended() && succeeded(*call_, reply))
      enter();
  }

  /// A campaign replaces the value of an existing key, and a lock keeps it.
  void enter() {
    kvs::msg::Command command;
    auto& put = *command.mutable_txn()->add_success()->mutable_put();
    put.set_key(own_.key);
    put.set_value(std::exchange(value_, {}));
    put.set_lease(own_.lease);
    if (!is_campaign_)
      set_rewrite(*if_created_at(command, own_.key, 0).add_failure(), own_);
    submit(request_kind::write, command, &contender::on_entered);
  }

  void on_entered(const client_reply& reply) {
    if (reply.code == errc::unknown_outcome)
      claim_.emplace();
    kvs::msg::Answer answer;
    if (read_answer(*call_, reply, answer) && !record_claim(answer))
      fail(*call_, errors::unreadable_answer);
    drain_ = node_.on_drain(waker());
    advance();
  }

  /// Returns false if the transaction has not written the key.
  [[nodiscard]] bool record_claim(const kvs::msg::Answer& answer) {
    if (answer.txn().responses().empty())
      return false;
    const auto created = answer.txn().responses(0).put().create_revision();
    claim_ = key_claim{created, answer.revision(), created == answer.revision()};
    return true;
  }

  [[nodiscard]] std::function<void()> waker() {
    return [weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->advance();
    };
  }

  /// Reads the call's place in the queue, or withdraws it. The handler of a request in flight does it later.
  void advance() {
    if (busy_ || !claim_)
      return;
    predecessor_wait_.reset();
    own_wait_.reset();
    retry_.cancel();
    if (call_->ended())
      return withdraw({});
    // The call fails only after its withdrawal, so that the client's next call does not race with it.
    if (node_.server().draining())
      return withdraw([call = call_] { fail(*call, errors::not_executed); });
    submit(request_kind::read, queue_place::query(own_, claim_->created), &contender::on_place);
  }

  void withdraw(std::function<void()> done) {
    withdraw_claim(node_, call_, who_, own_, *std::exchange(claim_, std::nullopt), std::move(done));
  }

  void give_up(const error& why) {
    fail(*call_, why);
    advance();
  }

  /// Returns true if the reply is a success and the call goes on. Otherwise retries or ends the call.
  [[nodiscard]] bool proceeds(const client_reply& reply) {
    if (call_->ended() || node_.server().draining())
      advance();
    else if (const auto denied = access_->denial())
      give_up(*denied);
    // The user's password may have changed since the request was sent.
    else if (is_transient(reply.code) ||
             (reply.code == errc::forbidden && sent_generation_ != who_.generation))
      retry_ = node_.server().after(election_retry_interval, waker());
    else if (reply.code != errc::ok)
      give_up(error_of(reply.code, reply.body));
    else
      return true;
    return false;
  }

  void on_place(const client_reply& reply) {
    if (!proceeds(reply))
      return;
    const auto place = queue_place::parse(reply.body.view(), claim_->created);
    if (!place)
      return give_up(errors::unreadable_answer);
    if (!place->own) {
      claim_.reset();
      return fail(*call_, contender_expired);
    }
    const auto is_latest = place->own->mod_revision() == claim_->revision;
    is_first_ = !place->predecessor;
    if (is_first_ && is_latest)
      return succeed(place->revision);
    // A TTL means that another call with this key has withdrawn.
    if (is_first_ || place->own->ttl_ms() != 0)
      return claim_again();
    claim_->precedes_grants = claim_->precedes_grants || is_latest;
    const auto wake = [wake = waker()](const std::vector<key_change>&) { wake(); };
    const auto next = place->revision + 1;
    predecessor_wait_ = watches_.wait_for_change(
        {.key = place->predecessor->key(), .start_revision = next, .deletes_only = true}, wake);
    own_wait_ = watches_.wait_for_change({.key = own_.key, .start_revision = next}, wake);
  }

  void claim_again() {
    kvs::msg::Command command;
    set_rewrite(*if_created_at(command, own_.key, claim_->created).add_success(), own_);
    submit(request_kind::write, command, &contender::on_claimed_again);
  }

  void on_claimed_again(const client_reply& reply) {
    kvs::msg::Answer answer;
    const auto bytes = reply.body.view();
    const auto claimed = reply.code == errc::ok &&
                         answer.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) &&
                         record_claim(answer);
    if (!proceeds(reply))
      return;
    // No older key can appear, so the first key stays first.
    if (claimed && is_first_)
      succeed(answer.revision());
    else
      advance();
  }

  void succeed(std::int64_t revision) {
    const auto created = claim_->created;
    claim_.reset();
    node_.reply_with(*call_, revision, [&](std::string& out) {
      if (!is_campaign_)
        return append_bytes(out, 2, own_.key);
      pb::LeaderKey leader;
      leader.set_name(own_.name);
      leader.set_key(own_.key);
      leader.set_rev(created);
      leader.set_lease(own_.lease);
      append_bytes(out, 2, leader.SerializeAsString());
    });
  }

  context& node_;
  watch_service& watches_;
  grpc_call_ptr call_;
  bool needs_lease_;
  bool is_campaign_;
  contender_key own_;
  std::string value_;  ///< until it is written
  principal who_;
  std::uint64_t sent_generation_ = 0;  ///< of `who_`, in the last request
  std::optional<access_monitor> access_;
  std::optional<key_claim> claim_;  ///< from the first write until the grant or the withdrawal
  bool busy_ = false;
  bool is_first_ = false;  ///< no older key existed at the last read
  std::shared_ptr<void> drain_;
  change_wait predecessor_wait_;
  change_wait own_wait_;
  grpc_timer retry_;
};

}  // namespace

void serve_lock(const rpc& in) {
  pb::LockRequest request;
  if (in.parse(request))
    std::make_shared<contender>(in, request.name(), request.lease(), std::nullopt)->start(in.request.size());
}

void serve_campaign(const rpc& in) {
  pb::CampaignRequest request;
  if (in.parse(request))
    std::make_shared<contender>(in, request.name(), request.lease(), std::move(*request.mutable_value()))
        ->start(in.request.size());
}

}  // namespace quorate::etcd
