// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/read_probe.hpp"

#include "actors/ensure.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

bool read_probe::may_begin(time_point now, duration timeout) const {
  return !shown_ && (reads_.empty() || now - began_ >= timeout);
}

wire::ReadPoint read_probe::begin(token id, std::vector<token> reads, const std::vector<node_id>& peers,
                                  time_point now) {
  ENSURE(id.value > round_.value, "a probe reuses the token of an earlier round");
  round_ = id;
  began_ = now;
  reads_ = std::move(reads);
  awaited_ = {peers.begin(), peers.end()};
  return probe(id);
}

void read_probe::heard(node_id from, const wire::ReadPoint& msg) {
  if (msg.next() > index_.value)
    shown_ = true;
  else if (msg.answer() && msg.boot() == boot_.value && msg.token() == round_.value)
    awaited_.erase(from);
  else if (!msg.answer() && msg.next() == index_.value)
    (msg.executed() ? finished_ : reading_).insert(from);
}

std::vector<token> read_probe::take_released() {
  return awaited_.empty() ? std::exchange(reads_, {}) : std::vector<token>{};
}

std::optional<wire::ReadPoint> read_probe::executed() {
  executed_ = true;
  return round_ == token{} ? std::nullopt : std::optional{probe(token{})};
}

bool read_probe::would_stop_readers() const {
  return !shown_ && !std::ranges::includes(finished_, reading_);
}

wire::ReadPoint read_probe::probe(token id) const {
  wire::ReadPoint msg;
  msg.set_probe(true);
  msg.set_token(id.value);
  msg.set_boot(boot_.value);
  msg.set_next(index_.value);
  msg.set_executed(executed_);
  return msg;
}

}  // namespace quorate
