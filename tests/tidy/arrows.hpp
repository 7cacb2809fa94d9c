// SPDX-License-Identifier: BSD-3-Clause
// The table of cmake/arrows: which folder may include which, and which folders are pure.
#pragma once

#include "tests/tidy/source.hpp"

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::tidy {

using words = std::set<std::string, std::less<>>;

struct layer {
  std::string name;
  std::string purpose;
  words folders;
};

class arrow_table {
public:
  /// The table of a text like cmake/arrows. \returns it, and one line for each that cannot be read or that depends on a
  /// higher layer.
  [[nodiscard]] static std::pair<arrow_table, strings> read(const std::string& text);

  /// The room that this file belongs to: its folder, or a line of its own for its stem. Empty where there is none.
  [[nodiscard]] std::string room_of(std::string_view path) const;
  [[nodiscard]] bool knows(std::string_view room) const { return rows_.contains(room); }
  [[nodiscard]] bool may_include(std::string_view from, std::string_view to) const;
  [[nodiscard]] bool pure(std::string_view room) const;
  [[nodiscard]] words rooms() const;
  /// "from to" for each that is drawn.
  [[nodiscard]] words arrows() const;
  /// The rooms of one circle, in order, the first one again at the end; empty where there is none.
  [[nodiscard]] strings circle() const;
  /// The lowest first.
  [[nodiscard]] const std::vector<layer>& layers() const { return layers_; }

private:
  struct row {
    words below;
    bool is_pure = false;
    std::size_t height = 0;  ///< of its layer, from 1
  };
  std::vector<layer> layers_;
  std::map<std::string, row, std::less<>> rows_;
};

/// One line per include that is not drawn, "path:line: what", and per file that lies in no room.
[[nodiscard]] strings faults_of_arrows(const arrow_table& table, const source& file);

/// One line for each drawn arrow that no file needs.
[[nodiscard]] strings arrows_without_need(const arrow_table& table, const std::vector<source>& files);

/// One line per file of a pure room that reaches something that a role must not know, with the way to it.
[[nodiscard]] strings faults_of_purity(const arrow_table& table, const std::vector<source>& files);

}  // namespace quorate::tidy
