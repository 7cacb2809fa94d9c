// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/backup_operator.hpp"

#include "runtime/machines/kv/requests.hpp"
#include "runtime/replica/cut_query.hpp"
#include "tests/harness/checks/shard_checks.hpp"

namespace quorate::testing {

namespace {

constexpr duration backup_request_timeout = std::chrono::seconds{2};

}  // namespace

struct backup_operator::attempt {
  cuts::coordinator cut;
  std::size_t node = 0;
  time_point began{};
  time_point ended{};
  std::string rows = {};
};

backup_operator::backup_operator(cluster& nodes, sim_context& around, const habits& how)
    : nodes_(nodes), around_(around), how_(how), random_(around.plan.seed) {
  write_next();
  for (std::size_t i = 0; i < how_.coordinators; ++i)
    begin_cut();
}

duration backup_operator::up_to(duration most) {
  return duration{random_.below(static_cast<std::uint64_t>(most.count()) + 1)};
}

void backup_operator::end_cuts_at_parents() {
  around_.events.after(1s, [this] { end_cuts_at_parents(); });
  cuts::Command end;
  end.set_step(cuts::Command::END);
  for (const auto& parent : around_.shards->map()->parents())
    for (const auto id : cuts_) {
      end.set_id(id);
      auto request = cuts::request_for(parent, end);
      request.timeout = backup_request_timeout;
      nodes_.request(0, std::move(request), [](const client_reply&) {});
    }
}

void backup_operator::write_next() {
  if (nodes_.healed())
    return has_splits(around_.plan) ? end_cuts_at_parents() : void();
  around_.events.after(5ms, [this] { write_next(); });
  auto& all = nodes_.operations();
  if (!around_.shards->all_created() || (!writes_.empty() && !all[writes_.back()].returned &&
                                         around_.events.now() < all[writes_.back()].invoked + 500ms))
    return;
  const auto number = all.list().size();
  const auto key = "key-numbered-" + std::to_string(number) + ".";
  client_call call{request_kind::write, key, kvs::put(key, std::to_string(number) + ".")};
  if (random_.chance(70))
    call.shards.keyspace = around_.plan.keyspaces[random_.below(around_.plan.keyspaces.size())].name;
  if (const auto at = random_.below(nodes_.size());
      nodes_.node(at).knows_keyspaces() &&
      nodes_.client_of(at).probe(std::move(call), backup_request_timeout))
    writes_.push_back(number);
}

void backup_operator::begin_cut() {
  if (nodes_.healed() || around_.events.now() >= how_.last_cut_before)
    return;
  around_.events.after(how_.send_delay_max * 4 + up_to(400ms), [this] { begin_cut(); });
  if (around_.shards->all_created())
    advance(std::make_shared<attempt>(attempt{
        {*around_.shards->map(), "", how_.hold_max}, random_.below(nodes_.size()), around_.events.now()}));
}

void backup_operator::send(const shared_attempt& one, client_request request,
                           std::function<void(const client_reply&)> done) {
  request.timeout = backup_request_timeout;
  around_.events.after(up_to(how_.send_delay_max),
                       [this, one, request = std::move(request), done = std::move(done)] {
                         if (!nodes_.healed())
                           nodes_.request(one->node, request, done);
                       });
}

void backup_operator::advance(const shared_attempt& one) {
  const auto requests = one->cut.take_requests();
  if (!requests.empty() && random_.chance(how_.deaths))
    return;
  for (const auto& request : requests) {
    send(one, request, [this, one, request](const client_reply& reply) { on_reply(one, request, reply); });
    if (random_.chance(10))
      around_.events.after(up_to(500ms),
                           [this, one, request] { send(one, request, [](const client_reply&) {}); });
  }
  if (one->cut.finished() && !one->cut.failed()) {
    one->ended = around_.events.now();
    if (how_.download_delay == duration{})
      return download(one, 0, {});
    around_.events.after(how_.download_delay, [this, one] { download(one, 0, {}); });
  }
}

void backup_operator::on_reply(const shared_attempt& one, const client_request& request,
                               const client_reply& reply) {
  if (one->cut.finished())
    return;
  if (how_.releases_early && one->cut.step() == cuts::Command::HOLD) {
    cuts::Command seal;
    seal.set_step(cuts::Command::SEAL);
    seal.set_id(one->cut.id());
    auto early = request;
    early.body = payload{seal.SerializeAsString()};
    early.timeout = backup_request_timeout;
    nodes_.request(one->node, early, [](const client_reply&) {});
  }
  one->cut.on(reply);
  cuts_.insert(one->cut.id());
  advance(one);
}

void backup_operator::download(const shared_attempt& one, std::size_t part, const std::string& from) {
  if (part == one->cut.parts().size())
    return verify(*one);
  send(one, cuts::page_query{one->cut.id(), from}.request_for(one->cut.parts()[part].row),
       [this, one, part](const client_reply& reply) {
         if (reply.code != errc::ok) {
           ++around_.rare["backups: a download fails"];
           return;
         }
         const auto page = cuts::page::of(reply.body.view());
         one->rows += page.rows;
         download(one, page.next.empty() ? part + 1 : part, std::string{page.next});
       });
}

void backup_operator::verify(const attempt& one) {
  ++around_.rare["backups"];
  std::string missing;
  for (const auto number : writes_) {
    const auto& write = nodes_.operations()[number];
    const auto is_saved = one.rows.find(write.key) != std::string::npos;
    if (is_saved && write.invoked > one.ended)
      around_.result.fail("backup", write.key + " began after the cut");
    if (is_saved && !missing.empty())
      around_.result.fail("backup", write.key + " is saved without the earlier " + missing);
    // The writer does not wait longer than this for a response.
    if (is_saved || write.code != errc::ok || !write.returned || *write.returned >= write.invoked + 500ms)
      continue;
    missing = write.key;
    if (*write.returned < one.began)
      around_.result.fail("backup", write.key + " was acknowledged before the cut");
  }
}

}  // namespace quorate::testing
