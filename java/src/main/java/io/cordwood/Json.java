package io.cordwood;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/**
 * The JSON of the ready line and the control API. Values are maps, lists, strings, longs, booleans
 * and null.
 */
final class Json {
  private final String text;
  private int position;

  private Json(String text) {
    this.text = text;
  }

  /** Throws IllegalArgumentException unless the text starts with a JSON value. */
  static Object parse(String text) {
    try {
      return new Json(text).value();
    } catch (IndexOutOfBoundsException e) {
      throw new IllegalArgumentException("the JSON text is incomplete", e);
    }
  }

  /** Writes an object whose values are strings, numbers or null. */
  static String object(Map<String, ?> members) {
    StringJoiner json = new StringJoiner(",", "{", "}");
    for (Map.Entry<String, ?> member : members.entrySet()) {
      Object value = member.getValue();
      json.add(
          quote(member.getKey()) + ":" + (value instanceof String ? quote((String) value) : value));
    }
    return json.toString();
  }

  /** Control characters are escaped, so the result is also safe to print. */
  static String quote(String text) {
    StringBuilder json = new StringBuilder("\"");
    for (char c : text.toCharArray()) {
      if (c == '"' || c == '\\') {
        json.append('\\').append(c);
      } else if (Character.isISOControl(c)) {
        json.append("\\u").append(Integer.toHexString(0x10000 | c).substring(1));
      } else {
        json.append(c);
      }
    }
    return json.append('"').toString();
  }

  private Object value() {
    if (skip("{")) {
      Map<String, Object> members = new LinkedHashMap<>();
      while (hasElement("}", members.isEmpty())) {
        String name = string();
        expect(":");
        members.put(name, value());
      }
      return members;
    }
    if (skip("[")) {
      List<Object> elements = new ArrayList<>();
      while (hasElement("]", elements.isEmpty())) {
        elements.add(value());
      }
      return elements;
    }
    if (skip("null")) {
      return null;
    }
    if (skip("true")) {
      return true;
    }
    if (skip("false")) {
      return false;
    }
    return text.charAt(position) == '"' ? string() : integer();
  }

  private boolean hasElement(String closingBracket, boolean isFirst) {
    if (skip(closingBracket)) {
      return false;
    }
    if (!isFirst) {
      expect(",");
    }
    return true;
  }

  private Long integer() {
    int start = position;
    while (position < text.length() && "-0123456789".indexOf(text.charAt(position)) >= 0) {
      position++;
    }
    return Long.valueOf(text.substring(start, position));
  }

  private String string() {
    expect("\"");
    StringBuilder result = new StringBuilder();
    for (char c = text.charAt(position++); c != '"'; c = text.charAt(position++)) {
      result.append(c == '\\' ? escapedCharacter() : c);
    }
    return result.toString();
  }

  private char escapedCharacter() {
    char letter = text.charAt(position++);
    if (letter != 'u') {
      return "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(letter));
    }
    position += 4;
    return (char) Integer.parseInt(text.substring(position - 4, position), 16);
  }

  private void expect(String token) {
    if (!skip(token)) {
      throw new IllegalArgumentException(
          "expected " + token + " at position " + position + " of the JSON text");
    }
  }

  /** Skips white space, and then the token if it is next. */
  private boolean skip(String token) {
    while (Character.isWhitespace(text.charAt(position))) {
      position++;
    }
    boolean isNext = text.startsWith(token, position);
    if (isNext) {
      position += token.length();
    }
    return isNext;
  }
}
