// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/tls_context.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/base/tls/etcd_tls.hpp"
#include "runtime/base/tls/tls_material.hpp"
#include "runtime/base/tls/tls_stream.hpp"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <sys/stat.h>

namespace quorate {

namespace {

/// Something that changes when one of the files does, also where another one takes its place.
std::string look_of(const tls_files& files) {
  std::string out;
  const auto etcd = files.etcd ? *files.etcd : etcd_tls{};
  for (const auto& path : {files.ca, files.certificate, files.key, files.revocations(), files.users_ca,
                           files.token, etcd.dial_certificate, etcd.dial_key}) {
    struct stat about = {};
    if (path.empty() || ::stat(path.c_str(), &about) != 0) {
      out += "-;";
      continue;
    }
    for (const auto part :
         {static_cast<long long>(about.st_ino), static_cast<long long>(about.st_size),
          static_cast<long long>(about.st_mtim.tv_sec), static_cast<long long>(about.st_mtim.tv_nsec),
          static_cast<long long>(about.st_mode)})
      out += std::to_string(part) + ",";
    out += ";";
  }
  return out;
}

}  // namespace

tls_context::tls_context(tls_files files, std::string cluster, std::shared_ptr<const tls_material> material)
    : files_(std::move(files)), cluster_(std::move(cluster)), material_(std::move(material)) {}

tls_context::~tls_context() = default;

tls_context::result tls_context::load(const tls_files& files, const std::string& cluster) {
  const auto seen = look_of(files);
  auto made = tls_material::load(files, cluster);
  if (auto* wrong = std::get_if<failure>(&made))
    return std::move(*wrong);
  std::shared_ptr<tls_context> out{
      new tls_context{files, cluster, std::get<std::shared_ptr<const tls_material>>(std::move(made))}};
  out->seen_ = seen;
  return out;
}

std::pair<std::shared_ptr<const tls_material>, std::uint64_t> tls_context::now() const {
  const std::lock_guard lock{mutex_};
  return {material_, version_.load()};
}

std::string tls_context::identity() const {
  return now().first->identity();
}

bool tls_context::is_valid_for(std::string host) const {
  const auto material = now().first;
  auto* certificate = SSL_CTX_get0_certificate(material->context());
  if (certificate == nullptr)
    return false;
  if (socket_address::of(host, 0))
    return X509_check_ip_asc(certificate, host.c_str(), 0) == 1;
  if (host.ends_with('.'))
    host.pop_back();
  // As strict as Go, in which most etcd clients are written.
  return X509_check_host(certificate, host.data(), host.size(),
                         X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS,
                         nullptr) == 1;
}

std::chrono::seconds tls_context::left() const {
  return std::chrono::seconds{now().first->ends() - std::time(nullptr)};
}

std::vector<certificate_expiry> tls_context::expiries() const {
  return now().first->expiries();
}

bool tls_context::is_revoked(std::string_view id) const {
  return now().first->is_revoked(id);
}

std::variant<tls_context::renewal, failure> tls_context::renew() {
  auto seen = look_of(files_);
  {
    const std::lock_guard lock{mutex_};
    if (seen == seen_)
      return renewal::unchanged;
  }
  auto made = tls_material::load(files_, cluster_);
  if (auto* wrong = std::get_if<failure>(&made))
    return std::move(*wrong);
  auto& material = std::get<std::shared_ptr<const tls_material>>(made);
  const std::lock_guard lock{mutex_};
  // Others know this process by its name.
  if (material->identity() != material_->identity())
    return failure{errc::bad_config, files_.certificate + " is for " + material->identity() +
                                         ", but the identity in use is " + material_->identity()};
  material_ = std::move(material);
  seen_ = std::move(seen);
  ++version_;
  return renewal::renewed;
}

void tls_context::require_client_certificates(bool required) {
  auto never = std::chrono::steady_clock::time_point::max();
  if (required)
    certificates_required_since_.compare_exchange_strong(never, std::chrono::steady_clock::now());
  else
    certificates_required_since_ = never;
}

stream_factory tls_context::make_streams(told refused, bool anybody, token_judge judge) {
  return [self = shared_from_this(), refused = std::move(refused), anybody,
          judge = std::move(judge)](int descriptor, stream_side side) {
    return std::make_unique<tls_stream>(self, descriptor, side, refused, anybody, judge);
  };
}

stream_factory tls_context::streams(told refused, token_judge judge) {
  return make_streams(std::move(refused), false, std::move(judge));
}

stream_factory tls_context::streams_for_anybody(told refused) {
  return make_streams(std::move(refused), true, {});
}

stream_factory tls_context::streams_for_etcd_clients(told refused) {
  return [self = shared_from_this(), refused = std::move(refused)](int descriptor, stream_side side) {
    auto stream = std::make_unique<tls_stream>(self, descriptor, side, refused, true);
    stream->accept_etcd_clients();
    return stream;
  };
}

}  // namespace quorate
