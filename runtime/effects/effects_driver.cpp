// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/effects/effects_driver.hpp"

#include "runtime/effects/effect_tables.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

namespace {

/// After a Tick that ran nothing: its proposer's estimate was a little behind, or this replica is.
constexpr duration tick_pause = std::chrono::milliseconds{5};
constexpr duration tick_pause_after_error = std::chrono::milliseconds{200};

std::string key_in_store(std::string_view row) {
  return std::string{store_keys::machine}.append(1, static_cast<char>(actor_service)).append(row);
}

/// The rows of the actors' service in a replica's store.
class actor_service_rows final : public store_view {
public:
  explicit actor_service_rows(const store_view& whole) : whole_(whole) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return whole_.get(key_in_store(key));
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    const auto prefix = key_in_store({});
    whole_.scan(
        key_in_store(from), to.empty() ? store_keys::end_of(prefix) : key_in_store(to),
        [&](std::string_view key, std::string_view value) { return pair(key.substr(prefix.size()), value); });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    auto found = whole_.last(key_in_store(from), key_in_store(upto));
    if (found)
      found->first.erase(0, key_in_store({}).size());
    return found;
  }

private:
  const store_view& whole_;
};

class view_with_time final : public store_view {
public:
  view_with_time(std::shared_ptr<const store_view> below, std::uint64_t time_ms)
      : below_(std::move(below)), time_ms_(time_ms) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return key == time_key_ ? ordered_key(time_ms_) : below_->get(key);
  }
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override {
    return below_->get_many(keys);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    below_->scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return below_->last(from, upto);
  }

private:
  std::shared_ptr<const store_view> below_;
  std::uint64_t time_ms_;
  std::string time_key_ = key_in_store(effect_rows::query_time);
};

}  // namespace

std::shared_ptr<const store_view> with_query_time(std::shared_ptr<const store_view> state,
                                                  std::uint64_t time_ms) {
  return std::make_shared<view_with_time>(std::move(state), time_ms);
}

effects_driver::output effects_driver::step(const store_view& state, std::span<const member> members,
                                            duration patience, time_point now) {
  const actor_service_rows rows{state};
  head_ = read_effects_head(rows);
  output out;
  if (head_.paused()) {
    stop();
    return out;
  }
  run_timers(members, patience, now, out);
  carry_letters(rows, members, patience, now, out);
  return out;
}

void effects_driver::stop() {
  head_.Clear();
  ticking_.rest();
  carrying_.rest();
  courier_.stop();
}

token effects_driver::send(const shard_selector& to, effect_wire::Request request, output& out) {
  request.set_node(setup_.self.value);
  auto& sent = out.requests.emplace_back();
  sent.id = courier_token(setup_.group, ++requests_);
  sent.body = encode_effects_request(request);
  sent.timeout = courier::request_timeout;
  sent.shards = to;
  sent.from_node = true;
  return sent.id;
}

void effects_driver::on(const client_reply& reply, time_point now) {
  if (reply.id != tick_)
    return courier_.on(reply, now);
  tick_ = {};
  tick_at_ = now + (reply.code == errc::ok ? tick_pause : tick_pause_after_error);
}

std::optional<duration> effects_driver::until_next_timer(std::span<const member> members) {
  constexpr std::uint64_t day_ms = 86'400'000;
  if (head_.timers() == 0)
    return std::nullopt;
  const auto due_ms = effect_rows::number_in(head_.first_timer());
  if (due_ms <= head_.now_ms())
    return duration{0};
  // Not from the group's time: if that is ahead, it stands still until the clocks reach it.
  const auto now_ms = clock_.guess(members);
  return std::chrono::milliseconds{std::clamp(due_ms, now_ms, now_ms + day_ms) - now_ms};
}

void effects_driver::run_timers(std::span<const member> members, duration patience, time_point now,
                                output& out) {
  const auto wait = head_.inbox_first() < head_.inbox_next() ? duration{0} : until_next_timer(members);
  out.busy = wait && *wait < awake_before_timer;
  if (wait != duration{0}) {
    ticking_.rest();
    if (out.busy)
      out.again_at = now + *wait;
    return;
  }
  const auto has_run = tick_ == token{} && head_.ticks() != ticks_before_;
  out.again_at =
      std::max(has_run ? now : tick_at_,
               ticking_.begins(setup_.self, members, node_id{head_.ticker()}, head_.ticks(), patience, now));
  if (out.again_at > now)
    return;
  effect_wire::Request request;
  request.mutable_tick();
  tick_ = send(setup_.own_shard, std::move(request), out);
  ticks_before_ = head_.ticks();
  out.again_at = tick_at_ = now + courier::reply_timeout;
}

void effects_driver::carry_letters(const store_view& rows, std::span<const member> members, duration patience,
                                   time_point now, output& out) {
  if (head_.outbox_first() == head_.outbox_next()) {
    carrying_.rest();
    return courier_.stop();
  }
  out.busy = true;
  const auto begins =
      carrying_.begins(setup_.self, members, node_id{head_.courier()}, head_.acks(), patience, now);
  if (begins > now) {
    out.again_at = std::min(out.again_at, begins);
    return courier_.stop();
  }
  const auto send_to = [&](const std::string& keyspace, std::uint32_t shard, effect_wire::Request request) {
    return send({keyspace, shard_selector::scope::shard, shard}, std::move(request), out);
  };
  out.again_at = std::min(out.again_at, courier_.deliver(rows, head_, send_to, now));
  const auto numbers = courier_.take_acknowledgements(rows, patience, now);
  if (numbers.empty())
    return;
  effect_wire::Request request;
  request.set_node(setup_.self.value);
  request.mutable_ack()->mutable_numbers()->Add(numbers.begin(), numbers.end());
  out.ack = encode_effects_request(request);
}

}  // namespace quorate
