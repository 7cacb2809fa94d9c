// SPDX-License-Identifier: BSD-3-Clause
#include "tests/cost/cost_table.hpp"

#include <algorithm>
#include <iomanip>
#include <sstream>
#include <stdexcept>

namespace quorate::testing::cost {

namespace {

constexpr std::string_view toolchain_label = "toolchain: ";

/// Returns `measured`, with the recorded allocations if it comes from another toolchain.
cost_table comparable(const cost_table& recorded, cost_table measured) {
  if (measured.toolchain != recorded.toolchain)
    for (auto& [name, row] : measured.rows)
      row.work.allocations = recorded.rows.contains(name) ? recorded.rows.at(name).work.allocations : 0;
  measured.toolchain = recorded.toolchain;
  return measured;
}

bool exceeds(const counts& work, const counts& limit) {
  return std::ranges::any_of(columns, [&](const column& one) { return work.*one.count > limit.*one.count; });
}

}  // namespace

cost_table parse_table(const std::string& text) {
  cost_table table;
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line);) {
    line.erase(line.find_last_not_of(" \t\r") + 1);
    if (line.starts_with(toolchain_label)) {
      table.toolchain = line.substr(toolchain_label.size());
    } else if (!line.empty() && !line.starts_with('#')) {
      std::istringstream cells{line};
      std::string name;
      cost_table::row row;
      cells >> name;
      for (const auto& one : columns)
        cells >> row.work.*one.count;
      if (!std::getline(cells >> std::ws, row.reason) || !table.rows.emplace(name, row).second)
        throw std::runtime_error{"a row of the cost table needs a unique name, all counts and a reason: " +
                                 line};
    }
  }
  if (table.toolchain.empty())
    throw std::runtime_error{"the cost table is missing, or lacks the line \"toolchain: NAME\""};
  return table;
}

std::string format_table(const cost_table& table) {
  constexpr int name_width = 19;
  std::ostringstream out;
  out << "# Each node's work for all rounds of an operation, checked exactly by cost_test.cpp.\n"
         "# docs/internals/testing.md explains the counts and how to update them.\n"
      << toolchain_label << table.toolchain << "\n\n"
      << std::left << std::setw(name_width) << "#";
  for (const auto& one : columns)
    out << ' ' << one.name;
  out << "  reason for the last increase\n";
  for (const auto& [name, row] : table.rows) {
    out << std::left << std::setw(name_width) << name << std::right;
    for (const auto& one : columns)
      out << ' ' << std::setw(static_cast<int>(one.name.size())) << row.work.*one.count;
    out << "  " << row.reason << '\n';
  }
  return out.str();
}

std::string differences(const cost_table& recorded, const cost_table& measured) {
  std::ostringstream out;
  for (const auto& [name, row] : comparable(recorded, measured).rows) {
    if (!recorded.rows.contains(name)) {
      out << name << ": not in the table\n";
      continue;
    }
    for (const auto& one : columns) {
      const auto before = recorded.rows.at(name).work.*one.count;
      const auto now = row.work.*one.count;
      if (now != before)
        out << name << ": " << one.name << (now > before ? " rose" : " fell") << " from " << before << " to "
            << now << '\n';
    }
  }
  for (const auto& [name, row] : recorded.rows)
    if (!measured.rows.contains(name))
      out << name << ": no longer measured\n";
  return out.str();
}

cost_table updated(const cost_table& recorded, const cost_table& measured, const std::string& reason) {
  const auto has_reason =
      reason.find_first_not_of(" \t") != std::string::npos && reason.find('\n') == std::string::npos;
  auto table = comparable(recorded, measured);
  for (auto& [name, row] : table.rows) {
    const auto before = recorded.rows.find(name);
    if (before != recorded.rows.end() && !exceeds(row.work, before->second.work))
      row.reason = before->second.reason;
    else if (has_reason)
      row.reason = reason;
    else
      throw std::runtime_error{
          "the cost table was not written, because a count rose. Remove the extra work, or "
          "justify it in one line with QUORATE_COST_REASON='...'.\n" +
          differences(recorded, measured)};
  }
  return table;
}

}  // namespace quorate::testing::cost
