using System.Globalization;
using System.Text.Json.Nodes;

namespace Milena.Connectors.S3.Iceberg;

/// <summary>The columns of a table, in the JSON of Iceberg's specification. Immutable.</summary>
/// <remarks>
/// Every column is optional, so that any file may lack it. A column keeps its id and its name for ever.
/// </remarks>
/// <param name="lastId">The highest id that was given to a column.</param>
internal sealed class TableSchema(JsonArray fields, int lastId)
{
    /// <summary>
    /// Limits the number of columns. Otherwise JSON objects that use data as keys would add columns without bound.
    /// </summary>
    private const int MaxIds = 5000;

    private const string DecimalPrefix = "decimal(";

    private static readonly (string Name, Schema Schema)[] Primitives =
    [
        ("boolean", Schema.Boolean),
        ("int", Schema.Int32),
        ("long", Schema.Int64),
        ("float", Schema.Float32),
        ("double", Schema.Float64),
        ("string", Schema.String),
        ("binary", Schema.Bytes),
        ("date", LogicalTypes.DateSchema),
        ("time", LogicalTypes.TimeSchema),
        ("timestamptz", LogicalTypes.TimestampSchema),
    ];

    private readonly JsonObject _root = CreateStructType(fields);

    public static TableSchema Empty { get; } = new([], 0);

    public int LastColumnId => lastId;

    public JsonNode Fields => _root["fields"]!.DeepClone();

    public JsonObject ToJson(int id) => new() { ["type"] = "struct", ["schema-id"] = id, ["fields"] = Fields };

    /// <summary>Iceberg's standard property by which readers find the columns of a file without field ids.</summary>
    public string ToNameMapping() => CreateNameMapping(_root).ToJsonString();

    public Schema ToSchema() => ToConnectSchema(_root);

    /// <summary>A sentence about a column that query engines cannot read; null if there is none.</summary>
    public string? FindProblem() => ColumnNames.FindProblem(ListColumns(_root, []), acceptedId: 0);

    /// <summary>
    /// Returns the field ids for a file, in the order of its Parquet schema elements. The table must already have all
    /// of the file's columns.
    /// </summary>
    /// <returns>Null for the repeated group within a list or a map, which has no id.</returns>
    public IEnumerable<int?> GetFieldIds(Schema file) => GetFieldIds(file, _root);

    /// <summary>Adds the columns of a file, and widens int to long and float to double.</summary>
    /// <param name="settled">
    /// The last column id of the committed table. Pass it only for an inferred schema, whose integers can still be
    /// written as doubles. Columns with higher ids have no data files yet, so they may change from long to double.
    /// </param>
    /// <returns>The same instance if nothing changes.</returns>
    /// <exception cref="DataException">
    /// A column has another type, or a new column would make the table unreadable.
    /// </exception>
    public TableSchema MergeWith(Schema file, int? settled = null)
    {
        var root = _root.DeepClone().AsObject();
        var highestId = lastId;
        MergeFields(root, file, "");
        if (highestId > lastId && ColumnNames.FindProblem(ListColumns(root, []), lastId) is { } problem)
        {
            throw new DataException(
                $"{problem} Query engines could not read a table with it. The transforms Flatten and ReplaceField rename or drop a field.");
        }

        if (JsonNode.DeepEquals(root, _root))
        {
            return this;
        }

        return new TableSchema(root["fields"]!.DeepClone().AsArray(), highestId);

        int NextId()
        {
            highestId++;
            if (highestId > MaxIds)
            {
                throw new DataException($"The table would have more than {MaxIds} columns, nested ones included.");
            }

            return highestId;
        }

        void MergeFields(JsonObject type, Schema schema, string path)
        {
            var columns = type["fields"]!.AsArray();
            foreach (var field in schema.Fields)
            {
                var column = columns.FirstOrDefault(known => field.Name == (string?)known!["name"])?.AsObject();
                if (column is null)
                {
                    column = new JsonObject { ["id"] = NextId(), ["name"] = field.Name, ["required"] = false };
                    columns.Add(column);
                }

                MergeType(column, "type", (int)column["id"]!, field.Schema, path + field.Name);
            }
        }

        void MergeType(JsonObject owner, string key, int id, Schema schema, string path)
        {
            var tableType = GetTypeName(owner[key]);
            var fileType = GetTypeName(schema);
            switch (tableType, fileType)
            {
                case (null, "struct"):
                    owner[key] = CreateStructType([]);
                    break;
                case (null, "list"):
                    owner[key] = new JsonObject
                    {
                        ["type"] = fileType,
                        ["element-id"] = NextId(),
                        ["element-required"] = false,
                    };
                    break;
                case (null, "map"):
                    owner[key] = new JsonObject
                    {
                        ["type"] = fileType,
                        ["key-id"] = NextId(),
                        ["value-id"] = NextId(),
                        ["value-required"] = false,
                    };
                    break;
                case (null, _) or ("int", "long") or ("float", "double"):
                case ("long", "double") when id > settled:
                    owner[key] = fileType;
                    break;
                case ("long", "int") or ("double", "float"):
                case ("double", "long") when settled is not null && !SchemaGuess.IsLargeInteger(schema):
                    break;
                case var _ when tableType != fileType:
                    throw new DataException(
                        $"The field '{path}' is {fileType} here, and {tableType} in the table. Iceberg cannot change the column to that. The transforms "
                        + "Cast and ReplaceField change the type or the name of a field.");
            }

            if (fileType == "struct")
            {
                MergeFields(owner[key]!.AsObject(), schema, $"{path}.");
            }

            foreach (var part in GetChildKeys(owner[key]))
            {
                var inner = owner[key]!.AsObject();
                var partSchema = part == "key" ? schema.KeySchema! : schema.ValueSchema!;
                MergeType(inner, part, (int)inner[$"{part}-id"]!, partSchema, $"{path}.{part}");
            }
        }
    }

    /// <summary>
    /// Adapts a schema inferred by <see cref="SchemaGuess"/> to the table. An integer field becomes a double if its
    /// column is a double. A field whose type is still unknown is omitted, so that a later value can determine it.
    /// </summary>
    /// <returns>Null if no field is left.</returns>
    public Schema? AdaptInferredSchema(Schema guessed) => AdaptInferredSchema(guessed, _root);

    private static Schema? AdaptInferredSchema(Schema guessed, JsonNode? type)
    {
        switch (guessed.Type)
        {
            case SchemaType.Struct:
                return FitStruct(guessed, type);
            case SchemaType.Array:
                var elementType = GetTypeName(type) == "list" ? type!["element"] : null;
                var item = AdaptInferredSchema(guessed.ValueSchema!, elementType);
                return item is null ? null : Schema.OfArray(item).Optional();
            case SchemaType.Int64 when guessed.Name is null
                && !SchemaGuess.IsLargeInteger(guessed)
                && GetTypeName(type) == "double":
                return Schema.Float64.Optional();
        }

        if (!SchemaGuess.IsUnknown(guessed))
        {
            return guessed;
        }

        return type is null ? null : ToConnectSchema(type);
    }

    private static Schema? FitStruct(Schema guessed, JsonNode? type)
    {
        var columns = GetTypeName(type) == "struct" ? type!["fields"]!.AsArray() : [];
        var columnTypes = columns.ToDictionary(column => (string)column!["name"]!, column => column!["type"]);
        var fitted = new List<Field>();
        foreach (var field in guessed.Fields)
        {
            if (AdaptInferredSchema(field.Schema, columnTypes.GetValueOrDefault(field.Name)) is { } schema)
            {
                fitted.Add(new Field(field.Name, schema));
            }
        }

        return fitted.Count == 0 ? null : Schema.OfStruct(null, fitted).Optional();
    }

    private static JsonObject CreateStructType(JsonArray fields) => new() { ["type"] = "struct", ["fields"] = fields };

    private static string? GetTypeName(JsonNode? type) => (string?)(type is JsonObject nested ? nested["type"] : type);

    private static string[] GetChildKeys(JsonNode? type) => GetTypeName(type) switch
    {
        "list" => ["element"],
        "map" => ["key", "value"],
        _ => [],
    };

    /// <summary>The type of the column that <see cref="ParquetRow"/> writes for a schema.</summary>
    private static string GetTypeName(Schema schema) => (schema.Name, schema.Type) switch
    {
        (_, SchemaType.Struct) => "struct",
        (_, SchemaType.Array) => "list",
        (_, SchemaType.Map) => "map",
        (_, SchemaType.Int8 or SchemaType.Int16) => "int",
        (LogicalTypes.Decimal, SchemaType.Bytes) when ParquetRow.IsDecimalWrittenAsString(schema) => "string",
        (LogicalTypes.Decimal, SchemaType.Bytes) => string.Create(
            CultureInfo.InvariantCulture,
            $"{DecimalPrefix}{ParquetRow.DecimalDigits}, {LogicalTypes.ScaleOf(schema)})"),
        _ => GetPrimitiveName(schema),
    };

    /// <summary>
    /// Takes the last match, because logical types are listed after the plain types that they refine.
    /// </summary>
    private static string GetPrimitiveName(Schema schema)
    {
        var ofSameType = Primitives.Where(primitive => primitive.Schema.Type == schema.Type);
        return ofSameType.Last(primitive => primitive.Schema.Name is null || primitive.Schema.Name == schema.Name).Name;
    }

    private static Schema ToConnectSchema(JsonNode type)
    {
        var name = GetTypeName(type)!;
        var schema = name switch
        {
            "struct" => Schema.OfStruct(null, [.. type["fields"]!.AsArray().Select(ToField)]),
            "list" => Schema.OfArray(ToConnectSchema(type["element"]!)),
            "map" => Schema.OfMap(ToConnectSchema(type["key"]!), ToConnectSchema(type["value"]!)),
            _ when name.StartsWith(DecimalPrefix, StringComparison.Ordinal) =>
                LogicalTypes.DecimalSchema(ParseScale(name)),
            _ => Primitives.Single(primitive => primitive.Name == name).Schema,
        };
        return schema.Optional();

        static Field ToField(JsonNode? column) => new((string)column!["name"]!, ToConnectSchema(column["type"]!));

        static int ParseScale(string name) => int.Parse(name.Split(',', ')')[1], CultureInfo.InvariantCulture);
    }

    private static IEnumerable<(int Id, string Name, JsonNode Type)> GetChildren(JsonNode type)
    {
        if (GetTypeName(type) == "struct")
        {
            var columns = type["fields"]!.AsArray();
            return columns.Select(column => ((int)column!["id"]!, (string)column["name"]!, column["type"]!));
        }

        return GetChildKeys(type).Select(part => ((int)type[$"{part}-id"]!, part, type[part]!));
    }

    private static IEnumerable<TableColumn> ListColumns(JsonNode type, string[] path)
    {
        foreach (var child in GetChildren(type))
        {
            string[] childPath = [.. path, child.Name];
            yield return new TableColumn(child.Id, childPath);
            foreach (var nested in ListColumns(child.Type, childPath))
            {
                yield return nested;
            }
        }
    }

    private static IEnumerable<int?> GetFieldIds(Schema schema, JsonNode type)
    {
        var children = GetChildren(type).ToDictionary(child => child.Name);
        return schema.Type switch
        {
            SchemaType.Struct => schema.Fields.SelectMany(field => GetChildIds(field.Name, field.Schema)),
            SchemaType.Array => [null, .. GetChildIds("element", schema.ValueSchema!)],
            SchemaType.Map =>
                [null, .. GetChildIds("key", schema.KeySchema!), .. GetChildIds("value", schema.ValueSchema!)],
            _ => [],
        };

        IEnumerable<int?> GetChildIds(string name, Schema inner) =>
            GetFieldIds(inner, children[name].Type).Prepend(children[name].Id);
    }

    private static JsonArray CreateNameMapping(JsonNode type)
    {
        var mapping = new JsonArray();
        foreach (var (id, name, inner) in GetChildren(type))
        {
            mapping.Add(new JsonObject { ["field-id"] = id, ["names"] = new JsonArray(name) });
            if (inner is JsonObject)
            {
                mapping[^1]!["fields"] = CreateNameMapping(inner);
            }
        }

        return mapping;
    }
}
