"""Seeded request sequences that must get the same responses from Apache Kafka and Cordwood. See README.md."""
