using System.Globalization;
using System.Text.Json.Nodes;

namespace Milena.Connectors.S3.Iceberg;

/// <summary>The columns of a table, in the JSON of Iceberg's specification. Immutable.</summary>
/// <remarks>Every column is optional, so that any file may lack it. A column keeps its id and its name for ever.</remarks>
/// <param name="lastId">The highest id that was given to a column.</param>
internal sealed class TableSchema(JsonArray fields, int lastId)
{
    /// <summary>A limit, because objects whose member names are data would create ever more columns.</summary>
    private const int MaxIds = 5000;

    private const string Decimal = "decimal(";

    private static readonly (string Name, Schema Schema)[] Primitives =
    [
        ("boolean", Schema.Boolean), ("int", Schema.Int32), ("long", Schema.Int64), ("float", Schema.Float32), ("double", Schema.Float64),
        ("string", Schema.String), ("binary", Schema.Bytes), ("date", LogicalTypes.DateSchema), ("time", LogicalTypes.TimeSchema),
        ("timestamptz", LogicalTypes.TimestampSchema),
    ];

    private readonly JsonObject _root = StructOf(fields);

    public static TableSchema Empty { get; } = new([], 0);

    public int LastId => lastId;

    public JsonNode Fields => _root["fields"]!.DeepClone();

    public JsonObject ToJson(int id) => new() { ["type"] = "struct", ["schema-id"] = id, ["fields"] = Fields };

    /// <summary>Tells readers which column a name means in a file without field ids. Tables may have such files from earlier releases.</summary>
    public string ToNameMapping() => MappingOf(_root).ToJsonString();

    public Schema ToSchema() => SchemaOf(_root);

    /// <summary>A sentence about a column that query engines cannot read; null if there is none.</summary>
    public string? FindProblem() => ColumnNames.FindProblem(ColumnsOf(_root, []), acceptedId: 0);

    /// <summary>The field ids of a file whose columns the table has, in the order of the elements of its Parquet schema.</summary>
    /// <returns>Null for the repeated group within a list or a map, which has no id.</returns>
    public IEnumerable<int?> IdsOf(Schema file) => IdsOf(file, _root);

    /// <summary>Adds the columns of a file, and widens int to long and float to double.</summary>
    /// <param name="settled">
    /// For a guessed schema, whose whole numbers can still be written as fractions: the last id in the stored table. Later columns have no files yet,
    /// and may turn from long to double.
    /// </param>
    /// <returns>The same instance if nothing changes.</returns>
    /// <exception cref="DataException">A column has another type, or a new column would make the table unreadable.</exception>
    public TableSchema With(Schema file, int? settled = null)
    {
        var root = _root.DeepClone().AsObject();
        var last = lastId;
        MergeFields(root, file, "");
        if (last > lastId && ColumnNames.FindProblem(ColumnsOf(root, []), lastId) is { } problem)
        {
            throw new DataException(
                $"{problem} Query engines could not read a table with it. The transforms Flatten and ReplaceField rename or drop a field.");
        }

        return JsonNode.DeepEquals(root, _root) ? this : new TableSchema(root["fields"]!.DeepClone().AsArray(), last);

        int NextId()
        {
            if (++last > MaxIds)
            {
                throw new DataException($"The table would have more than {MaxIds} columns, nested ones included.");
            }

            return last;
        }

        void MergeFields(JsonObject type, Schema schema, string path)
        {
            var columns = type["fields"]!.AsArray();
            foreach (var field in schema.Fields)
            {
                var column = columns.FirstOrDefault(known => field.Name == (string?)known!["name"])?.AsObject();
                if (column is null)
                {
                    columns.Add(column = new JsonObject { ["id"] = NextId(), ["name"] = field.Name, ["required"] = false });
                }

                Merge(column, "type", (int)column["id"]!, field.Schema, path + field.Name);
            }
        }

        void Merge(JsonObject owner, string key, int id, Schema schema, string path)
        {
            var kept = NameOf(owner[key]);
            var wanted = NameOf(schema);
            switch (kept, wanted)
            {
                case (null, "struct"):
                    owner[key] = StructOf([]);
                    break;
                case (null, "list"):
                    owner[key] = new JsonObject { ["type"] = wanted, ["element-id"] = NextId(), ["element-required"] = false };
                    break;
                case (null, "map"):
                    owner[key] = new JsonObject { ["type"] = wanted, ["key-id"] = NextId(), ["value-id"] = NextId(), ["value-required"] = false };
                    break;
                case (null, _) or ("int", "long") or ("float", "double"):
                case ("long", "double") when id > settled:
                    owner[key] = wanted;
                    break;
                case ("long", "int") or ("double", "float"):
                case ("double", "long") when settled is not null && !SchemaGuess.IsLarge(schema):
                    break;
                case var _ when kept != wanted:
                    throw new DataException(
                        $"The field '{path}' is {wanted} here, and {kept} in the table. Iceberg cannot change the column to that. The transforms "
                        + "Cast and ReplaceField change the type or the name of a field.");
            }

            if (wanted == "struct")
            {
                MergeFields(owner[key]!.AsObject(), schema, $"{path}.");
            }

            foreach (var part in PartsOf(owner[key]))
            {
                var inner = owner[key]!.AsObject();
                Merge(inner, part, (int)inner[$"{part}-id"]!, part == "key" ? schema.KeySchema! : schema.ValueSchema!, $"{path}.{part}");
            }
        }
    }

    /// <summary>
    /// Fits a schema of <see cref="SchemaGuess"/> to the table: whole numbers become fractions where the table has those, and a field whose type is
    /// not known yet is left out, so that a later value decides it.
    /// </summary>
    /// <returns>Null if no field is left.</returns>
    public Schema? Fit(Schema guessed) => Fit(guessed, _root);

    private static Schema? Fit(Schema guessed, JsonNode? type)
    {
        switch (guessed.Type)
        {
            case SchemaType.Struct:
                var columns = NameOf(type) == "struct"
                    ? type!["fields"]!.AsArray().ToDictionary(node => (string)node!["name"]!, node => node!["type"])
                    : [];
                var fields = guessed.Fields.Select(field => (field.Name, Schema: Fit(field.Schema, columns.GetValueOrDefault(field.Name))))
                    .Where(field => field.Schema is not null).Select(field => new Field(field.Name, field.Schema!)).ToList();
                return fields.Count == 0 ? null : Schema.OfStruct(null, fields).Optional();
            case SchemaType.Array:
                var item = Fit(guessed.ValueSchema!, NameOf(type) == "list" ? type!["element"] : null);
                return item is null ? null : Schema.OfArray(item).Optional();
            case SchemaType.Int64 when guessed.Name is null && !SchemaGuess.IsLarge(guessed) && NameOf(type) == "double":
                return Schema.Float64.Optional();
            default:
                return !SchemaGuess.IsUnknown(guessed) ? guessed : type is null ? null : SchemaOf(type);
        }
    }

    private static JsonObject StructOf(JsonArray fields) => new() { ["type"] = "struct", ["fields"] = fields };

    private static string? NameOf(JsonNode? type) => (string?)(type is JsonObject nested ? nested["type"] : type);

    private static string[] PartsOf(JsonNode? type) => NameOf(type) switch
    {
        "list" => ["element"],
        "map" => ["key", "value"],
        _ => [],
    };

    /// <summary>The type of the column that <see cref="ParquetRow"/> writes for a schema.</summary>
    private static string NameOf(Schema schema) => (schema.Name, schema.Type) switch
    {
        (_, SchemaType.Struct) => "struct",
        (_, SchemaType.Array) => "list",
        (_, SchemaType.Map) => "map",
        (_, SchemaType.Int8 or SchemaType.Int16) => "int",
        (LogicalTypes.Decimal, SchemaType.Bytes) => ParquetRow.IsText(schema)
            ? "string"
            : string.Create(CultureInfo.InvariantCulture, $"{Decimal}{ParquetRow.DecimalDigits}, {LogicalTypes.ScaleOf(schema)})"),
        _ => Primitives.Last(primitive => primitive.Schema.Type == schema.Type
            && (primitive.Schema.Name is null || primitive.Schema.Name == schema.Name)).Name,
    };

    private static Schema SchemaOf(JsonNode type) => (NameOf(type)! switch
    {
        "struct" => Schema.OfStruct(null, [.. type["fields"]!.AsArray().Select(node => new Field((string)node!["name"]!, SchemaOf(node["type"]!)))]),
        "list" => Schema.OfArray(SchemaOf(type["element"]!)),
        "map" => Schema.OfMap(SchemaOf(type["key"]!), SchemaOf(type["value"]!)),
        var name when name.StartsWith(Decimal, StringComparison.Ordinal) =>
            LogicalTypes.DecimalSchema(int.Parse(name.Split(',', ')')[1], CultureInfo.InvariantCulture)),
        var name => Primitives.Single(primitive => primitive.Name == name).Schema,
    }).Optional();

    private static IEnumerable<(int Id, string Name, JsonNode Type)> ChildrenOf(JsonNode type) => NameOf(type) == "struct"
        ? type["fields"]!.AsArray().Select(column => ((int)column!["id"]!, (string)column["name"]!, column["type"]!))
        : PartsOf(type).Select(part => ((int)type[$"{part}-id"]!, part, type[part]!));

    private static IEnumerable<TableColumn> ColumnsOf(JsonNode type, string[] path) => ChildrenOf(type).SelectMany(
        child => ColumnsOf(child.Type, [.. path, child.Name]).Prepend(new TableColumn(child.Id, [.. path, child.Name])));

    private static IEnumerable<int?> IdsOf(Schema schema, JsonNode type)
    {
        var children = ChildrenOf(type).ToDictionary(child => child.Name);
        return schema.Type switch
        {
            SchemaType.Struct => schema.Fields.SelectMany(field => Child(field.Name, field.Schema)),
            SchemaType.Array => [null, .. Child("element", schema.ValueSchema!)],
            SchemaType.Map => [null, .. Child("key", schema.KeySchema!), .. Child("value", schema.ValueSchema!)],
            _ => [],
        };

        IEnumerable<int?> Child(string name, Schema inner) => IdsOf(inner, children[name].Type).Prepend(children[name].Id);
    }

    private static JsonArray MappingOf(JsonNode type)
    {
        var mapping = new JsonArray();
        foreach (var (id, name, inner) in ChildrenOf(type))
        {
            mapping.Add(new JsonObject { ["field-id"] = id, ["names"] = new JsonArray(name) });
            if (inner is JsonObject)
            {
                mapping[^1]!["fields"] = MappingOf(inner);
            }
        }

        return mapping;
    }
}
