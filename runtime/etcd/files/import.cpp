// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/files/import.hpp"

#include "actors/limits.hpp"
#include "actors/messages.pb.h"
#include "runtime/access/rows.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/base/files/sha256.hpp"
#include "runtime/etcd/files/auth_records.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/large_requests.hpp"

namespace quorate::etcd_files {

namespace {

/// Leaves room for all later revisions and log entries.
constexpr std::uint64_t imported_revision_max = INT64_MAX / 2;
constexpr std::uint64_t imported_index_max = std::uint64_t{1} << 48;
/// Users' generations count commands, and those of the import must lie before the log's.
constexpr std::uint64_t imported_index_min = 2;
static_assert(imported_index_min * limits::batch_commands_max > limits::users_max + limits::roles_max + 8);

bad_file damaged_at(std::uint64_t revision, const std::string& what) {
  return bad_file{"the file is damaged: revision " + std::to_string(revision) + " " + what};
}

std::uint64_t revision_in(std::string_view key) {
  const auto revision = byte_reader{key}.big<std::uint64_t>();
  if (key.size() < revision_key_bytes || key[sizeof revision] != '_' || revision > imported_revision_max)
    throw bad_file{"the file is damaged: a revision is invalid"};
  return revision;
}

/// The result points into `kv`.
kvs::entry entry_of(const kvs::msg::KeyValue& kv, std::uint64_t revision) {
  if (kv.key().size() > kvs::key_bytes_max || kv.key().size() + kv.value().size() > kvs::large_pair_bytes_max)
    throw bad_file{"the key " + quorate::quoted(kv.key()) + " is too large: a key has at most " +
                   std::to_string(kvs::key_bytes_max) + " bytes, and " +
                   std::to_string(kvs::large_pair_bytes_max) +
                   " with its value. Delete it in etcd, compact, and save a new snapshot"};
  const auto ttl_ms = static_cast<std::uint64_t>(kv.ttl_ms());
  if (kv.key().empty() || kv.version() < 1 || kv.create_revision() < 1 ||
      kv.create_revision() > kv.mod_revision() || static_cast<std::uint64_t>(kv.mod_revision()) != revision ||
      ttl_ms > 2 * kvs::ttl_ms_max || kv.content_type().size() > kvs::content_type_bytes_max)
    throw damaged_at(revision, "has an impossible record");
  return {.mod = {revision, 0},
          .create = static_cast<std::uint64_t>(kv.create_revision()),
          .version = static_cast<std::uint64_t>(kv.version()),
          .lease = static_cast<std::uint64_t>(kv.lease()),
          .expires_at = ttl_ms,
          .content_type = kv.content_type(),
          .value = kv.value()};
}

class importer {
public:
  importer(const bolt_reader& database, changing_state& to, const import_options& options)
      : database_(database), to_(to), options_(options), rows_(options.store.rows_in(to)) {}

  [[nodiscard]] imported run() {
    if (!database_.has_bucket(buckets::key) || !database_.has_bucket(buckets::meta))
      throw bad_file{"it is not an etcd database: a bucket is missing"};
    const auto next = import_users_and_own_rows();
    for (const auto key : {scheduled_compaction_key, finished_compaction_key})
      if (const auto value = database_.get(buckets::meta, key); !value.empty())
        compacted_ = std::max(compacted_, revision_in(value));
    begin_batch();
    if (compacted_ > 0)
      batch_->skip_to(compacted_);
    database_.scan(buckets::key,
                   [this](std::string_view key, std::string_view value) { add_change(key, value); });
    batch_->end_revision();
    database_.scan(buckets::lease, [this](std::string_view, std::string_view value) { add_lease(value); });
    end_batch();
    return {next, batch_->state().revision, batch_->state().keys,
            digest_.add(ordered_key(next.value)).finish()};
  }

private:
  /// About what a record costs in a batch beyond its bytes.
  static constexpr std::size_t record_overhead_bytes = 256;

  void write(const store_batch& changes) {
    for (const auto& op : changes.ops())
      digest_.add(ordered_key(op.key.size() << 32 | op.value.size())).add(op.key).add(op.value);
    if (const auto failed = to_.write(changes, log_index{0}))
      throw bad_file{"the imported state cannot be written: " + failed->message};
  }

  void begin_batch() {
    batch_.reset();
    batch_.emplace(changes_.emplace(rows_.get(), kvs::large_requests_level), options_.history);
    batch_bytes_ = 0;
  }

  void end_batch() {
    batch_->finish();
    store_batch changes;
    changes_->keep(changes, options_.store.prefix());
    write(changes);
    if (options_.progress)
      options_.progress(total_bytes_);
  }

  /// Begins a new batch if this one is full. One revision may delete any number of keys, so it may span batches.
  void make_room(std::size_t bytes, bool continues_revision) {
    if (!continues_revision)
      batch_->end_revision();
    if (batch_bytes_ >= options_.batch_bytes) {
      const auto changes = batch_->suspend_revision();
      end_batch();
      begin_batch();
      if (continues_revision)
        batch_->resume_revision(changes);
    }
    batch_bytes_ += bytes + record_overhead_bytes;
    total_bytes_ += bytes;
  }

  void add_change(std::string_view key, std::string_view value) {
    const auto revision = revision_in(key);
    const auto is_deletion = key.size() > revision_key_bytes;
    const auto current = batch_->state().revision;
    // `etcdutl snapshot restore --bump-revision` marks the new revision with an empty record.
    if (value.empty() && revision <= compacted_)
      return;
    if (revision < 2 ||
        (is_deletion && (key.size() != revision_key_bytes + 1 || key.back() != tombstone_mark)))
      throw damaged_at(revision, "has an impossible record");
    if (revision > current + 1)
      throw damaged_at(current + 1, "is missing");
    const auto kv = parse_record<kvs::msg::KeyValue>(buckets::key, value);
    make_room(value.size(), revision > compacted_ && revision == current);
    if (revision <= compacted_)
      return is_deletion ? batch_->unload(kv.key()) : batch_->load(kv.key(), entry_of(kv, revision));
    if (!is_deletion)
      return batch_->replay(kv.key(), entry_of(kv, revision));
    if (!kvs::moment{*changes_, kvs::now}.get_stored(kv.key()))
      throw damaged_at(revision, "deletes a key that does not exist");
    kvs::entry deletion;
    deletion.mod.main = revision;
    deletion.deleted = true;
    batch_->replay(kv.key(), deletion);
  }

  void add_lease(std::string_view value) {
    const auto lease = parse_record<records::Lease>(buckets::lease, value);
    make_room(value.size(), false);
    if (const auto failed = batch_->grant(lease.id(), std::max<std::int64_t>(lease.ttl(), 1)))
      throw bad_file{"the lease " + std::to_string(lease.id()) + " cannot be imported. " + failed->message};
  }

  void add_own_rows(const wire::SnapshotRows& rows, bool with_users) {
    if (rows.keys_size() != rows.values_size())
      throw bad_file{"the file is damaged: the bucket \"quorate\" has an impossible record"};
    store_batch changes;
    for (int i = 0; i < rows.keys_size(); ++i)
      if (const auto& key = rows.keys(i);
          key.starts_with(store_keys::access)
              ? with_users && (options_.has_etcd_users || key != access_rows::etcd_users)
              : key.starts_with(store_keys::machine) && !key.starts_with(options_.store.prefix()))
        changes.put(key, rows.values(i));
    write(changes);
  }

  [[nodiscard]] log_index import_users_and_own_rows() {
    const auto auth = read_auth(database_);
    const auto auth_digest = digest_of(auth);
    records::OwnHead own;
    database_.scan(buckets::own, [&](std::string_view, std::string_view value) {
      if (own.version() != 0)
        return add_own_rows(parse_record<wire::SnapshotRows>(buckets::own, value),
                            own.auth_digest() == auth_digest);
      own = parse_record<records::OwnHead>(buckets::own, value);
      if (own.version() != own_bucket_version || own.next() > imported_index_max)
        throw bad_file{"it was written by a newer version of Quorate; upgrade this program"};
    });
    auto users = own.auth_digest() == auth_digest
                     ? store_batch{}
                     : rows_of(auth, options_.store.service(), options_.has_etcd_users);
    if (options_.requires_users)
      access_rules{true}.begin(users);
    write(users);
    const auto rules = access_rules::load(to_, options_.requires_users);
    if (std::holds_alternative<failure>(rules))
      throw bad_file{"the file is damaged: its users cannot be read"};
    if (options_.requires_users && !std::get<access_rules>(rules).has_admin())
      throw bad_file{"none of its users has the role root; grant it, and save a new snapshot"};
    return log_index{std::max(own.next(), imported_index_min)};
  }

  const bolt_reader& database_;
  changing_state& to_;
  const import_options& options_;
  const std::shared_ptr<const store_view> rows_;
  std::optional<batch_state> changes_;
  std::optional<kvs::batch> batch_;
  std::size_t batch_bytes_ = 0;
  std::uint64_t total_bytes_ = 0;
  std::uint64_t compacted_ = 0;
  sha256 digest_;
};

}  // namespace

imported import_database(const bolt_reader& database, changing_state& to, const import_options& options) {
  return importer{database, to, options}.run();
}

}  // namespace quorate::etcd_files
