import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Base64;
import java.util.Map;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;

/** Each line has a schema and data in base64. Kafka's converter reads the data and writes it again; an error begins with "!". */
public class Rewrite {
    public static void main(String[] arguments) throws Exception {
        var lines = new BufferedReader(new InputStreamReader(System.in));
        var writer = new JsonConverter();
        writer.configure(Map.of("schemas.enable", "false", "decimal.format", "NUMERIC"), false);
        var reader = new JsonConverter();
        var schema = "";
        for (String line; (line = lines.readLine()) != null; ) {
            var parts = line.split(" ");
            if (!parts[0].equals(schema)) {
                schema = parts[0];
                reader = new JsonConverter();
                reader.configure(Map.of("schema.content", new String(Base64.getDecoder().decode(schema), "UTF-8")), false);
            }

            try {
                SchemaAndValue read = reader.toConnectData("topic", Base64.getDecoder().decode(parts[1]));
                System.out.println(Base64.getEncoder().encodeToString(writer.fromConnectData("topic", read.schema(), read.value())));
            } catch (RuntimeException e) {
                System.out.println("!" + e.toString().replaceAll("\\s", " "));
            }
        }
    }
}
