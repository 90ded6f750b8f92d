import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.extension.BeforeTestExecutionCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A JUnit extension that test_spring_example.py adds to its copy of the example.
 *
 * <p>It holds the first test until one of another class has started, so a run that passes was
 * parallel. Each test leaves a file in PROBE_DIR, with its JVM's process id, its class path and the
 * contents of its temporary directory, one to a line.
 */
public final class ParallelProbe implements BeforeTestExecutionCallback {
  @Override
  public void beforeTestExecution(ExtensionContext test) throws IOException, InterruptedException {
    File folder = new File(System.getenv("PROBE_DIR"));
    Files.write(
        Path.of(folder.getPath(), test.getRequiredTestClass().getSimpleName()),
        List.of(
            Long.toString(ProcessHandle.current().pid()),
            System.getProperty("java.class.path"),
            String.join(" ", new File(System.getProperty("java.io.tmpdir")).list())));
    long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(5);
    while (folder.list().length < 2) {
      if (System.nanoTime() > deadline) {
        throw new AssertionError("no other test has started, so the tests do not run in parallel");
      }
      Thread.sleep(50);
    }
  }
}
