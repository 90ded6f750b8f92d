package com.example.shipping;

import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.springframework.kafka.core.ConsumerFactory;

/** Reads what the application has written. */
final class Shipments {
  private Shipments() {}

  /** Reads the topic from its start until it has at least `count` records, each as KEY=VALUE. */
  static List<String> read(ConsumerFactory<String, String> consumers, int count) {
    List<String> shipments = new ArrayList<>();
    try (Consumer<String, String> consumer = consumers.createConsumer()) {
      consumer.assign(List.of(new TopicPartition("shipments", 0)));
      await()
          .atMost(Duration.ofMinutes(1))
          .pollInSameThread()
          .until(
              () -> {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
                  shipments.add(record.key() + "=" + record.value());
                }
                return shipments.size() >= count;
              });
    }
    return shipments;
  }
}
