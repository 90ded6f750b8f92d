<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- packaging/jar.py builds the jar with javac, and fills in the version. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.cordwood</groupId>
  <artifactId>cordwood</artifactId>
  <version>0-SNAPSHOT</version>
  <name>Cordwood</name>
  <description>A Kafka-compatible broker for tests, with a JUnit extension</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>
  <dependencies>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <version>5.14.5</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
