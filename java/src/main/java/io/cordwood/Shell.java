package io.cordwood;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.ProcessBuilder.Redirect;
import java.util.List;

/**
 * A /bin/sh that reads its commands from a pipe that only this JVM holds.
 *
 * <p>The shell does what ProcessBuilder cannot. It notices the JVM's end, however that happens, as
 * the end of its input. It also passes arguments on as UTF-8, whereas ProcessBuilder encodes them
 * in the default charset.
 *
 * <p>If the system has setsid, the shell gets its own session, so that signals for the JVM's
 * process group miss it.
 */
final class Shell {
  // Like KAFKA_*, these would configure the broker, or make it report to the service manager of the
  // tests.
  private static final List<String> IGNORED_VARIABLES =
      List.of("CLUSTER_ID", "CORDWOOD_CONTAINER", "NOTIFY_SOCKET");

  private final Process process;
  private final BufferedReader output;

  Shell(Redirect standardError) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(command()).redirectError(standardError);
    builder
        .environment()
        .keySet()
        .removeIf(name -> name.startsWith("KAFKA_") || IGNORED_VARIABLES.contains(name));
    process = builder.start();
    output = new BufferedReader(new InputStreamReader(process.getInputStream(), UTF_8));
  }

  private static List<String> command() {
    for (String setsid : List.of("/usr/bin/setsid", "/bin/setsid")) {
      if (new File(setsid).canExecute()) {
        return List.of(setsid, "/bin/sh");
      }
    }
    return List.of("/bin/sh");
  }

  /** Returns the text as one word of a command. */
  static String quote(Object text) {
    String word = text.toString();
    if (word.indexOf('\0') >= 0) {
      throw new IllegalArgumentException(
          "an argument cannot contain a null character: " + Json.quote(word));
    }
    return "'" + word.replace("'", "'\\''") + "'";
  }

  Process process() {
    return process;
  }

  /** Sends commands, without waiting for them. */
  void send(String commands) throws IOException {
    process.getOutputStream().write((commands + "\n").getBytes(UTF_8));
    process.getOutputStream().flush();
  }

  /** Waits for a line of standard output. Returns null at its end. */
  String readLine() throws IOException {
    return output.readLine();
  }
}
