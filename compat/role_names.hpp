// SPDX-License-Identifier: BSD-3-Clause
// Former names of role kinds and addresses.
#pragma once

#include "actors/address.hpp"

// `port` is also a template in protocols/ports.hpp. Declaring the alias in another namespace lets that template hide it.
namespace quorate_first_release {
#ifndef QUORATE_PORT_IS_TEMPLATE
using port = quorate::role_kind;
#endif
}  // namespace quorate_first_release

namespace quorate {

using namespace quorate_first_release;
using journal_space = role_address;

}  // namespace quorate
