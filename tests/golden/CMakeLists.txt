cordwood_test(kafka_directories_test SOURCES kafka_directories_test.cc kafka_expectations.cc
              DEPS cordwood_storage)
cordwood_test(cleaned_directories_test SOURCES cleaned_directories_test.cc kafka_expectations.cc
              DEPS cordwood_storage)
