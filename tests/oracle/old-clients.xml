<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Older Java clients for the long scenarios. Only the jars are fetched: mvn dependency:copy -DoutputDirectory=DIR -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>cordwood</groupId>
  <artifactId>old-clients</artifactId>
  <version>1</version>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <configuration>
          <artifactItems>
            <artifactItem><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>2.1.1</version></artifactItem>
            <artifactItem><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>2.8.2</version></artifactItem>
            <artifactItem><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>3.9.1</version></artifactItem>
          </artifactItems>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
