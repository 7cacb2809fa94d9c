// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/protocols/raft_check.hpp"

#include "protocols/quorum.hpp"
#include "protocols/raft/ports.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

namespace quorate::testing {

namespace {

using raft::place;
using raft::position;
using raft::term;

class raft_check : public check {
public:
  raft_check(verdict& result, std::size_t members) : check(result), quorum_(members) {}
  [[nodiscard]] std::string_view name() const override { return "raft"; }

  void sent(const role_start& from, const std::vector<node_id>& to, const box& message) override {
    auto& b = books_[from.epoch];
    if (const auto* append = message.get<with_payload<raft::Append>>())
      extended(b, from, append->head);
    else if (const auto* beat = message.get<raft::Heartbeat>()) {
      led(b, from, beat->term());
      committed(b, from, beat->term(), beat->commit());
    } else if (const auto* vote = message.get<raft::Vote>()) {
      if (vote->granted() && vote->trial())
        b.trials[{to.front(), vote->term()}].insert(from.disk);
      else if (vote->granted())
        voted(b, from, vote->term(), to.front());
    } else if (const auto* match = message.get<raft::Appended>()) {
      acknowledged(b, from, *match);
    } else if (const auto* relayed = message.get<with_payload<raft::Relayed>>()) {
      if (node_id{relayed->head.from()} == from.node)
        sent_through_relay(b, from, relayed->head);
    } else if (const auto* wanted = message.get<raft::RequestVote>()) {
      if (!wanted->trial())
        campaigned(b, from, *wanted);
    }
  }

private:
  struct entry {
    batch_id id;
    term before = 0;
  };
  struct decision {
    term of = 0;  ///< the entry's
    term in = 0;  ///< in which it was committed
  };
  struct book {
    std::map<term, role_start> leaders;
    std::map<disk_id, term> terms;
    std::map<std::pair<disk_id, term>, node_id> votes;
    std::map<std::pair<node_id, term>, std::set<disk_id>> trials;  ///< who would vote
    std::map<std::pair<place, term>, entry> entries;
    std::map<std::pair<term, place>, term> logs;  ///< of leaders, as far as they have told
    std::map<term, std::map<disk_id, place>> durable;
    place upto = 0;                     ///< committed
    std::map<place, decision> decided;  ///< as far as it is known
  };

  [[nodiscard]] static std::string at(place p) { return "entry " + std::to_string(p); }

  void reached(book& b, const role_start& from, term in) {
    auto& known = b.terms[from.disk];
    if (in < known)
      fail(text(from) + " is in term " + std::to_string(in) + ", and was in term " + std::to_string(known));
    known = std::max(known, in);
  }

  void acknowledged(book& b, const role_start& from, const raft::Appended& m) {
    reached(b, from, m.term());
    auto& upto = b.durable[m.term()][from.disk];
    upto = std::max<place>(upto, m.match());
  }

  void sent_through_relay(book& b, const role_start& from, const raft::Relayed& m) {
    if (m.has_append()) {
      extended(b, from, m.append());
    } else if (m.has_heartbeat()) {
      led(b, from, m.heartbeat().term());
      committed(b, from, m.heartbeat().term(), m.heartbeat().commit());
    } else if (m.has_appended()) {
      acknowledged(b, from, m.appended());
    }
  }

  void voted(book& b, const role_start& from, term in, node_id whom) {
    reached(b, from, in);
    const auto [known, fresh] = b.votes.emplace(std::pair{from.disk, in}, whom);
    if (!fresh && known->second != whom)
      fail(text(from) + " votes for " + quorate::text(whom) + " in term " + std::to_string(in) +
           ", and has voted for " + quorate::text(known->second));
  }

  void campaigned(book& b, const role_start& from, const raft::RequestVote& m) {
    reached(b, from, m.term());
    const auto would = b.trials[{from.node, m.term()}].size() + 1;
    if (!m.handed() && !quorum_.reached(would))
      fail(text(from) + " raises the term to " + std::to_string(m.term()) + ", for which only " +
           std::to_string(would) + " members would vote");
  }

  void led(book& b, const role_start& from, term in) {
    reached(b, from, in);
    const auto [known, fresh] = b.leaders.emplace(in, from);
    if (!fresh && (known->second.node != from.node || known->second.boot != from.boot))
      fail(text(from) + " and " + text(known->second) + " both lead in term " + std::to_string(in));
  }

  /// The leader's log has an entry of this term there.
  void check_position(book& b, const role_start& from, term in, const position& p) {
    if (p.at == 0)
      return;
    const auto [known, fresh] = b.logs.emplace(std::pair{in, p.at}, p.of);
    if (!fresh && known->second != p.of)
      fail(text(from) + " leads and changes " + at(p.at));
    if (const auto chosen = b.decided.find(p.at);
        chosen != b.decided.end() && chosen->second.of != p.of && in > chosen->second.in)
      fail(text(from) + " leads in term " + std::to_string(in) + " without " + at(p.at) +
           " as it was committed");
  }

  void extended(book& b, const role_start& from, const raft::Append& m) {
    led(b, from, m.term());
    const auto before = raft::from_wire(m.before());
    check_position(b, from, m.term(), before);
    if (m.entry_term() != 0) {
      const position own{before.at + 1, m.entry_term()};
      check_position(b, from, m.term(), own);
      const entry e{quorate::from_wire(m.batch()), before.of};
      const auto [known, fresh] = b.entries.emplace(std::pair{own.at, own.of}, e);
      if (!fresh && (known->second.id != e.id || known->second.before != e.before))
        fail(text(from) + " has another " + at(own.at) + " of term " + std::to_string(own.of));
    }
    committed(b, from, m.term(), m.commit());
  }

  void committed(book& b, const role_start& from, term in, place upto) {
    if (upto <= b.upto)
      return;
    std::vector<place> durable(quorum_.size(), 0);
    for (const auto& [disk, known] : b.durable[in])
      durable.push_back(known);
    const auto common = reached_by(quorum_.size(), durable);
    if (common < upto)
      fail(text(from) + " calls " + at(upto) + " committed, and a majority has only " +
           std::to_string(common) + " durably");
    // Section 5.4.2. Where it leads alone nobody has been told of its log.
    if (const auto last = b.logs.find({in, common}); last != b.logs.end() && last->second != in)
      fail(text(from) + " counts " + at(upto) + " of an earlier term, with none of its own behind it");
    for (auto p = b.upto + 1; p <= upto; ++p)
      if (const auto own = b.logs.find({in, p}); own != b.logs.end())
        b.decided.emplace(p, decision{own->second, in});
    b.upto = upto;
  }

  majority quorum_;
  std::map<epoch_id, book> books_;
};

}  // namespace

std::vector<check_factory> raft_checks(std::size_t members) {
  return {[members](verdict& result) { return std::make_unique<raft_check>(result, members); }};
}

std::map<std::string, std::string> draw_raft_options(prng& random) {
  const auto timeout = random.between(20, 200);
  return {{"election_timeout_ms", std::to_string(timeout)},
          {"election_timeout_max_ms", std::to_string(timeout * 6 / 5 + random.between(1, 200))},
          {"heartbeat_ms", std::to_string(random.between(1, timeout / 2))},
          {"window", std::to_string(random.chance(30) ? 1 : random.between(1, 64))},
          {"resend_after_ms", std::to_string(random.between(5, 100))}};
}

void draw_raft_limits(role_limits& out, prng& random) {
  draw_limit(out, "server.recent_bytes_max", 0, 1'000, random);
  draw_limit(out, "server.ahead_max", 1, 20, random);
  draw_limit(out, "server.ahead_bytes_max", 0, 1'000, random);
  draw_limit(out, "server.reads_max", 1, 4, random);
  draw_limit(out, "server.read_bytes_max", 1, 1'000, random);
}

std::vector<command_id> handed_on_by_raft(const box& message) {
  std::vector<command_id> out;
  std::string_view body;
  if (const auto* forward = message.get<with_payload<raft::Forward>>())
    body = forward->body.view();
  else if (const auto* relayed = message.get<with_payload<raft::Relayed>>();
           relayed != nullptr && relayed->head.has_forward())
    body = relayed->body.view();
  if (const auto commands = body.empty() ? std::nullopt : decode_commands(body))
    for (const auto& c : *commands)
      out.push_back(c.id);
  return out;
}

}  // namespace quorate::testing
