<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Avro's Java library, the oracle of the Avro decoder. Only its jars are fetched; nothing is built here. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>cordwood</groupId>
  <artifactId>avro-oracle</artifactId>
  <version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.avro</groupId><artifactId>avro</artifactId><version>1.12.1</version></dependency>
    <!-- Without a binding, SLF4J prints a warning at every start. -->
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>2.0.17</version></dependency>
  </dependencies>
</project>
