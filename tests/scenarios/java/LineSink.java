import java.io.IOException;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.sink.*;

/**
 * A sink connector for test_connect.py. It appends "PARTITION OFFSET VALUE" to the file that "file"
 * names.
 */
public class LineSink extends SinkConnector {
  Map<String, String> settings;

  @Override
  public String version() {
    return "1";
  }

  @Override
  public ConfigDef config() {
    return new ConfigDef();
  }

  @Override
  public Class<? extends Task> taskClass() {
    return Writer.class;
  }

  @Override
  public void start(Map<String, String> settings) {
    this.settings = settings;
  }

  @Override
  public List<Map<String, String>> taskConfigs(int count) {
    return Collections.nCopies(count, settings);
  }

  @Override
  public void stop() {}

  public static class Writer extends SinkTask {
    Path file;

    @Override
    public String version() {
      return "1";
    }

    @Override
    public void start(Map<String, String> settings) {
      file = Path.of(settings.get("file"));
    }

    @Override
    public void stop() {}

    @Override
    public void put(Collection<SinkRecord> records) {
      try {
        for (SinkRecord record : records) {
          String line =
              record.kafkaPartition() + " " + record.kafkaOffset() + " " + record.value() + "\n";
          Files.writeString(file, line, StandardOpenOption.APPEND);
        }
      } catch (IOException error) {
        throw new ConnectException(error);
      }
    }
  }
}
