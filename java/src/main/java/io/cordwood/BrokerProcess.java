package io.cordwood;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;

/**
 * One run of the broker's process, with its log and its temporary directory.
 *
 * <p>The log is a file, because a pipe that nobody reads would block the broker. The run must end
 * with stop() or kill().
 *
 * <p>Thread safety: log() and isRunning() may be called at any time, the other methods by one
 * thread at a time.
 */
final class BrokerProcess {
  // Java reports the end by a signal as 128 plus the signal's number.
  private static final int SIGNAL_BASE = 128;
  private static final int KILLED = SIGNAL_BASE + 9;
  private static final Duration FOREVER = Duration.ofNanos(Long.MAX_VALUE);

  private final Path directory;
  private final Process process;
  private final CountDownLatch outputArrived = new CountDownLatch(1);
  private final CountDownLatch exited = new CountDownLatch(1);
  private volatile String firstLine;
  private String finalLog; // Guarded by this. Set before the log file is deleted.

  private BrokerProcess(Path directory, Process process) {
    this.directory = directory;
    this.process = process;
  }

  /** Starts the command, without waiting until it is ready. */
  static BrokerProcess launch(List<String> command) {
    StringBuilder exec = new StringBuilder("exec");
    for (String word : command) {
      exec.append(' ').append(Shell.quote(word));
    }
    Workspace workspace = Workspace.get();
    Path directory = null;
    try {
      directory = workspace.createDirectory();
      Shell shell = new Shell(Redirect.to(logFile(directory)));
      // The shell becomes the broker only after the cleaner knows its id. If the JVM ends earlier,
      // the shell exits.
      workspace.register(shell.process().pid());
      String script = "export TMPDIR=" + Shell.quote(directory) + "; " + exec + " </dev/null";
      BrokerProcess run = new BrokerProcess(directory, shell.process());
      Thread watcher =
          new Thread(
              () -> run.watch(shell, script, workspace), "cordwood-" + shell.process().pid());
      watcher.setDaemon(true);
      watcher.start();
      return run;
    } catch (IOException e) {
      if (directory != null) {
        Workspace.deleteTree(directory.toFile());
      }
      throw new CordwoodException("cannot run " + command.get(0) + ": " + e, "", e);
    }
  }

  /**
   * Runs in a thread of its own, because reading a pipe has no timeout and cannot be interrupted.
   */
  private void watch(Shell shell, String script, Workspace workspace) {
    try {
      shell.send(script);
      firstLine = shell.readLine();
    } catch (IOException e) {
      // The process has ended, and its exit code and log say why.
    }
    if (firstLine != null) {
      outputArrived.countDown();
    }
    while (process.isAlive()) {
      try {
        process.waitFor();
      } catch (InterruptedException e) {
        // Some test frameworks interrupt threads that they take for leaks. The broker still needs
        // this one.
      }
    }
    workspace.unregister(process.pid());
    exited.countDown();
    outputArrived.countDown();
  }

  /** Returns the fields of the ready line. After an exception, the caller must call kill(). */
  Map<?, ?> awaitReady(Duration timeout) {
    try {
      if (!outputArrived.await(NANOSECONDS.convert(timeout), NANOSECONDS)) {
        throw failure("the broker was not ready after " + timeout.toMillis() + " ms");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CordwoodException("the start of the broker was interrupted", log(), e);
    }
    if (firstLine == null) {
      throw failure("the broker did not start (" + describeExit() + ")");
    }
    try {
      Object ready = Json.parse(firstLine);
      if (ready instanceof Map && ((Map<?, ?>) ready).containsKey("bootstrap_servers")) {
        return (Map<?, ?>) ready;
      }
    } catch (IllegalArgumentException e) {
      // Reported below.
    }
    String shown = Json.quote(firstLine.substring(0, Math.min(firstLine.length(), 200)));
    throw failure("the binary printed " + shown + " instead of Cordwood's ready line");
  }

  boolean isRunning() {
    return process.isAlive();
  }

  synchronized String log() {
    if (finalLog != null) {
      return finalLog;
    }
    try (InputStream in = new FileInputStream(logFile(directory))) {
      return new String(in.readAllBytes(), UTF_8);
    } catch (IOException e) {
      return "(cannot read the log: " + e.getMessage() + ")\n";
    }
  }

  /**
   * Stops the process with SIGTERM and cleans up. Throws afterwards if the process failed or had to
   * be killed.
   */
  void stop(Duration timeout) {
    process.toHandle().destroy();
    boolean inTime = awaitExit(timeout);
    kill();
    if (!inTime) {
      throw failure("the broker did not stop within " + timeout.toMillis() + " ms and was killed");
    }
    // A test may send SIGKILL on purpose.
    if (process.exitValue() != 0 && process.exitValue() != KILLED) {
      throw failure("the broker failed (" + describeExit() + ")");
    }
  }

  /** Ends the process with SIGKILL and cleans up. */
  void kill() {
    process.toHandle().destroyForcibly();
    awaitExit(FOREVER);
    synchronized (this) {
      finalLog = log();
    }
    Workspace.deleteTree(directory.toFile());
  }

  /** An interrupt is kept for the caller: a test that has timed out must still clean up. */
  private boolean awaitExit(Duration timeout) {
    long start = System.nanoTime();
    boolean wasInterrupted = false;
    try {
      while (true) {
        try {
          return exited.await(
              NANOSECONDS.convert(timeout) - (System.nanoTime() - start), NANOSECONDS);
        } catch (InterruptedException e) {
          wasInterrupted = true;
        }
      }
    } finally {
      if (wasInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private String describeExit() {
    int code = process.exitValue();
    return code > SIGNAL_BASE ? "signal " + (code - SIGNAL_BASE) : "exit code " + code;
  }

  /** A broker that exits with an error gives the reason in its last line. */
  private CordwoodException failure(String summary) {
    String log = log();
    String lines = log.stripTrailing();
    String lastLine = lines.substring(lines.lastIndexOf('\n') + 1).replaceFirst("^cordwood: ", "");
    String message = summary;
    if (!lastLine.isEmpty()) {
      boolean isReason =
          !process.isAlive() && process.exitValue() > 0 && process.exitValue() < SIGNAL_BASE;
      message += (isReason ? ": " : "; its last log line is: ") + lastLine;
    }
    if (lastLine.contains("TMPDIR")) {
      message += ". In Java, the property java.io.tmpdir takes the place of TMPDIR";
    }
    // These are the messages of an older glibc's loader, and of musl's.
    if (log.contains("version `GLIBC_") || log.contains("Error relocating")) {
      message += ". " + BundledBinary.NEEDS_GLIBC;
    }
    return new CordwoodException(message, log, null);
  }

  private static File logFile(Path directory) {
    return directory.resolve("log").toFile();
  }
}
