using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Formats;

/// <summary>Infers the columns that a statement omits from the registered schemas of its topic.</summary>
internal sealed class ColumnInference(ISchemaRegistry? registry)
{
    /// <summary>
    /// Returns the statement with all its columns. If it declares no key columns or no value columns, they are inferred
    /// from the schemas.
    /// </summary>
    /// <exception cref="SqlException">
    /// A schema is missing or has no columns, or the statement names a schema and columns too.
    /// </exception>
    public CreateSource AddInferredColumns(
        CreateSource create, SourceProperties properties, string topic, string keyFormat, string valueFormat)
    {
        var completedProperties = new Dictionary<string, object?>(create.Properties, StringComparer.OrdinalIgnoreCase);
        var keys = InferColumns(
            new SchemaLocation(registry, topic, IsKey: true, properties.KeySchema),
            keyFormat,
            isBare: keyFormat != "PROTOBUF",
            hasColumns: create.Columns.Any(column => column.Kind == ColumnKind.Key),
            completedProperties);
        var values = InferColumns(
            new SchemaLocation(registry, topic, IsKey: false, properties.ValueSchema),
            valueFormat,
            isBare: properties.WrapsSingleValue == false,
            hasColumns: create.Columns.Any(column => column.Kind == ColumnKind.Value),
            completedProperties);
        var keyQualifier = create.IsTable ? "PRIMARY" : null;
        return create with
        {
            Columns =
            [
                .. create.Columns,
                .. keys.Select(column => new ColumnDefinition(column.Name, column.Type, ColumnKind.Key, keyQualifier)),
                .. values.Select(column => new ColumnDefinition(column.Name, column.Type, ColumnKind.Value, null)),
            ],
            Properties = completedProperties,
        };
    }

    /// <summary>Checks the columns of a query's results against the schemas that they will be written with.</summary>
    /// <exception cref="SqlException">The columns do not match a schema.</exception>
    public void CheckSinkColumns(Source sink)
    {
        var keyLocation = new SchemaLocation(registry, sink.Topic, IsKey: true, sink.KeySchema);
        CheckColumnsMatchSchema(keyLocation, sink.KeyFormat, isBare: sink.KeyFormat != "PROTOBUF", sink.Keys);
        var valueLocation = new SchemaLocation(registry, sink.Topic, IsKey: false, sink.ValueSchema);
        CheckColumnsMatchSchema(valueLocation, sink.ValueFormat, isBare: !sink.WrapsSingleValue, sink.Values);
    }

    private static void CheckColumnsMatchSchema(
        SchemaLocation location, string format, bool isBare, IReadOnlyList<Column> columns)
    {
        if (location.Settings.Id is null)
        {
            return;
        }

        CheckFormatHasSchemas(location, format);
        var registered = ToColumns(location, FetchSchema(location, format), isBare);
        var mismatchedColumns = columns.Where(
            (column, index) => index >= registered.Count || registered[index] != column)
            .ToList();
        if (mismatchedColumns.Count > 0)
        {
            throw new SqlException(
                $"The registered {location.Part} schema has the columns [{FormatColumns(registered)}], and the statement does not have these in the same place "
                    + $"and form: [{FormatColumns(mismatchedColumns)}].");
        }
    }

    private static string FormatColumns(IEnumerable<Column> columns) =>
        string.Join(", ", columns.Select(column => $"`{column.Name}` {column.Type}"));

    private static bool HasSchemas(string format) => format is "AVRO" or "JSON_SR" or "PROTOBUF";

    private static void CheckFormatHasSchemas(SchemaLocation location, string format)
    {
        if (!HasSchemas(format))
        {
            var part = location.Part.ToUpperInvariant();
            throw new SqlException(
                $"{part}_SCHEMA_ID names a registered schema, which {format} does not use. Remove it, or choose a {part}_FORMAT such as AVRO.");
        }
    }

    private static IReadOnlyList<Column> InferColumns(
        SchemaLocation location, string format, bool isBare, bool hasColumns, Dictionary<string, object?> properties)
    {
        var part = location.Part.ToUpperInvariant();
        if (location.Settings.Id is not null)
        {
            CheckFormatHasSchemas(location, format);
            if (hasColumns)
            {
                throw new SqlException(
                    $"{part}_SCHEMA_ID brings its own columns. Remove either it or the statement's columns.");
            }
        }
        else if (hasColumns || !HasSchemas(format))
        {
            return [];
        }

        var registered = FetchSchema(location, format);
        if (location.Settings.Name is null && registered is ProtobufSchema { MessageNames: { Count: > 1 } names })
        {
            throw new SqlException(
                $"The {location.Part} schema defines several messages: {string.Join(", ", names)}. Choose one with {part}_SCHEMA_FULL_NAME.");
        }

        if (location.Settings.Id is not null)
        {
            properties.TryAdd($"{part}_SCHEMA_FULL_NAME", registered.Name);
        }

        var columns = ToColumns(location, registered, isBare);
        if (location.IsKey && columns.Count != 1)
        {
            throw new SqlException(
                $"The key schema of the topic {location.Topic} has several fields, and only one can be taken as a key column. List the key columns in "
                    + "the statement.");
        }

        return columns;
    }

    private static ParsedSchema FetchSchema(SchemaLocation location, string format)
    {
        RegisteredSchema registered;
        try
        {
            var registry = location.RequireRegistry(format);
            if (location.Settings.Id is { } id)
            {
                registered = SchemaLocation.Wait(registry.GetAsync(id));
            }
            else
            {
                registered = SchemaLocation.Wait(registry.GetVersionAsync(location.Subject));
            }
        }
        catch (RegistryException e) when (SchemaLocation.IsNotFound(e))
        {
            if (location.Settings.Id is { } id)
            {
                throw new SqlException(
                    $"The registry has no schema with the id {id}, which is named for the {location.Part}s.");
            }

            throw new SqlException(
                $"The registry has no schema for the {location.Part}s of '{location.Topic}' under the subject {location.Subject}. Register one, or name the "
                    + "columns in the statement.");
        }
        catch (RegistryException e)
        {
            throw new SqlException(
                $"The {location.Part} schema of the topic {location.Topic} cannot be fetched from the registry: {e.Message}",
                e);
        }

        var expected = SchemaBasedFormat.ToSchemaFormat(format);
        var actual = registered.Schema.Format;
        if (actual != expected)
        {
            var actualName = actual == SchemaFormat.Json ? "JSON_SR" : actual.ToString().ToUpperInvariant();
            throw new SqlException(
                $"The registered {location.Part} schema is of another kind than the statement says. Write "
                    + $"{location.Part.ToUpperInvariant()}_FORMAT='{actualName}'.");
        }

        return registered.Schema;
    }

    /// <param name="isBare">Whether the data is the value of a single column.</param>
    private static IReadOnlyList<Column> ToColumns(SchemaLocation location, ParsedSchema schema, bool isBare)
    {
        SqlType? type;
        try
        {
            var codec = SchemaCodec.Create(schema, SchemaBasedFormat.GetMessageIndexes(schema, location.Settings.Name));
            type = ToColumnType(codec.Type, keepsNames: location.Settings.Id is not null);
        }
        catch (FormatException e)
        {
            throw new SqlException(
                $"The {location.Part} schema of the topic {location.Topic} cannot be turned into columns: {e.Message}");
        }

        if (isBare && type is not null)
        {
            var name = location.IsKey ? "ROWKEY" : "ROWVAL";
            return [new Column(name, type)];
        }

        if (type is null or StructType { Fields.Count: 0 })
        {
            throw new SqlException("No field of the registered schema has a type that a column can have.");
        }

        if (type is not StructType row)
        {
            throw new SqlException(
                "The registered schema describes a bare value, and not a record with fields. Add WRAP_SINGLE_VALUE=false to read it as one column.");
        }

        return [.. row.Fields.Select(field => new Column(field.Name, field.Type))];
    }

    /// <summary>
    /// Maps a schema's type to a column type. Field names are converted to upper case like unquoted names, unless the
    /// schema was selected by its id.
    /// </summary>
    /// <returns>Null if the type is not supported in a column. Struct fields of such types are omitted.</returns>
    public static SqlType? ToColumnType(SqlType type, bool keepsNames)
    {
        switch (type)
        {
            case FloatType:
                return SqlType.Double;
            case ArrayType array:
                var itemType = ToColumnType(array.Item, keepsNames);
                return itemType is null ? null : new ArrayType(itemType);
            case MapType map when !IsSupportedMapKey(map.Key):
                return null;
            case MapType map:
                var valueType = ToColumnType(map.Value, keepsNames);
                return valueType is null ? null : new MapType(SqlType.String, valueType);
            case StructType structType:
                var fields = new List<(string Name, SqlType Type)>();
                foreach (var field in structType.Fields)
                {
                    if (ToColumnType(field.Type, keepsNames) is { } fieldType)
                    {
                        var name = keepsNames ? field.Name : field.Name.ToUpperInvariant();
                        fields.Add((name, fieldType));
                    }
                }

                return new StructType([.. fields]);
            default:
                return type;
        }
    }

    private static bool IsSupportedMapKey(SqlType type) =>
        type == SqlType.Integer || type == SqlType.Bigint || type == SqlType.Boolean || type == SqlType.String;
}
