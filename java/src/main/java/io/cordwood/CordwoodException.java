package io.cordwood;

/** A broker failed to start or stop, rejected a request, or is in the wrong state for the call. */
public final class CordwoodException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The broker's log at the time of the failure. */
  private final String log;

  CordwoodException(String message) {
    this(message, "", null);
  }

  CordwoodException(String message, String log, Throwable cause) {
    super(message, cause);
    this.log = log;
  }

  /**
   * Returns the log of a broker that failed to start or stop.
   *
   * @return the whole log, or an empty string after other errors
   */
  public String log() {
    return log;
  }
}
