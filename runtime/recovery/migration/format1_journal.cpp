// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/migration/format1_journal.hpp"

#include "actors/bytes.hpp"
#include "actors/crc32c.hpp"
#include "protocols/saved.hpp"
#include "runtime/members/feature_level.hpp"
#include "runtime/storage/segment_directory.hpp"

#include <algorithm>

namespace quorate::migration {

namespace {

enum class operation : std::uint8_t { put = 1, put_with_batch = 2, batch = 3, erase = 4, oldest_needed = 5 };

constexpr std::size_t newest_slot_bytes = 512;

std::string_view take_string(byte_reader& in) {
  return in.take(in.little<std::uint32_t>());
}

/// The generation in the file NEWEST, whose two slots were written alternately; 0 if neither is valid.
std::uint64_t newest_generation(std::string_view file) {
  std::uint64_t newest = 0;
  for (std::size_t offset = 0; offset < file.size(); offset += newest_slot_bytes) {
    byte_reader in{file.substr(offset)};
    const auto generation = in.little<std::uint64_t>();
    if (in.little<std::uint32_t>() == crc32c(file.substr(offset, sizeof(generation))) && in.ok())
      newest = std::max(newest, generation);
  }
  return newest;
}

}  // namespace

format1_journal::opened format1_journal::open(const std::filesystem::path& directory) {
  auto result = std::make_unique<format1_journal>();
  auto failed = result->find_segments(directory);
  if (!failed)
    failed = result->replay();
  if (!failed)
    failed = result->translate_bootstrap_record();
  if (failed)
    return std::move(*failed);
  return result;
}

status format1_journal::find_segments(const std::filesystem::path& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator it{directory, error}, end; !error && it != end;
       it.increment(error)) {
    if (it->path().extension() != ".segment")
      continue;
    auto header = read_segment_header(it->path());
    if (auto* failed = std::get_if<failure>(&header))
      return std::move(*failed);
    const auto& segment = std::get<format1_segment>(header);
    if (segment.generation != 0 && !segments_.emplace(segment.generation, segment).second)
      return damaged_journal(segment.path.string() + " has the same generation as another segment");
  }
  if (error)
    return failure{errc::io_failed, directory.string() + " cannot be read: " + error.message()};
  std::string slots;
  if (auto failed = read_range(directory / "NEWEST", 0, 2 * newest_slot_bytes, slots))
    return failed;
  const auto newest = newest_generation(slots);
  if (newest == 0)
    return damaged_journal((directory / "NEWEST").string() + " has an invalid checksum");
  if (segments_.empty() || segments_.rbegin()->first < newest)
    return damaged_journal("the newest segment is missing from " + directory.string());
  // Deleted segments can reappear before a gap after a power loss. `replay` detects a gap in needed ones.
  auto first = segments_.rbegin()->first;
  while (segments_.contains(first - 1))
    --first;
  segments_.erase(segments_.begin(), segments_.find(first));
  return std::nullopt;
}

status format1_journal::replay() {
  for (auto it = segments_.begin(); it != segments_.end(); ++it) {
    const auto next = std::next(it);
    const auto end = next == segments_.end() ? std::nullopt : std::optional{next->second.first_record};
    const auto handle = [&](std::size_t offset, std::string_view body) {
      return apply(it->first, offset, body);
    };
    if (auto failed = read_records(it->second, end, handle))
      return failed;
  }
  if (const auto& first = segments_.begin()->second; first.generation > oldest_needed_)
    return damaged_journal("the segment before " + first.path.string() + " is missing");
  for (const auto& [key, row] : rows_)
    if (row.batch && !batches_.contains(*row.batch))
      return damaged_journal("batch " + text(*row.batch) + " is missing");
  return std::nullopt;
}

bool format1_journal::apply(std::uint64_t generation, std::size_t offset, std::string_view record) {
  byte_reader in{record};
  while (in.ok() && !in.at_end()) {
    switch (const auto kind = static_cast<operation>(in.little<std::uint8_t>())) {
    case operation::put:
    case operation::put_with_batch: {
      auto& row = rows_[std::string{take_string(in)}];
      row.value = take_string(in);
      row.batch = kind == operation::put ? std::nullopt : std::optional{take_batch_id(in)};
      break;
    }
    case operation::batch: {
      const auto id = take_batch_id(in);
      const auto body = take_string(in);
      batches_[id] = {generation, offset + record.size() - in.left() - body.size(), body.size(),
                      crc32c(body)};
      break;
    }
    case operation::erase: {
      const auto from = take_string(in);
      const auto to = take_string(in);
      if (from < to)
        rows_.erase(rows_.lower_bound(from), rows_.lower_bound(to));
      break;
    }
    case operation::oldest_needed:
      oldest_needed_ = std::max(oldest_needed_, in.little<std::uint64_t>());
      break;
    default:
      return false;
    }
  }
  return in.ok();
}

status format1_journal::translate_bootstrap_record() {
  const auto row = rows_.find(key_prefix_of(lasting_role(role_kind::founding)) + "f");
  if (row == rows_.end())
    return std::nullopt;
  wire::Hello saved;
  if (!saved.ParseFromString(row->second.value))
    return damaged_journal("the bootstrap record cannot be parsed");
  auto& record = *saved.mutable_founding();
  // A batch that one node applied before the upgrade and another applies after it must have the same effect.
  set_founding_level(record, 1);
  // Today's `key_value` shares neither commands nor rows with the machine that had this name.
  if (record.machine() == "key_value")
    record.set_machine("plain_map");
  row->second.value = saved.SerializeAsString();
  return std::nullopt;
}

status format1_journal::commit(std::vector<journal_op> /*ops*/, bool /*sync*/) {
  return failure{errc::io_failed, "a format-1 journal is read-only"};
}

status format1_journal::read_batch(const batch_id& id, std::string& body) const {
  const auto& location = batches_.at(id);
  const auto& path = segments_.at(location.generation).path;
  if (auto failed = read_range(path, location.offset, location.bytes, body))
    return failed;
  if (crc32c(body) != location.checksum)
    return damaged_journal("batch " + text(id) + " in " + path.string() + " has an invalid checksum");
  return std::nullopt;
}

status format1_journal::scan(std::string_view from, std::string_view to,
                             const std::function<bool(journal_row&&)>& row) const {
  for (auto it = rows_.lower_bound(from); it != rows_.end() && (to.empty() || it->first < to); ++it) {
    journal_row found{it->first, it->second.value, std::nullopt};
    if (const auto& id = it->second.batch) {
      std::string body;
      if (auto failed = read_batch(*id, body))
        return failed;
      found.batch = batch_ref{*id, payload{std::move(body)}};
    }
    if (!row(std::move(found)))
      break;
  }
  return std::nullopt;
}

}  // namespace quorate::migration
