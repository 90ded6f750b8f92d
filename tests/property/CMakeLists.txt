cordwood_test(log_property_test SOURCES log_property_test.cc DEPS cordwood_storage TIMEOUT 3600)
