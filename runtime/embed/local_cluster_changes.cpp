// SPDX-License-Identifier: BSD-3-Clause
// Changes the nodes, the protocol and the keyspaces of a local cluster.
#include "actors/ensure.hpp"
#include "runtime/embed/local_node.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/revision_floor.hpp"
#include "runtime/node/setup/node_of_spec.hpp"

namespace quorate {

namespace {

constexpr duration change_timeout = std::chrono::minutes{5};
constexpr int local_removal_attempts_max = 3;

auto tell(local_cluster::answer done) {
  return [done = std::move(done)](client_reply reply, const wire::Epoch&) { done(std::move(reply)); };
}

}  // namespace

void local_cluster::ask_for(cluster_wish wish, changed done) {
  for (const auto& s : all()) {
    std::unique_lock lock{s->mutex};
    const auto host = s->host;
    if (!host || !host->figures().founded || !host->figures().replica.member || s->cut_off)
      continue;
    const token id{++s->tokens};
    s->waiting[id] = [done = std::move(done)](client_reply reply) {
      // The epoch record follows the first line.
      const auto text = reply.body.view();
      const auto line = text.substr(0, text.find('\n'));
      wire::Epoch record;
      if (reply.code == errc::ok && line.size() < text.size())
        static_cast<void>(record.ParseFromArray(text.data() + line.size() + 1,
                                                static_cast<int>(text.size() - line.size() - 1)));
      reply.body = payload{std::string{line}};
      done(std::move(reply), record);
    };
    lock.unlock();
    host->change({{id, std::move(wish), change_timeout}});
    return;
  }
  done({token{}, errc::no_quorum, payload{"no member of this cluster is running"}}, {});
}

std::optional<node_id> local_cluster::welcome(site& newcomer, const wire::Epoch& record) {
  const auto* seat = find_disk(record, newcomer.disk);
  for (const auto& s : all()) {
    const auto saved = founding::saved_in(*s->journal->view(lasting_role(founding::kind)));
    if (seat == nullptr || !saved || saved->phase() != wire::Hello::FOUNDED)
      continue;
    wire::Hello hello;
    *hello.mutable_founding() = saved->founding();
    hello.set_admitted(seat->id());
    *hello.mutable_epoch() = record;
    const auto failed = newcomer.journal->commit({founding::saved_as(hello)}, true);
    ENSURE(!failed, failed->message);
    return node_id{seat->id()};
  }
  return std::nullopt;
}

void local_cluster::enter(const node_spec& node, cluster_wish::kind as, answer done) {
  auto s = std::make_shared<site>();
  s->spec = node;
  {
    const std::unique_lock lock{mutex_};
    s->disk = disk_id{options_.seed * 1'000 + 500 + ++disks_};
    s->program = newest_program_;
    s->program_id = newest_program_id_;
    s->pools = newest_pools_;
  }
  s->state->flush_at_once(true);
  cluster_wish follow;
  follow.what = cluster_wish::kind::follow;
  follow.node = {{}, node.name, s->disk};
  follow.node.purpose = purpose_of(node);
  auto wish = follow;
  wish.what = as;
  ask_for(std::move(follow),
          [this, s, wish, done = std::move(done)](client_reply reply, const wire::Epoch& record) mutable {
            const auto number = welcome(*s, record);
            if (!number) {
              done(std::move(reply));
              return;
            }
            s->spec.id = *number;
            s->links = std::make_shared<quorate::links>(s->spec.id, nodes(), spec_.limits.link_bytes);
            {
              const std::unique_lock lock{mutex_};
              sites_.emplace(s->spec.id, s);
            }
            start(*s);
            if (s->spec.votes)
              ask_for(std::move(wish), tell(std::move(done)));
            else
              done(std::move(reply));
          });
}

void local_cluster::add(const std::string& name, answer done) {
  node_spec node;
  node.name = name;
  enter(node, cluster_wish::kind::add, std::move(done));
}

void local_cluster::add_observer(const std::string& name, answer done, const std::string& zone) {
  node_spec node;
  node.name = name;
  node.votes = false;
  node.zone = zone;
  enter(node, cluster_wish::kind::follow, std::move(done));
}

void local_cluster::replace(const std::string& name, answer done) {
  node_spec node;
  node.name = name;
  if (const auto old = find(name)) {
    node = at(*old).spec;
    crash(*old);
  }
  enter(node, cluster_wish::kind::replace, std::move(done));
}

void local_cluster::remove(const std::string& name, answer done) {
  cluster_wish wish;
  wish.what = cluster_wish::kind::remove;
  wish.node.name = name;
  if (options_.keyspaces)
    drain_and_remove(wish, local_removal_attempts_max, std::move(done));
  else
    ask_for(std::move(wish), tell(std::move(done)));
}

void local_cluster::drain_and_remove(const cluster_wish& wish, int attempts, answer done) {
  keyspace_admin drain;
  drain.what = keyspace_admin::action::drain;
  drain.node = wish.node.name;
  administer(std::move(drain), [this, wish, attempts, done = std::move(done)](client_reply drained) {
    if (drained.code != errc::ok)
      return done(std::move(drained));
    ask_for(wish, [this, wish, attempts, done](client_reply reply, const wire::Epoch&) {
      // The node may have become a holder since it was found to need no drain.
      if (reply.code == errc::bad_members && attempts > 1)
        drain_and_remove(wish, attempts - 1, done);
      else
        done(std::move(reply));
    });
  });
}

void local_cluster::change_protocol(const std::string& name, std::map<std::string, std::string> options,
                                    answer done) {
  cluster_wish wish;
  wish.what = cluster_wish::kind::protocol;
  wish.protocol = name;
  wish.options = std::move(options);
  ask_for(std::move(wish), tell(std::move(done)));
}

void local_cluster::administer(keyspace_admin request, answer done) {
  if (!options_.keyspaces) {
    done({token{}, errc::bad_config,
          payload{"this cluster cannot hold keyspaces; set local_options::keyspaces"}});
    return;
  }
  for (const auto& s : all()) {
    std::unique_lock lock{s->mutex};
    const auto host = s->host;
    if (!host || !host->shard_view() || !host->figures().replica.member || s->cut_off)
      continue;
    request.id = token{++s->tokens};
    request.timeout = change_timeout;
    s->waiting[request.id] = [done = std::move(done)](client_reply reply) {
      if (reply.code == errc::ok && reply.body.view() == keyspace_change_continues)
        reply = {reply.id, errc::unknown_outcome, payload{"the change has not finished yet, and continues"}};
      done(std::move(reply));
    };
    lock.unlock();
    host->administer(std::move(request));
    return;
  }
  done({token{}, errc::no_quorum, payload{"no member of this cluster is running"}});
}

void local_cluster::create_keyspace(const keyspace_spec& settings, answer done) {
  keyspace_admin request;
  request.keyspace = keyspace_of_spec(settings);
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  request.keyspace.set_numbers_from(
      revision_floor(static_cast<std::uint64_t>(now / std::chrono::milliseconds{1})));
  administer(std::move(request), std::move(done));
}

void local_cluster::split_keyspace(const std::string& name, std::uint32_t shards, answer done) {
  keyspace_admin request;
  request.what = keyspace_admin::action::split;
  request.keyspace.set_name(name);
  request.keyspace.set_shards(shards);
  administer(std::move(request), std::move(done));
}

void local_cluster::drop_keyspace(const std::string& name, answer done) {
  {
    const std::unique_lock lock{mutex_};
    configured_keyspaces_.erase(name);
  }
  keyspace_admin request;
  request.what = keyspace_admin::action::drop;
  request.keyspace.set_name(name);
  administer(std::move(request), std::move(done));
}

}  // namespace quorate
