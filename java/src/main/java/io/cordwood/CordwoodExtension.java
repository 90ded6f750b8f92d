package io.cordwood;

import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.DynamicTestInvocationContext;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.jupiter.api.extension.TestWatcher;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/**
 * The extension for JUnit Jupiter 5.10 and later, which {@link Cordwood} registers.
 *
 * <p>A parameter of type {@link CordwoodBroker} or {@link CordwoodCluster} gets a running one. A
 * test shares it with its constructor and with its {@code BeforeEach} and {@code AfterEach}
 * methods, and it stops after them. Nothing starts for a test without such a parameter.
 *
 * <p>A failure of a test includes the last 200 lines of each broker's log, and a broker that has
 * crashed fails the test. This covers the brokers in the static and instance fields of the test
 * class too, which the extension neither starts nor stops.
 */
public final class CordwoodExtension
    implements ParameterResolver,
        BeforeEachCallback,
        AfterEachCallback,
        AfterAllCallback,
        InvocationInterceptor,
        TestWatcher {
  // Before version 5.12, JUnit calls a test's constructor without the test's context, but on the
  // test's thread.
  private final ThreadLocal<InjectedBrokers> ofConstructor = new ThreadLocal<>();

  /** JUnit calls this. */
  public CordwoodExtension() {}

  @Override
  public ExtensionContextScope getTestInstantiationExtensionContextScope(ExtensionContext root) {
    return ExtensionContextScope.TEST_METHOD;
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return CordwoodBroker.class.isAssignableFrom(parameter.getParameter().getType());
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return brokersFor(parameter, context).get(parameter.getParameter().getType());
  }

  private InjectedBrokers brokersFor(ParameterContext parameter, ExtensionContext context) {
    Optional<ExtensionContext> sharingClass = sharingClass(context);
    if (sharingClass.isPresent() || context.getTestMethod().isPresent()) {
      return ownedBy(sharingClass.orElse(context));
    }
    boolean isConstructor = parameter.getDeclaringExecutable() instanceof Constructor;
    if (!isConstructor
        || context.getTestInstanceLifecycle().equals(Optional.of(Lifecycle.PER_CLASS))) {
      throw new ExtensionConfigurationException(
          "this parameter outlives a test, so "
              + context.getRequiredTestClass().getSimpleName()
              + " needs @Cordwood(perClass = true)");
    }
    if (ofConstructor.get() == null) {
      ofConstructor.set(new InjectedBrokers(annotations(context)));
    }
    return ofConstructor.get();
  }

  @Override
  public void beforeEach(ExtensionContext test) {
    InjectedBrokers brokers = ofConstructor.get();
    if (brokers == null) {
      return;
    }
    ofConstructor.remove();
    store(test).put(InjectedBrokers.class, brokers);
    if (!brokers.annotations().equals(annotations(test))) {
      throw new ExtensionConfigurationException(
          "before JUnit 5.12, @Cordwood on a method or nested class cannot configure a"
              + " constructor's broker");
    }
  }

  @Override
  public void testDisabled(ExtensionContext test, Optional<String> reason) {
    closeUnusedBrokers();
  }

  @Override
  public void testAborted(ExtensionContext test, Throwable cause) {
    closeUnusedBrokers();
  }

  @Override
  public void testFailed(ExtensionContext test, Throwable cause) {
    closeUnusedBrokers();
  }

  /** A test can end between its constructor and beforeEach(). */
  private void closeUnusedBrokers() {
    InjectedBrokers brokers = ofConstructor.get();
    ofConstructor.remove();
    if (brokers != null) {
      brokers.close();
    }
  }

  @Override
  public void afterEach(ExtensionContext test) {
    report(test);
  }

  @Override
  public void afterAll(ExtensionContext testClass) {
    report(testClass);
  }

  @Override
  public void interceptDynamicTest(
      Invocation<Void> invocation,
      DynamicTestInvocationContext dynamicTest,
      ExtensionContext context)
      throws Throwable {
    addLogsOnFailure(invocation, context);
  }

  @Override
  public <T> T interceptTestClassConstructor(
      Invocation<T> invocation,
      ReflectiveInvocationContext<Constructor<T>> constructor,
      ExtensionContext context)
      throws Throwable {
    return addLogsOnFailure(invocation, context);
  }

  /** For the failures that afterEach() does not see. */
  private <T> T addLogsOnFailure(Invocation<T> invocation, ExtensionContext context)
      throws Throwable {
    try {
      return invocation.proceed();
    } catch (Throwable failure) {
      Set<CordwoodBroker> brokers = visibleBrokers(context);
      if (ofConstructor.get() != null) {
        brokers.addAll(ofConstructor.get().started());
      }
      brokers.forEach(broker -> FailureReport.addLog(failure, broker));
      throw failure;
    }
  }

  /**
   * The brokers stop later, with the store, so that other extensions can still close their clients.
   */
  private static void report(ExtensionContext context) {
    Throwable failure = context.getExecutionException().orElse(null);
    FailureReport.forEach(visibleBrokers(context), failure, CordwoodBroker::reportCrash);
  }

  private static Set<CordwoodBroker> visibleBrokers(ExtensionContext context) {
    Set<CordwoodBroker> brokers = new LinkedHashSet<>();
    for (ExtensionContext level : outwards(context)) {
      InjectedBrokers injected = store(level).get(InjectedBrokers.class, InjectedBrokers.class);
      if (injected != null) {
        brokers.addAll(injected.started());
      }
      level.getTestClass().ifPresent(type -> addFromFields(type, null, brokers));
      level
          .getTestInstances()
          .ifPresent(
              all ->
                  all.getAllInstances()
                      .forEach(test -> addFromFields(test.getClass(), test, brokers)));
    }
    return brokers;
  }

  /** Reads the static fields if the instance is null. */
  private static void addFromFields(Class<?> type, Object instance, Set<CordwoodBroker> brokers) {
    List<Field> fields =
        ReflectionSupport.findFields(
            type,
            field ->
                CordwoodBroker.class.isAssignableFrom(field.getType())
                    && Modifier.isStatic(field.getModifiers()) == (instance == null),
            HierarchyTraversalMode.TOP_DOWN);
    for (Field field : fields) {
      try {
        ReflectionSupport.tryToReadFieldValue(field, instance)
            .toOptional()
            .ifPresent(value -> brokers.add((CordwoodBroker) value));
      } catch (LinkageError e) {
        // The class's initializer has failed, perhaps in starting this broker. JUnit reports that.
      }
    }
  }

  private static InjectedBrokers ownedBy(ExtensionContext owner) {
    synchronized (owner) {
      InjectedBrokers brokers = store(owner).get(InjectedBrokers.class, InjectedBrokers.class);
      if (brokers == null) {
        brokers = new InjectedBrokers(annotations(owner));
        store(owner).put(InjectedBrokers.class, brokers);
      }
      return brokers;
    }
  }

  /** A store falls back on those of the outer contexts, unless the namespace differs. */
  private static Store store(ExtensionContext context) {
    return context.getStore(Namespace.create(CordwoodExtension.class, context.getUniqueId()));
  }

  /** Returns the class whose broker the context shares, if the closest annotation asks for that. */
  private static Optional<ExtensionContext> sharingClass(ExtensionContext context) {
    for (ExtensionContext level : outwards(context)) {
      Optional<Cordwood> annotation = annotationOf(level);
      if (annotation.isEmpty()) {
        continue;
      }
      if (annotation.get().perClass() && level.getTestMethod().isPresent()) {
        throw new ExtensionConfigurationException(
            "@Cordwood(perClass = true) belongs on a class, not on a method");
      }
      return annotation.get().perClass() ? Optional.of(level) : Optional.empty();
    }
    return Optional.empty();
  }

  /** Returns the annotations from the outermost class to the context. */
  private static List<Cordwood> annotations(ExtensionContext context) {
    List<Cordwood> annotations = new ArrayList<>();
    for (ExtensionContext level : outwards(context)) {
      annotationOf(level).ifPresent(annotation -> annotations.add(0, annotation));
    }
    return annotations;
  }

  private static Optional<Cordwood> annotationOf(ExtensionContext context) {
    return AnnotationSupport.findAnnotation(context.getElement(), Cordwood.class);
  }

  private static List<ExtensionContext> outwards(ExtensionContext context) {
    List<ExtensionContext> levels = new ArrayList<>();
    for (ExtensionContext level = context; level != null; level = level.getParent().orElse(null)) {
      levels.add(level);
    }
    return levels;
  }
}
