// SPDX-License-Identifier: BSD-3-Clause
// Streams a bbolt file from records in ascending order.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::etcd_files {

using byte_sink = std::function<void(std::string_view bytes)>;

/// Builds each tree from its leaves up, and holds one node for each level.
/// Invariant: every branch has at least two children, without which bbolt panics at a later delete.
class bolt_writer {
public:
  /// Writes a file with the buckets that `fill` adds. The first pages name the last one, so `fill` runs twice, first only to
  /// count the pages. It must add the same records both times.
  static void write(const std::function<void(bolt_writer&)>& fill, const byte_sink& sink,
                    std::uint32_t page_bytes = 4'096);

  /// \pre `key` is above the bucket's previous one
  void add(std::string_view key, std::string_view value);
  /// The records since the last call form this bucket.
  void end_bucket(std::string_view name);

private:
  struct element {
    std::string key;
    std::string value;
    std::uint64_t child = 0;
  };
  struct open_node {
    std::vector<element> elements;
    std::size_t bytes = 0;
  };

  bolt_writer(const byte_sink* sink, std::uint32_t page_bytes) : sink_(sink), page_bytes_(page_bytes) {}

  void append(std::size_t level, element added);
  /// Writes the first `count` elements of a level as one node, and returns the element for its parent.
  [[nodiscard]] element write_node(std::size_t level, std::size_t count);
  /// Both return the root page.
  [[nodiscard]] std::uint64_t end_tree();
  [[nodiscard]] std::uint64_t end_file();
  [[nodiscard]] std::size_t pages_for(std::size_t bytes) const;

  const byte_sink* sink_;  ///< null while counting
  std::uint32_t page_bytes_;
  std::uint64_t next_page_ = 3;  ///< after the headers and the empty free list
  std::uint32_t leaf_flags_ = 0;
  std::vector<open_node> levels_{1};  ///< the leaf first
  std::string last_key_;
  std::map<std::string, std::uint64_t> roots_;
};

}  // namespace quorate::etcd_files
