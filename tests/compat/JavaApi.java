import java.lang.annotation.Annotation;
import java.lang.annotation.Target;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Prints the facts on which users of the named classes depend. An addition leaves them true. */
final class JavaApi {
  private JavaApi() {}

  public static void main(String[] names) throws ClassNotFoundException {
    for (String name : names) {
      Class<?> type = Class.forName(name, false, JavaApi.class.getClassLoader());
      if (Modifier.isPublic(type.getModifiers())) {
        describeType(type);
        describeMembers(type);
      }
    }
  }

  private static void print(Class<?> type, String fact) {
    System.out.println("java " + type.getName() + " " + fact);
  }

  private static void describeType(Class<?> type) {
    String kind = type.isInterface() ? "an interface" : "a class";
    print(type, "is " + (type.isAnnotation() ? "an annotation" : kind));
    if (!Modifier.isFinal(type.getModifiers())) {
      print(type, "is not final");
    }
    if (!Modifier.isAbstract(type.getModifiers())) {
      print(type, "is not abstract");
    }
    describeSupertypes(type, type);
    for (Annotation annotation : type.getAnnotations()) {
      if (annotation instanceof Target) {
        Arrays.stream(((Target) annotation).value()).forEach(on -> print(type, "annotates " + on));
      } else {
        // Some JDKs print the name of a single element.
        print(type, "has " + annotation.toString().replace("value=", ""));
      }
    }
  }

  private static void describeSupertypes(Class<?> type, Class<?> ancestor) {
    if (ancestor == null || ancestor == Object.class) {
      return;
    }
    if (ancestor != type && Modifier.isPublic(ancestor.getModifiers())) {
      print(type, "derives from " + ancestor.getName());
    }
    describeSupertypes(type, ancestor.getSuperclass());
    Arrays.stream(ancestor.getInterfaces()).forEach(each -> describeSupertypes(type, each));
  }

  private static void describeMembers(Class<?> type) {
    List<Member> members = new ArrayList<>(List.of(type.getDeclaredConstructors()));
    members.addAll(List.of(type.getMethods()));
    members.addAll(List.of(type.getDeclaredMethods()));
    members.addAll(List.of(type.getFields()));
    members.addAll(List.of(type.getDeclaredFields()));
    TreeSet<String> required = new TreeSet<>();
    for (Member member : members) {
      boolean isOurs = member.getDeclaringClass().getPackageName().equals(type.getPackageName());
      if (!isOurs || (member.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) == 0) {
        continue;
      }
      int shown = Modifier.PUBLIC | Modifier.PROTECTED | Modifier.STATIC | Modifier.FINAL;
      print(type, Modifier.toString(member.getModifiers() & shown) + " " + signature(member));
      Object value = member instanceof Method ? ((Method) member).getDefaultValue() : null;
      if (value != null) {
        String text = value instanceof Object[] ? Arrays.toString((Object[]) value) : "" + value;
        print(type, member.getName() + " defaults to '" + text + "'");
      } else if (Modifier.isAbstract(member.getModifiers())) {
        required.add(signature(member));
      }
    }
    print(type, "requires " + required);
  }

  private static String signature(Member member) {
    if (member instanceof Field) {
      return names(((Field) member).getGenericType()) + " " + member.getName();
    }
    Executable code = (Executable) member;
    String result = code instanceof Method ? names(((Method) code).getGenericReturnType()) : "new";
    String parameters = names(code.getGenericParameterTypes()) + (code.isVarArgs() ? "..." : "");
    String call = result + " " + code.getName() + "(" + parameters + ")";
    String thrown = names(code.getGenericExceptionTypes());
    return thrown.isEmpty() ? call : call + " throws " + thrown;
  }

  private static String names(Type... types) {
    return Arrays.stream(types).map(Type::getTypeName).collect(Collectors.joining(", "));
  }
}
