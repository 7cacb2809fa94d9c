// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/migration/format1_segment.hpp"

#include "actors/bytes.hpp"
#include "actors/crc32c.hpp"
#include "runtime/storage/segment_directory.hpp"

#include <fcntl.h>

namespace quorate::migration {

namespace {

constexpr std::string_view segment_magic = "qoteseg1";
constexpr std::size_t segment_header_bytes = 512;
constexpr std::size_t segment_header_checked = 32;
constexpr std::string_view record_magic = "rec1";
constexpr std::size_t record_header_bytes = 40;
constexpr std::size_t record_header_checked = 28;
constexpr std::size_t record_alignment = 8;

struct record_header {
  std::uint32_t body_bytes = 0;
  std::uint64_t number = 0;
  std::uint64_t synced = 0;  ///< all records below this were durable when this one was written
  std::uint32_t body_checksum = 0;
};

std::optional<record_header> record_at(std::string_view file, std::size_t offset, std::uint32_t seed) {
  if (offset + record_header_bytes > file.size())
    return std::nullopt;
  byte_reader in{file.substr(offset)};
  if (in.take(record_magic.size()) != record_magic)
    return std::nullopt;
  const record_header header{in.little<std::uint32_t>(), in.little<std::uint64_t>(),
                             in.little<std::uint64_t>(), in.little<std::uint32_t>()};
  if (in.little<std::uint32_t>() != crc32c(file.substr(offset, record_header_checked), seed))
    return std::nullopt;
  return header;
}

/// Tells damage from a torn tail: whether a record after `offset` proves that record `number` was durable.
bool was_durable(std::string_view file, std::size_t offset, std::uint32_t seed, std::uint64_t number) {
  for (offset = file.find(record_magic, offset); offset != std::string_view::npos;
       offset = file.find(record_magic, offset + 1)) {
    const auto header = offset % record_alignment == 0 ? record_at(file, offset, seed) : std::nullopt;
    if (header && header->number >= number && header->synced > number)
      return true;
  }
  return false;
}

}  // namespace

status read_range(const std::filesystem::path& path, std::uint64_t offset, std::size_t bytes,
                  std::string& out) {
  const durable_files files{system_calls::real()};
  const auto file = files.open(path, O_RDONLY | O_NONBLOCK);
  if (!file.is_open())
    return durable_files::cannot(path, "opened");
  return files.read(file, path, offset, bytes, out);
}

std::variant<format1_segment, failure> read_segment_header(const std::filesystem::path& path) {
  std::string header;
  if (auto failed = read_range(path, 0, segment_header_bytes, header))
    return std::move(*failed);
  if (header.find_first_not_of('\0') == std::string::npos)
    return format1_segment{path};
  byte_reader in{header};
  const auto magic = in.take(segment_magic.size());
  format1_segment segment{path, in.little<std::uint64_t>(), in.little<std::uint64_t>(),
                          in.little<std::uint64_t>()};
  if (magic != segment_magic ||
      in.little<std::uint32_t>() != crc32c(header.substr(0, segment_header_checked)))
    return damaged_journal(path.string() + " has an invalid header");
  // Without this check, a truncated file would look like a torn tail.
  if (std::error_code error; std::filesystem::file_size(path, error) != segment.bytes)
    return damaged_journal(path.string() + " should have " + std::to_string(segment.bytes) + " bytes");
  return segment;
}

status read_records(const format1_segment& segment, std::optional<std::uint64_t> end,
                    const record_handler& handle) {
  std::string file;
  if (auto failed = read_range(segment.path, 0, segment.bytes, file))
    return failed;
  // Files are reused. The seed invalidates the records of their earlier generations.
  std::string generation;
  put_little(generation, segment.generation);
  const auto seed = crc32c(generation);
  auto offset = segment_header_bytes;
  const auto unreadable = [&] {
    return damaged_journal(segment.path.string() + " has an unreadable record at byte " +
                           std::to_string(offset));
  };
  auto number = segment.first_record;
  for (; number != end; ++number) {
    const auto header = record_at(file, offset, seed);
    if (!header || header->number != number)
      break;
    const auto body = std::string_view{file}.substr(offset + record_header_bytes, header->body_bytes);
    if (body.size() != header->body_bytes || crc32c(body, seed) != header->body_checksum)
      break;
    if (!handle(offset + record_header_bytes, body))
      return unreadable();
    offset +=
        (record_header_bytes + body.size() + record_alignment - 1) / record_alignment * record_alignment;
  }
  if (end ? number != *end : was_durable(file, offset, seed, number))
    return unreadable();
  return std::nullopt;
}

}  // namespace quorate::migration
