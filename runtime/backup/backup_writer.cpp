// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/backup_writer.hpp"

#include "actors/ensure.hpp"
#include "runtime/backup/digests.hpp"
#include "runtime/base/files/sha256.hpp"
#include "runtime/encoding/hex.hpp"

#include <ctime>

namespace quorate::backups {

/// Encrypts a file if there is a key, and records its size and checksum.
class backup_writer::recorded_file final : public file_writer {
public:
  recorded_file(const backup_writer& owner, const std::string& path, manifest::file& record)
      : file_(owner.place_.create(owner.folder_ + owner.contents_.stored_path(path))), record_(record) {
    if (owner.key_)
      cipher_.emplace(chunk_cipher::direction::encrypt, owner.contents_.file_key(*owner.key_, path),
                      [this](std::string_view bytes) { store(bytes); });
  }

  void write(std::string_view bytes) override { cipher_ ? cipher_->add(bytes) : store(bytes); }

  void commit() override {
    if (cipher_)
      cipher_->finish();
    file_->commit();
    record_.sha256 = encoding::to_hex(sum_.finish());
  }

private:
  void store(std::string_view bytes) {
    record_.bytes += bytes.size();
    sum_.add(bytes);
    file_->write(bytes);
  }

  std::unique_ptr<file_writer> file_;
  manifest::file& record_;
  sha256 sum_;
  std::optional<chunk_cipher> cipher_;
};

backup_writer::backup_writer(const target& place, cut_description cut, std::optional<backup_key> key)
    : place_(place), key_(std::move(key)) {
  contents_.name = new_backup_name(cut.taken_ms);
  contents_.cut = std::move(cut);
  folder_ = contents_.name + "/";
  if (key_) {
    contents_.key_id = key_->id();
    contents_.salt = encoding::to_hex(random_bytes(32));
  }
}

void backup_writer::mark_running() {
  try {
    place_.put(folder_ + incomplete_file, "This backup is being written, or that was interrupted.\n");
    is_marked_ = true;
  } catch (const std::runtime_error&) {
    // A write-once bucket refuses the renewal. If a prune removes files for lack of it, `commit` notices.
    if (!is_marked_)
      throw;
  }
}

std::unique_ptr<file_writer> backup_writer::create(const std::string& path) {
  std::unique_lock lock{mutex_};
  const auto added = contents_.files.try_emplace(contents_.stored_path(path));
  lock.unlock();
  ENSURE(added.second, "a backup writes " + path + " twice");
  return std::make_unique<recorded_file>(*this, path, added.first->second);
}

catalog_entry backup_writer::commit(const backup_origin& origin) {
  contents_.cluster_id = origin.cluster_id;
  contents_.lineage = origin.lineage;
  contents_.awaits_adoption = origin.awaits_adoption;
  const auto location = place_.location(contents_.name);
  // If this process was suspended for long, a prune has taken its files for leftovers.
  mark_running();
  check_files_present(contents_, place_.list(folder_, listing::all_files), location);
  place_.put(folder_ + manifest_file, contents_.text(key_));
  const auto state = contents_.cut.gaps().empty() ? backup_state::complete : backup_state::partial;
  catalog_entry entry{contents_.name, folder_, location, state, "", contents_, std::time(nullptr)};
  try {
    place_.remove(folder_ + incomplete_file);
  } catch (const std::runtime_error&) {
    return entry;  // Credentials may lack the right to delete. Beside a manifest, the mark means nothing.
  }
  return entry;
}

}  // namespace quorate::backups
