# Programs that embed Cordwood; see docs/reference/embedding.md. To build them against an installation:
#
#   ./dev build && cmake --install build/release --prefix ~/cordwood
#   cmake -S examples/embed -B /tmp/embed -DCMAKE_PREFIX_PATH=~/cordwood && cmake --build /tmp/embed
cmake_minimum_required(VERSION 3.25)
project(embed LANGUAGES CXX)

find_package(cordwood REQUIRED)

add_executable(orders orders.cc)
target_link_libraries(orders PRIVATE cordwood::cordwood)

add_executable(serve serve.cc)
target_link_libraries(serve PRIVATE cordwood::cordwood)

# These two use the layers below the entry header.
add_executable(one_log one_log.cc)
target_link_libraries(one_log cordwood::storage)

add_executable(whole_broker whole_broker.cc)
target_link_libraries(whole_broker cordwood::node)
