<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>flotilla</groupId><artifactId>catalog</artifactId><version>1</version>
  <profiles>
    <profile>
      <id>unity</id>
      <dependencies>
        <dependency><groupId>io.unitycatalog</groupId><artifactId>unitycatalog-server</artifactId><version>0.8.0</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
