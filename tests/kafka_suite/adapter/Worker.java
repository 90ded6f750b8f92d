package adapter;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs each CLASS#METHOD line of standard input, and prints one line of JSON with its outcomes. */
public final class Worker implements TestExecutionListener {
  /** One invocation of a test method. The error is empty if it has passed. */
  public record Run(String title, String error, int brokers, boolean single, boolean crashed) {}

  static volatile String currentTest;

  private final List<Run> runs = new ArrayList<>();

  private Worker() {}

  public static void main(String[] args) throws IOException {
    PrintStream replies = System.out;
    BufferedReader requests =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    System.setIn(InputStream.nullInputStream());
    Launcher launcher = LauncherFactory.create();
    ObjectMapper json = new ObjectMapper();
    for (String line = requests.readLine(); line != null; line = requests.readLine()) {
      currentTest = line;
      Topology.beginMethod();
      List<Run> runs = run(launcher, line);
      if (Topology.isControllerNeeded() && runs.stream().noneMatch(Run::crashed)) {
        runs = run(launcher, line);
      }
      replies.println(
          json.writeValueAsString(Map.of("runs", runs, "threads", Thread.activeCount())));
    }
    Runtime.getRuntime().halt(0);
  }

  private static List<Run> run(Launcher launcher, String test) {
    // A failed test may leave the streams redirected.
    System.setErr(new PrintStream(new FileOutputStream(FileDescriptor.err), true));
    System.setOut(System.err);
    String[] names = test.split("#");
    var selectors =
        Discovery.tests(names[0])
            .filter(method -> method.getName().equals(names[1]))
            .map(method -> DiscoverySelectors.selectMethod(Reflection.type(names[0]), method))
            .toList();
    Worker listener = new Worker();
    launcher.execute(
        LauncherDiscoveryRequestBuilder.request().selectors(selectors).build(), listener);
    return listener.runs;
  }

  @Override
  public void executionFinished(TestIdentifier id, TestExecutionResult result) {
    boolean failed = result.getStatus() == TestExecutionResult.Status.FAILED;
    if (!id.isTest() && !failed) {
      return;
    }
    List<BrokerProcess> brokers = Broker.endTest();
    boolean crashed = brokers.stream().anyMatch(BrokerProcess::hasCrashed);
    String missing = StandIn.takeMissing();
    String error = "";
    if (crashed) {
      error = "Cordwood crashed, or did not stop";
    } else if (failed) {
      error = missing != null ? missing : describe(result.getThrowable().orElseThrow());
    }
    System.err.println("== " + id.getDisplayName() + ": " + result.getStatus());
    result.getThrowable().ifPresent(Throwable::printStackTrace);
    brokers.forEach(broker -> System.err.print("-- log of a broker\n" + broker.log()));
    if (crashed || result.getStatus() != TestExecutionResult.Status.ABORTED) {
      runs.add(
          new Run(id.getDisplayName(), error, brokers.size(), Topology.isSingleNode(), crashed));
    }
    Topology.endTest();
    RsaKeys.rewind();
  }

  private static String describe(Throwable error) {
    String text = error.getClass().getSimpleName() + ": " + error.getMessage();
    return error.getCause() == null ? text : text + " <- " + describe(error.getCause());
  }
}
