// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_core.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "runtime/messages/client_traffic.hpp"
#include "runtime/messages/error_detail.hpp"
#include "runtime/messages/opening_nonce.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration patience_max = std::chrono::seconds{2};
constexpr duration near_node_tried_again_after = std::chrono::seconds{5};
// What is outstanding travels in so many messages, each of which becomes a batch: while one is on the disks, the next is
// sent and the last executed. In one batch, client and members would take turns.
constexpr std::size_t pipeline_depth = 4;
constexpr std::size_t message_commands_min = 128;
// A node's mailbox should not hold one that takes it milliseconds.
constexpr std::size_t message_commands_max = 2'048;
/// So much before its deadline a command is taken back: the answers have to come in time.
constexpr duration withdrawn_before = std::chrono::milliseconds{200};

/// 0 for nodes that have none: what such a one was handed is never taken back.
constexpr std::uint64_t bit_of(std::size_t node) {
  return node < 64 ? std::uint64_t{1} << node : 0;
}

}  // namespace

bool never_ordered(errc code) {
  return may_submit_elsewhere(code);
}

client_core::client_core(std::size_t nodes, client_limits limits, std::uint64_t seed)
    : limits_(limits), prng_(seed), nodes_(nodes), opening_(client_nonce(prng_.next())),
      window_(limits::session_window / 2) {
  ENSURE(nodes > 0, "a client needs at least one node address");
  limits_.window = std::clamp<std::size_t>(limits_.window, 1, limits::session_window / 2);
  current_ = static_cast<std::size_t>(prng_.below(nodes));
}

client_core::effects client_core::take() {
  if (submitted_)
    fill(*submitted_);
  return std::exchange(effects_, {});
}

void client_core::submit(token id, std::string key, payload body, time_point now, std::string idempotency) {
  if (idempotency.size() > limits::idempotency_bytes_max || key.size() > limits::key_bytes_max ||
      key.size() + body.size() > limits::command_bytes_max) {
    effects_.results.push_back({id, errc::too_large, {}});
    return;
  }
  if (queue_.size() >= limits_.waiting_max)
    fill(now);
  if (queue_.size() >= limits_.waiting_max) {
    effects_.results.push_back({id, errc::overloaded, {}});
    return;
  }
  auto& e = queue_.emplace_back();
  e.id = id;
  e.what.key = std::move(key);
  e.what.body = std::move(body);
  e.what.idempotency = std::move(idempotency);
  e.deadline = now + limits_.deadline;
  submitted_ = now;
}

void client_core::connected(std::size_t node, time_point now) {
  nodes_[node] = {true, false, now};
  if (!window_.is_open() && opening_node_ == nobody)
    open_session(now);
  fill(now);
}

void client_core::lost(std::size_t node, time_point now) {
  nodes_[node].connected = false;
  if (opening_node_ == node)
    open_session(now);
  // Its answers would have come on the connection that is gone.
  std::vector<sequence> numbers;
  window_.each([&](entry& e) {
    // It may still read what was sent on that connection, after what comes on the next one.
    e.in_doubt = e.in_doubt || (e.held_by & bit_of(node)) != 0;
    if (e.node == node)
      numbers.push_back(e.what.id.number);
  });
  retry(numbers, node, now);
}

std::size_t client_core::choose(std::size_t but) {
  // Commands that stay together make larger batches: the same node as long as it answers.
  auto best = nobody;
  auto rank = -1;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const auto n = (current_ + i) % nodes_.size();
    if (!nodes_[n].connected)
      continue;
    const auto r = (nodes_[n].silent ? 0 : 2) + (n == but ? 0 : 1);
    if (r > rank || (r == rank && !nodes_[n].left_at && distances_.is_nearer(n, best))) {
      rank = r;
      best = n;
    }
  }
  if (best != nobody)
    current_ = best;
  return best;
}

duration client_core::patience(std::size_t node, std::uint32_t attempts) const {
  return std::min(patience_max, distances_.timeout(node, limits_.retry_after) *
                                    (std::int64_t{1} << std::min(attempts, 8U)));
}

void client_core::open_session(time_point now) {
  opening_at_ = now;
  opening_node_ = choose(opening_node_);
  if (opening_node_ == nobody)
    return;
  effects_.commands.push_back({opening_node_, {window_.opening(opening_)}});
}

void client_core::fill(time_point now) {
  submitted_ = std::nullopt;
  while (fill_some(now)) {
  }
}

std::size_t client_core::commands_per_message() const {
  return std::clamp(unanswered() / pipeline_depth, message_commands_min, message_commands_max);
}

bool client_core::fill_some(time_point now) {
  if (!window_.is_open() || queue_.empty() || window_.size() >= limits_.window || !window_.has_room())
    return false;
  const auto node = choose();
  if (node == nobody)
    return false;
  std::vector<entry*> fresh;
  const auto most = commands_per_message();
  fresh.reserve(std::min(queue_.size(), most));
  while (!queue_.empty() && window_.size() < limits_.window && window_.has_room() && fresh.size() < most) {
    auto& e = window_.add(std::move(queue_.front()));
    queue_.pop_front();
    e.node = nobody;
    e.attempts = e.possible = 0;
    e.held_by = e.held_twice = e.denied_by = 0;
    e.in_doubt = e.withdrawing = false;
    fresh.push_back(&e);
  }
  hand_in(node, fresh, now);
  return true;
}

void client_core::hand_in(std::size_t node, const std::vector<entry*>& entries, time_point now) {
  if (entries.empty())
    return;
  attempt a{now, node, {}};
  a.commands.reserve(entries.size());
  // One message for all that are handed to one node in a turn.
  if (effects_.commands.empty() || effects_.commands.back().node != node ||
      effects_.commands.back().list.size() + entries.size() > commands_per_message())
    effects_.commands.push_back({node, {}});
  auto& list = effects_.commands.back().list;
  if (list.empty())
    list.reserve(entries.size());
  std::uint32_t most = 0;
  for (auto* e : entries) {
    e->node = node;
    const auto bit = bit_of(node);
    e->held_twice |= e->held_by & bit;
    e->held_by |= bit;
    e->in_doubt = e->in_doubt || bit == 0;
    ++e->attempts;
    ++e->possible;
    e->what.done_below = window_.done_below();
    most = std::max(most, e->attempts);
    a.commands.emplace_back(e->what.id.number, e->attempts);
    list.push_back(e->what);
  }
  overdue_at_.emplace(now + patience(node, most - 1), std::move(a));
}

void client_core::retry(const std::vector<sequence>& numbers, std::size_t but, time_point now) {
  if (numbers.empty())
    return;
  nodes_[but].left_at = now;
  const auto node = choose(but);
  if (node == nobody)
    return;  // `tick` tries again
  std::vector<entry*> again;
  for (const auto number : numbers) {
    auto* e = window_.find(number);
    if (e == nullptr || e->withdrawing)
      continue;
    again.push_back(e);
    if (again.size() >= commands_per_message())
      hand_in(node, std::exchange(again, {}), now);
  }
  hand_in(node, again, now);
}

void client_core::complete(entry& e, errc code, payload body) {
  effects_.results.push_back({e.id, code, std::move(body)});
  window_.complete(e.what.id.number);
}

void client_core::on(std::size_t node, const std::vector<outcome>& list, time_point now) {
  nodes_[node].silent = false;
  nodes_[node].heard = now;
  auto expired = false;
  std::vector<sequence> ask_others;
  effects_.results.reserve(list.size());
  for (const auto& one : list) {
    if (one.id.session == session_id{0}) {
      if (window_.opened_by(one, opening_))
        opening_node_ = nobody;
      continue;
    }
    auto* e = window_.find(one.id);
    if (e == nullptr)
      continue;
    if (one.code == errc::session_expired) {
      expired = true;
      // Handed in once and refused: never executed. Otherwise an earlier attempt may have been.
      if (e->attempts > 1) {
        complete(*e, errc::unknown_outcome, {});
      } else {
        queue_.push_front(*e);
        window_.complete(one.id.number);
      }
    } else if (never_ordered(one.code) || one.code == errc::taken_back) {
      // All that it held, and not only the last copy.
      const auto taken_back = one.code == errc::taken_back;
      // Not by this node; the next attempt is made when its time comes.
      e->refusal = taken_back ? errc::no_quorum : one.code;
      const auto bit = bit_of(node);
      if (taken_back || (e->held_twice & bit) == 0)
        e->held_by &= ~bit;
      if (e->possible > 0 && !taken_back)
        --e->possible;
      if (e->withdrawing) {
        if (e->possible == 0 || (e->held_by == 0 && !e->in_doubt))
          complete(*e, e->refusal, {});
        continue;
      }
      // It lags, or is no member any more: the others are asked now, and first from now on.
      if (one.code == errc::moved || has_reason(one.body, error_reason::lagging)) {
        nodes_[node].silent = true;
        if (std::ranges::any_of(nodes_, [](const peer& other) { return other.connected && !other.silent; }))
          ask_others.push_back(one.id.number);
      }
    } else if (is_stored_denial(one)) {
      complete(*e, one.code, one.body);
    } else if (one.code == errc::forbidden && e->possible > 1) {
      // A node may deny a copy without consulting the log, where an earlier copy may be. Only the last response decides.
      e->refusal = one.code;
      --e->possible;
      const auto denied_before = std::exchange(e->denied_by, e->denied_by | bit_of(node));
      // A lost copy gets no response, but another node may admit the command and find it in the log.
      if (e->in_doubt && e->denied_by != denied_before && !is_undecidable(*e))
        ask_others.push_back(one.id.number);
    } else if (one.code == errc::unknown_outcome) {
      // This node has skipped the place where it may stand; another one knows.
      e->doubt = one.body;
      ask_others.push_back(one.id.number);
    } else {
      if (one.code == errc::ok && e->attempts == 1)
        distances_.responded(node, now - (e->deadline - limits_.deadline));
      complete(*e, one.code, one.body);
      effects_.results.back().shown = one.shown;
      effects_.results.back().shown_before = one.shown_before;
    }
  }
  if (expired)
    renew_session(now);
  else
    retry(ask_others, node, now);
  fill(now);
}

void client_core::renew_session(time_point now) {
  // Those of the old session that are still under way get no answer any more that could be told apart.
  window_.each([&](entry& e) { complete(e, errc::unknown_outcome, {}); });
  window_.close();
  overdue_at_.clear();
  opening_ = client_nonce(prng_.next());
  opening_node_ = nobody;
  open_session(now);
}

void client_core::tick(time_point now) {
  for (auto& node : nodes_)
    if (node.left_at && now - *node.left_at >= near_node_tried_again_after)
      node.left_at.reset();
  if (!window_.is_open() && now - opening_at_ >= patience(opening_node_, 0))
    open_session(now);
  expire(now);
  withdraw_late(now);
  retry_overdue(now);
  fill(now);
}

void client_core::retry_overdue(time_point now) {
  std::map<std::size_t, std::vector<sequence>> again;  // by the node that let them wait
  while (!overdue_at_.empty() && overdue_at_.begin()->first <= now) {
    const auto a = std::move(overdue_at_.begin()->second);
    overdue_at_.erase(overdue_at_.begin());
    auto any = false;
    for (const auto& [number, attempts] : a.commands) {
      const auto* e = window_.find(number);
      if (e == nullptr || e->attempts != attempts)
        continue;
      again[a.node].push_back(number);
      any = true;
    }
    if (any && nodes_[a.node].heard < a.sent)
      nodes_[a.node].silent = true;
  }
  for (const auto& [node, numbers] : again) {
    if (choose(node) != nobody) {
      retry(numbers, node, now);
      continue;
    }
    // Nobody is connected: later.
    attempt a{now, node, {}};
    for (const auto number : numbers)
      a.commands.emplace_back(number, window_.find(number)->attempts);
    overdue_at_.emplace(now + limits_.retry_after, std::move(a));
  }
}

void client_core::withdraw_late(time_point now) {
  std::map<std::size_t, std::vector<command_id>> by_node;
  const auto early = std::min(std::max(withdrawn_before, 2 * distances_.longest()), limits_.deadline / 4);
  window_.each([&](entry& e) {
    if (e.deadline - early > now)
      return false;
    if (std::exchange(e.withdrawing, true) || e.in_doubt)
      return true;
    for (std::size_t node = 0; node < nodes_.size(); ++node)
      if ((e.held_by & bit_of(node)) != 0)
        by_node[node].push_back(e.what.id);
    return true;
  });
  for (auto& [node, ids] : by_node)
    effects_.withdrawals.push_back({node, std::move(ids)});
}

bool client_core::is_undecidable(const entry& e) const {
  if (!e.in_doubt || e.denied_by == 0)
    return false;
  auto any_connected = false;
  for (std::size_t node = 0; node < nodes_.size(); ++node) {
    if (nodes_[node].connected && (e.denied_by & bit_of(node)) == 0)
      return false;
    any_connected = any_connected || nodes_[node].connected;
  }
  return any_connected;
}

void client_core::expire(time_point now) {
  // Both are in the order of their deadlines, but for those of an expired session, which come first.
  window_.each([&](entry& e) {
    // Only as the oldest: the next command's `done_below` then keeps a lost copy from running after it.
    if (e.possible > 0 && is_undecidable(e)) {
      complete(e, errc::unknown_outcome,
               payload{"a node was lost after it had received the command, and the others deny this client's "
                       "retry; check its credentials and permissions"});
      return true;
    }
    if (e.deadline > now)
      return false;
    complete(e, e.possible > 0 ? errc::unknown_outcome : e.refusal, e.possible > 0 ? e.doubt : payload{});
    return true;
  });
  while (!queue_.empty() && queue_.front().deadline <= now) {
    effects_.results.push_back({queue_.front().id, errc::no_quorum, {}});
    queue_.pop_front();
  }
}

void client_core::refuse_waiting(errc code) {
  for (const auto& e : queue_)
    effects_.results.push_back({e.id, code, {}});
  queue_.clear();
}

void client_core::close() {
  window_.each(
      [&](entry& e) { complete(e, e.possible > 0 ? errc::unknown_outcome : errc::shutting_down, {}); });
  for (const auto& e : queue_)
    effects_.results.push_back({e.id, errc::shutting_down, {}});
  queue_.clear();
  overdue_at_.clear();
}

}  // namespace quorate
