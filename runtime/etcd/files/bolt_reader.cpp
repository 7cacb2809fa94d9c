// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/files/bolt_reader.hpp"

#include "actors/bytes.hpp"
#include "runtime/base/files/sha256.hpp"
#include "runtime/etcd/files/bolt_format.hpp"

#include <algorithm>
#include <bit>

namespace quorate::etcd_files {

namespace {

/// A leaf has up to four records of etcd's largest size.
constexpr std::uint64_t node_bytes_max = 64U << 20;
/// Of all nodes from the root to a leaf.
constexpr std::uint64_t path_bytes_max = 2 * node_bytes_max;
constexpr int tree_depth_max = 64;
constexpr std::size_t buckets_max = 1'024;
constexpr std::size_t inline_bucket_bytes_max = 64U << 10;

struct meta_record {
  std::uint64_t page_bytes = 0;
  std::string root;
  std::uint64_t pages = 0;
  std::uint64_t transaction = 0;
};

meta_record read_meta(const byte_source& file, std::uint64_t offset) {
  const auto bytes = file.read(offset + bolt::header_bytes, bolt::meta_bytes);
  byte_reader in{bytes};
  const auto is_known =
      in.little<std::uint32_t>() == bolt::magic && in.little<std::uint32_t>() == bolt::version;
  meta_record meta;
  meta.page_bytes = in.little<std::uint32_t>();
  static_cast<void>(in.little<std::uint32_t>());
  meta.root = in.take(bolt::header_bytes);
  static_cast<void>(in.little<std::uint64_t>());
  meta.pages = in.little<std::uint64_t>();
  meta.transaction = in.little<std::uint64_t>();
  const auto sum = bolt::checksum_of(std::string_view{bytes}.substr(0, bytes.size() - in.left()));
  if (!is_known || in.little<std::uint64_t>() != sum || meta.page_bytes < 128 ||
      meta.page_bytes > node_bytes_max || !std::has_single_bit(meta.page_bytes))
    throw bad_file{"the file is damaged: its header is invalid"};
  return meta;
}

}  // namespace

/// One scan of a tree.
class bolt_reader::walk {
public:
  /// `flags` are those of all its records.
  walk(const bolt_reader& reader, std::uint32_t flags, const visitor& visit)
      : reader_(reader), flags_(flags), visit_(visit), pages_left_(reader.pages_) {}

  void through_bucket(std::string_view bucket) {
    check(bucket.size() >= bolt::header_bytes, 0);
    if (const auto root = byte_reader{bucket}.little<std::uint64_t>(); root != 0)
      through_page(root, 0);
    else
      through_node(bucket.substr(bolt::header_bytes), 0, 0);
  }

private:
  static void check(bool holds, std::uint64_t page) {
    if (!holds)
      throw bad_file{page == 0 ? "the file is damaged: a bucket is invalid"
                               : "the file is damaged at page " + std::to_string(page)};
  }

  void through_page(std::uint64_t id, int depth) {
    const auto page_bytes = reader_.page_bytes_;
    check(id >= 2 && id < reader_.pages_ && depth < tree_depth_max, id);
    auto node = reader_.file_.read(id * page_bytes, page_bytes);
    byte_reader header{node};
    check(header.little<std::uint64_t>() == id, id);
    const std::uint64_t spans = 1 + (header.little<std::uint64_t>() >> 32);
    const auto bytes = spans * page_bytes;
    check(spans <= std::min(pages_left_, reader_.pages_ - id) &&
              bytes <= std::min(node_bytes_max, path_bytes_max - path_bytes_),
          id);
    pages_left_ -= spans;
    if (spans > 1)
      node = reader_.file_.read(id * page_bytes, bytes);
    path_bytes_ += bytes;
    through_node(node, id, depth);
    path_bytes_ -= bytes;
  }

  void through_node(std::string_view node, std::uint64_t id, int depth) {
    byte_reader in{node};
    static_cast<void>(in.little<std::uint64_t>());
    const auto kind = in.little<std::uint16_t>();
    const std::size_t count = in.little<std::uint16_t>();
    static_cast<void>(in.little<std::uint32_t>());
    const auto is_leaf = kind == bolt::leaf_page;
    check(in.ok() && (is_leaf || kind == bolt::branch_page) && count * bolt::header_bytes <= in.left(), id);
    check(count > 0 || (is_leaf && depth == 0), id);
    // bbolt packs the data without gaps, which exposes a changed count, offset or size.
    std::size_t next = (count + 1) * bolt::header_bytes;
    for (std::size_t element = 1; element <= count; ++element) {
      check(!is_leaf || in.little<std::uint32_t>() == flags_, id);
      check(element * bolt::header_bytes + in.little<std::uint32_t>() == next, id);
      const std::size_t key_bytes = in.little<std::uint32_t>();
      const std::size_t value_bytes = is_leaf ? in.little<std::uint32_t>() : 0;
      check(key_bytes + value_bytes <= node.size() - next, id);
      const auto key = node.substr(next, key_bytes);
      check(key > last_key_, id);
      if (is_leaf)
        visit_(last_key_.assign(key), node.substr(next + key_bytes, value_bytes));
      else
        through_page(in.little<std::uint64_t>(), depth + 1);
      next += key_bytes + value_bytes;
    }
  }

  const bolt_reader& reader_;
  const std::uint32_t flags_;
  const visitor& visit_;
  std::uint64_t pages_left_;
  std::uint64_t path_bytes_ = 0;
  std::string last_key_;
};

bool bolt_reader::has_magic(const byte_source& file) {
  return file.size() >= bolt::header_bytes + sizeof bolt::magic &&
         byte_reader{file.read(bolt::header_bytes, sizeof bolt::magic)}.little<std::uint32_t>() ==
             bolt::magic;
}

bolt_reader::bolt_reader(const byte_source& file) : file_(file) {
  if (!has_magic(file))
    throw bad_file{"it is not an etcd database, or its beginning is damaged"};
  // bbolt would fall back to the older of the two, and silently lose a transaction.
  const auto first = read_meta(file, 0);
  const auto second = read_meta(file, first.page_bytes);
  const auto& newest = first.transaction >= second.transaction ? first : second;
  page_bytes_ = first.page_bytes;
  pages_ = newest.pages;
  if (pages_ > file.size() / page_bytes_)
    throw bad_file{"the file is truncated: it has " + std::to_string(file.size() / page_bytes_) + " of " +
                   std::to_string(pages_) + " pages"};
  const visitor keep = [this](std::string_view name, std::string_view bucket) {
    if (buckets_.size() == buckets_max || name.size() + bucket.size() > inline_bucket_bytes_max)
      throw bad_file{"it is not an etcd database"};
    buckets_.emplace(name, bucket);
  };
  walk{*this, bolt::bucket_flag, keep}.through_bucket(newest.root);
}

bool bolt_reader::has_checksum() const {
  constexpr std::uint64_t sector_bytes = 512;
  constexpr std::uint64_t piece_bytes = 1U << 20;
  if (file_.size() % sector_bytes != sha256::bytes)
    return false;
  const auto end = file_.size() - sha256::bytes;
  sha256 sum;
  for (std::uint64_t at = 0; at < end; at += piece_bytes)
    sum.add(file_.read(at, std::min(piece_bytes, end - at)));
  if (sum.finish() != file_.read(end, sha256::bytes))
    throw bad_file{"the file is damaged: checksum mismatch"};
  return true;
}

void bolt_reader::scan(std::string_view bucket, const visitor& visit) const {
  if (const auto found = buckets_.find(bucket); found != buckets_.end())
    walk{*this, 0, visit}.through_bucket(found->second);
}

std::string bolt_reader::get(std::string_view bucket, std::string_view key) const {
  std::string found;
  scan(bucket, [&](std::string_view name, std::string_view value) {
    if (name == key)
      found = value;
  });
  return found;
}

}  // namespace quorate::etcd_files
