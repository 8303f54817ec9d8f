using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Formats;

/// <summary>Takes the columns that a statement leaves out from the registered schemas of its topic.</summary>
internal sealed class ColumnInference(ISchemaRegistry? registry)
{
    /// <summary>
    /// Returns the statement with all its columns. If it declares no key columns or no value columns, they are inferred from the schemas.
    /// </summary>
    /// <exception cref="SqlException">A schema is missing or has no columns, or the statement names a schema and columns too.</exception>
    public CreateSource Complete(CreateSource create, SourceProperties properties, string topic, string keyFormat, string valueFormat)
    {
        var added = new Dictionary<string, object?>(create.Properties, StringComparer.OrdinalIgnoreCase);
        var keys = Infer(
            new SchemaLocation(registry, topic, IsKey: true, properties.KeySchema),
            keyFormat,
            keyFormat != "PROTOBUF",
            create.Columns.Any(column => column.Kind == ColumnKind.Key),
            added);
        var values = Infer(
            new SchemaLocation(registry, topic, IsKey: false, properties.ValueSchema),
            valueFormat,
            properties.WrapsSingleValue == false,
            create.Columns.Any(column => column.Kind == ColumnKind.Value),
            added);
        return create with
        {
            Columns =
            [
                .. create.Columns,
                .. keys.Select(column => new ColumnDefinition(column.Name, column.Type, ColumnKind.Key, create.IsTable ? "PRIMARY" : null)),
                .. values.Select(column => new ColumnDefinition(column.Name, column.Type, ColumnKind.Value, null)),
            ],
            Properties = added,
        };
    }

    /// <summary>Checks the columns of a query's results against the schemas that they will be written with.</summary>
    /// <exception cref="SqlException">They differ.</exception>
    public void Check(Source sink)
    {
        Check(new SchemaLocation(registry, sink.Topic, IsKey: true, sink.KeySchema), sink.KeyFormat, sink.KeyFormat != "PROTOBUF", sink.Keys);
        Check(new SchemaLocation(registry, sink.Topic, IsKey: false, sink.ValueSchema), sink.ValueFormat, !sink.WrapsSingleValue, sink.Values);
    }

    private static void Check(SchemaLocation place, string format, bool isBare, IReadOnlyList<Column> columns)
    {
        if (place.Settings.Id is null)
        {
            return;
        }

        CheckFormat(place, format);
        var registered = ColumnsOf(place, Find(place, format), isBare);
        var changed = columns.Where((column, index) => index >= registered.Count || registered[index] != column).ToList();
        if (changed.Count > 0)
        {
            throw new SqlException(
                $"The registered {place.Part} schema has the columns [{Names(registered)}], and the statement does not have these in the same place "
                    + $"and form: [{Names(changed)}].");
        }
    }

    private static string Names(IEnumerable<Column> columns) => string.Join(", ", columns.Select(column => $"`{column.Name}` {column.Type}"));

    private static bool HasSchemas(string format) => format is "AVRO" or "JSON_SR" or "PROTOBUF";

    private static void CheckFormat(SchemaLocation place, string format)
    {
        if (!HasSchemas(format))
        {
            var part = place.Part.ToUpperInvariant();
            throw new SqlException(
                $"{part}_SCHEMA_ID names a registered schema, which {format} does not use. Remove it, or choose a {part}_FORMAT such as AVRO.");
        }
    }

    private static IReadOnlyList<Column> Infer(
        SchemaLocation place, string format, bool isBare, bool hasColumns, Dictionary<string, object?> properties)
    {
        var part = place.Part.ToUpperInvariant();
        if (place.Settings.Id is not null)
        {
            CheckFormat(place, format);
            if (hasColumns)
            {
                throw new SqlException($"{part}_SCHEMA_ID brings its own columns. Remove either it or the statement's columns.");
            }
        }
        else if (hasColumns || !HasSchemas(format))
        {
            return [];
        }

        var registered = Find(place, format);
        if (place.Settings.Name is null && registered is ProtobufSchema { MessageNames: { Count: > 1 } names })
        {
            throw new SqlException(
                $"The {place.Part} schema defines several messages: {string.Join(", ", names)}. Choose one with {part}_SCHEMA_FULL_NAME.");
        }

        if (place.Settings.Id is not null)
        {
            properties.TryAdd($"{part}_SCHEMA_FULL_NAME", registered.Name);
        }

        var columns = ColumnsOf(place, registered, isBare);
        if (place.IsKey && columns.Count != 1)
        {
            throw new SqlException(
                $"The key schema of the topic {place.Topic} has several fields, and only one can be taken as a key column. List the key columns in "
                    + "the statement.");
        }

        return columns;
    }

    private static ParsedSchema Find(SchemaLocation place, string format)
    {
        RegisteredSchema registered;
        try
        {
            var registry = place.Required(format);
            registered = SchemaLocation.Wait(place.Settings.Id is { } id ? registry.GetAsync(id) : registry.GetVersionAsync(place.Subject));
        }
        catch (RegistryException e) when (e.ErrorCode is >= 40400 and < 40500)
        {
            throw new SqlException(place.Settings.Id is { } id
                ? $"The registry has no schema with the id {id}, which is named for the {place.Part}s."
                : $"The registry has no schema for the {place.Part}s of '{place.Topic}' under the subject {place.Subject}. Register one, or name the "
                    + "columns in the statement.");
        }
        catch (RegistryException e)
        {
            throw new SqlException($"The {place.Part} schema of the topic {place.Topic} cannot be fetched from the registry: {e.Message}", e);
        }

        var expected = SchemaBasedFormat.FormatOf(format);
        var actual = registered.Schema.Format;
        return actual == expected ? registered.Schema : throw new SqlException(
            $"The registered {place.Part} schema is of another kind than the statement says. Write "
                + $"{place.Part.ToUpperInvariant()}_FORMAT='{(actual == SchemaFormat.Json ? "JSON_SR" : actual.ToString().ToUpperInvariant())}'.");
    }

    /// <param name="isBare">Whether the data is the value of a single column.</param>
    private static IReadOnlyList<Column> ColumnsOf(SchemaLocation place, ParsedSchema schema, bool isBare)
    {
        SqlType? type;
        try
        {
            type = ColumnTypeOf(
                SchemaCodec.Create(schema, SchemaBasedFormat.MessageOf(schema, place.Settings.Name)).Type, keepsNames: place.Settings.Id is not null);
        }
        catch (FormatException e)
        {
            throw new SqlException(
                $"The {place.Part} schema of the topic {place.Topic} cannot be turned into columns: {e.Message}");
        }

        return (isBare, type) switch
        {
            (true, not null) => [new Column(place.IsKey ? "ROWKEY" : "ROWVAL", type)],
            (false, StructType { Fields.Count: > 0 } row) => [.. row.Fields.Select(field => new Column(field.Name, field.Type))],
            (false, not (null or StructType)) => throw new SqlException(
                "The registered schema describes a bare value, and not a record with fields. Add WRAP_SINGLE_VALUE=false to read it as one column."),
            _ => throw new SqlException("No field of the registered schema has a type that a column can have."),
        };
    }

    /// <summary>
    /// Maps a schema's type to a column type. Field names are converted to upper case like unquoted names, unless the schema was selected by its id.
    /// </summary>
    /// <returns>Null for a type that columns do not have. Fields of such types are left out.</returns>
    public static SqlType? ColumnTypeOf(SqlType type, bool keepsNames) => type switch
    {
        FloatType => SqlType.Double,
        ArrayType array => ColumnTypeOf(array.Item, keepsNames) is { } item ? new ArrayType(item) : null,
        MapType map => map.Key == SqlType.Integer || map.Key == SqlType.Bigint || map.Key == SqlType.Boolean || map.Key == SqlType.String
            ? ColumnTypeOf(map.Value, keepsNames) is { } value ? new MapType(SqlType.String, value) : null
            : null,
        StructType fields => new StructType(
            [.. fields.Fields.Select(field =>
                    (Name: keepsNames ? field.Name : field.Name.ToUpperInvariant(), Type: ColumnTypeOf(field.Type, keepsNames)))
                .Where(field => field.Type is not null)
                .Select(field => (field.Name, field.Type!))]),
        _ => type,
    };
}
