using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Finds Connect's schema of an Avro type.</summary>
internal sealed class AvroConnectSchemas(bool isEnhanced)
{
    private readonly SchemaNesting<AvroType, Schema> _nesting = new("Avro");

    /// <exception cref="DataException">Connect has no such type.</exception>
    public Schema Of(AvroType type) =>
        AvroNames.FindOptional(type) is { } value ? Of(value).Optional() : _nesting.Find(type, type.BranchName, () => Make(type));

    private Schema Make(AvroType type)
    {
        var schema = type.Kind switch
        {
            AvroKind.Boolean => Schema.Boolean,
            AvroKind.Int => OfInt(type),
            AvroKind.Long => AvroNames.TextOf(type, AvroNames.LogicalType) == AvroNames.TimestampMillis ? LogicalTypes.TimestampSchema : Schema.Int64,
            AvroKind.Float => Schema.Float32,
            AvroKind.Double => Schema.Float64,
            AvroKind.String => Schema.String,
            AvroKind.Bytes or AvroKind.Fixed => AvroNames.ScaleOf(type) is { } scale ? LogicalTypes.DecimalSchema(scale) : Schema.Bytes,
            AvroKind.Enum => OfEnum(type),
            AvroKind.Array when AvroNames.IsMapEntry(type.Parts[0]) =>
                Schema.OfMap(Of(type.Parts[0].FieldsByName[AvroNames.Key].Type), Of(type.Parts[0].FieldsByName[AvroNames.Value].Type)),
            AvroKind.Array => Schema.OfArray(Of(type.Parts[0])),
            AvroKind.Map => Schema.OfMap(Schema.String, Of(type.Parts[0])),
            AvroKind.Record => OfRecord(type),
            AvroKind.Union => OfUnion(type),
            _ => throw new DataException("Avro's null is a type for Connect only together with another."),
        };
        return WithMetaData(type, schema);
    }

    private static Schema OfInt(AvroType type) =>
        (AvroNames.TextOf(type, AvroNames.LogicalType), AvroNames.TextOf(type, AvroNames.ConnectType)) switch
        {
            (AvroNames.DateType, _) => LogicalTypes.DateSchema,
            (AvroNames.TimeMillis, _) => LogicalTypes.TimeSchema,
            (_, "int8") => Schema.Int8,
            (_, "int16") => Schema.Int16,
            _ => Schema.Int32,
        };

    private static Schema OfEnum(AvroType type)
    {
        var parameters = new Dictionary<string, string> { [AvroNames.Enum] = type.Name!.Full };
        foreach (var symbol in type.Symbols)
        {
            parameters[$"{AvroNames.Enum}.{symbol}"] = symbol;
        }

        return Schema.String with { Name = type.Name.Full, Parameters = parameters };
    }

    private Schema OfRecord(AvroType type)
    {
        var fields = type.Fields.Select(field =>
        {
            var schema = Of(field.Type);
            if (field.Default is null or { Kind: JsonKind.Null })
            {
                return new Field(field.Name, schema);
            }

            var data = new AvroDecoder(field.DefaultData);
            return new Field(field.Name, schema.WithDefault(AvroValueReader.Read(ref data, field.Type, schema)));
        });
        var isUnnamed = type.Name!.Space == AvroNames.Space && type.Name.Name.StartsWith(AvroNames.Default, StringComparison.Ordinal);
        return Schema.OfStruct(isUnnamed ? null : type.Name.Full, [.. fields]) with { Doc = type.Doc };
    }

    private Schema OfUnion(AvroType type)
    {
        var union = Schema.OfStruct(
            AvroNames.Union,
            [
                .. type.Parts.Where(branch => branch.Kind != AvroKind.Null)
                    .Select(branch => new Field(AvroNames.FieldOf(branch, isEnhanced), Of(branch).Optional()))
            ]);
        return type.Parts.Any(branch => branch.Kind == AvroKind.Null) ? union.Optional() : union;
    }

    private static Schema WithMetaData(AvroType type, Schema schema)
    {
        var parameters = schema.Parameters;
        if (type.Properties.TryGetValue(AvroNames.ConnectParameters, out var given) && given.Kind == JsonKind.Object)
        {
            parameters = parameters.Concat(given.Members.Select(one => KeyValuePair.Create(one.Key, one.Value.Text))).GroupBy(one => one.Key)
                .ToDictionary(group => group.Key, group => group.Last().Value);
        }
        else if (schema.Name == LogicalTypes.Decimal
            && AvroNames.NumberOf(type, AvroNames.Precision) is { } precision and not AvroNames.DefaultPrecision)
        {
            parameters = new Dictionary<string, string>(parameters)
            {
                [AvroNames.PrecisionParameter] = precision.ToString(System.Globalization.CultureInfo.InvariantCulture)
            };
        }

        return schema with
        {
            Name = AvroNames.TextOf(type, AvroNames.ConnectName) ?? schema.Name,
            Version = AvroNames.NumberOf(type, AvroNames.ConnectVersion) ?? schema.Version,
            Doc = AvroNames.TextOf(type, AvroNames.ConnectDoc) ?? schema.Doc,
            Parameters = parameters,
        };
    }
}
