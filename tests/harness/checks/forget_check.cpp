// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/messages.hpp"
#include "protocols/quorum.hpp"
#include "runtime/members/epoch_record.hpp"
#include "tests/harness/checks/checks.hpp"

#include <algorithm>

namespace quorate::testing {

namespace {

class forgettings : public check {
public:
  forgettings(verdict& result, const ledger& ordered, std::size_t members)
      : check(result), ordered_(ordered), members_(members) {}
  [[nodiscard]] std::string_view name() const override { return "forget"; }

  void durable(node_id node, log_index index) override {
    // A dropped shard's members may erase their replicas while one of them still forgets.
    durable_[node] = std::max(durable_[node], index);
  }

  void taken(const role_start& from, node_id, const box& message) override {
    const auto* m = message.get<forget>();
    if (m == nullptr || from.epoch != ordered_.epoch())
      return;
    const auto last = ordered_.find(from.epoch, m->at);
    if (!last) {
      fail(text(from) + " wants to forget up to " + std::to_string(m->at.value) + ", where nothing stands");
      return;
    }
    std::size_t have = 0;
    const auto& record = ordered_.record();
    for (const auto& [node, index] : durable_)
      have += index > *last && (record.members_size() == 0 || is_member(record, node)) ? 1 : 0;
    const auto members =
        record.members_size() == 0 ? members_ : static_cast<std::size_t>(record.members_size());
    if (!majority{members}.reached(have))
      fail(text(from) + " wants to forget index " + std::to_string(last->value) + ", which " +
           std::to_string(have) + " nodes have durably applied");
  }

private:
  const ledger& ordered_;
  std::size_t members_;
  std::map<node_id, log_index> durable_;
};

}  // namespace

std::unique_ptr<check> forget_check(verdict& result, const ledger& ordered, std::size_t members) {
  return std::make_unique<forgettings>(result, ordered, members);
}

}  // namespace quorate::testing
