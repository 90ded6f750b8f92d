/**
 * Runs Cordwood, a Kafka-compatible broker, for tests.
 *
 * <p>{@link io.cordwood.CordwoodBroker} and {@link io.cordwood.CordwoodCluster} start the binary
 * that this jar contains, and need no other library. {@link io.cordwood.Cordwood} injects them into
 * JUnit Jupiter tests.
 */
package io.cordwood;
