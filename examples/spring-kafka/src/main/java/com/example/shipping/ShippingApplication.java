package com.example.shipping;

import org.apache.kafka.clients.admin.NewTopic;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.config.TopicBuilder;

/** An ordinary Spring Boot application. Only its tests know about Cordwood. */
@SpringBootApplication
public class ShippingApplication {
  public static void main(String[] args) {
    SpringApplication.run(ShippingApplication.class, args);
  }

  @Bean
  NewTopic shipments() {
    return TopicBuilder.name("shipments").partitions(1).compact().build();
  }
}
