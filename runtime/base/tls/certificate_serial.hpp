// SPDX-License-Identifier: BSD-3-Clause
// Serial numbers, which identify a certificate and tell when it was issued.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"

#include <set>

struct x509_st;

namespace quorate {

/// Gives a new certificate a random serial number that begins with the present time. Its validity begins earlier, because clocks differ.
void draw_serial(x509_st* certificate);

/// For a certificate of another CA, the time of issue is the start of its validity.
[[nodiscard]] certificate_facts facts_of_certificate(const x509_st* certificate);

/// Returns the certificate_facts::id of each entry of the revocation lists in a PEM file.
[[nodiscard]] std::set<std::string, std::less<>> revoked_certificate_ids(const std::string& crl_file);

}  // namespace quorate
