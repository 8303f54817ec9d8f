using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Operations.Records;
using Milena.Operations.Schemas;
using Milena.Operations.Services;

namespace Milena.Operations.Sql;

/// <summary>
/// A suggested CREATE STREAM statement for the user to review, inferred from a topic's schemas or newest records.
/// </summary>
/// <param name="Name">The name of the stream.</param>
/// <param name="Records">The number of records from which the columns were inferred; 0 if a schema was used.</param>
public sealed partial record StreamDraft(string Name, string Statement, int Records)
{
    private const int SampleSize = 100;
    private const int MaxValueLength = 1 << 20;

    /// <param name="registry">The schema registry, if any.</param>
    /// <returns>Null if the topic has neither a value nor a schema.</returns>
    /// <exception cref="Client.ClientException">The topic cannot be read.</exception>
    public static async Task<StreamDraft?> MakeAsync(
        string topic,
        SqlCatalog catalog,
        TopicReader reader,
        SubjectRegistry? registry,
        CancellationToken cancellation = default)
    {
        var query = new RecordQuery(topic) { MaxRecords = SampleSize, MaxText = MaxValueLength, MaxBytes = 32 << 20 };
        var records = (await reader.SearchAsync(query, cancellation: cancellation).ConfigureAwait(false)).Records;
        // Treat a windowed key as bytes. Declaring it as windowed requires the window size, which is not in the key.
        var keys = records.Select(record => record.Key).OfType<ShownPart>()
            .Select(key => key.Window is null ? key : new ShownPart(PartFormat.Hex, "", key.Bytes)).ToList();
        // Use the most common value format, so that a few damaged records do not affect the result.
        var values = records.Select(record => record.Value)
            .OfType<ShownPart>()
            .GroupBy(value => value.Format)
            .MaxBy(group => group.Count())?.ToList()
            ?? [];
        var keySchema = await FindSchemaPropertiesAsync(topic, "KEY", keys, records.Count == 0, registry, cancellation)
            .ConfigureAwait(false);
        var valueSchema = await FindSchemaPropertiesAsync(
            topic, "VALUE", values, values.Count == 0, registry, cancellation).ConfigureAwait(false);
        if (values.Count == 0 && valueSchema is null)
        {
            return null;
        }

        var columns = new List<string>();
        if (keySchema is null && keys.Count > 0)
        {
            columns.Add($"ROWKEY {InferPrimitiveType(keys)} KEY");
        }

        var fields = valueSchema is null ? InferJsonColumns(values) : [];
        columns.AddRange(fields);
        if (valueSchema is null && fields.Count == 0)
        {
            columns.Add($"ROWVAL {InferPrimitiveType(values)}");
        }

        var name = ToStreamName(topic);
        while (catalog.Sources.Any(source => source.Name == name))
        {
            name += "_STREAM";
        }

        var columnList = columns.Count == 0 ? "" : $" (\n  {string.Join(",\n  ", columns)}\n)";
        var guessedFormat = fields.Count > 0 ? "JSON" : "KAFKA";
        var keyProperties = keySchema ?? "KEY_FORMAT='KAFKA'";
        var valueProperties = valueSchema ?? $"VALUE_FORMAT='{guessedFormat}'";
        var statement =
            $"CREATE STREAM `{name}`{columnList} WITH (KAFKA_TOPIC='{topic}', {keyProperties}, {valueProperties});";
        var sampledRecords = valueSchema is null ? values.Count : 0;
        return new StreamDraft(name, statement, sampledRecords);
    }

    /// <summary>Finds a topic whose name the statement uses in place of a stream name; null if there is none.</summary>
    /// <param name="topics">The topics that have no stream or table yet.</param>
    public static string? TopicIn(string statement, SqlCatalog catalog, IEnumerable<string> topics)
    {
        var names = Sources().Matches(statement).Select(match => ToStreamName(match.Groups[1].Value)).ToHashSet();
        names.ExceptWith(catalog.Sources.Select(source => ToStreamName(source.Name)));
        return topics.FirstOrDefault(topic => names.Contains(ToStreamName(topic)));
    }

    private static string ToStreamName(string topic) => topic.ToUpperInvariant().Replace('.', '_').Replace('-', '_');

    /// <summary>
    /// The properties that make the server take the columns from a schema; null if the keys or values have none.
    /// </summary>
    private static async Task<string?> FindSchemaPropertiesAsync(
        string topic,
        string side,
        List<ShownPart> parts,
        bool isEmpty,
        SubjectRegistry? registry,
        CancellationToken cancellation)
    {
        var framed = parts.Find(part => part.Format is PartFormat.Avro or PartFormat.Protobuf or PartFormat.JsonSchema);
        if (registry is null || (framed is null && !isEmpty))
        {
            return null;
        }

        try
        {
            var newest = await registry.GetVersionAsync($"{topic}-{side.ToLowerInvariant()}", null, cancellation)
                .ConfigureAwait(false);
            return $"{side}_FORMAT='{(newest.Type == "JSON" ? "JSON_SR" : newest.Type)}'";
        }
        catch (ServiceException e) when (e.IsNotFound)
        {
            // There is no subject for the topic, so producers may use record-name subjects. Use the schema id instead.
            var format =
                framed?.Format switch { PartFormat.Avro => "AVRO", PartFormat.Protobuf => "PROTOBUF", _ => "JSON_SR" };
            return framed?.SchemaId is { } id ? $"{side}_FORMAT='{format}', {side}_SCHEMA_ID={id}" : null;
        }
    }

    private static List<string> InferJsonColumns(List<ShownPart> values)
    {
        var objects = new List<JsonElement>();
        foreach (var value in values.Where(value => value is { Format: PartFormat.Json, IsCut: false }))
        {
            using var json = value.ParseJson();
            if (json.RootElement.ValueKind == JsonValueKind.Object)
            {
                objects.Add(json.RootElement.Clone());
            }
        }

        return [.. JsonColumns.Of(objects)];
    }

    /// <summary>Returns the SQL type that can read all the sampled keys or values in the KAFKA format.</summary>
    private static string InferPrimitiveType(List<ShownPart> parts)
    {
        if (parts.TrueForAll(part => part.Format is PartFormat.Text or PartFormat.Json))
        {
            return "STRING";
        }

        if (parts.TrueForAll(part => part.Bytes == sizeof(int)))
        {
            return "INT";
        }

        if (parts.TrueForAll(part => part is { Bytes: sizeof(long), Format: PartFormat.Integer }))
        {
            return "BIGINT";
        }

        return "BYTES";
    }

    [GeneratedRegex(@"\b(?:FROM|JOIN)\s+[`""']?([\w.-]+)", RegexOptions.IgnoreCase)]
    private static partial Regex Sources();
}
