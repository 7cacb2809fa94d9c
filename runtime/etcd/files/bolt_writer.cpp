// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/files/bolt_writer.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "runtime/etcd/files/bolt_format.hpp"

#include <span>

namespace quorate::etcd_files {

void bolt_writer::write(const std::function<void(bolt_writer&)>& fill, const byte_sink& sink,
                        std::uint32_t page_bytes) {
  constexpr std::uint64_t free_list = 2;
  bolt_writer counting{nullptr, page_bytes};
  fill(counting);
  const auto root = counting.end_file();
  for (std::uint64_t id = 0; id <= free_list; ++id) {
    std::string page;
    put_little(page, id, id == free_list ? bolt::free_list_page : bolt::meta_page, std::uint16_t{0},
               std::uint32_t{0});
    if (id != free_list) {
      put_little(page, bolt::magic, bolt::version, page_bytes, std::uint32_t{0}, root, std::uint64_t{0},
                 free_list, counting.next_page_, id);
      put_little(page, bolt::checksum_of(std::string_view{page}.substr(bolt::header_bytes)));
    }
    page.resize(page_bytes);
    sink(page);
  }
  bolt_writer writing{&sink, page_bytes};
  fill(writing);
  const auto written_root = writing.end_file();
  ENSURE(written_root == root && writing.next_page_ == counting.next_page_,
         "a database has changed while it was written");
}

std::size_t bolt_writer::pages_for(std::size_t bytes) const {
  return (bolt::header_bytes + bytes + page_bytes_ - 1) / page_bytes_;
}

void bolt_writer::add(std::string_view key, std::string_view value) {
  ENSURE(key > last_key_, "the keys of a bucket do not ascend");
  last_key_ = key;
  append(0, {last_key_, std::string{value}});
}

void bolt_writer::append(std::size_t level, element added) {
  if (level == levels_.size())
    levels_.emplace_back();
  const auto bytes = bolt::header_bytes + added.key.size() + added.value.size();
  const auto count = levels_[level].elements.size();
  const auto held = levels_[level].bytes;
  // A node takes another page rather than leave more than a quarter unused. That also keeps its count within 16 bits.
  const auto is_full =
      pages_for(held + bytes) > pages_for(held) && 4 * held >= 3 * pages_for(held) * page_bytes_;
  if (is_full && (level == 0 || count > 2))
    append(level + 1, write_node(level, level == 0 ? count : count - 1));
  levels_[level].elements.push_back(std::move(added));
  levels_[level].bytes += bytes;
}

bolt_writer::element bolt_writer::write_node(std::size_t level, std::size_t count) {
  auto& open = levels_[level];
  ENSURE(count < UINT16_MAX && (level == 0 || count >= 2), "a node has an impossible number of elements");
  std::string elements;
  std::string data;
  for (const auto& one : std::span{open.elements}.first(count)) {
    const auto offset =
        static_cast<std::uint32_t>(count * bolt::header_bytes - elements.size() + data.size());
    const auto key_bytes = static_cast<std::uint32_t>(one.key.size());
    if (level == 0)
      put_little(elements, leaf_flags_, offset, key_bytes, static_cast<std::uint32_t>(one.value.size()));
    else
      put_little(elements, offset, key_bytes, one.child);
    data.append(one.key).append(one.value);
  }
  const auto pages = pages_for(elements.size() + data.size());
  element parent{count == 0 ? "" : open.elements.front().key, {}, next_page_};
  if (sink_ != nullptr) {
    std::string node;
    put_little(node, next_page_, level == 0 ? bolt::leaf_page : bolt::branch_page,
               static_cast<std::uint16_t>(count), static_cast<std::uint32_t>(pages - 1));
    node.append(elements).append(data).resize(pages * page_bytes_);
    (*sink_)(node);
  }
  next_page_ += pages;
  open.bytes -= elements.size() + data.size();
  open.elements.erase(open.elements.begin(), open.elements.begin() + static_cast<std::ptrdiff_t>(count));
  return parent;
}

std::uint64_t bolt_writer::end_tree() {
  for (std::size_t level = 0; level + 1 < levels_.size(); ++level)
    append(level + 1, write_node(level, levels_[level].elements.size()));
  const auto root = write_node(levels_.size() - 1, levels_.back().elements.size()).child;
  levels_.resize(1);
  last_key_.clear();
  return root;
}

void bolt_writer::end_bucket(std::string_view name) {
  const auto is_new = roots_.emplace(name, end_tree()).second;
  ENSURE(is_new, "a bucket is written twice");
}

std::uint64_t bolt_writer::end_file() {
  leaf_flags_ = bolt::bucket_flag;
  for (const auto& [name, root] : roots_) {
    std::string bucket;
    put_little(bucket, root, std::uint64_t{0});
    add(name, bucket);
  }
  return end_tree();
}

}  // namespace quorate::etcd_files
