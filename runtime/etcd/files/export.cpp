// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/files/export.hpp"

#include "actors/messages.pb.h"
#include "runtime/etcd/files/auth_records.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/values.hpp"

namespace quorate::etcd_files {

namespace {

/// etcd stores changes in the order of their revisions. The history has that order, but the entries that were current at
/// the compacted revision have to be sorted.
class exporter {
public:
  exporter(const store_view& state, const export_options& options)
      : state_(state), options_(options), rows_(options.store.rows_in(state)), head_(kvs::head_of(*rows_)),
        auth_(auth_in(state, options.store.service())), oldest_(options.sorting) {}

  void run(const byte_sink& sink) {
    if (head_.closed)
      throw bad_file{"an import is in progress"};
    if (head_.compacted > 0) {
      scan(*rows_, kvs::current_prefix,
           [this](std::string_view key, std::string_view row) { keep_if_oldest(key, row); });
      scan_history([this](const kvs::change& one) {
        if (!one.before.empty())
          keep_if_oldest(one.key, one.before);
      });
    }
    bolt_writer::write([this](bolt_writer& out) { fill(out); }, sink);
  }

private:
  void check_cancelled() const {
    if (options_.check_cancelled)
      options_.check_cancelled();
  }

  /// `visit` gets the keys without the prefix.
  void scan(const store_view& rows, std::string_view prefix, const bolt_reader::visitor& visit) const {
    rows.scan(prefix, kvs::behind(prefix), [&](std::string_view key, std::string_view row) {
      check_cancelled();
      visit(key.substr(prefix.size()), row);
      return true;
    });
  }

  void scan_history(const std::function<void(const kvs::change&)>& visit) const {
    scan(*rows_, kvs::change_prefix, [&](std::string_view, std::string_view bytes) {
      const kvs::change_row row{bytes};
      for (std::size_t i = 0; i < row.size(); ++i) {
        const auto one = row.at(i);
        if (!one)
          throw kvs::damaged{"a row of changes is damaged"};
        if (one->at.main > head_.compacted)
          visit(*one);
      }
    });
  }

  void keep_if_oldest(std::string_view key, std::string_view row) {
    const auto e = kvs::stored_entry(row);
    if (e.deleted || e.mod.main > head_.compacted)
      return;
    std::string record;
    record.reserve(revision_key_bytes + sizeof(std::uint32_t) + key.size() + row.size());
    put_little(record.append(revision_key(e.mod)), static_cast<std::uint32_t>(key.size()));
    oldest_.add(std::move(record.append(key).append(row)));
  }

  /// Returns the revision.
  std::uint64_t add_change(bolt_writer& out, std::string_view key, std::string_view row) const {
    const auto e = kvs::stored_entry(row);
    if (e.deleted) {
      kvs::msg::KeyValue only_key;
      only_key.set_key(std::string{key});
      out.add(revision_key(e.mod) + tombstone_mark, only_key.SerializeAsString());
    } else {
      out.add(revision_key(e.mod), kvs::loaded_pair_of(*rows_, key, e, head_.clock_ms).SerializeAsString());
    }
    return e.mod.main;
  }

  void add_keys(bolt_writer& out) {
    std::uint64_t last = 1;
    oldest_.for_each([&](std::string_view record) {
      check_cancelled();
      byte_reader in{record.substr(revision_key_bytes)};
      const auto key = in.take(in.little<std::uint32_t>());
      last = add_change(out, key, in.take(in.left()));
    });
    scan_history([&](const kvs::change& one) { last = add_change(out, one.key, one.now); });
    // etcdutl takes the revision from the last record, and marks a skipped one in the same way.
    if (last < head_.revision)
      out.add(revision_key({head_.revision, 0}), {});
    out.end_bucket(buckets::key);
  }

  void add_leases(bolt_writer& out) const {
    scan(*rows_, kvs::lease_prefix, [&](std::string_view id, std::string_view row) {
      const auto stored = kvs::decode_lease(row);
      if (!stored)
        throw kvs::damaged{"a lease of the key-value store is damaged"};
      records::Lease lease;
      lease.set_id(static_cast<std::int64_t>(byte_reader{id}.big<std::uint64_t>()));
      // A lease that has ended may still have keys, which must not stay for ever.
      lease.set_ttl(stored->expires_at == 0 ? 1 : static_cast<std::int64_t>((stored->ttl_ms + 999) / 1'000));
      out.add(id, lease.SerializeAsString());
    });
    out.end_bucket(buckets::lease);
  }

  void add_own_rows(bolt_writer& out) const {
    constexpr std::size_t record_bytes = 256U << 10;
    std::uint64_t number = 0;
    records::OwnHead own;
    own.set_version(own_bucket_version);
    own.set_next(options_.next.value);
    own.set_auth_digest(digest_of(auth_));
    out.add(ordered_key(number++), own.SerializeAsString());
    wire::SnapshotRows rows;
    std::size_t bytes = 0;
    const auto add = [&](std::string_view key, std::string_view value) {
      check_cancelled();
      if (bytes >= record_bytes) {
        out.add(ordered_key(number++), std::exchange(rows, {}).SerializeAsString());
        bytes = 0;
      }
      rows.add_keys(std::string{key});
      rows.add_values(std::string{value});
      bytes += key.size() + value.size();
      return true;
    };
    if (const auto store = options_.store.prefix(); options_.store.has_services) {
      state_.scan(store_keys::machine, store, add);
      state_.scan(store_keys::end_of(store), store_keys::end_of(store_keys::machine), add);
    }
    state_.scan(store_keys::access, store_keys::end_of(store_keys::access), add);
    out.add(ordered_key(number), rows.SerializeAsString());
    out.end_bucket(buckets::own);
  }

  void fill(bolt_writer& out) {
    add_keys(out);
    add_leases(out);
    write_auth(auth_, out);
    add_own_rows(out);
    for (const auto key : {finished_compaction_key, scheduled_compaction_key})
      if (head_.compacted > 0)
        out.add(key, revision_key({head_.compacted, 0}));
    out.end_bucket(buckets::meta);
    // A restore fills these.
    for (const auto* name : {"alarm", "cluster", "members", "members_removed"})
      out.end_bucket(name);
  }

  const store_view& state_;
  const export_options& options_;
  const std::shared_ptr<const store_view> rows_;
  const kvs::head head_;
  const records::Auth auth_;
  record_sorter oldest_;
};

}  // namespace

void export_database(const store_view& state, const export_options& options, const byte_sink& sink) {
  exporter{state, options}.run(sink);
}

}  // namespace quorate::etcd_files
