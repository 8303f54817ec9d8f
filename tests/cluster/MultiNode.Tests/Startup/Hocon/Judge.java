import com.typesafe.config.*;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.stream.Collectors;

/** Reads one file of HOCON from each line of Base64, and prints what it means in the same way. */
public class Judge {
    public static void main(String[] arguments) throws IOException {
        var lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = lines.readLine()) != null; ) {
            String result;
            try {
                var text = new String(Base64.getDecoder().decode(line), StandardCharsets.UTF_8);
                result = show(ConfigFactory.parseString(text).resolve(ConfigResolveOptions.noSystem()).root());
            } catch (RuntimeException | StackOverflowError e) {
                result = e instanceof ConfigException && !(e instanceof ConfigException.BugOrBroken) ? "refused" : "broken";
            }
            System.out.println(Base64.getEncoder().encodeToString(result.getBytes(StandardCharsets.UTF_8)));
        }
    }

    static String show(ConfigValue value) {
        if (value instanceof ConfigObject block) {
            return new TreeSet<>(block.keySet()).stream().map(key -> key + "=" + show(block.get(key))).collect(Collectors.joining(",", "{", "}"));
        }
        if (value instanceof ConfigList list) {
            return list.stream().map(Judge::show).collect(Collectors.joining(",", "[", "]"));
        }
        return value.unwrapped() == null ? "null" : "'" + value.atKey("it").getString("it") + "'";
    }
}
