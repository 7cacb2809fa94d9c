// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/pem_files.hpp"

#include "runtime/base/files/atomic_file.hpp"

#include <arpa/inet.h>

#include <array>
#include <cstdlib>
#include <system_error>

namespace quorate::pem {

failure unwritten(const std::string& file) {
  return {errc::io_failed, file + " cannot be written"};
}

failure no_certificate(const std::string& path) {
  return {errc::io_failed, path + " is not a valid certificate"};
}

status replace_file(const std::string& path, mode_t mode, const std::function<bool(std::FILE*)>& write) {
  char* bytes = nullptr;
  std::size_t size = 0;
  own_file memory{::open_memstream(&bytes, &size)};
  const auto is_encoded = memory && write(memory.get()) && std::fflush(memory.get()) == 0;
  memory.reset();
  const std::unique_ptr<char, freed_by<std::free>> content{bytes};
  if (!is_encoded)
    return unwritten(path);
  try {
    atomic_file file{path, mode, ".new"};
    file.write({content.get(), size});
    file.commit();
    return std::nullopt;
  } catch (const std::system_error& e) {
    return failure{errc::io_failed, e.what()};
  }
}

own_certificate read_certificate(const std::string& path) {
  const own_file file{std::fopen(path.c_str(), "re")};
  return own_certificate{file ? PEM_read_X509(file.get(), nullptr, nullptr, nullptr) : nullptr};
}

std::variant<signer, failure> read_signer(const std::string& ca) {
  const own_file key_file{std::fopen((ca + ".key").c_str(), "re")};
  signer out{read_certificate(ca + ".pem"),
             own_key{key_file ? PEM_read_PrivateKey(key_file.get(), nullptr, nullptr, nullptr) : nullptr}};
  if (!out.certificate || !out.key)
    return failure{errc::io_failed, ca + ".pem and " + ca + ".key are not a valid CA"};
  if (X509_check_private_key(out.certificate.get(), out.key.get()) != 1)
    return failure{errc::bad_config, ca + ".key does not belong to " + ca +
                                         ".pem: a CA rotation was interrupted; run it again"};
  return out;
}

bool is_signed_by(X509* certificate, X509* issuer) {
  return certificate != nullptr && issuer != nullptr &&
         X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
}

certificate_request request_of(X509* certificate) {
  certificate_request out;
  auto* names =
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  const auto text = [](const ASN1_STRING* s) {
    return std::string{reinterpret_cast<const char*>(ASN1_STRING_get0_data(s)),
                       static_cast<std::size_t>(ASN1_STRING_length(s))};
  };
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const auto* name = sk_GENERAL_NAME_value(names, i);
    if (name->type == GEN_URI)
      out.identity = text(name->d.uniformResourceIdentifier);
    else if (name->type == GEN_DNS)
      out.hosts.push_back(text(name->d.dNSName));
    else if (name->type == GEN_IPADD) {
      const auto bytes = text(name->d.iPAddress);
      std::array<char, INET6_ADDRSTRLEN> shown{};
      if (::inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), shown.data(), shown.size()) !=
          nullptr)
        out.hosts.emplace_back(shown.data());
    }
  }
  GENERAL_NAMES_free(names);
  return out;
}

std::string common_name(const X509_NAME* name) {
  std::array<char, 256> text{};
  X509_NAME_get_text_by_NID(name, NID_commonName, text.data(), static_cast<int>(text.size()));
  return text.data();
}

}  // namespace quorate::pem
