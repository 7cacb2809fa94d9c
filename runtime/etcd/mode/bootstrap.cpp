// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/mode/bootstrap.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/etcd/files/bolt_reader.hpp"
#include "runtime/etcd/files/schema.hpp"
#include "runtime/etcd/files/wal.hpp"

#include <sys/stat.h>
#include <yaml-cpp/yaml.h>

#include <filesystem>
#include <set>

namespace quorate::etcd_mode {

namespace {

/// By name.
using peer_table = std::map<std::string, std::vector<std::string>>;

service_url checked_peer_url(const std::string& text) {
  const auto url = parse_peer_url(text);
  if (!url)
    throw bad_setting{"the peer URL " + quorate::quoted(text) + " is not of the form https://10.0.0.1:2380"};
  return *url;
}

void check_advertised(const settings& resolved, const std::vector<std::string>& listed_urls) {
  for (const auto& text : comma_separated(resolved.initial_peer_urls)) {
    const auto own = checked_peer_url(text);
    // A name may stand for the address.
    const auto may_be_same = [&](const std::string& other_text) {
      const auto other = checked_peer_url(other_text);
      return other.port == own.port &&
             (other.host == own.host || !ip_address(other.host) || !ip_address(own.host));
    };
    if (std::ranges::none_of(listed_urls, may_be_same))
      throw bad_setting{"--initial-advertise-peer-urls has " + text + ", but --initial-cluster gives " +
                        resolved.name + " " + listed(listed_urls)};
  }
}

peer_table peers_in_flags(const settings& resolved) {
  // Templates of etcd's configuration leave this default in place beside another name.
  if (resolved.initial_cluster.empty() || resolved.initial_cluster == "default=http://localhost:2380")
    return {{resolved.name, own_urls_of(resolved)}};
  peer_table peers;
  for (const auto& item : comma_separated(resolved.initial_cluster)) {
    const auto equals = item.find('=');
    if (equals == std::string::npos)
      throw bad_setting{"--initial-cluster: " + quorate::quoted(item) + " is not of the form NAME=URL"};
    // `etcdctl member add` prints no name for another member that has not started.
    if (equals > 0 || !resolved.joins)
      peers[node_name_of(item.substr(0, equals))].push_back(item.substr(equals + 1));
  }
  if (const auto own = peers.find(resolved.name); own != peers.end())
    check_advertised(resolved, own->second);
  return peers;
}

std::set<std::filesystem::path> wal_segments_in(const std::filesystem::path& folder) {
  std::set<std::filesystem::path> segments;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{folder, error}, end; !error && entry != end;
       entry.increment(error))
    if (entry->path().extension() == ".wal")
      segments.insert(entry->path());
  if (error && error != std::errc::no_such_file_or_directory)
    throw bad_setting{folder.string() + " cannot be read: " + error.message()};
  return segments;
}

std::set<std::filesystem::path> wal_segments_of(const settings& resolved) {
  // A restore without --wal-dir writes the WAL to its default place.
  const auto segments = wal_segments_in(resolved.wal_dir);
  return segments.empty() ? wal_segments_in(resolved.data_dir + "/member/wal") : segments;
}

etcd_files::wal_summary read_wal(const settings& resolved, const etcd_files::bolt_reader& database) {
  etcd_files::wal_summary log;
  log.applied = byte_reader{database.get(etcd_files::buckets::meta, "consistent_index")}.big<std::uint64_t>();
  for (const auto& path : wal_segments_of(resolved)) {
    try {
      log.read(etcd_files::input_file{path});
    } catch (const etcd_files::bad_file& why) {
      throw bad_setting{path.string() + ": " + why.what()};
    }
  }
  if (log.member_id == 0)
    throw etcd_files::bad_file{"member/wal is missing or empty, so it may lack writes. Name etcd's "
                               "--wal-dir, or create the directory "
                               "with etcdutl snapshot restore"};
  return log;
}

void check_wal_is_applied(const etcd_files::wal_summary& log, const etcd_files::bolt_reader& database) {
  auto leases = log.later_leases;
  database.scan(etcd_files::buckets::lease, [&](std::string_view id, std::string_view) {
    if (const auto found = leases.find(byte_reader{id}.big<std::uint64_t>()); found != leases.end())
      found->second = !found->second;
  });
  // Those that are true now were granted and are missing, or were revoked and exist.
  const auto leases_differ = std::ranges::any_of(leases, [](const auto& lease) { return lease.second; });
  if ((log.last_write > log.applied || leases_differ) && !log.has_only_members())
    throw etcd_files::bad_file{
        "etcd's WAL is ahead of it, at index " + std::to_string(log.last_request) + " against " +
        std::to_string(log.applied) +
        ", so it may lack writes. Start etcd, save a snapshot, and restore that on every member"};
}

peer_table peers_in_files(const etcd_files::wal_summary& log, const etcd_files::bolt_reader& database) {
  peer_table peers;
  auto has_self = false;
  const auto add = [&](std::string_view json) {
    const auto member = YAML::Load(std::string{json});
    const auto name = member["name"].as<std::string>("");
    if (name.empty() || member["isLearner"].as<bool>(false) ||
        !peers.emplace(node_name_of(name), member["peerURLs"].as<std::vector<std::string>>()).second)
      throw etcd_files::bad_file{
          "one of its members is a learner or has no name of its own. Restore a snapshot instead"};
    has_self |= member["id"].as<std::uint64_t>() == log.member_id;
  };
  if (log.has_only_members())
    for (const auto& [id, json] : log.first_members)
      add(json);
  else
    database.scan(etcd_files::buckets::members, [&](std::string_view, std::string_view json) { add(json); });
  if (!has_self)
    throw etcd_files::bad_file{"its member list lacks the member that wrote it. Restore a snapshot instead"};
  return peers;
}

peer_table peers_of_directory(const settings& resolved, Bootstrap& plan) {
  const auto path = database_in(resolved.data_dir);
  try {
    const etcd_files::input_file file{path};
    const etcd_files::bolt_reader database{file};
    const auto log = read_wal(resolved, database);
    check_wal_is_applied(log, database);
    plan.set_has_served(!log.has_only_members());
    // etcd has derived the ID from the token.
    plan.set_token(std::to_string(log.cluster_id));
    if (!resolved.forces_new_cluster) {
      if (auto peers = peers_in_files(log, database); peers.size() > 1)
        return peers;
      if (peers_in_flags(resolved).size() > 1)
        throw etcd_files::bad_file{
            "it has one member, but --initial-cluster has several, which would each form a cluster. Restore "
            "with "
            "--name and --initial-cluster, or add --force-new-cluster to continue alone"};
    }
    // A single member is often restored without its name and URL.
    return {{resolved.name, own_urls_of(resolved)}};
  } catch (const etcd_files::bad_file& why) {
    throw bad_setting{path + ": " + why.what()};
  } catch (const YAML::Exception&) {
    throw bad_setting{path + ": the file is damaged: its members cannot be read"};
  }
}

/// `source` names where the members come from.
void check_peers(const settings& resolved, const peer_table& peers, const std::string& source) {
  std::vector<std::string> names;
  std::set<std::string> addresses;
  for (const auto& [name, urls] : peers) {
    if (!is_member_name(name) || urls.empty())
      throw bad_setting{
          source + ": " + quorate::quoted(name) +
          " is not a valid member: it needs a URL, and a name of up to 253 letters, digits and -_.:@"};
    for (const auto& url : urls)
      static_cast<void>(checked_peer_url(url));
    if (peers.size() > 1 && checked_peer_url(urls.front()).port == 0)
      throw bad_setting{source + ": peers cannot dial " + urls.front() +
                        "; use an http or https URL with a port"};
    if (!addresses.insert(checked_peer_url(urls.front()).address()).second)
      throw bad_setting{source + " gives two members the URL " + urls.front()};
    names.push_back(name);
  }
  if (!peers.contains(resolved.name))
    throw bad_setting{source + " has no member " + resolved.name + " (--name), only " + listed(names)};
}

}  // namespace

std::string database_in(const std::string& data_dir) {
  return (std::filesystem::path{data_dir} / "member/snap/db").string();
}

std::string database_stamp(const std::string& data_dir) {
  struct stat about = {};
  if (::stat(database_in(data_dir).c_str(), &about) != 0)
    return errno == ENOENT || errno == ENOTDIR ? "" : "unreadable";
  return std::to_string(about.st_size) + " bytes at " + std::to_string(about.st_mtime);
}

bool is_imported(const std::string& data_dir, const Bootstrap& plan) try {
  const etcd_files::input_file file{database_in(data_dir)};
  const etcd_files::bolt_reader database{file};
  std::uint64_t revision = 1;
  const auto raise = [&](std::string_view key, std::string_view) {
    revision = std::max(revision, byte_reader{key}.big<std::uint64_t>());
  };
  database.scan(etcd_files::buckets::key, raise);
  for (const auto key : {etcd_files::scheduled_compaction_key, etcd_files::finished_compaction_key})
    raise(database.get(etcd_files::buckets::meta, key), {});
  return revision == 1 || plan.snapshot().starts_with("revision " + std::to_string(revision) + ",");
} catch (const etcd_files::bad_file&) {
  return false;
}

Bootstrap plan_bootstrap(const settings& resolved) {
  Bootstrap plan;
  plan.set_token(resolved.token);
  plan.set_database(database_stamp(resolved.data_dir));
  const auto imports = !plan.database().empty() || !wal_segments_of(resolved).empty();
  if (!imports && !resolved.bootstrap_refusal.empty())
    throw bad_setting{resolved.bootstrap_refusal};
  plan.set_joins(resolved.joins && !imports);
  const auto peers = imports ? peers_of_directory(resolved, plan) : peers_in_flags(resolved);
  const auto source = imports ? database_in(resolved.data_dir) : "--initial-cluster";
  check_peers(resolved, peers, source);
  if (plan.joins() && peers.size() == 1)
    throw bad_setting{"--initial-cluster-state=existing needs the other members in --initial-cluster"};
  if (peers.size() > (plan.joins() ? limits::observers_max : limits::members_max))
    throw bad_setting{source + " has " + std::to_string(peers.size()) + " members, but at most " +
                      std::to_string(limits::members_max) + " can vote"};
  plan.add_peers();
  for (const auto& [name, urls] : peers) {
    auto& peer = name == resolved.name ? *plan.mutable_peers(0) : *plan.add_peers();
    peer.set_name(name);
    peer.mutable_urls()->Assign(urls.begin(), urls.end());
  }
  return plan;
}

void apply_members(const Bootstrap& plan, cluster_spec& spec) {
  ENSURE(spec.nodes.size() == 1 && plan.peers_size() > 0 && plan.peers(0).name() == spec.nodes.front().name,
         "the bootstrap plan is another node's");
  spec.nodes.resize(static_cast<std::size_t>(plan.peers_size()));
  auto node = spec.nodes.begin();
  for (const auto& peer : plan.peers()) {
    const auto url = parse_peer_url(peer.urls(0)).value_or(service_url{});
    node->name = peer.name();
    node->host = url.host;
    node->port = url.port;
    ++node;
  }
  spec.nodes.front().votes = !plan.joins();
  number_by_name(spec.nodes);
  // Members would admit a node without a vote even if it has no invitation.
  spec.nodes.front().votes = true;
}

std::vector<std::string> own_urls_of(const settings& resolved) {
  auto urls = comma_separated(resolved.initial_peer_urls);
  if (urls.empty())
    urls.push_back(resolved.peer_listener.text);
  return urls;
}

}  // namespace quorate::etcd_mode
