// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/shard_uploads.hpp"

#include "runtime/replica/executor.hpp"
#include "runtime/state/store_keys.hpp"
#include "runtime/storage/disk_gauge.hpp"
#include "runtime/storage/rocks_store.hpp"

#include <map>

namespace quorate {

namespace {

constexpr std::size_t uploads_max = 256;
constexpr auto upload_abandoned_after = std::chrono::hours{1};
/// An upload is given up if it gets nothing while a later one of the same shard gets this much.
constexpr std::uint64_t upload_superseded_after_bytes = 16u << 20;
constexpr std::size_t upload_cache_bytes = 1u << 20;

constexpr const char* growing_upload = ".part";
constexpr const char* finished_upload = ".store";
constexpr const char* upload_as_file = ".snapshot";
constexpr const char* unusable_upload = "the upload is not usable";

status check_shard_head(const wire::SnapshotHead& head) {
  if (!head.keyspace().empty() && head.shard() < head.shards())
    return {};
  return failure{
      errc::corrupt,
      std::string{unusable_upload} +
          ": not the snapshot of a shard; a cluster's snapshot is restored with node_runtime --restore"};
}

status begin_shard(store& state, std::unique_ptr<snapshot_loader>& loader) {
  auto begun = state.begin_other();
  if (auto* failed = std::get_if<failure>(&begun))
    return std::move(*failed);
  loader =
      std::make_unique<snapshot_loader>(unusable_upload, std::get<0>(std::move(begun)), check_shard_head);
  return {};
}

status divide_upload(other_state& staged, wire::SnapshotHead& head, const snapshot_division& divide) {
  auto changes = divide ? divide(head, staged) : store_batch{};
  if (auto* failed = std::get_if<failure>(&changes))
    return std::move(*failed);
  const auto& rows = std::get<store_batch>(changes);
  return rows.empty() ? status{} : staged.write(rows, log_index{head.next()});
}

/// \pre the loader has finished
status complete_shard(store& state, snapshot_loader& loader) {
  const auto start = shard_uploads::start_of(loader.head());
  // A shard that never executed a batch has no rows.
  if (loader.head().next() == 0) {
    store_batch rows;
    rows.put(std::string{store_keys::applied}, encode(applied_point{start, {}, {}}));
    rows.put(std::string{store_keys::epoch}, loader.head().epoch().SerializeAsString());
    if (auto failed = loader.staged().write(rows, start))
      return failed;
  }
  return state.take_other(start);
}

status read_store_as_snapshot(const std::filesystem::path& folder, wire::SnapshotHead head,
                              const snapshot_sink& sink) {
  auto opened = rocks_store::open(folder, database::read_only);
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  head.set_next(shard_uploads::start_of(head).value);
  const auto pieces = write_snapshot(std::get<0>(opened)->view(), head);
  for (auto more = true; more;) {
    std::string piece;
    more = pieces(piece);
    if (auto failed = sink(piece))
      return failed;
  }
  return {};
}

}  // namespace

struct shard_uploads::transfer {
  using clock = std::chrono::steady_clock;

  std::unique_ptr<rocks_store> state;
  std::unique_ptr<snapshot_loader> loader;
  status damage;
  std::uint64_t bytes = 0;
  clock::time_point begun = clock::now();
  clock::time_point written = begun;
};

struct shard_uploads::transfers {
  std::recursive_mutex mutex;
  std::map<std::uint64_t, transfer> by_id;
};

shard_uploads::shard_uploads(const std::filesystem::path& shards_path, std::uint64_t disk_reserve)
    : path_(shards_path / "uploads"), files_(system_calls::real()), disk_reserve_(disk_reserve),
      open_(std::make_shared<transfers>()) {}

std::filesystem::path shard_uploads::path_of(std::uint64_t id, const char* extension) const {
  return path_ / (std::to_string(id) + extension);
}

status shard_uploads::begin(std::uint64_t id) const {
  open_->by_id.erase(id);
  if (remove_abandoned() >= uploads_max)
    return failure{errc::overloaded, "this node has " + std::to_string(uploads_max) +
                                         " uploads; those that are not used are deleted after an hour"};
  const auto folder = path_of(id, growing_upload) / "state";
  if (auto failed = files_.make_directories(folder))
    return failed;
  std::error_code ignored;
  const auto scale = std::clamp(disk_reserve_for(std::filesystem::space(folder, ignored).capacity, 0),
                                store_scale_min, store_scale_max);
  const store_resources resources{scale, 0, upload_cache_bytes};
  auto opened =
      rocks_store::open(folder, database::may_be_new,
                        {.memory = store_resources::memtable_bytes, .scale = scale, .shared = &resources});
  if (auto* failed = std::get_if<failure>(&opened))
    return std::move(*failed);
  transfer upload;
  upload.state = std::get<0>(std::move(opened));
  if (auto failed = begin_shard(*upload.state, upload.loader))
    return failed;
  open_->by_id.emplace(id, std::move(upload));
  return {};
}

status shard_uploads::make_room(const transfer& upload, std::size_t bytes) const {
  const auto check_space = [&]() -> status {
    std::error_code error;
    const auto space = std::filesystem::space(path_, error);
    const auto needed = bytes + disk_reserve_for(space.capacity, disk_reserve_);
    if (error || space.available >= needed)
      return {};
    return failure{errc::disk_full, "this node's disk has no room for the snapshot: " +
                                        std::to_string(space.available) + " bytes are free, and at least " +
                                        std::to_string(needed) + " are needed with the disk reserve"};
  };
  const auto is_short = check_space().has_value();
  const auto& head = upload.loader->head();
  const auto is_in_the_way = [&](const auto& entry) {
    const auto& other = entry.second.loader->head();
    const auto is_superseded = upload.bytes >= upload_superseded_after_bytes &&
                               other.keyspace() == head.keyspace() && other.shard() == head.shard();
    return entry.second.written < upload.begun && (is_short || is_superseded);
  };
  if (std::erase_if(open_->by_id, is_in_the_way) > 0)
    remove_abandoned();
  return is_short ? check_space() : std::nullopt;
}

status shard_uploads::write(std::uint64_t id, std::uint64_t offset, std::string_view piece) const {
  const std::lock_guard lock{open_->mutex};
  if (auto failed = offset == 0 ? begin(id) : std::nullopt)
    return failed;
  const auto found = open_->by_id.find(id);
  if (const auto have = found == open_->by_id.end() ? 0 : found->second.bytes; offset > have)
    return failure{errc::invalid_command,
                   "this node has " + std::to_string(have) +
                       " bytes of the upload; send all its pieces to one node, in order"};
  auto& upload = found->second;
  piece.remove_prefix(std::min<std::uint64_t>(upload.bytes - offset, piece.size()));
  upload.bytes += piece.size();
  upload.written = transfer::clock::now();
  auto failed = make_room(upload, piece.size());
  if (!failed && !upload.damage)
    failed = upload.loader->add(piece);
  if (failed && failed->code == errc::corrupt)
    upload.damage = std::exchange(failed, std::nullopt);
  if (failed) {
    open_->by_id.erase(id);
    remove_abandoned();
  }
  return failed;
}

bool shard_uploads::is_finished(std::uint64_t id) const {
  std::error_code error;
  return std::filesystem::exists(path_of(id, finished_upload) / "state", error) ||
         std::filesystem::exists(path_of(id, upload_as_file), error);
}

status shard_uploads::seal(std::uint64_t id, transfer& upload, const snapshot_edit& edit,
                           const snapshot_division& divide) const {
  if (auto failed = upload.damage ? upload.damage : upload.loader->finish(edit))
    return failed;
  auto described = upload.loader->head();
  if (auto failed = divide_upload(upload.loader->staged(), described, divide))
    return failed;
  if (auto failed = complete_shard(*upload.state, *upload.loader))
    return failed;
  std::string head;
  static_cast<void>(put_snapshot_head(head, described));
  open_->by_id.erase(id);
  const auto folder = path_of(id, growing_upload);
  if (auto failed = files_.replace(folder / "head", head))
    return failed;
  if (files_.calls().rename(folder, path_of(id, finished_upload)) != 0)
    return durable_files::cannot(folder, "renamed");
  return files_.sync_directory(path_);
}

std::variant<wire::SnapshotHead, failure> shard_uploads::saved_head(std::uint64_t id) const {
  for (const auto& path : {path_of(id, finished_upload) / "head", path_of(id, upload_as_file)})
    if (const auto opened = snapshot_file::open(path); const auto* file = std::get_if<snapshot_file>(&opened))
      if (is_finished(id))
        return file->head();
  return failure{errc::invalid_command,
                 "this node has no upload " + std::to_string(id) + "; upload the file first"};
}

std::variant<wire::SnapshotHead, failure> shard_uploads::finish(std::uint64_t id, const snapshot_edit& edit,
                                                                const snapshot_division& divide) const {
  const std::lock_guard lock{open_->mutex};
  if (const auto found = open_->by_id.find(id); found != open_->by_id.end() && !is_finished(id))
    if (const auto failed = seal(id, found->second, edit, divide)) {
      remove(id);
      return failure{failed->code == errc::corrupt ? errc::invalid_command : failed->code, failed->message};
    }
  return saved_head(id);
}

status shard_uploads::load(std::uint64_t id, store& state) const {
  const auto head = saved_head(id);
  if (const auto* failed = std::get_if<failure>(&head))
    return failure{errc::corrupt, failed->message};
  std::unique_ptr<snapshot_loader> loader;
  if (auto failed = begin_shard(state, loader))
    return failed;
  const auto sink = [&](std::string_view bytes) { return loader->add(bytes); };
  const auto file = path_of(id, upload_as_file);
  std::error_code ignored;
  auto failed = std::filesystem::exists(file, ignored)
                    ? file_as_source(file)(sink)
                    : read_store_as_snapshot(path_of(id, finished_upload) / "state", std::get<0>(head), sink);
  if (!failed)
    failed = loader->finish();
  if (!failed)
    failed = complete_shard(state, *loader);
  if (!failed)
    remove(id);
  return failed;
}

status shard_uploads::move_store(std::uint64_t id, const std::filesystem::path& to) const {
  if (files_.calls().rename(path_of(id, finished_upload) / "state", to) != 0)
    return {};
  auto failed = files_.sync_directory(to.parent_path());
  if (!failed)
    remove(id);
  return failed;
}

void shard_uploads::remove(std::uint64_t id) const {
  const std::lock_guard lock{open_->mutex};
  open_->by_id.erase(id);
  std::error_code ignored;
  std::filesystem::remove(path_of(id, upload_as_file), ignored);
  std::filesystem::remove_all(path_of(id, growing_upload), ignored);
  // A store that is half deleted must not look finished.
  std::filesystem::rename(path_of(id, finished_upload), path_of(id, growing_upload), ignored);
  std::filesystem::remove_all(path_of(id, growing_upload), ignored);
}

std::size_t shard_uploads::remove_abandoned() const {
  const std::lock_guard lock{open_->mutex};
  std::erase_if(open_->by_id, [](const auto& entry) {
    return transfer::clock::now() - entry.second.written > upload_abandoned_after;
  });
  const auto limit = std::filesystem::file_time_type::clock::now() - upload_abandoned_after;
  std::size_t left = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator it{path_, error}, end; !error && it != end; it.increment(error)) {
    const auto id = std::strtoull(it->path().stem().c_str(), nullptr, 10);
    const auto is_open = open_->by_id.contains(id);
    std::error_code ignored;
    if (!is_open && it->path().extension() == growing_upload)
      std::filesystem::remove_all(it->path(), ignored);
    else if (!is_open && it->last_write_time(ignored) < limit)
      remove(id);
    else
      ++left;
  }
  return left;
}

}  // namespace quorate
