<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Kafka 4.4.0, the oracle of the differential tests. Only its jars are fetched; nothing is built here. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>cordwood</groupId>
  <artifactId>oracle</artifactId>
  <version>1</version>
  <properties>
    <!-- The long scenarios also fetch older releases, with -Dkafka.version. -->
    <kafka.version>4.4.0</kafka.version>
  </properties>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${kafka.version}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>${kafka.version}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>${kafka.version}</version></dependency>
    <!-- So that it says on stderr what it does. -->
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
  <profiles>
    <!-- LocalTieredStorage, Kafka's directory plugin. The older releases have no such jar. -->
    <profile>
      <id>tiered-storage</id>
      <activation><property><name>!kafka.version</name></property></activation>
      <dependencies>
        <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-storage</artifactId><version>${kafka.version}</version><classifier>test-fixtures</classifier></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
