// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/segment_journal.hpp"

#include "actors/bytes.hpp"
#include "actors/crc32c.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace quorate {

namespace {

constexpr std::uint64_t to_the_end = std::numeric_limits<std::uint64_t>::max();
constexpr std::uint64_t spare_segments = 4;  // beyond twice what is wanted, before much is moved to save room
constexpr int large_moves_max = 2;           // at once: each makes the writer wait for a whole file

// The changes in a record.
enum op_kind : std::uint8_t {
  row_op = 1,        // key, value
  batch_row_op = 2,  // key, value, the batch's id
  bytes_op = 3,      // a batch's id and bytes
  erase_op = 4,      // from, to
  oldest_op = 5,     // generations below this are given up
  start_op = 6,      // a random number
  // For groups other than 0, with the group in front of the batch's ID. Release 4716c50 cannot read these.
  shard_batch_row_op = 7,
  shard_bytes_op = 8,
};

constexpr std::size_t id_bytes = 4 + 4 + 8 + 8;  // at most

void put_text(std::string& out, std::string_view text) {
  put_little(out, static_cast<std::uint32_t>(text.size()));
  out += text;
}

std::string_view take_text(byte_reader& in) {
  const auto size = in.little<std::uint32_t>();
  return in.take(size);
}

void put_id(std::string& out, const group_batch_id& id) {
  if (id.group != group_id{0})
    put_little(out, id.group.value);
  put_little(out, id.batch.node.value, id.batch.boot.value, id.batch.number);
}

group_batch_id take_id(byte_reader& in, bool has_group) {
  group_batch_id id;
  if (has_group)
    id.group = group_id{in.little<std::uint32_t>()};
  id.batch.node = node_id{in.little<std::uint32_t>()};
  id.batch.boot = boot_id{in.little<std::uint64_t>()};
  id.batch.number = in.little<std::uint64_t>();
  return id;
}

void put_row(std::string& out, std::string_view key, std::string_view value,
             const std::optional<group_batch_id>& batch) {
  const auto kind = !batch ? row_op : batch->group == group_id{0} ? batch_row_op : shard_batch_row_op;
  put_little(out, static_cast<std::uint8_t>(kind));
  put_text(out, key);
  put_text(out, value);
  if (batch)
    put_id(out, *batch);
}

// At the most: a batch's bytes may be known already.
std::size_t encoded_size(const journal_op& op) {
  return 9 + op.key.size() + op.value.size() + (op.batch ? id_bytes * 2 + 9 + op.batch->body.size() : 0);
}

}  // namespace

segment_journal::opened segment_journal::open(const std::filesystem::path& directory, database presence,
                                              const tuning& sizes) {
  std::unique_ptr<segment_journal> result{new segment_journal{directory, sizes}};
  if (auto failed = result->load(presence))
    return std::move(*failed);
  return result;
}

// --- opening -------------------------------------------------------------------------------------

status segment_journal::load(database presence) {
  if (auto failed = directory_.read(presence))
    return failed;
  const auto& files = directory_.files();
  segment_file::replayed last;
  for (auto it = files.begin(); it != files.end(); ++it) {
    const auto next = std::next(it);
    auto found = replay(it->second, next == files.end() ? to_the_end : next->second->current().first_seq);
    if (auto* failed = std::get_if<failure>(&found))
      return std::move(*failed);
    last = std::get<segment_file::replayed>(found);
  }
  if (auto failed = check_replayed())
    return directory_.unreadable() ? directory_.unreadable() : failed;
  index_.end_replay();
  if (presence == database::read_only) {
    head_ = directory_.newest();
    failed_ = failure{errc::io_failed, directory_.path().string() + " is open read-only"};
    count();
    return std::nullopt;
  }
  // All has been read and is right: from here on, it is written.
  if (auto failed = files.empty() ? next_segment(0) : go_on_behind(last))
    return failed;
  if (auto failed = give_up_old())
    return failed;
  count();
  return std::nullopt;
}

std::variant<segment_file::replayed, failure> segment_journal::replay(const file& from, std::uint64_t until) {
  auto result =
      from->replay(until, [&](std::size_t at, std::string_view body) { return apply(from, at, body); });
  if (const auto* found = std::get_if<segment_file::replayed>(&result)) {
    next_seq_ = found->next_seq;
    // A file that was followed by another one had been synced up to where that one goes on.
    if (until != to_the_end ? next_seq_ != until : found->damaged)
      return damaged_journal(from->path().string() + " has a record that cannot be read at byte " +
                             std::to_string(from->end()) + ", followed by valid records");
  }
  return result;
}

status segment_journal::go_on_behind(const segment_file::replayed& found) {
  head_ = directory_.newest();
  synced_ = found.synced;
  if (auto failed = head_->write_again(found.unsynced_at))
    return failed;
  auto drawn = directory_.disk().random_number();
  if (auto* failed = std::get_if<failure>(&drawn))
    return std::move(*failed);
  // Each record knows the one before it: behind this one, no record of an earlier start is the next.
  std::string start;
  put_little(start, static_cast<std::uint8_t>(start_op));
  put_little(start, std::get<std::uint64_t>(drawn));
  const auto fits = head_->room_for(start.size());
  if (fits)
    if (auto failed = write(start, false))
      return failed;
  if (auto failed = head_->sync())
    return failed;
  synced_ = next_seq_;
  if (auto failed = directory_.confirm())
    return failed;
  return fits ? std::nullopt : next_segment(0);
}

bool segment_journal::apply(const file& from, std::size_t at, std::string_view body) {
  byte_reader in{body};
  while (in.ok() && !in.at_end()) {
    switch (const auto kind = in.little<std::uint8_t>()) {
    case row_op: {
      std::string key{take_text(in)};
      index_.put(std::move(key), {std::string{take_text(in)}, std::nullopt, from.get()});
      break;
    }
    case batch_row_op:
    case shard_batch_row_op: {
      std::string key{take_text(in)};
      std::string value{take_text(in)};
      index_.put(std::move(key), {std::move(value), take_id(in, kind == shard_batch_row_op), from.get()});
      break;
    }
    case bytes_op:
    case shard_bytes_op: {
      const auto id = take_id(in, kind == shard_bytes_op);
      const auto bytes = take_text(in);
      auto& b = index_.find_or_add(id).first;
      index_.locate(b, from, at + body.size() - in.left() - bytes.size(), bytes.size());
      b.sum = crc32c(bytes);
      break;
    }
    case erase_op: {
      const std::string begin{take_text(in)};
      index_.erase(begin, std::string{take_text(in)});
      break;
    }
    case oldest_op:
      oldest_ = std::max(oldest_, in.little<std::uint64_t>());
      break;
    case start_op:
      static_cast<void>(in.little<std::uint64_t>());
      break;
    default:
      return false;
    }
  }
  return in.ok();
}

status segment_journal::check_replayed() const {
  const auto& files = directory_.files();
  if (!files.empty() && files.begin()->first > oldest_)
    return damaged_journal("its file of generation " + std::to_string(oldest_) + " is missing from " +
                           directory_.path().string());
  for (const auto& [key, row] : index_.rows())
    if (row.batch && !index_.batches().at(*row.batch).home)
      return damaged_journal("the bytes of " + batch_name(*row.batch) + " are missing");
  return std::nullopt;
}

// --- writing -------------------------------------------------------------------------------------

void segment_journal::encode_batch(const group_batch_id& id, std::string_view bytes, stored_batch& place) {
  put_little(buffer_, static_cast<std::uint8_t>(id.group == group_id{0} ? bytes_op : shard_bytes_op));
  put_id(buffer_, id);
  put_text(buffer_, bytes);
  const auto at = head_->end() + segment_file::record_head_bytes + buffer_.size() - bytes.size();
  index_.locate(place, head_, at, bytes.size());
}

status segment_journal::commit(std::vector<journal_op> ops, bool sync) {
  const std::lock_guard writing{writer_mutex_};
  if (failed_)
    return failed_;
  const auto erases = std::ranges::any_of(ops, &journal_op::erase);
  std::size_t most = 0;
  for (const auto& op : ops)
    most += encoded_size(op);
  failed_ = make_room(most);
  if (failed_)
    return failed_;
  {
    // Readers see the whole commit, and only when its bytes can be read.
    const std::lock_guard guard{mutex_};
    buffer_.clear();
    for (auto& op : ops) {
      if (op.erase) {
        put_little(buffer_, static_cast<std::uint8_t>(erase_op));
        put_text(buffer_, op.key);
        put_text(buffer_, op.value);
        index_.erase(op.key, op.value);
        continue;
      }
      std::optional<group_batch_id> batch;
      if (op.batch) {
        batch = {group_of_key(op.key), op.batch->id};
        const auto bytes = op.batch->body.view();
        const auto [stored, fresh] = index_.find_or_add(*batch);
        // The replica logs every batch after its vote. That save compares only the size, which spares a pass over the bytes.
        const auto is_vote = !op.key.empty() && lives_in_epoch(static_cast<role_kind>(op.key.front()));
        const auto follows_vote = std::exchange(stored.is_vote, is_vote) && !is_vote;
        if (fresh) {
          encode_batch(*batch, bytes, stored);
          stored.sum = crc32c(bytes);
        } else if (stored.size != bytes.size() || (!follows_vote && stored.sum != crc32c(bytes))) {
          // After a restart, the row would come back with the other batch's commands.
          failed_ = failure{errc::io_failed, "the protocol has reused the ID of " + batch_name(*batch) +
                                                 " for other commands; it must number its batches as "
                                                 "docs/internals/protocols.md#batch-ids says"};
          return failed_;
        }
      }
      put_row(buffer_, op.key, op.value, batch);
      index_.put(std::move(op.key), {std::move(op.value), batch, head_.get()});
    }
    failed_ = write(buffer_, false);
  }
  if (!failed_ && sync) {
    failed_ = sync_head();
    if (!failed_)
      synced_ = next_seq_;
  }
  // An idle node may never fill the newest file.
  if (!failed_ && erases)
    failed_ = give_up_old(true);
  count();
  return failed_;
}

status segment_journal::sync_head() {
  const auto began = std::chrono::steady_clock::now();
  syncing_since_ = began.time_since_epoch().count();
  auto failed = head_->sync();
  syncing_since_ = 0;
  syncs_.add(std::chrono::steady_clock::now() - began);
  return failed;
}

duration segment_journal::syncing_for() const {
  const auto since = syncing_since_.load();
  return since == 0 ? duration{0} : std::chrono::steady_clock::now().time_since_epoch() - duration{since};
}

status segment_journal::write(std::string_view body, bool sync) {
  if (body.empty())
    return std::nullopt;
  if (auto failed = head_->append(next_seq_, synced_, body))
    return failed;
  ++next_seq_;
  written_.fetch_add(segment_file::record_head_bytes + body.size(), std::memory_order_relaxed);
  if (!sync)
    return std::nullopt;
  if (auto failed = sync_head())
    return failed;
  synced_ = next_seq_;
  return std::nullopt;
}

status segment_journal::make_room(std::size_t body_bytes) {
  if (head_->room_for(body_bytes))
    return std::nullopt;
  if (auto failed = next_segment(body_bytes))
    return failed;
  if (auto failed = give_up_old())
    return failed;
  // What was written again may have filled it.
  return head_->room_for(body_bytes) ? std::nullopt : next_segment(body_bytes);
}

status segment_journal::next_segment(std::size_t body_bytes) {
  // The next one says that this one is whole.
  if (head_)
    if (auto failed = head_->sync())
      return failed;
  synced_ = next_seq_;
  const auto bytes = segment_file::header_bytes + segment_file::record_head_bytes + body_bytes;
  if (auto failed = directory_.begin_next(next_seq_, bytes))
    return failed;
  head_ = directory_.newest();
  return std::nullopt;
}

bool segment_journal::crowded() const {
  std::uint64_t live = 0;
  for (const auto& [number, f] : directory_.files())
    live += f->live_bytes;
  return directory_.used_bytes() > 2 * live + spare_segments * sizes_.segment_bytes;
}

status segment_journal::give_up_old(bool early) {
  const auto& files = directory_.files();
  for (auto large_moves = 0; files.size() > 2;) {
    const auto& oldest = *files.begin()->second;
    // What is still wanted of it is written again. While that is much the file stays, but not for ever: those
    // behind it, of which nothing may be wanted, have to wait for it.
    const auto size = std::min(sizes_.segment_bytes, oldest.size());
    if (oldest.live_bytes > size / 4 && (early || !crowded() || ++large_moves > large_moves_max))
      return std::nullopt;
    if (early && oldest.live_bytes > size / 64 && !crowded())
      return std::nullopt;
    auto data = live_data_of(oldest);
    if (auto* failed = std::get_if<failure>(&data))
      return std::move(*failed);
    if (auto failed = move_on(oldest, std::get<live_data>(data)))
      return failed;
    if (auto failed = directory_.give_up_oldest())
      return failed;
  }
  return std::nullopt;
}

std::variant<segment_journal::live_data, failure>
segment_journal::live_data_of(const segment_file& oldest) const {
  live_data data;
  auto& [rows, bodies, most] = data;
  for (const auto& [key, row] : index_.rows())
    if (row.home == &oldest)
      rows.emplace_back(key, row);
  for (const auto& [key, row] : rows)
    most += 9 + key.size() + row.value.size() + id_bytes;
  for (const auto& [id, b] : index_.batches()) {
    if (b.home.get() != &oldest)
      continue;
    auto body = body_of(b, id);
    if (auto* failed = std::get_if<failure>(&body))
      return std::move(*failed);
    most += 5 + id_bytes + b.size;
    bodies.emplace_back(id, std::move(std::get<std::string>(body)));
  }
  return data;
}

status segment_journal::move_on(const segment_file& oldest, const live_data& data) {
  const auto& [rows, bodies, most] = data;
  if (!head_->room_for(most))
    if (auto failed = next_segment(most))
      return failed;
  const std::lock_guard guard{mutex_};
  buffer_.clear();
  put_little(buffer_, static_cast<std::uint8_t>(oldest_op));
  oldest_ = std::max(oldest_, oldest.current().number + 1);
  put_little(buffer_, oldest_);
  for (const auto& [id, bytes] : bodies)
    encode_batch(id, bytes, index_.find_or_add(id).first);
  for (const auto& [key, row] : rows) {
    put_row(buffer_, key, row.value, row.batch);
    index_.move_row(key, *head_);
  }
  return write(buffer_, true);
}

void segment_journal::count() {
  batches_count_.store(index_.batches().size(), std::memory_order_relaxed);
  disk_bytes_.store(directory_.bytes(), std::memory_order_relaxed);
}

// --- scrubbing -----------------------------------------------------------------------------------

std::vector<segment_file::outline> segment_journal::outlines() const {
  const std::lock_guard writing{writer_mutex_};
  std::vector<segment_file::outline> all;
  all.reserve(directory_.files().size());
  for (const auto& [number, f] : directory_.files())
    all.push_back(f->outlined());
  return all;
}

std::uint64_t segment_journal::oldest_generation() const {
  const std::lock_guard writing{writer_mutex_};
  return directory_.files().begin()->first;
}

status segment_journal::check_directory() {
  if (auto failed = directory_.check_presence())
    return failed;
  const std::lock_guard writing{writer_mutex_};
  return directory_.check_newest();
}

status segment_journal::repair_directory() {
  if (auto failed = directory_.check_presence())
    return failed;
  const std::lock_guard writing{writer_mutex_};
  return failed_ ? failed_ : directory_.confirm();
}

std::variant<std::uint64_t, failure> segment_journal::check_batches(std::uint64_t generation) const {
  std::vector<std::pair<group_batch_id, stored_batch>> batches;
  {
    const std::lock_guard writing{writer_mutex_};
    for (const auto& [id, b] : index_.batches())
      if (b.home && b.home->current().number == generation)
        batches.emplace_back(id, b);
  }
  std::uint64_t bytes = 0;
  for (const auto& [id, b] : batches) {
    auto body = body_of(b, id);
    if (auto* failed = std::get_if<failure>(&body))
      return std::move(*failed);
    bytes += b.size;
  }
  return bytes;
}

std::variant<std::uint64_t, failure> segment_journal::replace_oldest(const std::set<std::uint64_t>& damaged) {
  const std::lock_guard writing{writer_mutex_};
  if (failed_)
    return *failed_;
  const auto& oldest = *directory_.files().begin()->second;
  const auto generation = oldest.current().number;
  if (damaged.lower_bound(generation) == damaged.end())
    return std::uint64_t{0};
  auto found = live_data_of(oldest);
  if (auto* failed = std::get_if<failure>(&found))
    return std::move(*failed);
  const auto& data = std::get<live_data>(found);
  const auto most = data.record_bytes_max;
  if (damaged.contains(head_->current().number) || !head_->room_for(most)) {
    if (auto failed =
            directory_.keep_spare(segment_file::header_bytes + segment_file::record_head_bytes + most))
      return std::move(*failed);
    failed_ = next_segment(most);
  }
  if (!failed_)
    failed_ = move_on(oldest, data);
  if (!failed_)
    failed_ = damaged.contains(generation) ? directory_.discard_oldest() : directory_.give_up_oldest();
  count();
  if (failed_)
    return *failed_;
  return std::uint64_t{most};
}

std::set<batch_id>
segment_journal::batches_outside(group_id group,
                                 std::span<const std::pair<std::string, std::string>> ranges) const {
  std::set<batch_id> found;
  const std::lock_guard guard{mutex_};
  for (const auto& [id, b] : index_.batches())
    if (id.group == group)
      found.insert(id.batch);
  const auto& rows = index_.rows();
  for (const auto& [from, to] : ranges)
    for (auto it = rows.lower_bound(from); it != rows.end() && it->first < to; ++it)
      if (const auto& batch = it->second.batch)
        found.erase(batch->batch);
  return found;
}

std::variant<std::uint64_t, failure> segment_journal::stop_reusing_files() {
  const std::lock_guard writing{writer_mutex_};
  if (auto failed = directory_.stop_reusing_files())
    return std::move(*failed);
  count();
  return head_->current().number;
}

// --- reading -------------------------------------------------------------------------------------

std::variant<std::string, failure> segment_journal::body_of(const stored_batch& b, const group_batch_id& id) {
  std::string bytes;
  if (auto failed = b.home->read(b.at, b.size, bytes))
    return std::move(*failed);
  if (crc32c(bytes) != b.sum)
    return damaged_journal("the bytes of " + batch_name(id) + " in " + b.home->path().string() +
                           " do not match their checksum");
  return bytes;
}

status segment_journal::scan(std::string_view from, std::string_view to,
                             const std::function<bool(journal_row&&)>& row) const {
  struct found_row {
    std::string key;
    std::string value;
    std::optional<group_batch_id> batch;
    stored_batch place;
  };
  // Rows and places of one moment. The bytes stay where they are while their file has an owner.
  std::vector<found_row> found;
  {
    const std::lock_guard guard{mutex_};
    const auto& rows = index_.rows();
    for (auto it = rows.lower_bound(from); it != rows.end() && (to.empty() || it->first < to); ++it) {
      auto& one = found.emplace_back(found_row{it->first, it->second.value, it->second.batch, {}});
      if (one.batch)
        one.place = index_.batches().at(*one.batch);
    }
  }
  std::optional<group_batch_id> last_id;
  batch_ref last;
  for (auto& one : found) {
    journal_row out{std::move(one.key), std::move(one.value), std::nullopt};
    // Neighbours often share a batch.
    if (one.batch && one.batch != last_id) {
      auto body = body_of(one.place, *one.batch);
      if (auto* failed = std::get_if<failure>(&body))
        return std::move(*failed);
      last_id = one.batch;
      last = {one.batch->batch, payload{std::move(std::get<std::string>(body))}};
    }
    if (one.batch)
      out.batch = last;
    if (!row(std::move(out)))
      return std::nullopt;
  }
  return std::nullopt;
}

}  // namespace quorate
