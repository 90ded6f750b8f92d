package adapter;

import java.nio.charset.StandardCharsets;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.RSAPublicKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/** Keys that differ within a test and are reused by the next, because generating one is slow. */
public final class RsaKeys {
  private static final List<KeyPair> KEYS = new ArrayList<>();
  private static int used;

  private RsaKeys() {}

  public static synchronized KeyPair next() throws Exception {
    if (used == KEYS.size()) {
      KEYS.add(generate());
    }
    return KEYS.get(used++);
  }

  static synchronized void rewind() {
    used = 0;
  }

  /** Without its optimizing compiler, the JVM would need seconds for a key. */
  private static KeyPair generate() throws Exception {
    Process openssl =
        new ProcessBuilder("openssl", "genpkey", "-quiet", "-algorithm", "RSA").start();
    String pem = new String(openssl.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
    byte[] der = Base64.getMimeDecoder().decode(pem.replaceAll("-----.*", ""));
    KeyFactory factory = KeyFactory.getInstance("RSA");
    var key = (RSAPrivateCrtKey) factory.generatePrivate(new PKCS8EncodedKeySpec(der));
    return new KeyPair(
        factory.generatePublic(new RSAPublicKeySpec(key.getModulus(), key.getPublicExponent())),
        key);
  }
}
