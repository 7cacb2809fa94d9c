// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/issued_certificates.hpp"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>

namespace quorate::pem {

namespace {

using own_bio = std::unique_ptr<BIO, freed_by<BIO_free>>;

std::string record_path(const std::string& ca) {
  return ca + ".issued";
}

std::variant<std::string, failure> read_record(const std::string& ca) {
  const auto path = record_path(ca);
  if (::access(path.c_str(), R_OK) != 0 && errno != ENOENT)
    return failure{errc::io_failed, path + " cannot be read: " + std::strerror(errno)};
  std::ifstream file{path};
  return std::string{std::istreambuf_iterator<char>{file}, {}};
}

}  // namespace

status record_issued(const std::string& ca, X509* certificate) {
  const auto path = record_path(ca);
  const own_bio memory{BIO_new(BIO_s_mem())};
  if (!memory || PEM_write_bio_X509(memory.get(), certificate) != 1)
    return unwritten(path);
  char* bytes = nullptr;
  const auto size = BIO_get_mem_data(memory.get(), &bytes);
  // The leading line break separates this entry from a truncated one.
  const auto entry = "\n" + std::string{bytes, static_cast<std::size_t>(size)};
  auto recorded = read_record(ca);
  if (auto* failed = std::get_if<failure>(&recorded))
    return std::move(*failed);
  if (std::get<std::string>(recorded).find(entry) != std::string::npos)
    return std::nullopt;
  // One write in append mode, so that concurrent runs lose nothing.
  const own_file file{std::fopen(path.c_str(), "ae")};
  if (!file || ::write(::fileno(file.get()), entry.data(), entry.size()) != std::ssize(entry) ||
      ::fsync(::fileno(file.get())) != 0)
    return unwritten(path);
  return std::nullopt;
}

std::variant<std::vector<own_certificate>, failure> read_issued(const std::string& ca) {
  auto recorded = read_record(ca);
  if (auto* failed = std::get_if<failure>(&recorded))
    return std::move(*failed);
  const std::string_view text = std::get<std::string>(recorded);
  constexpr std::string_view marker = "-----BEGIN";
  std::vector<own_certificate> out;
  for (auto begin = text.find(marker); begin != text.npos;) {
    const auto next = text.find(marker, begin + 1);
    const auto entry = text.substr(begin, next - begin);
    const own_bio memory{BIO_new_mem_buf(entry.data(), static_cast<int>(entry.size()))};
    if (own_certificate one{PEM_read_bio_X509(memory.get(), nullptr, nullptr, nullptr)})
      out.push_back(std::move(one));
    begin = next;
  }
  return out;
}

}  // namespace quorate::pem
