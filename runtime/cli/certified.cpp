// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/certified.hpp"

#include "runtime/base/tls/certificates.hpp"
#include "runtime/base/tls/name_encoding.hpp"
#include "runtime/cli/asking.hpp"
#include "runtime/cli/certificate_names.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace quorate::cli {

namespace {

void must(const status& done) {
  if (done)
    throw std::runtime_error{done->message};
}

}  // namespace

std::string certificate_path(const certificate_options& wanted, const std::string& name) {
  return std::filesystem::path{wanted.directory} / file_stem_of(name);
}

void make_certificates(const certificate_options& wanted, bool everything) {
  const std::filesystem::path place{wanted.directory};
  const std::string ca = place / "ca";
  const auto curl = place / "curl.conf";
  // All that can be wrong is said before anything is there: half of it could not be made again.
  check_certificate_names(wanted, everything);
  std::error_code ignored;
  if (everything && std::filesystem::exists(curl, ignored))
    throw std::runtime_error{curl.string() + " already exists"};
  if (const auto whose = authority_of(ca); !everything && whose != wanted.cluster)
    throw std::runtime_error{whose.empty()
                                 ? ca + ".pem is not a CA certificate: create one with quorate cert init"
                                 : ca + ".pem is the CA of the cluster " + whose};
  std::filesystem::create_directories(place, ignored);
  if (everything) {
    must(make_authority(ca, wanted.cluster));
    must(begin_revocations(ca));
  }
  const auto make = [&](const std::string& kind, const std::string& name, std::vector<std::string> hosts) {
    const auto path = certificate_path(wanted, name);
    must(issue_certificate(
        ca, path,
        {"spiffe://" + wanted.cluster + "/" + kind + "/" + uri_segment_of(name), std::move(hosts)}));
    print(path + ".pem and .key: " + kind + " " + name + "\n");
  };
  for (const auto& one : wanted.names) {
    if (wanted.kind == "user") {
      make(wanted.kind, one, {});
      continue;
    }
    auto hosts = certified_hosts(one);
    // Who is on the machine itself reaches the node so.
    for (const std::string own : {"127.0.0.1", "localhost"})
      if (std::ranges::find(hosts, own) == hosts.end())
        hosts.push_back(own);
    make(wanted.kind, certified_name(one), std::move(hosts));
  }
  if (!everything)
    return;
  make("user", "admin", {});
  // Wherever curl is started.
  const auto whole = std::filesystem::absolute(place, ignored).lexically_normal();
  // A path is written in quotes, with the escapes that curl reads.
  std::ofstream{curl} << "cacert = " << whole / "ca.pem"
                      << "\ncert = " << whole / "admin.pem"
                      << "\nkey = " << whole / "admin.key"
                      << "\n";
  print("Add to the config file, inside cluster { … }:\n\n  tls { ca = \"" + ca + ".pem\", certificate = \"" +
        (place / "{node}").string() + ".pem\", key = \"" + (place / "{node}").string() + ".key\", crl = \"" +
        (place / "crl.pem").string() + "\" }\n\nThen: curl -K " + curl.string() +
        " https://127.0.0.1:8101/cluster\n");
}

std::string existing_certificate_path(const certificate_options& wanted, const std::string& name) {
  auto path = certificate_path(wanted, name);
  const std::string literal = std::filesystem::path{wanted.directory} / name;
  std::error_code ignored;
  const auto is_stem =
      !std::filesystem::exists(path + ".pem", ignored) && std::filesystem::exists(literal + ".pem", ignored);
  return is_stem ? literal : path;
}

void renew_certificates(const certificate_options& wanted) {
  const std::filesystem::path place{wanted.directory};
  for (const auto& name : wanted.names) {
    const auto path = existing_certificate_path(wanted, name);
    must(renew_certificate(place / "ca", path));
    print(path + ".pem: " + describe_certificate(path + ".pem") + "\n");
  }
  print("Copy the files to their nodes or users. A node loads them within 5 seconds, or immediately after "
        "SIGHUP.\n");
}

void revoke_certificates(const certificate_options& wanted) {
  std::error_code ignored;
  const std::filesystem::path place{wanted.directory};
  for (const auto& name : wanted.names) {
    const std::filesystem::path file = std::filesystem::is_regular_file(name, ignored)
                                           ? name
                                           : existing_certificate_path(wanted, name) + ".pem";
    must(revoke_certificate(place / "ca", file));
    const auto what = describe_certificate(file);
    print(what.empty()
              ? name + ": all certificates of this name are revoked\n"
              : file.string() + ": " + what + " is revoked, with all earlier certificates of this name\n");
    // Who renews a certificate because its key was stolen, and revokes it then, means this one.
    const auto earlier = file.string() + ".old";
    if (std::filesystem::exists(earlier) && !revoke_certificate(place / "ca", earlier))
      print(earlier + ": the previous certificate is also revoked\n");
  }
  print(
      "Copy " + (place / "crl.pem").string() +
      " to every node and client, beside ca.pem. Connections that use a revoked certificate close within 10 "
      "seconds.\n");
}

void show_certificates(const certificate_options& wanted) {
  for (const auto& file : wanted.names) {
    const auto what = describe_certificate(file);
    if (what.empty())
      throw std::runtime_error{file + " is not a valid certificate"};
    print(file + ": " + what + "\n");
  }
}

void change_authority(const certificate_options& wanted, bool forget) {
  const std::filesystem::path place{wanted.directory};
  const std::string ca = place / "ca";
  if (forget) {
    if (!std::filesystem::exists(ca + ".old.pem"))
      throw std::runtime_error{ca + ".pem has no previous CA to remove"};
    std::string left;
    for (const auto& file : std::filesystem::directory_iterator{place}) {
      const auto name = file.path().stem().string();
      if (file.path().extension() == ".pem" && name != "ca" && name != "ca.old" && name != "crl" &&
          !is_signed_by_newest(ca, file.path()) && !is_revoked(ca, file.path()))
        left += " " + name;
    }
    if (!left.empty())
      throw std::runtime_error{"certificates signed by the old CA are still in use: run quorate cert renew" +
                               left + " (or move unused certificates out of " + place.string() + ")"};
  }
  must(forget ? forget_authority(ca) : replace_authority(ca));
  print(forget
            ? ca + ".pem: removed the old CA; nodes and clients that load this file reject its certificates\n"
            : ca + ".pem now contains both the new and the old CA. Copy it to every node and client, wait "
                   "until they reload it (within 5 seconds), renew their certificates, then run quorate cert "
                   "authority --forget-old\n");
}

}  // namespace quorate::cli
