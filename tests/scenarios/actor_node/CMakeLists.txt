# SPDX-License-Identifier: BSD-3-Clause
quorate_proto(bank_sources "${CMAKE_CURRENT_SOURCE_DIR}/bank.proto")
add_executable(actor_node main.cpp ${bank_sources})
target_link_libraries(actor_node PRIVATE quorate::fast_node quorate::quorate)
quorate_compile_quickly(actor_node)

quorate_proto(fragile_sources "${CMAKE_CURRENT_SOURCE_DIR}/fragile.proto")
add_executable(fragile_node fragile.cpp ${fragile_sources})
target_link_libraries(fragile_node PRIVATE quorate::quorate)
quorate_compile_quickly(fragile_node)

add_executable(fragile_checkout fragile_checkout.cpp)
target_link_libraries(fragile_checkout PRIVATE quorate::quorate)
# Like a user's program without a build ID, it is identified by a hash of its code.
target_link_options(fragile_checkout PRIVATE LINKER:--build-id=none)
quorate_compile_quickly(fragile_checkout)

quorate_proto(kinds_sources "${CMAKE_CURRENT_SOURCE_DIR}/kinds.proto")
add_executable(kinds_node kinds.cpp ${kinds_sources})
target_link_libraries(kinds_node PRIVATE quorate::quorate)
quorate_compile_quickly(kinds_node)

add_executable(releases_node releases.cpp)
target_link_libraries(releases_node PRIVATE quorate::quorate)
quorate_compile_quickly(releases_node)
