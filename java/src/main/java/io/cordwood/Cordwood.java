package io.cordwood;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Registers {@link CordwoodExtension} for a test or a test class, and configures the brokers that
 * it injects.
 *
 * <pre>
 * &#64;Test
 * &#64;Cordwood(topics = "orders:3", settings = "auto.create.topics.enable=false")
 * void anOrderArrives(CordwoodBroker broker) { ... }
 * </pre>
 *
 * <p>The annotations of a method, its class and the classes around a nested one add up. Where they
 * disagree, the one closest to the test wins. A class without the annotation inherits that of its
 * superclass.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.METHOD})
@ExtendWith(CordwoodExtension.class)
public @interface Cordwood {
  /**
   * The topics to create.
   *
   * @return each either {@code NAME:PARTITIONS}, or a name alone for {@code num.partitions}
   */
  String[] topics() default {};

  /**
   * Broker settings by Kafka's names.
   *
   * @return each as {@code KEY=VALUE}
   */
  String[] settings() default {};

  /**
   * Allows {@link CordwoodBroker#inject}.
   *
   * @return whether the broker accepts fault rules
   */
  boolean faults() default false;

  /**
   * Prepared data, of which the broker gets a private copy.
   *
   * @return the path of a stopped data directory or a backup, relative to the working directory
   */
  String from() default "";

  /**
   * The size of the cluster. If this or {@link #brokerSettings} is given, a {@link CordwoodBroker}
   * parameter gets the cluster too.
   *
   * @return the number of brokers; without it, a cluster has three
   */
  int brokers() default 0;

  /**
   * Settings of single brokers in a cluster.
   *
   * @return each as {@code ID:KEY=VALUE}, such as {@code 1:broker.rack=a}
   */
  String[] brokerSettings() default {};

  /**
   * Shares one broker between the tests of the annotated class and its nested classes. A method or
   * nested class with an annotation of its own does not take part.
   *
   * @return whether the broker lives as long as the class instead of one test
   */
  boolean perClass() default false;
}
