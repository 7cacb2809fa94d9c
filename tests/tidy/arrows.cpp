// SPDX-License-Identifier: BSD-3-Clause
#include "tests/tidy/arrows.hpp"

#include <algorithm>
#include <deque>
#include <functional>
#include <sstream>

namespace quorate::tidy {

namespace {

/// What a role must not know: other people's headers, by name or by the folder that they begin with.
const words impure_headers = {
    "random",    "thread", "fstream",    "mutex",    "shared_mutex", "condition_variable",
    "future",    "ctime",  "filesystem", "unistd.h", "fcntl.h",      "pthread.h",
    "semaphore", "latch",  "stop_token", "time.h",   "iostream",     "barrier",
};
const words impure_folders = {"caf", "spdlog", "boost", "rocksdb", "openssl", "sys", "nlohmann"};

const words top_folders = {"actors", "protocols", "balancers", "sync", "runtime", "quorate"};

std::string top_of(std::string_view path) {
  return std::string{path.substr(0, path.find('/'))};
}

bool is_harness(std::string_view path) {
  return path.starts_with("tests/harness/");
}

bool has_room(std::string_view path) {
  return top_folders.contains(top_of(path)) || is_harness(path);
}

bool is_impure(std::string_view header) {
  // It only decodes characters.
  if (header == "boost/locale/utf.hpp")
    return false;
  const auto slash = header.find('/');
  return impure_headers.contains(header) ||
         (slash != std::string_view::npos && impure_folders.contains(header.substr(0, slash)));
}

/// A generated header stands where the .proto file is that it is made from.
std::string written_file(std::string path) {
  if (path.ends_with(".pb.h"))
    path.replace(path.size() - 5, 5, ".proto");
  return path;
}

std::string joined(const strings& list) {
  std::string out;
  for (const auto& one : list)
    out += (out.empty() ? "" : " -> ") + one;
  return out;
}

}  // namespace

std::pair<arrow_table, strings> arrow_table::read(const std::string& text) {
  arrow_table table;
  strings faults;
  for (const auto& line : lines_of(text)) {
    if (line.empty() || line.starts_with('#'))
      continue;
    if (const auto end = line.find("] "); line.starts_with('[') && end != std::string::npos) {
      table.layers_.push_back({line.substr(1, end - 1), line.substr(end + 2), {}});
      continue;
    }
    const auto colon = line.find(':');
    if (colon == std::string::npos) {
      faults.push_back("cmake/arrows: no colon in \"" + line + "\"");
      continue;
    }
    row one;
    one.height = table.layers_.size();
    if (one.height > 0)
      table.layers_.back().folders.insert(line.substr(0, colon));
    std::istringstream words_of{line.substr(colon + 1)};
    for (std::string word; words_of >> word;) {
      if (one.is_pure)
        faults.push_back("cmake/arrows: \"pure\" is the last word of a line: \"" + line + "\"");
      if (word == "pure")
        one.is_pure = true;
      else
        one.below.insert(word);
    }
    if (!table.rows_.emplace(line.substr(0, colon), std::move(one)).second)
      faults.push_back("cmake/arrows: two lines for " + line.substr(0, colon));
  }
  for (const auto& [name, row] : table.rows_)
    for (const auto& to : row.below)
      if (!table.rows_.contains(to))
        faults.push_back("cmake/arrows: " + name + " names " + to + ", which has no line");
      else if (const auto height = table.rows_.at(to).height; height > row.height)
        faults.push_back("cmake/arrows: " + name + " must not depend on " + to +
                         ", which is in the higher layer " + table.layers_[height - 1].name);
  return {table, faults};
}

std::string arrow_table::room_of(std::string_view path) const {
  const auto slash = path.rfind('/');
  if (slash == std::string_view::npos)
    return {};
  const auto name = path.substr(slash + 1);
  auto stem = std::string{path.substr(0, slash + 1)} + std::string{name.substr(0, name.find('.'))};
  if (rows_.contains(stem))
    return stem;
  const auto folder = std::string{path.substr(0, slash)};
  return rows_.contains(folder) ? folder : std::string{};
}

bool arrow_table::may_include(std::string_view from, std::string_view to) const {
  const auto row = rows_.find(from);
  return from == to || (row != rows_.end() && row->second.below.contains(to));
}

bool arrow_table::pure(std::string_view room) const {
  const auto row = rows_.find(room);
  return row != rows_.end() && row->second.is_pure;
}

words arrow_table::rooms() const {
  words out;
  for (const auto& [name, row] : rows_)
    out.insert(name);
  return out;
}

words arrow_table::arrows() const {
  words out;
  for (const auto& [name, row] : rows_)
    for (const auto& to : row.below)
      out.insert(name + " " + to);
  return out;
}

strings arrow_table::circle() const {
  strings way;
  words done;
  strings found;
  const std::function<void(const std::string&)> visit = [&](const std::string& room) {
    if (const auto again = std::find(way.begin(), way.end(), room); again != way.end()) {
      found.assign(again, way.end());
      found.push_back(room);
      return;
    }
    if (done.contains(room) || !found.empty())
      return;
    way.push_back(room);
    if (const auto row = rows_.find(room); row != rows_.end())
      for (const auto& to : row->second.below)
        visit(to);
    way.pop_back();
    done.insert(room);
  };
  for (const auto& [name, row] : rows_)
    visit(name);
  return found;
}

strings faults_of_arrows(const arrow_table& table, const source& file) {
  if (!has_room(file.path))
    return {};
  const auto from = table.room_of(file.path);
  if (from.empty())
    return {file.path + ": its folder has no line in cmake/arrows"};
  strings faults;
  for (const auto& one : includes_of(file)) {
    const auto fault = [&](const std::string& what) {
      faults.push_back(file.path + ":" + std::to_string(one.line) + ": " + what);
    };
    const auto target = written_file(one.target);
    const auto top = top_of(target);
    if (!top_folders.contains(top) && top != "tests" && top != "samples")
      continue;
    const auto to = table.room_of(target);
    if (is_harness(file.path) && top_folders.contains(top))
      continue;
    if (to.empty())
      fault(from + " must not include " + (has_room(target) ? target + ", whose folder has no line" : top));
    else if (!table.may_include(from, to))
      fault(from + " must not include " + to);
  }
  return faults;
}

strings arrows_without_need(const arrow_table& table, const std::vector<source>& files) {
  auto left = table.arrows();
  for (const auto& file : files)
    for (const auto& one : includes_of(file))
      left.erase(table.room_of(file.path) + " " + table.room_of(written_file(one.target)));
  strings out;
  for (const auto& arrow : left)
    out.push_back("cmake/arrows: nobody needs " + arrow.substr(0, arrow.find(' ')) + " -> " +
                  arrow.substr(arrow.find(' ') + 1));
  return out;
}

strings faults_of_purity(const arrow_table& table, const std::vector<source>& files) {
  std::map<std::string, strings, std::less<>> includes;
  for (const auto& file : files)
    for (const auto& one : includes_of(file))
      includes[file.path].push_back(written_file(one.target));
  strings faults;
  for (const auto& file : files) {
    if (!table.pure(table.room_of(file.path)))
      continue;
    // Breadth first: the way that is told is a shortest one.
    std::map<std::string, std::string> reached_from{{file.path, {}}};
    std::deque<std::string> next{file.path};
    while (!next.empty()) {
      const auto here = next.front();
      next.pop_front();
      if (is_impure(here)) {
        strings way;
        for (auto at = here; !at.empty(); at = reached_from.at(at))
          way.insert(way.begin(), at);
        way.erase(way.begin());
        faults.push_back(file.path + ": a pure folder must not know <" + here + ">: " + joined(way));
        break;
      }
      for (const auto& to : includes[here])
        if (reached_from.emplace(to, here).second)
          next.push_back(to);
    }
  }
  return faults;
}

}  // namespace quorate::tidy
