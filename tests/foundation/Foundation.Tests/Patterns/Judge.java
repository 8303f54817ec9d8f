import java.io.*;
import java.nio.charset.StandardCharsets;
import java.text.SimpleDateFormat;
import java.time.*;
import java.time.format.DateTimeFormatter;
import java.util.*;
import java.util.regex.Pattern;

/** Answers each line of its input, which is a dialect, a pattern and a text with U+0001 between them. Lines end with U+0002. */
public class Judge {
    public static void main(String[] arguments) throws Exception {
        var out = new PrintStream(new BufferedOutputStream(System.out), false, StandardCharsets.UTF_8);
        for (var line : new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\2")) {
            var fields = line.split("\1", -1);
            try {
                out.print(answer(fields[0], fields[1], fields[2]) + "\2");
            } catch (RuntimeException e) {
                out.print("invalid\2");
            }
        }
        out.flush();
    }

    static String answer(String dialect, String pattern, String text) {
        switch (dialect) {
            case "Java":
                return Pattern.compile(pattern).matcher(text).replaceAll("<$0>");
            case "Re2":
                return com.google.re2j.Pattern.compile(pattern).matcher(text).find() ? "found" : "not found";
            case "DateTimeFormatter":
                return DateTimeFormatter.ofPattern(pattern, Locale.US).format(OffsetDateTime.parse(text));
            default:
                var time = OffsetDateTime.parse(text);
                var format = new SimpleDateFormat(pattern, Locale.US);
                format.setTimeZone(TimeZone.getTimeZone(time.getOffset()));
                return format.format(Date.from(time.toInstant()));
        }
    }
}
