// SPDX-License-Identifier: BSD-3-Clause
// Stands in for a store's files in tests of sync strategies.
#pragma once

#include "actors/bytes.hpp"
#include "actors/prng.hpp"
#include "actors/state_files.hpp"

#include <doctest/doctest.h>

namespace quorate::testing {

/// The one file of a state: its index, and bytes that depend on that.
[[nodiscard]] inline std::string toy_file(std::uint64_t index, std::size_t bytes) {
  auto file = ordered_key(index);
  for (prng random{index}; file.size() < bytes;)
    put_little(file, random.next());
  return file;
}

/// It is not ready at once, and the file of every fifth state cannot be read to its end.
class toy_source final : public file_source {
public:
  toy_source(std::uint64_t index, std::size_t bytes) : index_(index), bytes_(bytes) {}

  [[nodiscard]] std::string description() const override { return ordered_key(index_); }
  void begin(std::string_view held) override {
    rest_ = toy_file(index_, index_ % 5 == 0 ? bytes_ / 2 : bytes_);
    rest_.erase(0, byte_reader{held}.big<std::uint64_t>());
  }
  bool read(std::string& out, std::size_t bytes) override {
    if (++reads_ == 1)
      return true;
    out.append(rest_, 0, bytes);
    return !rest_.erase(0, bytes).empty();
  }

private:
  std::uint64_t index_;
  std::size_t bytes_;
  std::string rest_;
  int reads_ = 0;
};

class toy_sink final : public file_sink {
public:
  explicit toy_sink(std::size_t bytes) : bytes_(bytes) {}

  [[nodiscard]] bool accepts(std::string_view) const override { return true; }
  std::string begin(std::string_view description) override {
    if (std::exchange(origin_, description) != description)
      discard();
    return ordered_key(file_.size());
  }
  status write(std::string_view bytes) override {
    file_ += bytes;
    return std::nullopt;
  }
  status finish() override {
    // Sync must not lose, repeat or mix any bytes.
    const auto whole = toy_file(index().value, bytes_);
    REQUIRE(whole.starts_with(file_));
    return file_ == whole ? std::nullopt : status{failure{errc::corrupt, "it is incomplete"}};
  }
  void discard() override { file_.clear(); }
  [[nodiscard]] std::uint64_t held_bytes() const override { return file_.size(); }
  [[nodiscard]] log_index index() const override {
    return log_index{byte_reader{origin_}.big<std::uint64_t>()};
  }

private:
  std::size_t bytes_;
  std::string origin_;
  std::string file_;
};

}  // namespace quorate::testing
