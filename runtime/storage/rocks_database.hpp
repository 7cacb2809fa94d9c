// SPDX-License-Identifier: BSD-3-Clause
// An open RocksDB database, as a node uses it.
#pragma once

#include "actors/errors.hpp"

#include <rocksdb/db.h>

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace quorate {

/// What `rocksdb::DB::Open` fills.
using opened_database = std::conditional_t<(ROCKSDB_MAJOR >= 10), std::unique_ptr<rocksdb::DB>, rocksdb::DB*>;

/// May a database be made where there is none? One that has gone missing must not come back empty.
/// `read_only`: it must exist, no file is created or changed, and every write fails.
enum class database : std::uint8_t { may_be_new, must_exist, read_only };

/// Called with a description when a database's files seem to be damaged, on the thread that noticed. It need not return.
using damage_listener = std::function<void(const std::string& why)>;

/// An open database with its column families; closed with its last owner.
class rocks_database {
public:
  using opened = std::variant<std::shared_ptr<rocks_database>, failure>;

  /// Opens, or makes, the database in `directory`. `what` is its name in messages. The first family is the
  /// default one. Errors: corrupt, in_use (another process has it open), io_failed.
  [[nodiscard]] static opened open(const std::string& what, const std::filesystem::path& directory,
                                   database presence, rocksdb::DBOptions options,
                                   const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                                   damage_listener on_damage = {});
  ~rocks_database();
  rocks_database(const rocks_database&) = delete;
  rocks_database& operator=(const rocks_database&) = delete;

  [[nodiscard]] rocksdb::DB& db() const { return *db_; }
  [[nodiscard]] rocksdb::ColumnFamilyHandle* family(std::size_t i) const { return families_[i]; }
  /// This database's name and directory in front of what RocksDB says. Corruption also goes to the damage listener.
  [[nodiscard]] failure describe(const rocksdb::Status& s) const;
  /// The same for a failed read, where `is_damage` decides what is corruption.
  [[nodiscard]] failure describe_read(const rocksdb::Status& s) const;
  /// Whether a failed read means that data is lost: wrong contents, a missing file or an unreadable sector. A lack of
  /// permissions, memory or descriptors does not.
  [[nodiscard]] static bool is_damage(const rocksdb::Status& s);
  /// An integer property of the first family; 0 if RocksDB does not provide it.
  [[nodiscard]] std::uint64_t property(const std::string& name) const;
  /// Of all table and blob files, including those that only open iterators still use.
  [[nodiscard]] std::uint64_t disk_bytes() const;
  /// The current table and blob files of the first family.
  [[nodiscard]] rocksdb::ColumnFamilyMetaData files() const;
  /// Flushes, and creates a database in `folder` that shares the files of this one.
  [[nodiscard]] rocksdb::Status create_checkpoint(const std::filesystem::path& folder) const;
  /// Expires when the database has been closed, and no longer touches its directory.
  [[nodiscard]] std::weak_ptr<const void> lifetime() const { return lifetime_; }

  /// Options that suit a small machine: few threads, no info log on disk, no statistics.
  [[nodiscard]] static rocksdb::DBOptions small_options();

private:
  static failure describe(const std::string& what, const rocksdb::Status& s);
  rocks_database() = default;

  std::shared_ptr<const void> lifetime_ = std::make_shared<char>();  ///< first, so that it is destroyed last
  std::string what_;
  damage_listener on_damage_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
};

}  // namespace quorate
