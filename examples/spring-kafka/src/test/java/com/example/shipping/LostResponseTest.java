package com.example.shipping;

import static org.assertj.core.api.Assertions.assertThat;

import io.cordwood.Cordwood;
import io.cordwood.CordwoodBroker;
import io.cordwood.Fault;
import io.cordwood.FaultRule;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

/** Injects a fault: the broker stores a shipment, but the application never gets the response. */
@SpringBootTest
@Cordwood
class LostResponseTest {
  static final CordwoodBroker KAFKA = CordwoodBroker.builder().topic("orders", 1).faults().start();

  @DynamicPropertySource
  static void kafkaProperties(DynamicPropertyRegistry registry) {
    registry.add("spring.kafka.bootstrap-servers", KAFKA::bootstrapServers);
  }

  @Autowired KafkaTemplate<String, String> template;
  @Autowired ConsumerFactory<String, String> consumers;

  @Test
  void aRetryDoesNotShipTwice() {
    Fault lostResponse = KAFKA.inject(FaultRule.dropResponse().api("Produce").topic("shipments"));

    template.send("orders", "17", "two apples");
    template.send("orders", "18", "a pear");

    // With enable.idempotence=false, order 17 would appear twice.
    assertThat(Shipments.read(consumers, 2))
        .containsExactly("17=pack two apples", "18=pack a pear");
    assertThat(lostResponse.hits()).isEqualTo(1);
  }
}
