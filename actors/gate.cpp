// SPDX-License-Identifier: BSD-3-Clause
#include "actors/gate.hpp"

#include "actors/ensure.hpp"

namespace quorate {

void gate::run(effects& out, effect_driver& driver) {
  // The write is handed over before anything is sent: a local receiver may act at once, and what it asks of
  // the journal must come behind ours.
  std::vector<journal_op> ops;
  bool sync = false;
  bool soon = false;
  bool awaits_writes = false;
  for (auto& e : out.list()) {
    if (auto* save = std::get_if<save_effect>(&e)) {
      sync = sync || !save->lazy;
      soon = soon || save->soon;
      ops.reserve(2);  // a replica saves two rows for each batch
      ops.push_back({prefix_ + save->key, std::move(save->value), std::move(save->batch), false});
    } else if (auto* erase = std::get_if<erase_effect>(&e)) {
      ops.push_back({prefix_ + erase->from, prefix_ + erase->to, std::nullopt, true});
    } else if (const auto* send = std::get_if<send_effect>(&e)) {
      awaits_writes = awaits_writes || send->after_write;
    }
  }
  const auto before = asked_;
  if (sync)
    ++asked_;
  if (sync && driver.marks())
    for (const auto& op : ops)
      if (op.batch) {
        saving_.emplace_back(asked_, op.batch->id);
        driver.mark({op.batch->id, batch_stage::saving, {}});
      }
  if (!ops.empty())
    driver.write(std::move(ops), sync, asked_);
  awaits_writes = awaits_writes && driver.await_writes();
  if (awaits_writes)
    ++writes_awaited_;
  else if (soon)
    driver.write_collected();
  auto needed = before;
  for (auto& e : out.list()) {
    if (const auto* save = std::get_if<save_effect>(&e)) {
      if (!save->lazy)
        needed = asked_;
    } else if (auto* send = std::get_if<send_effect>(&e)) {
      if (send->after_write && awaits_writes)
        unwritten_.push_back({writes_awaited_, std::move(*send)});
      else if (send->now || (held_.empty() && needed <= durable_))
        driver.send(std::move(*send));
      else
        held_.push_back({needed, std::move(*send)});
    } else if (const auto* timer = std::get_if<timer_effect>(&e)) {
      driver.set_timer(*timer);
    } else if (const auto* cancel = std::get_if<cancel_effect>(&e)) {
      driver.cancel_timer(*cancel);
    } else if (auto* read = std::get_if<read_effect>(&e)) {
      driver.read(std::move(*read));
    } else if (auto* note = std::get_if<note_effect>(&e)) {
      driver.note(std::move(*note));
    } else if (const auto* measured = std::get_if<measure_effect>(&e)) {
      driver.measure(*measured);
    } else if (const auto* mark = std::get_if<mark_effect>(&e)) {
      driver.mark(*mark);
    }
  }
  out.clear();
}

void gate::written(effect_driver& driver) {
  ENSURE(writes_done_ < writes_awaited_, "the journal reports a write that was not awaited");
  ++writes_done_;
  auto next = unwritten_.begin();
  for (; next != unwritten_.end() && next->ticket <= writes_done_; ++next)
    driver.send(std::move(next->effect));
  unwritten_.erase(unwritten_.begin(), next);
}

void gate::durable(std::uint64_t ticket, effect_driver& driver) {
  ENSURE(ticket <= asked_, "a write became durable that nobody asked for");
  if (ticket > durable_)
    durable_ = ticket;
  for (; !saving_.empty() && saving_.front().first <= durable_; saving_.pop_front())
    driver.mark({saving_.front().second, batch_stage::saved, {}});
  while (!held_.empty() && held_.front().ticket <= durable_) {
    auto effect = std::move(held_.front().effect);
    held_.pop_front();
    driver.send(std::move(effect));
  }
}

}  // namespace quorate
