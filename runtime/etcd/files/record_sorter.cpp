// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/files/record_sorter.hpp"

#include "actors/bytes.hpp"
#include "runtime/etcd/files/input_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <map>

namespace quorate::etcd_files {

class record_sorter::run_cursor {
public:
  run_cursor(int file, const std::vector<block>& blocks) : file_(file), blocks_(blocks) {}

  [[nodiscard]] bool at_end() const { return rest_.at_end() && next_block_ == blocks_.size(); }
  /// Valid until the next call. \pre not `at_end`
  [[nodiscard]] std::string_view next() {
    if (rest_.at_end()) {
      const auto& [offset, bytes] = blocks_[next_block_++];
      buffer_ = read_exactly(file_, offset, bytes);
      rest_ = byte_reader{buffer_};
    }
    return rest_.take(rest_.little<std::uint32_t>());
  }

private:
  int file_;
  const std::vector<block>& blocks_;
  std::size_t next_block_ = 0;
  std::string buffer_;
  byte_reader rest_{std::string_view{}};
};

record_sorter::~record_sorter() {
  if (file_ >= 0)
    ::close(file_);
}

void record_sorter::add(std::string record) {
  held_bytes_ += sizeof(std::string) + record.capacity();
  held_.push_back(std::move(record));
  if (held_bytes_ >= space_.memory_bytes)
    spill();
}

void record_sorter::append_block(std::string_view bytes) {
  if (::write(file_, bytes.data(), bytes.size()) != static_cast<ssize_t>(bytes.size()))
    throw bad_file{"a temporary file in " + space_.directory.string() + " cannot be written"};
  runs_.back().push_back({file_bytes_, bytes.size()});
  file_bytes_ += bytes.size();
}

void record_sorter::spill() {
  constexpr std::size_t block_bytes = 128U << 10;
  if (std::error_code ignored;
      std::filesystem::space(space_.directory, ignored).available < space_.reserve_bytes + held_bytes_)
    throw bad_file{space_.directory.string() + " has too little free space to sort the keys"};
  if (file_ < 0) {
    auto name = (space_.directory / "sort-XXXXXX").string();
    file_ = ::mkostemp(name.data(), O_CLOEXEC);
    if (file_ >= 0)
      ::unlink(name.c_str());
  }
  std::ranges::sort(held_);
  runs_.emplace_back();
  std::string bytes;
  for (const auto& record : held_) {
    put_little(bytes, static_cast<std::uint32_t>(record.size()));
    if (bytes.append(record).size() >= block_bytes || &record == &held_.back()) {
      append_block(bytes);
      bytes.clear();
    }
  }
  held_.clear();
  held_bytes_ = 0;
}

void record_sorter::for_each(const std::function<void(std::string_view)>& visit) {
  if (runs_.empty()) {
    std::ranges::sort(held_);
    std::ranges::for_each(held_, std::cref(visit));
    return;
  }
  if (!held_.empty())
    spill();
  std::deque<run_cursor> cursors;
  std::multimap<std::string_view, run_cursor*> fronts;
  for (const auto& blocks : runs_) {
    auto& added = cursors.emplace_back(file_, blocks);
    fronts.emplace(added.next(), &added);
  }
  while (!fronts.empty()) {
    auto least = fronts.extract(fronts.begin());
    visit(least.key());
    if (least.mapped()->at_end())
      continue;
    least.key() = least.mapped()->next();
    fronts.insert(std::move(least));
  }
}

}  // namespace quorate::etcd_files
