# The program behind `./dev bench sharing`. With -fsanitize=thread it traces cache lines, and without it times locks.
add_executable(sharing_trace main.cc workloads.cc calibration.cc)
target_include_directories(sharing_trace PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(sharing_trace PRIVATE cordwood_settings cordwood_cordwood cordwood_client)
set_target_properties(sharing_trace PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench CORDWOOD_TEST_PROGRAM ON)
cordwood_join_sources(sharing_trace)

target_sources(sharing_trace PRIVATE hooks.cc trace.cc ${PROJECT_SOURCE_DIR}/src/server/allocator_settings.cc)
set_source_files_properties(hooks.cc trace.cc PROPERTIES COMPILE_OPTIONS "-O2;-fno-sanitize=thread")
foreach(call mutex_lock mutex_trylock mutex_unlock rwlock_rdlock rwlock_tryrdlock rwlock_wrlock rwlock_trywrlock rwlock_unlock)
  target_link_options(sharing_trace PRIVATE LINKER:--wrap=pthread_${call})
endforeach()
target_link_options(sharing_trace PRIVATE LINKER:--wrap=epoll_wait)
# Stacks then have the addresses of the file.
target_link_options(sharing_trace PRIVATE -no-pie)
if(CORDWOOD_SANITIZE)
  target_link_options(sharing_trace PRIVATE -fno-sanitize-link-runtime)
endif()

# The broker's allocator decides which objects are neighbours. It is the shared library, whose locks are not wrapped,
# because the trace itself allocates.
find_library(CORDWOOD_SHARED_JEMALLOC NAMES libjemalloc.so REQUIRED)
target_link_libraries(sharing_trace PRIVATE ${CORDWOOD_SHARED_JEMALLOC})
