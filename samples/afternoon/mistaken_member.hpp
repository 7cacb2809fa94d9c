// SPDX-License-Identifier: BSD-3-Clause
// A member with a mistake that is chosen at run time, for mistakes_test.cpp.
#pragma once

#include "member.hpp"
#include "type_ids.hpp"

#include <quorate/plugins.hpp>

#include <functional>

namespace afternoon {

/// One call of the member.
struct step {
  const quorate::protocol_context& context;
  member::out& out;
  quorate::box message = {};                   ///< empty for a timer
  std::vector<quorate::node_id> senders = {};  ///< the member handles the message once for each
};

/// Alters what a member sees or does. Each start of a member has its own copy.
struct mistake {
  std::function<void(quorate::protocol_context&)> context = [](quorate::protocol_context&) {};
  std::function<bool(const quorate::journal_row&)> recovers = [](const quorate::journal_row&) {
    return true;
  };
  std::function<void(step&)> before = [](step&) {};
  std::function<void(step&)> after = [](step&) {};
};

/// A promise with a handwritten `inspect`, which omits `voted`.
struct lossy_promise {
  static constexpr std::string_view name = "lossy_promise";
  with_payload<Promise> rest;
  quorate::ballot voted;

  static lossy_promise of(with_payload<Promise> whole) {
    const auto voted = quorate::from_wire(whole.head.voted());
    whole.head.clear_voted();
    return {std::move(whole), voted};
  }
  friend std::string text(const lossy_promise& m) { return text(m.rest); }
  friend std::size_t wire_size(const lossy_promise& m) { return wire_size(m.rest); }
  template <class Inspector>
  friend bool inspect(Inspector& f, lossy_promise& m) {
    return f.apply(m.rest);
  }
};

}  // namespace afternoon

QUORATE_MESSAGE_FOR(afternoon::lossy_promise, acceptor)
CAF_BEGIN_TYPE_ID_BLOCK(afternoon_mistakes, first_custom_type_id + 1090)
CAF_ADD_TYPE_ID(afternoon_mistakes, (afternoon::lossy_promise))
CAF_END_TYPE_ID_BLOCK(afternoon_mistakes)

namespace afternoon {

template <class... Ms>
quorate::messages<lossy_promise, Ms...> and_lossy_promise(quorate::messages<Ms...>);

class mistaken_member : public member {
public:
  using handles = decltype(and_lossy_promise(member::handles{}));

  /// The mistake of the members that start from now on.
  static mistake& planted() {
    static mistake current;
    return current;
  }

  explicit mistaken_member(const quorate::protocol_context& context)
      : member(altered(context)), context_(context) {}

  void recover(const quorate::journal_view& saved) { member::recover(recovered_rows{saved}); }

  template <class M>
  void on(quorate::node_id from, const M& message, out& o) {
    step now{context_, o, quorate::box::of(message), {from}};
    mistake_.before(now);
    for (const auto sender : now.senders)
      member::on(sender, *now.message.get<M>(), o);
    mistake_.after(now);
  }
  void on(quorate::node_id from, lossy_promise message, out& o) {
    quorate::to_wire(message.voted, message.rest.head.mutable_voted());
    on(from, message.rest, o);
  }
  void on(quorate::timer_tag tag, out& o) {
    step now{context_, o};
    member::on(tag, o);
    mistake_.after(now);
  }

private:
  class recovered_rows : public quorate::journal_view {
  public:
    explicit recovered_rows(const journal_view& all) : all_(all) {}
    void scan(std::string_view from, std::string_view to,
              const std::function<bool(quorate::journal_row&&)>& take) const override {
      all_.scan(from, to,
                [&](quorate::journal_row&& row) { return !planted().recovers(row) || take(std::move(row)); });
    }

  private:
    const journal_view& all_;
  };

  static quorate::protocol_context altered(quorate::protocol_context context) {
    planted().context(context);
    return context;
  }

  quorate::protocol_context context_;
  mistake mistake_ = planted();
};

}  // namespace afternoon
