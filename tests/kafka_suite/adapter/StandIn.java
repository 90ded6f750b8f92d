package adapter;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import javassist.util.proxy.Proxy;
import javassist.util.proxy.ProxyFactory;

/** Builds an object of one of the broker's classes that supports only a few methods. */
final class StandIn {
  /** The body of a method, which gets the arguments and the return type. */
  interface Body {
    Object run(Object[] args, Class<?> returns) throws Exception;
  }

  private static final AtomicReference<String> FIRST_MISSING = new AtomicReference<>();

  private final Class<?> type;
  private final Map<String, Body> bodies = new HashMap<>();

  StandIn(Class<?> type) {
    this.type = type;
  }

  /** Returns the error for a Java object that Cordwood lacks. No retry loop catches its type. */
  static Error missing(String what) {
    String message = "needs a Java object: " + what;
    FIRST_MISSING.compareAndSet(null, message);
    return new LinkageError(message);
  }

  /** Returns the first such message since the last call, or null. A test may hide the error. */
  static String takeMissing() {
    return FIRST_MISSING.getAndSet(null);
  }

  StandIn with(String name, Body body) {
    bodies.put(name, body);
    return this;
  }

  StandIn with(String name, Callable<?> body) {
    return with(name, (args, returns) -> body.call());
  }

  Object build() {
    ProxyFactory factory = new ProxyFactory();
    if (type.isInterface()) {
      factory.setInterfaces(new Class<?>[] {type});
    } else {
      factory.setSuperclass(type);
    }
    // Scala keeps the default value of an argument in a method.
    factory.setFilter(
        m -> m.getDeclaringClass() != Object.class && !m.getName().contains("$default$"));
    Object unsafe = Reflection.field(Reflection.type("sun.misc.Unsafe"), "theUnsafe");
    Proxy proxy = (Proxy) Reflection.call(unsafe, "allocateInstance", factory.createClass());
    proxy.setHandler(
        (self, method, original, args) -> {
          Body body = bodies.get(method.getName());
          if (body == null) {
            throw missing(type.getSimpleName() + "." + method.getName());
          }
          return body.run(args, method.getReturnType());
        });
    return proxy;
  }
}
