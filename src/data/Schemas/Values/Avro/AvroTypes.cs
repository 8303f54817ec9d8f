using System.Globalization;

namespace Milena.Schemas;

/// <summary>Maps Avro types to data types, using the annotations that Confluent's converter puts in schemas.</summary>
internal sealed class AvroTypes(ValueForm form)
{
    private readonly TypeRules _rules = form.Rules;
    private readonly TypeNesting<AvroType, DataType> _nesting = new(form.Rules);

    /// <exception cref="FormatException">Connect or SQL has no equivalent of the type.</exception>
    public DataType MapType(AvroType type) => type.Parts switch
    {
        [{ Kind: AvroKind.Null }, var valueType] => MapType(valueType).Optional(),
        [var valueType, { Kind: AvroKind.Null }] => MapType(valueType).Optional(),
        [var only] when type.Kind == AvroKind.Union && !_rules.IsConnect => MapType(only),
        _ => _nesting.GetOrCreateType(type, type.BranchName, () => ApplyConnectAnnotations(type, CreateDataType(type))),
    };

    private static bool IsMapEntry(AvroType type)
    {
        if (type.Kind != AvroKind.Record || type.Fields.Count != 2)
        {
            return false;
        }

        var hasKeyAndValue = type.FindField(AvroNames.Key) >= 0 && type.FindField(AvroNames.Value) >= 0;
        var isMarkedAsEntry = type.Name is { Name: AvroNames.MapEntry, Space: AvroNames.Namespace }
            || type.TextOf(AvroNames.ConnectInternalType) == AvroNames.MapEntry;
        return hasKeyAndValue && isMarkedAsEntry;
    }

    private DataType CreateDataType(AvroType type) => type.Kind switch
    {
        AvroKind.Boolean => new(DataKind.Boolean),
        AvroKind.Int or AvroKind.Long => new(GetIntegerKind(type)),
        AvroKind.Float => new(DataKind.Float32),
        AvroKind.Double => new(DataKind.Float64),
        AvroKind.String => new(DataKind.String),
        AvroKind.Bytes or AvroKind.Fixed => MapBytesOrDecimal(type),
        AvroKind.Enum => MapEnum(type),
        AvroKind.Array when IsMapEntry(type.Parts[0]) => new(DataKind.Map)
        {
            Key = MapType(type.Parts[0].FieldsByName[AvroNames.Key].Type),
            Item = MapType(type.Parts[0].FieldsByName[AvroNames.Value].Type),
        },
        AvroKind.Array => new(DataKind.List) { Item = MapType(type.Parts[0]) },
        AvroKind.Map => new(DataKind.Map) { Key = new(DataKind.String), Item = MapType(type.Parts[0]) },
        AvroKind.Record => MapRecord(type),
        AvroKind.Union when type.Parts.Count > 0 || _rules.IsConnect => MapUnion(type),
        _ => throw new FormatException($"{_rules.User} has no type for Avro's null alone."),
    };

    /// <summary>
    /// The name of the Connect type, if the schema has one and Connect's rules apply. It takes precedence because old
    /// converters wrote no logical types.
    /// </summary>
    private string? FindConnectName(AvroType type) => _rules.IsConnect ? type.TextOf(AvroNames.ConnectName) : null;

    private DataKind GetIntegerKind(AvroType type) => (type.Kind, FindConnectName(type) ?? type.LogicalType) switch
    {
        (AvroKind.Long, AvroNames.TimestampMillis or ConnectNames.Timestamp) => DataKind.Timestamp,
        (AvroKind.Long, _) => DataKind.Int64,
        (_, AvroNames.DateType or ConnectNames.Date) => DataKind.Date,
        (_, AvroNames.TimeMillis or ConnectNames.Time) => DataKind.Time,
        _ when _rules.IsConnect && type.TextOf(AvroNames.ConnectType) == "int8" => DataKind.Int8,
        _ when _rules.IsConnect && type.TextOf(AvroNames.ConnectType) == "int16" => DataKind.Int16,
        _ => DataKind.Int32,
    };

    private DataType MapBytesOrDecimal(AvroType type)
    {
        if (FindDecimalScale(type) is not { } scale)
        {
            return new DataType(DataKind.Bytes);
        }

        var precision = type.NumberOf(AvroNames.Precision) ?? DataType.DefaultPrecision;
        return new DataType(DataKind.Decimal) { Scale = scale, Precision = precision };
    }

    /// <returns>Null if the type is not a decimal.</returns>
    private int? FindDecimalScale(AvroType type)
    {
        var connectName = FindConnectName(type);
        if (type.LogicalType == AvroNames.DecimalType && connectName is null or ConnectNames.Decimal)
        {
            return type.NumberOf(AvroNames.Scale) ?? 0;
        }

        // A decimal whose scale is negative or exceeds its precision has no logical type. Only its Connect name
        // identifies it.
        if (connectName != ConnectNames.Decimal)
        {
            return null;
        }

        var scaleText = type.Properties.GetValueOrDefault(AvroNames.ConnectParameters)?.TextOf(ConnectNames.Scale);
        if (!int.TryParse(scaleText, CultureInfo.InvariantCulture, out var scale))
        {
            throw new FormatException($"A decimal of the schema has no parameter '{ConnectNames.Scale}'.");
        }

        return scale;
    }

    private static DataType MapEnum(AvroType type)
    {
        var parameters = new Dictionary<string, string> { [AvroNames.Enum] = type.Name!.Full };
        foreach (var symbol in type.Symbols)
        {
            parameters.Add($"{AvroNames.Enum}.{symbol}", symbol);
        }

        return new DataType(DataKind.String) { Name = type.Name.Full, Parameters = parameters };
    }

    private DataType MapRecord(AvroType record)
    {
        var isUnnamed = record.Name!.Space == AvroNames.Namespace
            && record.Name.Name.StartsWith(AvroNames.Default, StringComparison.Ordinal);
        return new DataType(DataKind.Struct)
        {
            Name = isUnnamed ? null : record.Name.Full,
            Doc = record.Doc,
            Fields = [.. record.Fields.Select(field => new DataField(field.Name, MapField(field)))],
        };
    }

    private DataType MapField(AvroField field)
    {
        var type = MapType(field.Type);
        var ignoresDefault = _rules.KeepsNulls && type.IsOptional;
        if (field.Default is null or { Kind: JsonKind.Null } || ignoresDefault)
        {
            return type;
        }

        return type with { Default = () => AvroValueReader.ReadAll(field.DefaultData, field.Type, type, form) };
    }

    private DataType MapUnion(AvroType union) => new(DataKind.Choice)
    {
        Name = AvroNames.Union,
        IsOptional = union.FindBranch("null") >= 0,
        Fields = [.. union.Parts.Where(branch => branch.Kind != AvroKind.Null)
            .Select(branch => new DataField(GetAlternativeName(branch), MapType(branch).Optional()))],
    };

    private string GetAlternativeName(AvroType branch)
    {
        var isConnectFixed = branch.Kind == AvroKind.Fixed && _rules.IsConnect;
        if (branch.Name is null || _rules.UsesFullNames || isConnectFixed)
        {
            return branch.BranchName;
        }

        return branch.Name.Name;
    }

    private static DataType ApplyConnectAnnotations(AvroType type, DataType dataType)
    {
        var parameters = new Dictionary<string, string>(dataType.Parameters);
        if (type.Properties.GetValueOrDefault(AvroNames.ConnectParameters)
            is { Kind: JsonKind.Object } declaredParameters)
        {
            foreach (var (name, value) in declaredParameters.Members)
            {
                parameters[name] = value.Text;
            }
        }
        else if (dataType.Precision != DataType.DefaultPrecision)
        {
            parameters[ConnectNames.Precision] = dataType.Precision.ToString(CultureInfo.InvariantCulture);
        }

        return dataType with
        {
            Name = type.TextOf(AvroNames.ConnectName) ?? dataType.Name,
            Version = type.NumberOf(AvroNames.ConnectVersion),
            Doc = type.TextOf(AvroNames.ConnectDoc) ?? dataType.Doc,
            Parameters = parameters,
        };
    }
}
