// SPDX-License-Identifier: BSD-3-Clause
#include "tests/fire/plan.hpp"

#include <array>
#include <numeric>
#include <utility>

namespace quorate::testing {

namespace {

constexpr std::array<std::string_view, process_fault_kinds> names = {"kill",
                                                                     "kill while starting",
                                                                     "kill while receiving",
                                                                     "stop",
                                                                     "freeze",
                                                                     "stutter",
                                                                     "slow disk",
                                                                     "full disk",
                                                                     "cut off",
                                                                     "cut one way",
                                                                     "lose the disk of",
                                                                     "other protocol through",
                                                                     "leave and join",
                                                                     "full cluster through",
                                                                     "damaged table",
                                                                     "old copy of"};

}  // namespace

std::string_view to_string(process_fault_kind d) {
  return names.at(static_cast<std::size_t>(d));
}

bool strikes_alone(process_fault_kind d) {
  using kind = process_fault_kind;
  return d == kind::lose_disk || d == kind::leave_and_join || d == kind::full_cluster ||
         d == kind::damaged_table || d == kind::old_copy;
}

std::string text(const process_fault& a) {
  auto out = std::string{to_string(a.what)} + " n" + std::to_string(a.node);
  if (a.what == process_fault_kind::cut_one_way)
    out += " to n" + std::to_string(a.other);
  if (a.amount.count() > 0)
    out += " (" + std::to_string(a.amount.count()) + " ms)";
  return out;
}

process_fault fire_plan::draw(std::size_t node) {
  process_fault a{static_cast<process_fault_kind>(random_.below(process_fault_kinds)),
                  node,
                  1 + random_.below(nodes_ - 1),
                  {}};
  a.other += a.other >= node ? 1 : 0;
  if (a.what == process_fault_kind::full_disk)
    a.node = nodes_;
  if (a.what == process_fault_kind::kill_starting)
    a.amount = between(0, 300);
  if (a.what == process_fault_kind::kill_receiving)
    a.amount = between(0, 150);
  if (a.what == process_fault_kind::stutter)
    a.amount = between(2, 15);
  if (a.what == process_fault_kind::slow_disk)
    a.amount = between(5, 120);
  if (a.what == process_fault_kind::damaged_table)
    a.choice = random_.next();
  return a;
}

strike fire_plan::next() {
  // Mostly one node, which the others must not even notice for long; sometimes a majority, sometimes all.
  const auto dice = random_.between(1, 10);
  const auto victims = dice <= 6 ? 1 : dice <= 8 ? 2 : dice <= 9 ? nodes_ / 2 + 1 : nodes_;
  std::vector<std::size_t> nodes(nodes_);
  std::iota(nodes.begin(), nodes.end(), std::size_t{1});
  for (auto left = nodes_; left > 1; --left)
    std::swap(nodes[left - 1], nodes[random_.below(left)]);
  strike s;
  std::vector<bool> taken(nodes_ + 1);
  for (std::size_t i = 0; i < victims; ++i) {
    const auto a = draw(nodes[i]);
    if (!taken[a.node])
      s.faults.push_back(a);
    taken[a.node] = true;
  }
  s.lasts = between(200, 2'000);
  s.then_rest = between(100, 1'000);
  return s;
}

std::optional<std::size_t> fire_plan::survivor() {
  const auto node = 1 + random_.below(nodes_);
  return random_.below(4) == 0 ? std::optional{node} : std::nullopt;
}

}  // namespace quorate::testing
