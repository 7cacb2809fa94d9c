// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/snapshot_file.hpp"

#include "actors/bytes.hpp"
#include "actors/crc32c.hpp"
#include "runtime/state/snapshot_rows.hpp"

#include <array>

namespace quorate {

namespace {

constexpr std::string_view magic = "quorate snapshot 1\n";
constexpr std::size_t piece_bytes = 256 * 1024;
constexpr std::uint32_t frame_bytes_max = 64u << 20;  // a row may be large

void put_frame(std::string& out, std::string_view content, std::uint32_t& sum) {
  sum = crc32c(content, sum);
  put_little(out, static_cast<std::uint32_t>(content.size()));
  put_little(out, sum);
  out += content;
}

}  // namespace

std::uint32_t put_snapshot_head(std::string& out, const wire::SnapshotHead& head) {
  std::uint32_t sum = 0;
  out += magic;
  put_frame(out, head.SerializeAsString(), sum);
  return sum;
}

void put_snapshot_rows(std::string& out, std::string_view rows, bool are_last, std::uint32_t& sum) {
  if (!rows.empty())
    put_frame(out, rows, sum);
  if (are_last)
    put_frame(out, {}, sum);
}

std::function<bool(std::string&)> write_snapshot(std::shared_ptr<const store_view> state,
                                                 const wire::SnapshotHead& head) {
  return [state = std::move(state), head, from = std::string{}, sum = std::uint32_t{0},
          begun = false](std::string& out) mutable {
    if (!std::exchange(begun, true)) {
      sum = put_snapshot_head(out, head);
      return true;
    }
    wire::SnapshotRows rows;
    from = read_snapshot_rows(*state, from, piece_bytes, rows);
    put_snapshot_rows(out, rows.SerializeAsString(), from.empty(), sum);
    return !from.empty();
  };
}

failure snapshot_file::damaged(const std::string& what) const {
  return {errc::corrupt, path_ + ": " + what};
}

std::variant<snapshot_file, failure> snapshot_file::open(const std::string& path) {
  snapshot_file out;
  out.path_ = path;
  out.in_.open(path, std::ios::binary);
  if (!out.in_)
    return failure{errc::io_failed, path + " cannot be opened"};
  std::string begin(magic.size(), '\0');
  if (!out.in_.read(begin.data(), static_cast<std::streamsize>(begin.size())) || begin != magic)
    return out.damaged("not a valid snapshot file");
  auto first = out.frame();
  if (auto* failed = std::get_if<failure>(&first))
    return std::move(*failed);
  if (!out.head_.ParseFromString(std::get<std::string>(first)))
    return out.damaged("the header cannot be read");
  return out;
}

std::variant<std::string, failure> snapshot_file::frame() {
  std::string head(8, '\0');
  if (!in_.read(head.data(), 8))
    return damaged("the file is truncated");
  byte_reader reader{head};
  const auto size = reader.little<std::uint32_t>();
  const auto sum = reader.little<std::uint32_t>();
  if (size > frame_bytes_max)
    return damaged("the file is damaged");
  std::string content(size, '\0');
  if (size > 0 && !in_.read(content.data(), size))
    return damaged("the file is truncated");
  sum_ = crc32c(content, sum_);
  if (sum_ != sum)
    return damaged("the file is damaged: checksum mismatch");
  frame_bytes_ += head.size() + content.size();
  return content;
}

// The frames' checksums cover all data, so the SHA-256 is not compared.
bool snapshot_file::read_trailer() {
  constexpr std::size_t block_bytes = 512;
  constexpr std::size_t sha256_bytes = 32;
  const auto padding = (block_bytes - (magic.size() + frame_bytes_) % block_bytes) % block_bytes;
  std::string rest(padding + sha256_bytes + 1, '\0');
  in_.read(rest.data(), static_cast<std::streamsize>(rest.size()));
  const auto size = static_cast<std::size_t>(in_.gcount());
  return size == 0 || (size == padding + sha256_bytes && rest.find_first_not_of('\0') >= padding);
}

std::variant<std::vector<snapshot_file::row>, failure> snapshot_file::next() {
  auto content = frame();
  if (auto* failed = std::get_if<failure>(&content))
    return std::move(*failed);
  wire::SnapshotRows rows;
  if (!rows.ParseFromString(std::get<std::string>(content)) || rows.keys_size() != rows.values_size())
    return damaged("the file contains unreadable rows");
  if (rows.keys_size() == 0 && !read_trailer())
    return damaged("unexpected data after the end of the snapshot");
  std::vector<row> out;
  for (int i = 0; i < rows.keys_size(); ++i)
    out.emplace_back(rows.keys(i), rows.values(i));
  return out;
}

}  // namespace quorate
