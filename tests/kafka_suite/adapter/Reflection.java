package adapter;

import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

/** Reaches members that are private, or whose types differ between Kafka's releases. */
final class Reflection {
  private Reflection() {}

  /** Returns the first of these classes that exists. */
  static Class<?> type(String... names) {
    for (String name : names) {
      try {
        return Class.forName(name);
      } catch (ClassNotFoundException e) {
        // Another release has this name.
      }
    }
    throw new NoClassDefFoundError(String.join(", ", names));
  }

  /** Calls a public method. If the target is a class, the method is static. */
  static Object call(Object target, String name, Object... args) {
    Class<?> type = target instanceof Class<?> given ? given : target.getClass();
    Method method =
        choose(Stream.of(type.getMethods()).filter(m -> m.getName().equals(name)), args);
    return unchecked(() -> method.invoke(target, args));
  }

  static Object create(Class<?> type, Object... args) {
    return unchecked(() -> choose(Stream.of(type.getConstructors()), args).newInstance(args));
  }

  /** Reads a field. If the target is a class, the field is static. */
  static Object field(Object target, String name) {
    Class<?> type = target instanceof Class<?> given ? given : target.getClass();
    Field field = unchecked(() -> type.getDeclaredField(name));
    field.setAccessible(true);
    return unchecked(() -> field.get(target));
  }

  static <T> T unchecked(Callable<T> action) {
    try {
      return action.call();
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }

  private static <T extends Executable> T choose(Stream<T> candidates, Object[] args) {
    T found =
        candidates.filter(c -> c.getParameterCount() == args.length).findFirst().orElseThrow();
    found.setAccessible(true);
    return found;
  }
}
