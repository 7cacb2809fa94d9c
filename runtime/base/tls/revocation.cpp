// SPDX-License-Identifier: BSD-3-Clause
// Maintains the certificate revocation lists of a CA and of its predecessor.
#include "runtime/base/tls/certificates.hpp"
#include "runtime/base/tls/issued_certificates.hpp"
#include "runtime/base/tls/name_encoding.hpp"

#include <algorithm>
#include <filesystem>

namespace quorate {

namespace {

using own_revocations = std::unique_ptr<X509_CRL, pem::freed_by<X509_CRL_free>>;
using own_time = std::unique_ptr<ASN1_TIME, pem::freed_by<ASN1_TIME_free>>;

std::string crl_path(const std::string& ca) {
  return ca.substr(0, ca.rfind('/') + 1) + "crl.pem";
}

/// Rewrites the list of `ca` with those of `revoked` that it has signed. Lists of other CAs stay.
status write_revocations(const std::string& ca, const std::vector<X509*>& revoked) {
  auto found = pem::read_signer(ca);
  if (auto* wrong = std::get_if<failure>(&found))
    return std::move(*wrong);
  const auto& signer = std::get<pem::signer>(found);
  auto lists = pem::read_all<own_revocations>(crl_path(ca), PEM_read_X509_CRL);
  const auto own = std::ranges::find_if(lists, [&](const own_revocations& list) {
    return X509_CRL_verify(list.get(), X509_get0_pubkey(signer.certificate.get())) == 1;
  });
  own_revocations next{own == lists.end() ? X509_CRL_new() : X509_CRL_dup(own->get())};
  X509_CRL_set_version(next.get(), 1);
  X509_CRL_set_issuer_name(next.get(), X509_get_subject_name(signer.certificate.get()));
  const own_time now{X509_gmtime_adj(nullptr, -300)};
  const own_time later{X509_gmtime_adj(nullptr, std::chrono::seconds{pem::authority_valid}.count())};
  X509_CRL_set1_lastUpdate(next.get(), now.get());
  X509_CRL_set1_nextUpdate(next.get(), later.get());
  for (auto* certificate : revoked) {
    X509_REVOKED* known = nullptr;
    if (!pem::is_signed_by(certificate, signer.certificate.get()) ||
        X509_CRL_get0_by_serial(next.get(), &known, X509_get_serialNumber(certificate)) == 1)
      continue;
    auto* entry = X509_REVOKED_new();
    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(certificate));
    X509_REVOKED_set_revocationDate(entry, now.get());
    X509_CRL_add0_revoked(next.get(), entry);
  }
  X509_CRL_sort(next.get());
  X509_CRL_sign(next.get(), signer.key.get(), EVP_sha256());
  if (own == lists.end())
    lists.push_back(std::move(next));
  else
    *own = std::move(next);
  return pem::replace_file(crl_path(ca), 0644, [&](std::FILE* to) {
    return std::ranges::all_of(lists,
                               [&](const auto& list) { return PEM_write_X509_CRL(to, list.get()) == 1; });
  });
}

/// Returns `last` and the certificates in `issued` that its identity had before it.
std::vector<X509*> with_predecessors(X509* last, const std::vector<pem::own_certificate>& issued) {
  std::vector<X509*> out{last};
  const auto identity = pem::request_of(last).identity;
  if (identity.empty())
    return out;
  // The record gives the order. Dates are needed only for a certificate that is not in it.
  const auto end = std::ranges::find_if(issued, [&](const auto& c) { return X509_cmp(c.get(), last) == 0; });
  for (auto one = issued.begin(); one != end; ++one)
    if (pem::request_of(one->get()).identity == identity &&
        (end != issued.end() ||
         ASN1_TIME_compare(X509_get0_notBefore(one->get()), X509_get0_notBefore(last)) <= 0))
      out.push_back(one->get());
  return out;
}

/// Returns all certificates in `issued` for the name that the missing file NAME.pem had.
std::vector<X509*> issued_as(const std::filesystem::path& file,
                             const std::vector<pem::own_certificate>& issued) {
  std::vector<X509*> out;
  std::error_code ignored;
  if (file.extension() != ".pem" || std::filesystem::exists(file, ignored))
    return out;
  for (const auto& one : issued) {
    const auto identity = pem::request_of(one.get()).identity;
    const auto name = identity.empty()
                          ? pem::common_name(X509_get_subject_name(one.get()))
                          : name_in_uri_segment(identity.substr(identity.rfind('/') + 1)).value_or("");
    if (file_stem_of(name) == file.stem().string())
      out.push_back(one.get());
  }
  return out;
}

}  // namespace

status begin_revocations(const std::string& ca) {
  return write_revocations(ca, {});
}

status revoke_certificate(const std::string& ca, const std::string& path) {
  auto record = pem::read_issued(ca);
  if (auto* failed = std::get_if<failure>(&record))
    return std::move(*failed);
  const auto& issued = std::get<std::vector<pem::own_certificate>>(record);
  const auto named = pem::read_certificate(path);
  const auto revoked = named ? with_predecessors(named.get(), issued) : issued_as(path, issued);
  if (revoked.empty())
    return pem::no_certificate(path);
  auto written = false;
  for (const auto& authority : {ca, ca + std::string{pem::earlier}}) {
    const auto issuer = pem::read_certificate(authority + ".pem");
    if (std::ranges::none_of(revoked, [&](X509* one) { return pem::is_signed_by(one, issuer.get()); }))
      continue;
    if (auto failed = write_revocations(authority, revoked))
      return failed;
    written = true;
  }
  if (!written)
    return failure{errc::bad_config, "this certificate was not signed by " + ca + ".pem"};
  return std::nullopt;
}

bool is_revoked(const std::string& ca, const std::string& path) {
  const auto certificate = pem::read_certificate(path);
  const auto lists = pem::read_all<own_revocations>(crl_path(ca), PEM_read_X509_CRL);
  return certificate && std::ranges::any_of(lists, [&](const own_revocations& list) {
           X509_REVOKED* entry = nullptr;
           return X509_CRL_get0_by_cert(list.get(), &entry, certificate.get()) == 1;
         });
}

}  // namespace quorate
