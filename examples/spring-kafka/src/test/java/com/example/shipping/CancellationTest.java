package com.example.shipping;

import static org.assertj.core.api.Assertions.assertThat;

import io.cordwood.Cordwood;
import io.cordwood.CordwoodBroker;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

/** Compacts a topic on demand, instead of waiting for the log cleaner. */
@SpringBootTest
@Cordwood
class CancellationTest {
  static final CordwoodBroker KAFKA = CordwoodBroker.builder().topic("orders", 1).start();

  @DynamicPropertySource
  static void kafkaProperties(DynamicPropertyRegistry registry) {
    registry.add("spring.kafka.bootstrap-servers", KAFKA::bootstrapServers);
  }

  @Autowired KafkaTemplate<String, String> template;
  @Autowired ConsumerFactory<String, String> consumers;

  @Test
  void compactionRemovesACancelledShipment() {
    template.send("orders", "17", "two apples");
    template.send("orders", "18", "a pear");
    template.send("orders", "17", "cancel");
    assertThat(Shipments.read(consumers, 3))
        .containsExactly("17=pack two apples", "18=pack a pear", "17=null");

    KAFKA.compact("shipments");

    assertThat(Shipments.read(consumers, 2)).containsExactly("18=pack a pear", "17=null");
  }
}
