// SPDX-License-Identifier: BSD-3-Clause
// etcd's Lock and Election services. Each contender has the key "<name>/<lease in hexadecimal>", and the
// oldest key holds the lock. etcd's client libraries use the same keys, so both kinds can be mixed.
#include "runtime/edges/etcd/etcd.pb.h"
#include "runtime/edges/etcd/services.hpp"
#include "runtime/edges/etcd/watch_service.hpp"
#include "runtime/edges/etcd/wire.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <array>
#include <charconv>

namespace quorate::etcd {

namespace {

constexpr known_error no_election_leader{grpc_code::unknown, "election: no leader"};
constexpr known_error not_election_leader{grpc_code::unknown, "election: not leader"};
constexpr known_error leader_key_missing{grpc_code::unknown, "\"leader\" field must be provided"};
constexpr known_error contender_expired{grpc_code::unknown, "mutex: session is expired"};

constexpr std::int64_t default_lease_seconds = 60;
constexpr std::chrono::milliseconds contender_retry_interval{250};

std::string contender_key(const std::string& name, std::int64_t lease) {
  std::array<char, 20> digits{};
  const auto* const end = std::to_chars(digits.data(), digits.data() + digits.size(), lease, 16).ptr;
  return name + "/" + std::string{digits.data(), static_cast<std::size_t>(end - digits.data())};
}

std::string contenders_begin(const std::string& name) {
  return name + "/";
}

std::string contenders_end(const std::string& name) {
  return name + static_cast<char>('/' + 1);
}

access_need need_of_contenders(const context& node, const std::string& name) {
  return {access_verb::read, node.service(), contenders_begin(name), contenders_end(name)};
}

/// Selects the oldest or the newest contender.
void select_contender(kvs::msg::Range& range, const std::string& name, kvs::msg::Range::Order order) {
  range.set_key(contenders_begin(name));
  range.set_range_end(contenders_end(name));
  range.set_sort_target(kvs::msg::Range::CREATE);
  range.set_sort_order(order);
  range.set_limit(1);
}

/// Adds the condition that `key` was created at `revision`; 0 means that it does not exist.
kvs::msg::Txn& if_created_at(kvs::msg::Command& command, const std::string& key, std::int64_t revision) {
  auto& compare = *command.mutable_txn()->add_compare();
  compare.set_key(key);
  compare.set_target(kvs::msg::Compare::CREATE);
  compare.set_create_revision(revision);
  return *command.mutable_txn();
}

void set_put(kvs::msg::Op& op, const std::string& key, const std::string& value, std::int64_t lease) {
  op.mutable_put()->set_key(key);
  op.mutable_put()->set_value(value);
  op.mutable_put()->set_lease(lease);
}

/// Whether a read that failed with this code may succeed later.
bool is_transient(errc code) {
  return code == errc::no_quorum || code == errc::unknown_outcome || code == errc::overloaded;
}

/// A call to Lock or Campaign: creates its key, and waits until all older keys are gone. If the call ends in
/// any other way, the key is deleted.
class contender : public std::enable_shared_from_this<contender> {
public:
  /// `value` is set for Campaign. Without a lease, the contender gets a new one.
  contender(const rpc& in, std::string name, std::int64_t lease, std::optional<std::string> value)
      : node_(in.node), watches_(in.watches), call_(in.call), name_(std::move(name)),
        needs_lease_(lease == 0), lease_(lease == 0 ? draw_lease_id() : lease),
        key_(contender_key(name_, lease_)), value_(std::move(value)) {}

  void start(std::size_t request_bytes) {
    auto own_key = access_need::key(access_verb::write, key_);
    own_key.service = node_.service();
    const auto self = shared_from_this();
    call_->set_handlers({.on_cancel = [self] { self->withdraw(); }});
    node_.admit(call_,
                {.audited = audit_class::write,
                 .bytes = request_bytes,
                 .needs = {own_key, need_of_contenders(node_, name_)}},
                [self](principal who) {
                  self->who_ = std::move(who);
                  if (self->needs_lease_)
                    self->grant_lease();
                  else
                    self->enter();
                });
  }

private:
  void submit(request_kind kind, const google::protobuf::MessageLite& message,
              void (contender::*next)(const client_reply&)) {
    auto request = node_.store_request(kind, message.SerializeAsString());
    request.who = who_;
    node_.submit(std::move(request), [self = shared_from_this(), next](const client_reply& reply) {
      if (next != nullptr)
        (*self.*next)(reply);
    });
  }

  void grant_lease() {
    kvs::msg::Command command;
    command.mutable_grant()->set_id(lease_);
    command.mutable_grant()->set_ttl(default_lease_seconds);
    submit(request_kind::write, command, &contender::on_lease);
  }

  void on_lease(const client_reply& reply) {
    if (!call_->ended() && succeeded(*call_, reply))
      enter();
  }

  void enter() {
    kvs::msg::Command command;
    auto& txn = if_created_at(command, key_, 0);
    set_put(*txn.add_success(), key_, value_.value_or(""), lease_);
    auto& existing = *txn.add_failure()->mutable_range();
    existing.set_key(key_);
    existing.set_keys_only(true);
    if (value_) {
      auto& update = *txn.add_failure()->mutable_txn();
      auto& differs = *update.add_compare();
      differs.set_key(key_);
      differs.set_target(kvs::msg::Compare::VALUE);
      differs.set_result(kvs::msg::Compare::NOT_EQUAL);
      differs.set_value(*value_);
      set_put(*update.add_success(), key_, *value_, lease_);
    }
    submit(request_kind::write, command, &contender::on_entered);
  }

  void on_entered(const client_reply& reply) {
    kvs::msg::Answer answer;
    if (!read_answer(*call_, reply, answer))
      return;
    const auto& txn = answer.txn();
    if (!txn.succeeded() && (txn.responses().empty() || txn.responses(0).range().entries().empty()))
      return fail(*call_, errors::unreadable_answer);
    created_ = txn.succeeded() ? answer.revision() : txn.responses(0).range().entries(0).create_revision();
    if (call_->ended())
      withdraw();
    else
      read_queue();
  }

  /// Reads the contender's own key and its predecessor at one revision.
  void read_queue() {
    if (call_->ended())
      return;
    kvs::msg::Query query;
    auto& own = *query.mutable_txn()->add_success()->mutable_range();
    own.set_key(key_);
    own.set_keys_only(true);
    auto& older = *query.mutable_txn()->add_success()->mutable_range();
    select_contender(older, name_, kvs::msg::Range::DESCEND);
    older.set_max_create_revision(created_ - 1);
    older.set_keys_only(true);
    submit(request_kind::read, query, &contender::on_queue);
  }

  void on_queue(const client_reply& reply) {
    if (call_->ended())
      return;
    const auto read_again = [weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->read_queue();
    };
    // The call fails only after its key is gone, so that a retry at another node cannot lose it.
    if (node_.server().draining())
      return withdraw(&contender::on_stopped);
    drain_ = node_.on_drain(read_again);
    if (is_transient(reply.code)) {
      retry_ = node_.server().after(contender_retry_interval, read_again);
      return;
    }
    kvs::msg::TxnAnswer answer;
    if (!read_answer(*call_, reply, answer))
      return withdraw();
    if (answer.responses_size() != 2)
      return fail(*call_, errors::unreadable_answer);
    const auto& own = answer.responses(0).range().entries();
    if (own.empty() || own[0].create_revision() != created_)
      return fail(*call_, contender_expired);
    const auto& older = answer.responses(1).range().entries();
    if (older.empty())
      return succeed(answer.revision());
    wait_ = watches_.wait_for_change(
        {.key = older[0].key(), .start_revision = answer.revision() + 1, .deletes_only = true},
        [read_again](const std::vector<key_change>&) { read_again(); });
  }

  void succeed(std::int64_t revision) {
    node_.reply_with(*call_, revision, [this](std::string& out) {
      if (!value_)
        return append_bytes(out, 2, key_);
      pb::LeaderKey leader;
      leader.set_name(name_);
      leader.set_key(key_);
      leader.set_rev(created_);
      leader.set_lease(lease_);
      append_bytes(out, 2, leader.SerializeAsString());
    });
  }

  void on_stopped(const client_reply&) { fail(*call_, errors::not_executed); }

  void withdraw(void (contender::*next)(const client_reply&) = nullptr) {
    if (created_ == 0)
      return;
    kvs::msg::Command command;
    if_created_at(command, key_, std::exchange(created_, 0))
        .add_success()
        ->mutable_delete_range()
        ->set_key(key_);
    submit(request_kind::write, command, next);
  }

  context& node_;
  watch_service& watches_;
  grpc_call_ptr call_;
  std::string name_;
  bool needs_lease_;
  std::int64_t lease_;
  std::string key_;
  std::optional<std::string> value_;
  principal who_;
  std::int64_t created_ = 0;  ///< the key's revision, once it is known
  std::shared_ptr<void> drain_;
  change_wait wait_;
  grpc_timer retry_;
};

client_request leader_query(const context& node, const std::string& name, std::int64_t revision) {
  kvs::msg::Query query;
  select_contender(*query.mutable_range(), name, kvs::msg::Range::ASCEND);
  query.mutable_range()->set_revision(revision);
  return node.store_request(request_kind::read, query.SerializeAsString());
}

/// A call to Observe: reads the leader at each revision that changes a contender, and sends it if it differs.
class election_observer : public std::enable_shared_from_this<election_observer> {
public:
  election_observer(const rpc& in, std::string name)
      : node_(in.node), watches_(in.watches), call_(in.call), name_(std::move(name)) {}

  void start() {
    const auto self = shared_from_this();
    call_->set_handlers({.on_writable = [self] {
      if (std::exchange(self->stalled_, false))
        self->read();
    }});
    node_.end_without_leader(call_);
    node_.admit(call_, {.audited = audit_class::read, .needs = {need_of_contenders(node_, name_)}},
                [self](principal who) {
                  self->who_ = std::move(who);
                  self->read();
                });
  }

private:
  void read() {
    if (call_->ended())
      return;
    if (node_.access().has_expired(who_))
      return fail(*call_, errors::invalid_token);
    stalled_ = !call_->writable();
    if (stalled_)
      return;
    auto request = leader_query(node_, name_, revision_);
    request.who = who_;
    node_.submit(std::move(request),
                 [self = shared_from_this()](const client_reply& reply) { self->on_leader(reply); });
  }

  void on_leader(const client_reply& reply) {
    using namespace kvs::msg;
    if (call_->ended())
      return;
    const auto read_at = [weak = weak_from_this()](std::int64_t revision) {
      if (const auto self = weak.lock()) {
        self->revision_ = revision;
        self->read();
      }
    };
    if (reply.code == errc::compacted)
      return read_at(0);
    if (is_transient(reply.code)) {
      retry_ = node_.server().after(contender_retry_interval, [read_at, at = revision_] { read_at(at); });
      return;
    }
    if (!succeeded(*call_, reply))
      return;
    const auto answer = reply.body.view();
    const auto at = revision_ != 0 ? revision_ : number_in(answer, RangeAnswer::kRevisionFieldNumber);
    const auto leader = bytes_in(answer, RangeAnswer::kEntriesFieldNumber);
    if (!leader.empty() && leader != sent_) {
      sent_ = leader;
      std::string response;
      node_.append_header(response, at);
      append_key_value(response, 2, leader);
      call_->send(response);
    }
    wait_ = watches_.wait_for_change(
        {.key = contenders_begin(name_), .range_end = contenders_end(name_), .start_revision = at + 1},
        [read_at](const std::vector<key_change>& changes) {
          read_at(changes.empty() ? 0 : changes[0].revision);
        });
  }

  context& node_;
  watch_service& watches_;
  grpc_call_ptr call_;
  std::string name_;
  principal who_;
  std::int64_t revision_ = 0;  ///< of the next read; 0: the present
  std::string sent_;
  bool stalled_ = false;
  change_wait wait_;
  grpc_timer retry_;
};

void respond_to_proclaim(context& node, const grpc_call_ptr& call, const payload& request,
                         const principal& who, std::string_view answer) {
  using namespace kvs::msg;
  if (number_in(bytes_in(answer, Answer::kTxnFieldNumber), TxnAnswer::kSucceededFieldNumber) == 0)
    return fail(*call, not_election_leader);
  respond_with_header(node, call, request, who, answer);
}

void respond_with_leader(context& node, const grpc_call_ptr& call, const payload&, const principal&,
                         std::string_view answer) {
  using kvs::msg::RangeAnswer;
  const auto leader = bytes_in(answer, RangeAnswer::kEntriesFieldNumber);
  if (leader.empty())
    return fail(*call, no_election_leader);
  node.reply_with(*call, number_in(answer, RangeAnswer::kRevisionFieldNumber),
                  [leader](std::string& out) { append_key_value(out, 2, leader); });
}

void execute_command(const rpc& in, const kvs::msg::Command& command, responder respond) {
  in.node.execute(in.call, in.node.store_request(request_kind::write, command.SerializeAsString()), respond);
}

}  // namespace

void serve_lock(const rpc& in) {
  pb::LockRequest request;
  if (in.parse(request))
    std::make_shared<contender>(in, request.name(), request.lease(), std::nullopt)->start(in.request.size());
}

void serve_unlock(const rpc& in) {
  pb::UnlockRequest request;
  if (!in.parse(request))
    return;
  kvs::msg::Command command;
  command.mutable_delete_range()->set_key(request.key());
  execute_command(in, command, respond_with_header);
}

void serve_campaign(const rpc& in) {
  pb::CampaignRequest request;
  if (in.parse(request))
    std::make_shared<contender>(in, request.name(), request.lease(), request.value())
        ->start(in.request.size());
}

void serve_proclaim(const rpc& in) {
  pb::ProclaimRequest request;
  if (!in.parse(request))
    return;
  if (!request.has_leader())
    return fail(*in.call, leader_key_missing);
  const auto& leader = request.leader();
  kvs::msg::Command command;
  set_put(*if_created_at(command, leader.key(), leader.rev()).add_success(), leader.key(), request.value(),
          leader.lease());
  execute_command(in, command, respond_to_proclaim);
}

void serve_resign(const rpc& in) {
  pb::ResignRequest request;
  if (!in.parse(request))
    return;
  if (!request.has_leader())
    return fail(*in.call, leader_key_missing);
  const auto& leader = request.leader();
  kvs::msg::Command command;
  if_created_at(command, leader.key(), leader.rev())
      .add_success()
      ->mutable_delete_range()
      ->set_key(leader.key());
  execute_command(in, command, respond_with_header);
}

void serve_leader(const rpc& in) {
  pb::LeaderRequest request;
  if (in.parse(request))
    in.node.execute(in.call, leader_query(in.node, request.name(), 0), respond_with_leader);
}

void serve_observe(const rpc& in) {
  pb::LeaderRequest request;
  if (in.parse(request))
    std::make_shared<election_observer>(in, request.name())->start();
}

}  // namespace quorate::etcd
