// SPDX-License-Identifier: BSD-3-Clause
// A protocol whose natural shape is one role per member: one class serves proposer, acceptor and learner.
#include "actors/shell/spawn_role.hpp"
#include "protocols/paxos/acceptor.hpp"
#include "protocols/paxos/learner.hpp"
#include "protocols/paxos/proposer.hpp"
#include "protocols/paxos/shell/type_ids.hpp"
#include "protocols/registry.hpp"
#include "tests/harness/suites/conformance.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <tuple>
#include <variant>

using namespace quorate;
using namespace quorate::testing;

namespace whole_member_test {

namespace whole {

/// One part's rows of the member's key space: the part's letter stands before its keys.
class part_view : public journal_view {
public:
  part_view(const journal_view& all, char part) : all_(all), part_(part) {}
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(journal_row&&)>& row) const override {
    const auto end = to.empty() ? std::string(1, static_cast<char>(part_ + 1)) : part_ + std::string{to};
    all_.scan(part_ + std::string{from}, end, [&](journal_row&& found) {
      found.key.erase(0, 1);
      return row(std::move(found));
    });
  }

private:
  const journal_view& all_;
  char part_;
};

template <class... Lists>
struct joined;
template <class... As, class... Bs, class... Cs>
struct joined<messages<As...>, messages<Bs...>, messages<Cs...>> {
  using list = messages<As..., Bs..., Cs...>;
};

template <class List>
struct outbox_of;
template <class... Ms>
struct outbox_of<messages<Ms...>> {
  using type = outbox<Ms...>;
};

/// All three roles of paxos as one: what one of them tells another goes over the same address.
class member_role {
public:
  using parts = std::tuple<paxos::proposer, paxos::acceptor, paxos::learner>;
  using out = outbox_of<joined<paxos::proposer::out::sends, paxos::acceptor::out::sends,
                               paxos::learner::out::sends>::list>::type;
  using handles = joined<paxos::proposer::handles, paxos::acceptor::handles, paxos::learner::handles>::list;
  static constexpr role_kind kind = role_kind::acceptor;
  static constexpr std::array also = {role_kind::proposer, role_kind::learner};

  explicit member_role(const protocol_context& context)
      : parts_(paxos::proposer{context}, paxos::acceptor{context}, paxos::learner{context}) {}

  void recover(const journal_view& saved) {
    each([&](auto& part, auto&, char letter) {
      if constexpr (requires { part.recover(saved); })
        part.recover(part_view{saved, letter});
    });
  }
  void start(out& o) {
    each([&](auto& part, auto& own, char letter) {
      if constexpr (requires { part.start(own); })
        run(o, own, letter, [&] { part.start(own); });
    });
  }
  template <class M>
  void on(node_id from, const M& message, out& o) {
    each([&](auto& part, auto& own, char letter) {
      if constexpr (requires { part.on(from, message, own); })
        if (destination_of<M> == std::remove_reference_t<decltype(part)>::kind)
          run(o, own, letter, [&] { part.on(from, message, own); });
    });
  }
  void on(timer_tag tag, out& o) {
    each([&](auto& part, auto& own, char letter) {
      if (tag.value % 3 == static_cast<std::uint64_t>(letter - 'a'))
        if constexpr (requires { part.on(tag, own); })
          run(o, own, letter, [&] { part.on(timer_tag{tag.value / 3}, own); });
    });
  }
  void on(journal_rows rows, out& o) {
    each([&](auto& part, auto& own, char letter) {
      if (rows.id.value % 3 != static_cast<std::uint64_t>(letter - 'a'))
        return;
      if constexpr (requires { part.on(rows, own); }) {
        auto mine = rows;
        mine.id.value /= 3;
        for (auto& row : mine.rows)
          row.key.erase(0, 1);
        run(o, own, letter, [&] { part.on(std::move(mine), own); });
      }
    });
  }

private:
  template <class F>
  void each(F f) {
    f(std::get<0>(parts_), std::get<0>(outs_), 'a');
    f(std::get<1>(parts_), std::get<1>(outs_), 'b');
    f(std::get<2>(parts_), std::get<2>(outs_), 'c');
  }
  /// Lets a part work, and hands on what it asks for: keys, timers and reads as its own.
  template <class Own, class F>
  void run(out& o, Own& own, char letter, F work) {
    own.set_now(o.now());
    own.set_prng(o.prng());
    own.set_sender(o.sender());
    work();
    for (auto& one : own.list()) {
      if (auto* save = std::get_if<save_effect>(&one))
        save->key.insert(0, 1, letter);
      if (auto* erase = std::get_if<erase_effect>(&one)) {
        erase->from.insert(0, 1, letter);
        erase->to.insert(0, 1, letter);
      }
      // The learner saves nothing: what it says waits for nothing, least of all for the acceptor's votes.
      if (auto* send = std::get_if<send_effect>(&one); send != nullptr && letter == 'c')
        send->now = true;
      if (auto* timer = std::get_if<timer_effect>(&one))
        timer->tag = tag_of(timer->tag, letter);
      if (auto* cancel = std::get_if<cancel_effect>(&one))
        cancel->tag = tag_of(cancel->tag, letter);
      if (auto* read = std::get_if<read_effect>(&one)) {
        read->id.value = read->id.value * 3 + static_cast<std::uint64_t>(letter - 'a');
        read->from.insert(0, 1, letter);
        read->to = read->to.empty() ? std::string(1, static_cast<char>(letter + 1)) : letter + read->to;
      }
      o.list().push_back(std::move(one));
    }
    own.clear();
  }
  static timer_tag tag_of(timer_tag tag, char letter) {
    return timer_tag{tag.value * 3 + static_cast<std::uint64_t>(letter - 'a')};
  }

  parts parts_;
  std::tuple<paxos::proposer::out, paxos::acceptor::out, paxos::learner::out> outs_;
};

std::vector<std::unique_ptr<any_role>> make(const protocol_context& context) {
  std::vector<std::unique_ptr<any_role>> out;
  out.push_back(std::make_unique<role_host<member_role>>(context));
  return out;
}

}  // namespace whole

TEST_CASE("a protocol of one role per member conforms, in the simulator and as actors") {
  auto one = *find_protocol("paxos");
  one.name = "paxos-of-one-role";
  one.make_roles = &whole::make;
  conformance_options how;
  how.members = {1, 3};
  how.simulated_seeds = seeds_for_tier(60);
  how.local_seeds = seeds_for_tier(60);
  for (const auto& failure : conformance(one, how))
    FAIL_CHECK(failure);
}

TEST_CASE("a role knows the kinds that it serves") {
  CHECK(kinds_of<paxos::proposer>() == std::array{role_kind::proposer});
  CHECK(kinds_of<whole::member_role>() ==
        std::array{role_kind::acceptor, role_kind::proposer, role_kind::learner});
  CHECK(serves<whole::member_role>(role_kind::learner));
  CHECK(!serves<paxos::learner>(role_kind::proposer));
}

}  // namespace whole_member_test
