cordwood_test(log_property_test SOURCES log_property_test.cc DEPS cordwood_storage TIMEOUT 3600)
cordwood_test(small_clusters_test SOURCES small_clusters_test.cc DEPS cordwood_storage TIMEOUT 3600)
