# Apache Kafka's own integration tests. The runner starts several JVMs itself.
script_test(kafka_suite.all TIMEOUT 3000 SERIAL
            COMMAND ${Python3_EXECUTABLE} tests/kafka_suite/run.py --junit-xml ${PROJECT_BINARY_DIR}/reports/kafka_suite.all.xml)
script_test(kafka_suite.expectations COMMAND ${Python3_EXECUTABLE} tests/kafka_suite/test_expectations.py)
