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

/** The test that README.md moves over from Spring's embedded Kafka. */
@SpringBootTest
@Cordwood
class ShippingTest {
  static final CordwoodBroker KAFKA = CordwoodBroker.builder().topic("orders", 3).start();

  @DynamicPropertySource
  static void kafkaProperties(DynamicPropertyRegistry registry) {
    registry.add("spring.kafka.bootstrap-servers", KAFKA::bootstrapServers);
  }

  @Autowired KafkaTemplate<String, String> template;
  @Autowired ConsumerFactory<String, String> consumers;

  @Test
  void anOrderIsShipped() {
    template.send("orders", "17", "two apples");

    assertThat(Shipments.read(consumers, 1)).containsExactly("17=pack two apples");
  }
}
