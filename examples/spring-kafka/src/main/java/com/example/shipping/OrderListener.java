package com.example.shipping;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.stereotype.Component;

/** Writes a shipment for each order, and a tombstone when the order is cancelled. */
@Component
class OrderListener {
  private final KafkaTemplate<String, String> template;

  OrderListener(KafkaTemplate<String, String> template) {
    this.template = template;
  }

  @KafkaListener(topics = "orders", groupId = "shipping")
  void onOrder(ConsumerRecord<String, String> order) {
    String shipment = order.value().equals("cancel") ? null : "pack " + order.value();
    // The order's offset must not be committed before the shipment is stored.
    template.send("shipments", order.key(), shipment).join();
  }
}
