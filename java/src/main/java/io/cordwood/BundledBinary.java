package io.cordwood;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** The binaries in the jar, and the platforms on which they run. */
final class BundledBinary {
  static final String NEEDS_GLIBC =
      "Cordwood needs glibc 2.34 or later, which Alpine and older systems lack; use its container"
          + " image there";

  // From os.arch to the name that `uname -m` prints.
  private static final Map<String, String> ARCHITECTURES =
      Map.of("amd64", "x86_64", "x86_64", "x86_64", "aarch64", "aarch64", "arm64", "aarch64");
  private static final Map<String, String> GLIBC_LOADERS =
      Map.of("x86_64", "/lib64/ld-linux-x86-64.so.2", "aarch64", "/lib/ld-linux-aarch64.so.1");

  private BundledBinary() {}

  static void requireLinux() {
    String system = System.getProperty("os.name");
    if (!system.equals("Linux")) {
      throw new CordwoodException(
          "Cordwood runs only on Linux, not on " + system + "; use its container image there");
    }
  }

  /** Writes the binary for this machine to the file, and makes it executable. */
  static void unpack(Path file) {
    try (InputStream in = open();
        OutputStream out = new FileOutputStream(file.toFile())) {
      // The binary is stored without compression, so the number of system calls decides how long
      // this takes.
      byte[] buffer = new byte[128 << 10];
      for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
        out.write(buffer, 0, count);
      }
    } catch (IOException e) {
      throw new CordwoodException(
          "cannot unpack the binary to " + file + ": " + e.getMessage(), "", e);
    }
    if (!file.toFile().setExecutable(true) || !Files.isExecutable(file)) {
      throw new CordwoodException(
          "cannot execute "
              + file
              + "; if its file system is mounted noexec, set java.io.tmpdir to another one");
    }
  }

  private static InputStream open() {
    String reported = System.getProperty("os.arch");
    String architecture = ARCHITECTURES.get(reported);
    if (architecture == null) {
      throw new CordwoodException("Cordwood runs only on x86-64 and arm64, not on " + reported);
    }
    String name = "linux-" + architecture + "/cordwood";
    if (BundledBinary.class.getResource(name) == null) {
      throw new CordwoodException(
          "this jar has no binary for "
              + architecture
              + "; build the jar with ./dev package, without --arch");
    }
    String loader = GLIBC_LOADERS.get(architecture);
    if (!Files.exists(Path.of(loader))) {
      throw new CordwoodException(loader + " does not exist. " + NEEDS_GLIBC);
    }
    return BundledBinary.class.getResourceAsStream(name);
  }
}
