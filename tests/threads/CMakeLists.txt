# Under ThreadSanitizer: the unit tests of every folder that start threads, in one program. A test of one thread gains
# nothing there, and the whole of the test programs once more would take half of the long tests' TSan part.
file(GLOB_RECURSE tests CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/*_test.cc)
file(GLOB_RECURSE helpers CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/*_testing.cc)
list(FILTER helpers EXCLUDE REGEX "source_path_testing|posix_calls_testing")
set(threaded)
foreach(test ${tests})
  file(STRINGS ${test} starts_threads REGEX "std::j?thread|std::async|IoPool|use_io_threads|parallel_for|HttpEndpoint|serve_http|Executor|HttpServer|BrokerInspector|LogManager|GroupCommit|LogMover|flush\\.messages" LIMIT_COUNT 1)
  if(starts_threads)
    list(APPEND threaded ${test})
  endif()
endforeach()
# Its header declares cordwood::Record, which would be ambiguous in the tests that use cordwood::client.
set_source_files_properties(${CMAKE_SOURCE_DIR}/src/cordwood/concurrency_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
cordwood_test(threads_test SOURCES ${threaded} ${helpers} DEPS cordwood_broker cordwood_net cordwood_client cordwood_inspector
              cordwood_node cordwood_offline cordwood_cordwood
              cordwood_broker_records_metadata_record_testing cordwood_broker_records_group_record_testing TIMEOUT 600)
