// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/kv.hpp"

#include "runtime/client/kv_event_reader.hpp"
#include "runtime/machines/kv/read_only.hpp"
#include "runtime/machines/kv/reading.hpp"

#include <future>
#include <mutex>
#include <random>
#include <thread>

namespace quorate {

namespace {

using namespace std::chrono_literals;

template <class Value>
kv::answer<Value> read_answer(const client::answer& from) {
  kv::answer<Value> out{from.code, {}, {}};
  const auto bytes = from.shown.empty() ? from.body.view() : from.shown.view();
  if (from.code != errc::ok)
    out.why = from.body.view();
  else if (!out.value().ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    out = {errc::corrupt, "the key-value store's response cannot be parsed", {}};
  return out;
}

/// Calls `ask` with a callback, and waits for it.
template <class Value, class Ask>
kv::answer<Value> wait_for(const kv_transport& through, Ask ask) {
  through.connection().check_may_block();
  std::promise<kv::answer<Value>> told;
  ask([&told](kv::answer<Value> a) { told.set_value(std::move(a)); });
  return told.get_future().get();
}

/// Runs a transaction as a query. Returns nothing if it has to go through the log: it writes, or the node is too old to
/// report the revision.
std::optional<kv::answer<kvs::msg::Answer>> query_txn(const kv_transport& through, const kvs::msg::Txn& txn) {
  if (!kvs::is_read_only(txn))
    return std::nullopt;
  kvs::msg::Query q;
  *q.mutable_txn() = txn;
  auto read = wait_for<kvs::msg::TxnAnswer>(through, [&](auto done) {
    through.query(q, [done](const client::answer& a) { done(read_answer<kvs::msg::TxnAnswer>(a)); });
  });
  kv::answer<kvs::msg::Answer> out{read.code, read.why, {}};
  if (!read.ok())
    return out;
  if (read.value().revision() == 0)
    return std::nullopt;
  out.value().set_revision(read.value().revision());
  read.value().clear_revision();
  *out.value().mutable_txn() = std::move(read.value());
  return out;
}

/// Returns a callback that passes changes to `told`, and an error to `ended`.
template <class Told>
auto with_end(Told told, kv_watch::end_callback ended) {
  if (!ended)
    throw std::invalid_argument{"a watch needs a callback for its end"};
  return
      [told = std::move(told), ended = std::move(ended)](const kv_watch::events& now, const auto&... cursor) {
        if (now.code == errc::ok)
          told(now, cursor...);
        else
          ended({now.code, now.why});
      };
}

}  // namespace

void kv::finish(const std::string& command, const client::answer& a, callback<kvs::msg::Answer> done) {
  if (a.code != errc::ok || !a.shown_before) {
    done(read_answer<kvs::msg::Answer>(a));
    return;
  }
  // It was executed before, and only a part of its answer was remembered.
  kvs::msg::Query again;
  again.mutable_again()->set_command(command);
  again.mutable_again()->set_answer(std::string{a.body.view()});
  transport_.query(again, [done = std::move(done)](const client::answer& whole) {
    auto out = read_answer<kvs::msg::Answer>(whole);
    // That nobody has answered this question says nothing of the command.
    if (never_ordered(out.code) || out.code == errc::no_such_keyspace || out.code == errc::forbidden)
      out = {
          errc::unknown_outcome, "the command was executed, but its result cannot be read: " + out.why, {}};
    done(std::move(out));
  });
}

void kv::execute(const kvs::msg::Command& command, callback<kvs::msg::Answer> done) {
  const auto body = command.SerializeAsString();
  transport_.submit(command,
                    [this, body, done = std::move(done)](const client::answer& a) { finish(body, a, done); });
}

kv::answer<kvs::msg::Answer> kv::execute(const kvs::msg::Command& command) {
  return wait_for<kvs::msg::Answer>(transport_, [&](auto done) { execute(command, std::move(done)); });
}

void kv::read(const kvs::msg::Range& range, callback<kvs::msg::RangeAnswer> done) {
  kvs::msg::Query q;
  *q.mutable_range() = range;
  transport_.query(
      q, [done = std::move(done)](const client::answer& a) { done(read_answer<kvs::msg::RangeAnswer>(a)); });
}

kv::answer<kvs::msg::RangeAnswer> kv::read(const kvs::msg::Range& range) {
  return wait_for<kvs::msg::RangeAnswer>(transport_, [&](auto done) { read(range, std::move(done)); });
}

kv::answer<kvs::msg::Answer> kv::put(std::string_view key, std::string_view value, const put_options& how) {
  kvs::msg::Command c;
  auto& put = *c.mutable_put();
  put.set_key(std::string{key});
  put.set_value(std::string{value});
  put.set_lease(how.lease);
  put.set_ttl_ms(how.ttl.count());
  put.set_content_type(how.content_type);
  return execute(c);
}

kv::answer<kvs::msg::RangeAnswer> kv::get(std::string_view key) {
  kvs::msg::Range r;
  r.set_key(std::string{key});
  return read(r);
}

kv::answer<kvs::msg::RangeAnswer> kv::list(std::string_view prefix) {
  return read(under(prefix));
}

std::optional<std::string> kv::value(std::string_view key) {
  const auto found = get(key);
  return found.value().entries_size() == 0 ? std::nullopt : std::optional{found.value().entries(0).value()};
}

std::map<std::string, std::string> kv::values(std::string_view prefix) {
  std::map<std::string, std::string> out;
  auto range = under(prefix);
  // Each page has to arrive within the client's deadline.
  range.set_bytes_max(std::uint64_t{8} << 20);
  for (auto more = true; more;) {
    const auto page = read(range);
    for (const auto& e : page.value().entries())
      out.emplace(e.key().substr(prefix.size()), e.value());
    more = page.value().more() && page.value().entries_size() > 0;
    if (more)
      range.set_key(page.value().entries(page.value().entries_size() - 1).key() + '\0');
    // All of it at one moment.
    range.set_revision(page.value().moment());
    *range.mutable_shard_revisions() = page.value().shard_revisions();
  }
  return out;
}

kvs::msg::Range kv::under(std::string_view prefix) {
  kvs::msg::Range r;
  kvs::key_range::under(prefix).name(r);
  return r;
}

kv::answer<kvs::msg::Answer> kv::del(std::string_view key) {
  kvs::msg::Command c;
  c.mutable_delete_range()->set_key(std::string{key});
  return execute(c);
}

kv::answer<kvs::msg::Answer> kv::txn(const kvs::msg::Txn& txn) {
  if (auto read = query_txn(transport_, txn))
    return std::move(*read);
  kvs::msg::Command c;
  *c.mutable_txn() = txn;
  return execute(c);
}

kv::answer<kvs::msg::Answer> kv::settle(const kvs::msg::Txn& txn) {
  if (auto read = query_txn(transport_, txn); read && read->ok())
    return std::move(*read);
  kvs::msg::Command c;
  *c.mutable_txn() = txn;
  const auto body = c.SerializeAsString();
  const auto told = transport_.settle(c);
  for (auto tries = 0;; ++tries) {
    auto out =
        wait_for<kvs::msg::Answer>(transport_, [&](auto done) { finish(body, told, std::move(done)); });
    // It was executed; only what it has found is still to be read.
    if (out.code != errc::unknown_outcome || told.code != errc::ok || tries == 10)
      return out;
    std::this_thread::sleep_for(50ms);
  }
}

kvs::msg::TxnAnswer kv::commit(const kvs::msg::Txn& txn) {
  auto told = settle(txn);
  return std::move(*told.value().mutable_txn());
}

kvs::msg::Command kv::lease_command(std::string_view key) const {
  kvs::msg::Command c;
  if (transport_.in_keyspace())
    c.set_lease_key(std::string{key});
  return c;
}

kv::answer<kvs::msg::Answer> kv::grant(std::chrono::milliseconds ttl) {
  return grant(ttl, {});
}

kv::answer<kvs::msg::Answer> kv::grant(std::chrono::milliseconds ttl, std::string_view key) {
  std::random_device random;
  auto c = lease_command(key);
  c.mutable_grant()->set_ttl_ms(ttl.count());
  c.mutable_grant()->set_id(
      static_cast<std::int64_t>((std::uint64_t{random()} << 20 ^ random()) | std::uint64_t{1} << 32));
  return execute(c);
}

kv::answer<kvs::msg::Answer> kv::keep_alive(std::int64_t lease) {
  return keep_alive(lease, {});
}

kv::answer<kvs::msg::Answer> kv::keep_alive(std::int64_t lease, std::string_view key) {
  auto c = lease_command(key);
  c.mutable_keep_alive()->add_ids(lease);
  return execute(c);
}

kv::answer<kvs::msg::Answer> kv::revoke(std::int64_t lease) {
  return revoke(lease, {});
}

kv::answer<kvs::msg::Answer> kv::revoke(std::int64_t lease, std::string_view key) {
  auto c = lease_command(key);
  c.mutable_revoke()->set_id(lease);
  return execute(c);
}

// --- watches -------------------------------------------------------------------------------------

kv_watch::kv_watch(client& through, const kvs::msg::Range& range, callback told)
    : kv_watch(kv_transport{through}, range, std::move(told)) {}

kv_watch::kv_watch(const kv_transport& through, const kvs::msg::Range& range, callback told)
    : client_(through.connection()) {
  if (const auto wrong = through.check_one_shard(range)) {
    told({wrong->code, wrong->message + " (kv::watch_all watches all shards)"});
    return;
  }
  const auto own = std::make_shared<kv_event_reader>();
  own->range = kvs::key_range::of(range.key(), range.range_end());
  own->told = std::move(told);
  auto from = static_cast<std::uint64_t>(range.revision());
  const auto probe = kv_transport::probe_of(range);
  // In a keyspace, the probe also brings the client's routes up to date before the shard is chosen.
  const auto probes_first = range.revision() <= 0 || through.in_keyspace();
  if (probes_first) {
    const auto at = wait_for<kvs::msg::RangeAnswer>(through, [&](auto done) {
      through.query(probe, [done](const client::answer& a) { done(read_answer<kvs::msg::RangeAnswer>(a)); });
    });
    if (!at.ok()) {
      own->told({at.code, at.why});
      return;
    }
    // From now on: whatever is acknowledged after this is told, at whichever node the stream begins.
    if (range.revision() <= 0)
      from = static_cast<std::uint64_t>(at.value().revision()) + 1;
  }
  // The first revision is the empty store.
  from = std::max<std::uint64_t>(from, 2);
  own->next = kvs::place{from, 0};
  stream_ = through.follow(
      range, from, [own](const feed_part& part) { own->take(part); }, range.revision() <= 0);
  // The node hides unreadable keys from the stream, which would leave a forbidden watch silent.
  if (!probes_first)
    through.query(probe, [watch = std::weak_ptr{own}](const client::answer& result) {
      if (const auto open = watch.lock(); open && result.code == errc::forbidden)
        open->take({token{}, {}, result.code, result.body});
    });
}

kv_watch::~kv_watch() {
  client_.unfollow(stream_);
}

std::unique_ptr<kv_watch> kv::watch(const kvs::msg::Range& range, kv_watch::callback told,
                                    kv_watch::end_callback ended) {
  return std::make_unique<kv_watch>(transport_, range, with_end(std::move(told), std::move(ended)));
}

std::unique_ptr<kv_watch> kv::watch(std::string_view prefix, kv_watch::callback told,
                                    kv_watch::end_callback ended) {
  return watch(under(prefix), std::move(told), std::move(ended));
}

kv::answer<keyspace_cursor> kv::cursor(std::string_view prefix) {
  auto found = transport_.newest_cursor(under(prefix));
  if (auto* wrong = std::get_if<failure>(&found))
    return {wrong->code, std::move(wrong->message), {}};
  return {errc::ok, {}, std::get<keyspace_cursor>(std::move(found))};
}

std::unique_ptr<keyspace_watch> kv::watch_all(std::string_view prefix, keyspace_watch::callback told,
                                              kv_watch::end_callback ended, keyspace_cursor from) {
  return std::make_unique<keyspace_watch>(transport_, under(prefix),
                                          with_end(std::move(told), std::move(ended)), std::move(from));
}

}  // namespace quorate
