# SPDX-License-Identifier: BSD-3-Clause
quorate_proto(bank_sources "${CMAKE_CURRENT_SOURCE_DIR}/bank.proto")
add_executable(actor_node main.cpp ${bank_sources})
target_link_libraries(actor_node PRIVATE quorate::quorate quorate::program)
quorate_compile_quickly(actor_node)
