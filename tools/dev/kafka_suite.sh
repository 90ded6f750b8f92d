# Part of ./dev: the jars of Apache Kafka's own tests, which tests/kafka_suite runs.

need_kafka_suite() {
  need_command javac default-jdk-headless
  need_command ip iproute2; need_command openssl openssl
  fetch_jars CORDWOOD_KAFKA_TESTS kafka-tests tests/kafka_suite/kafka-4.4.0.xml copy-dependencies "the tests of Apache Kafka 4.4.0"
  fetch_jars CORDWOOD_KAFKA_CLIENT_TESTS kafka-client-tests tests/kafka_suite/kafka-4.0.2.xml copy-dependencies \
    "the tests of Apache Kafka 4.0.2"
}
