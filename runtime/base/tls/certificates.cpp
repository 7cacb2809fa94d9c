// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/certificates.hpp"

#include "runtime/base/tls/certificate_serial.hpp"
#include "runtime/base/tls/issued_certificates.hpp"
#include "runtime/encoding/utc_time.hpp"

#include "runtime/encoding/hex.hpp"

#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <arpa/inet.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <memory>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

namespace quorate {

namespace {

using namespace pem;

/// False where it cannot be written so.
bool add_extension(X509* to, X509* issuer, int what, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, issuer, to, nullptr, nullptr, 0);
  auto* extension = X509V3_EXT_conf_nid(nullptr, &context, what, value.c_str());
  if (extension == nullptr)
    return false;
  const auto added = X509_add_ext(to, extension, -1) == 1;
  X509_EXTENSION_free(extension);
  return added;
}

own_certificate blank_certificate(EVP_PKEY* key, const std::string& name, std::chrono::hours begins,
                                  std::chrono::hours valid) {
  own_certificate out{X509_new()};
  X509_set_version(out.get(), 2);
  draw_serial(out.get());
  // Clocks differ a little.
  const auto from = std::chrono::duration_cast<std::chrono::seconds>(begins).count() - 300;
  X509_gmtime_adj(X509_getm_notBefore(out.get()), from);
  X509_gmtime_adj(X509_getm_notAfter(out.get()),
                  std::chrono::duration_cast<std::chrono::seconds>(begins + valid).count());
  X509_set_pubkey(out.get(), key);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(out.get()), "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
  return out;
}

std::string text_of_time(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1)
    return "?";
  return encoding::format_utc("{:%F}", std::chrono::sys_seconds{std::chrono::seconds{::timegm(&parts)}});
}

own_certificate make_root(EVP_PKEY* key, const std::string& name) {
  auto made = blank_certificate(key, name, {}, authority_valid);
  // Those who look for a signer, or for his revocations, go by his name: no two authorities of a cluster may have the same.
  std::array<unsigned char, 8> number{};
  RAND_bytes(number.data(), static_cast<int>(number.size()));
  const auto unit = encoding::to_hex({reinterpret_cast<const char*>(number.data()), number.size()});
  X509_NAME_add_entry_by_txt(X509_get_subject_name(made.get()), "OU", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(unit.c_str()), -1, -1, 0);
  X509_set_issuer_name(made.get(), X509_get_subject_name(made.get()));
  if (!add_extension(made.get(), made.get(), NID_basic_constraints, "critical,CA:TRUE,pathlen:0") ||
      !add_extension(made.get(), made.get(), NID_key_usage, "critical,keyCertSign,cRLSign") ||
      !add_extension(made.get(), made.get(), NID_subject_key_identifier, "hash"))
    return {};
  X509_sign(made.get(), key, EVP_sha256());
  return made;
}

status write_key(const std::string& path, const own_key& key) {
  return replace_file(path, 0600, [&](std::FILE* to) {
    return PEM_write_PrivateKey(to, key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1;
  });
}

status write_certificates(const std::string& path, std::span<const own_certificate> all) {
  return replace_file(path, 0644, [&](std::FILE* to) {
    return std::ranges::all_of(all, [&](const auto& one) { return PEM_write_X509(to, one.get()) == 1; });
  });
}

/// Each is there whole or not at all, and the certificate only where its key is.
status write_both(const std::string& path, const own_certificate& certificate, const own_key& key) {
  for (const auto* end : {".pem", ".key"})
    if (::access((path + end).c_str(), F_OK) == 0)
      return failure{errc::in_use, path + end + " already exists"};
  if (auto failed = write_key(path + ".key", key))
    return failed;
  auto failed = write_certificates(path + ".pem", {&certificate, 1});
  if (failed)
    ::unlink((path + ".key").c_str());
  return failed;
}

std::string alternative_names_of(const certificate_request& wanted) {
  auto names = wanted.identity.empty() ? std::string{} : "URI:" + wanted.identity;
  for (const auto& host : wanted.hosts) {
    std::array<unsigned char, 16> address{};
    const auto numeric = ::inet_pton(AF_INET, host.c_str(), address.data()) == 1 ||
                         ::inet_pton(AF_INET6, host.c_str(), address.data()) == 1;
    names += (names.empty() ? "" : ",") + std::string{numeric ? "IP:" : "DNS:"} + host;
  }
  return names;
}

}  // namespace

status provide_self_signed(const std::string& certificate_file, const std::string& key_file,
                           const certificate_request& wanted) {
  if (const auto old = read_certificate(certificate_file);
      old && X509_cmp_current_time(X509_get0_notAfter(old.get())) > 0 &&
      ::access(key_file.c_str(), F_OK) == 0)
    return std::nullopt;
  const own_key key{EVP_EC_gen("P-256")};
  const auto made = blank_certificate(key.get(), "etcd", wanted.begins, wanted.valid);
  X509_set_issuer_name(made.get(), X509_get_subject_name(made.get()));
  if (!add_extension(made.get(), made.get(), NID_basic_constraints, "critical,CA:FALSE") ||
      !add_extension(made.get(), made.get(), NID_subject_alt_name, alternative_names_of(wanted)) ||
      X509_sign(made.get(), key.get(), EVP_sha256()) == 0)
    return unwritten(certificate_file);
  // A crash must not leave the old certificate beside the new key.
  ::unlink(certificate_file.c_str());
  const auto failed = write_key(key_file, key);
  return failed ? failed : write_certificates(certificate_file, {&made, 1});
}

status make_authority(const std::string& path, const std::string& name) {
  const own_key key{EVP_EC_gen("P-256")};
  const auto made = make_root(key.get(), name);
  if (!made)
    return failure{errc::io_failed, "the CA cannot be created"};
  return write_both(path, made, key);
}

certificate_request read_request(const std::string& file) {
  const auto certificate = read_certificate(file);
  return certificate ? request_of(certificate.get()) : certificate_request{};
}

status forget_expired_certificates(const std::string& ca) {
  auto recorded = read_issued(ca);
  if (auto* failed = std::get_if<failure>(&recorded))
    return std::move(*failed);
  auto& issued = std::get<std::vector<own_certificate>>(recorded);
  const auto dropped = std::erase_if(issued, [](const own_certificate& one) {
    return X509_cmp_current_time(X509_get0_notAfter(one.get())) < 0;
  });
  return dropped == 0 ? status{} : write_certificates(ca + ".issued", issued);
}

status renew_certificate(const std::string& ca, const std::string& path) {
  return renew_with_hosts(ca, path, {});
}

status renew_with_hosts(const std::string& ca, const std::string& path,
                        const std::vector<std::string>& more_hosts) {
  const auto old = read_certificate(path + ".pem");
  if (!old)
    return no_certificate(path + ".pem");
  // Earlier releases kept no record, and this renewal overwrites the last trace of their certificates.
  if (const auto older = read_certificate(path + ".pem.old"))
    if (auto failed = record_issued(ca, older.get()))
      return failed;
  if (auto failed = record_issued(ca, old.get()))
    return failed;
  const auto fresh = path + ".renewed";
  for (const auto* end : {".pem", ".key"})
    ::unlink((fresh + end).c_str());
  auto wanted = request_of(old.get());
  wanted.hosts.insert(wanted.hosts.end(), more_hosts.begin(), more_hosts.end());
  if (auto failed = issue_certificate(ca, fresh, wanted))
    return failed;
  // A node that runs as somebody else must be able to read the new ones, too.
  for (const auto* end : {".pem", ".key"}) {
    struct stat about = {};
    if (::stat((path + end).c_str(), &about) != 0 ||
        ::chown((fresh + end).c_str(), about.st_uid, about.st_gid) != 0 ||
        ::chmod((fresh + end).c_str(), about.st_mode & 07777) != 0)
      return unwritten(fresh + end);
  }
  // Who reads them in between finds a key that does not belong to its certificate, and goes on with what he has.
  for (const auto* end : {".key", ".pem"}) {
    const auto kept = path + end + ".old";
    ::unlink(kept.c_str());
    if (::link((path + end).c_str(), kept.c_str()) != 0 ||
        std::rename((fresh + end).c_str(), (path + end).c_str()) != 0)
      return unwritten(path + end);
  }
  return std::nullopt;
}

bool is_signed_by_newest(const std::string& ca, const std::string& path) {
  return is_signed_by(read_certificate(path).get(), read_certificate(ca + ".pem").get());
}

status replace_authority(const std::string& ca) {
  auto all = read_all<own_certificate>(ca + ".pem", PEM_read_X509);
  if (all.empty())
    return no_certificate(ca + ".pem");
  // What it has signed can be revoked until it is forgotten. Where no key fits, an earlier run was interrupted, and has kept it.
  if (const auto signs = read_signer(ca); const auto* old = std::get_if<signer>(&signs)) {
    const auto kept = ca + std::string{earlier};
    if (const auto before = read_certificate(kept + ".pem");
        before && X509_cmp(before.get(), old->certificate.get()) != 0) {
      // The change is made already; this is all that may be missing of it.
      if (auto failed = begin_revocations(ca))
        return failed;
      return failure{errc::in_use,
                     ca + ".pem already contains a new CA: run quorate cert authority --forget-old first"};
    }
    if (auto failed = write_key(kept + ".key", old->key))
      return failed;
    if (auto failed = write_certificates(kept + ".pem", {&old->certificate, 1}))
      return failed;
  }
  const own_key key{EVP_EC_gen("P-256")};
  auto made = make_root(key.get(), authority_of(ca));
  if (!made)
    return failure{errc::io_failed, "the CA cannot be created"};
  if (auto failed = write_key(ca + ".key", key))
    return failed;
  // The first one signs.
  all.insert(all.begin(), std::move(made));
  if (auto failed = write_certificates(ca + ".pem", all))
    return failed;
  return begin_revocations(ca);
}

status forget_authority(const std::string& ca) {
  const auto signs = read_signer(ca);
  if (const auto* wrong = std::get_if<failure>(&signs))
    return *wrong;
  const auto& own = std::get<signer>(signs).certificate;
  if (auto failed = write_certificates(ca + ".pem", {&own, 1}))
    return failed;
  for (const auto* end : {".pem", ".key"})
    ::unlink((ca + std::string{earlier} + end).c_str());
  return std::nullopt;
}

std::string describe_certificate(const std::string& path) {
  const auto one = read_certificate(path);
  if (!one)
    return {};
  const auto what = request_of(one.get());
  auto out = what.identity.empty() ? "certificate authority" : what.identity;
  for (const auto& host : what.hosts)
    out += " " + host;
  return out + ", valid until " + text_of_time(X509_get0_notAfter(one.get()));
}

std::string authority_of(const std::string& ca) {
  const auto there = read_certificate(ca + ".pem");
  return there ? common_name(X509_get_subject_name(there.get())) : std::string{};
}

status issue_certificate(const std::string& ca, const std::string& path, const certificate_request& wanted) {
  auto found = read_signer(ca);
  if (auto* wrong = std::get_if<failure>(&found))
    return std::move(*wrong);
  const auto& [issuer, signs] = std::get<signer>(found);
  if (X509_cmp_current_time(X509_get0_notAfter(issuer.get())) < 0)
    return failure{errc::bad_config, ca + ".pem expired on " +
                                         text_of_time(X509_get0_notAfter(issuer.get())) +
                                         ": run quorate cert authority to create a new CA"};
  const own_key key{EVP_EC_gen("P-256")};
  // The identity is the URI. A common name has at most 64 characters.
  const auto made =
      blank_certificate(key.get(), wanted.identity.substr(wanted.identity.rfind('/') + 1, ub_common_name),
                        wanted.begins, wanted.valid);
  X509_set_issuer_name(made.get(), X509_get_subject_name(issuer.get()));
  const auto names = alternative_names_of(wanted);
  // Who trusts a node must not be led to somebody else.
  const auto* uses =
      wanted.identity.find("/user/") != std::string::npos ? "clientAuth" : "serverAuth,clientAuth";
  if (!add_extension(made.get(), issuer.get(), NID_basic_constraints, "critical,CA:FALSE") ||
      !add_extension(made.get(), issuer.get(), NID_key_usage, "critical,digitalSignature") ||
      !add_extension(made.get(), issuer.get(), NID_ext_key_usage, uses) ||
      !add_extension(made.get(), issuer.get(), NID_authority_key_identifier, "keyid") ||
      (!names.empty() && !add_extension(made.get(), issuer.get(), NID_subject_alt_name, names)))
    return failure{errc::bad_config, path + ".pem: these names are not valid in a certificate: " + names};
  X509_sign(made.get(), signs.get(), EVP_sha256());
  // Recorded first, so that every certificate that exists can be revoked.
  if (auto failed = record_issued(ca, made.get()))
    return failed;
  return write_both(path, made, key);
}

}  // namespace quorate
