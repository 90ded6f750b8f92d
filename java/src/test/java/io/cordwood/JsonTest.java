package io.cordwood;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class JsonTest {
  @Test
  void readsEveryKindOfValue() {
    assertEquals(
        Map.of("a", Arrays.asList(-7L, true, false, null, Map.of(), List.of()), "b", "/\n\u00fc"),
        Json.parse(" {\"a\": [-7, true, false, null, {}, []], \"b\": \"\\/\\n\\u00fc\"}"));
  }

  @Test
  void textSurvivesARoundTrip() {
    Map<String, String> members = Map.of("client_id", "\"\\\0\u001b\u00fc\ud83d\ude00");
    assertEquals(members, Json.parse(Json.object(members)));
  }

  @Test
  void rejectsOtherText() {
    for (String text :
        List.of("", "hello", "{", "{\"a\" 1}", "[1 2]", "[1,]", "\"\\x\"", "\"\\u12\"")) {
      assertThrows(IllegalArgumentException.class, () -> Json.parse(text), text);
    }
  }
}
