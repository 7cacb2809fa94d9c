// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/dispute_inquiry.hpp"

#include "protocols/quorum.hpp"
#include "runtime/replica/batch_record.hpp"

#include <algorithm>

namespace quorate {

const wire::BatchResult* dispute_inquiry::result_of(node_id member) const {
  const auto all = results_.find(member);
  if (all == results_.end())
    return nullptr;
  const auto found = all->second.find(at_);
  return found == all->second.end() ? nullptr : &found->second;
}

std::vector<node_id> dispute_inquiry::missing(const std::vector<node_id>& members) const {
  auto nodes = members;
  std::erase_if(nodes, [this](node_id member) { return result_of(member) != nullptr; });
  return nodes;
}

bool dispute_inquiry::heard(node_id from, const wire::ResultExchange& msg,
                            const std::vector<node_id>& members) {
  const auto before = at_;
  if (winner_ || (result_of(from) != nullptr && msg.from() != at_.value))
    return false;
  auto& results = results_[from];
  results.clear();
  for (const auto& one : msg.results())
    results.emplace(log_index{one.index()}, one);
  // Its log begins later. `compare` decides nothing if the first difference is skipped.
  if (!call_)
    at_ = std::max(at_, log_index{msg.first()});
  while (compare(members)) {
    at_ = at_.next();
    call_.reset();
  }
  return at_ != before;
}

bool dispute_inquiry::compare(const std::vector<node_id>& members) {
  const auto* own = result_of(self_);
  if (own == nullptr)
    return false;
  const majority quorum{members.size()};
  // Those that had this replica's state before the batch, and the same by their results.
  std::vector<node_id> comparable;
  std::map<std::uint64_t, std::vector<node_id>> sides;
  for (const auto member : members)
    if (const auto* result = result_of(member); result != nullptr && result->input() == own->input()) {
      comparable.push_back(member);
      sides[result->output()].push_back(member);
    }
  if (quorum.reached(sides[own->output()].size()))
    return true;
  for (const auto& [output, side] : sides) {
    if (output == own->output())
      continue;
    if (!call_ || call_->actor().empty())
      call_ = first_differing_call(own->record(), result_of(side.front())->record());
    call_->set_index(at_.value);
    if (quorum.reached(side.size()))
      winner_ = side.front();
  }
  if (!winner_ && call_ && missing(members).empty() && quorum.reached(comparable.size()))
    winner_ = result_of(comparable.front())->output() == own->output() ? self_ : comparable.front();
  return false;
}

}  // namespace quorate
