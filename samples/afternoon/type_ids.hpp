// SPDX-License-Identifier: BSD-3-Clause
// CAF's numbers for the messages. They go over the wire: append only.
#pragma once

#include "ports.hpp"

#include <quorate/plugins.hpp>

namespace afternoon {

// Where CAF looks for it.
using quorate::wire::inspect;

}  // namespace afternoon

CAF_BEGIN_TYPE_ID_BLOCK(afternoon, first_custom_type_id + 1000)
CAF_ADD_TYPE_ID(afternoon, (afternoon::Prepare))
CAF_ADD_TYPE_ID(afternoon, (quorate::with_payload<afternoon::Promise>))
CAF_ADD_TYPE_ID(afternoon, (quorate::with_payload<afternoon::Accept>))
CAF_ADD_TYPE_ID(afternoon, (afternoon::Accepted))
CAF_ADD_TYPE_ID(afternoon, (afternoon::Refused))
CAF_ADD_TYPE_ID(afternoon, (quorate::with_payload<afternoon::Chosen>))
CAF_ADD_TYPE_ID(afternoon, (afternoon::Forgotten))
CAF_ADD_TYPE_ID(afternoon, (afternoon::Ask))
CAF_ADD_TYPE_ID(afternoon, (afternoon::Tell))
CAF_END_TYPE_ID_BLOCK(afternoon)
