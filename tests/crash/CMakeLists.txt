cordwood_test(log_crash_test SOURCES log_crash_test.cc DEPS cordwood_storage TIMEOUT 3600)
cordwood_test(recovery_crash_test SOURCES recovery_crash_test.cc DEPS cordwood_storage)
cordwood_test(log_fault_test SOURCES log_fault_test.cc DEPS cordwood_storage)
cordwood_test(damage_crash_test SOURCES damage_crash_test.cc DEPS cordwood_storage)
cordwood_test(damage_matrix_test SOURCES damage_matrix_test.cc DEPS cordwood_storage)
cordwood_test(log_error_matrix_test SOURCES log_error_matrix_test.cc DEPS cordwood_storage)
cordwood_test(posix_calls_log_test SOURCES posix_calls_log_test.cc ${CMAKE_SOURCE_DIR}/src/io/posix_calls_testing.cc
              DEPS cordwood_storage)
cordwood_test(transaction_crash_test SOURCES transactions/history.cc transactions/simulated_broker.cc transactions/workload.cc
              transactions/transaction_crash_test.cc DEPS cordwood_broker TIMEOUT 3600)
