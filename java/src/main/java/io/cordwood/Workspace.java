package io.cordwood;

import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.StringJoiner;

/**
 * This JVM's temporary directory, which holds the unpacked binary and a directory for each running
 * broker.
 *
 * <p>A shell creates the directory and waits for the JVM's end, which may be SIGKILL. It then stops
 * the remaining brokers and removes the directory. A shutdown hook would not do: besides missing
 * SIGKILL, it runs at the same time as other hooks, such as Spring's, whose consumers need their
 * broker until they are closed.
 *
 * <p>Thread safety: any thread may call any method.
 */
final class Workspace {
  // A broker gets five seconds to stop cleanly. Unlike `kill -0`, the test of its cwd is false for
  // a zombie.
  private static final String CLEANER =
      String.join(
          "\n",
          "PATH=/usr/bin:/bin:$PATH brokers= directory=",
          "cd /",
          "await_brokers() {",
          "  tries=250",
          "  for pid in $brokers; do",
          "    while [ -e /proc/$pid/cwd ] && [ $((tries -= 1)) -gt 0 ]; do sleep 0.02; done",
          "  done",
          "  [ $tries -gt 0 ]",
          "}",
          "clean_up() {",
          "  kill -TERM $brokers",
          "  await_brokers || { kill -KILL $brokers; await_brokers; }",
          "  rm -rf -- \"$directory\"",
          "}",
          "trap '' HUP INT PIPE QUIT TERM",
          "trap clean_up EXIT");

  private static Workspace instance; // Guarded by Workspace.class.

  private final Shell cleaner;
  private final Path directory;
  private final Set<Long> brokerPids = new HashSet<>();
  private int directoryCount;
  private Path binary;

  private Workspace(Shell cleaner, Path directory) {
    this.cleaner = cleaner;
    this.directory = directory;
  }

  /** Creates the workspace on first use. A failure is not remembered. */
  static synchronized Workspace get() {
    if (instance == null) {
      BundledBinary.requireLinux();
      File parent = new File(System.getProperty("java.io.tmpdir")).getAbsoluteFile();
      try {
        instance = create(parent.toPath());
      } catch (InvalidPathException e) {
        throw new CordwoodException(
            "the JVM cannot encode "
                + parent
                + " (java.io.tmpdir); use a UTF-8 locale, such as LC_ALL=C.UTF-8, or another"
                + " directory",
            "",
            e);
      } catch (IOException e) {
        throw new CordwoodException(
            "cannot create a directory in " + parent + " (java.io.tmpdir): " + e.getMessage(),
            "",
            e);
      }
    }
    return instance;
  }

  private static Workspace create(Path parent) throws IOException {
    Shell cleaner = new Shell(Redirect.DISCARD);
    String mktemp = "LC_ALL=C mktemp -d " + Shell.quote(parent + "/cordwood-XXXXXXXXXX") + " 2>&1";
    cleaner.send(
        CLEANER + "\nif text=$(" + mktemp + "); then directory=$text; echo \"/${text##*/}\"");
    cleaner.send("else echo \"${text##*: }\"; fi");
    String nameOrReason = cleaner.readLine();
    if (nameOrReason == null || !nameOrReason.startsWith("/")) {
      cleaner.process().getOutputStream().close();
      throw new IOException(nameOrReason == null ? "/bin/sh exited" : nameOrReason);
    }
    Path directory = parent.resolve(nameOrReason.substring(1));
    // This runs after the shutdown hooks, so a JVM that closed its brokers leaves nothing even for
    // a moment.
    directory.toFile().deleteOnExit();
    return new Workspace(cleaner, directory);
  }

  /** Unpacks the jar's binary on first use. */
  synchronized Path binary() {
    if (binary == null) {
      Path file = directory.resolve("cordwood");
      file.toFile().deleteOnExit();
      BundledBinary.unpack(file);
      binary = file;
    }
    return binary;
  }

  synchronized Path createDirectory() throws IOException {
    return Files.createDirectory(directory.resolve("broker-" + ++directoryCount));
  }

  /** Deletes as much as it can, and follows no link. The cleaner tries again at the end. */
  static void deleteTree(File file) {
    File[] children = Files.isSymbolicLink(file.toPath()) ? null : file.listFiles();
    if (children != null) {
      for (File child : children) {
        deleteTree(child);
      }
    }
    file.delete();
  }

  /** Makes the cleaner stop this process when the JVM ends. */
  synchronized void register(long pid) {
    brokerPids.add(pid);
    updateCleaner();
  }

  /** Must be called as soon as the process has exited, because another one may get its id. */
  synchronized void unregister(long pid) {
    brokerPids.remove(pid);
    updateCleaner();
  }

  private void updateCleaner() {
    StringJoiner assignment = new StringJoiner(" ", "brokers='", "'");
    for (long pid : brokerPids) {
      assignment.add(Long.toString(pid));
    }
    try {
      cleaner.send(assignment.toString());
    } catch (IOException e) {
      // The cleaner was killed. That must not fail a test, because brokers also exit with their
      // parent.
    }
  }
}
