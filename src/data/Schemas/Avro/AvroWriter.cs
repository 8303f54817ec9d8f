using System.Globalization;
using System.Text;

namespace Milena.Schemas;

/// <summary>
/// Writes Avro schemas as Confluent's registry stores them, which is the output of <c>Schema.toString</c> in the Java
/// Avro library.
/// </summary>
/// <param name="known">
/// The full names of the types that are written only as names. Each type that is written out is added.
/// </param>
/// <param name="isNormalized">
/// Whether to sort aliases and the members of properties, whose order has no meaning.
/// </param>
internal sealed class AvroWriter(HashSet<string> known, bool isNormalized = false)
{
    /// <summary>The base types that each logical type allows. A null size means any size.</summary>
    private static readonly Dictionary<string, (AvroKind Kind, int? Size)[]> LogicalTypes = new()
    {
        ["uuid"] = [(AvroKind.String, null), (AvroKind.Fixed, 16)],
        ["duration"] = [(AvroKind.Fixed, 12)],
        ["decimal"] = [(AvroKind.Bytes, null), (AvroKind.Fixed, null)],
        ["big-decimal"] = [(AvroKind.Bytes, null)],
        ["date"] = [(AvroKind.Int, null)],
        ["time-millis"] = [(AvroKind.Int, null)],
        ["time-micros"] = [(AvroKind.Long, null)],
        ["timestamp-millis"] = [(AvroKind.Long, null)],
        ["timestamp-micros"] = [(AvroKind.Long, null)],
        ["timestamp-nanos"] = [(AvroKind.Long, null)],
        ["local-timestamp-millis"] = [(AvroKind.Long, null)],
        ["local-timestamp-micros"] = [(AvroKind.Long, null)],
        ["local-timestamp-nanos"] = [(AvroKind.Long, null)],
    };

    private readonly StringBuilder _text = new();
    private int _depth;
    private bool _isForComparison;

    public static string Write(AvroType type, IEnumerable<string> known, bool isNormalized = false)
    {
        var writer = new AvroWriter([.. known], isNormalized);
        writer.Write(type, currentNamespace: null);
        return writer._text.ToString();
    }

    /// <summary>
    /// The text by which two definitions of one name are compared. It omits documentation and aliases, and has only the
    /// names of nested named types.
    /// </summary>
    public static string WriteComparableDefinition(AvroType type)
    {
        var writer = new AvroWriter([]) { _isForComparison = true };
        writer.Write(type, currentNamespace: null);
        return writer._text.ToString();
    }

    private void Write(AvroType type, string? currentNamespace)
    {
        // Types that refer to each other can nest deeper here than in the parsed text, because each is written out at
        // its first use.
        _depth++;
        if (_depth > SchemaText.MaxDepth)
        {
            throw new InvalidSchemaException(
                $"Types are nested more than {SchemaText.MaxDepth} levels deep, at {type.BranchName}.");
        }

        if (type.Name is { } name && !TryBeginDefinition(name))
        {
            var reference = _isForComparison ? name.Full : name.GetShortestName(currentNamespace);
            JsonText.WriteString(_text, reference);
        }
        else if (type.Kind == AvroKind.Union)
        {
            WriteList(type.Parts, branch => Write(branch, currentNamespace));
        }
        else if (type.Kind <= AvroKind.String && type.Properties.Count == 0)
        {
            JsonText.WriteString(_text, type.KindName);
        }
        else
        {
            WriteObject(type, currentNamespace);
        }

        _depth--;
    }

    /// <returns>False if the type must be written only as its name.</returns>
    private bool TryBeginDefinition(AvroName name)
    {
        if (_isForComparison)
        {
            return _depth == 1;
        }

        return known.Add(name.Full);
    }

    private void WriteObject(AvroType type, string? currentNamespace)
    {
        _text.Append("{\"type\":");
        var kindName = type.IsError && !isNormalized ? "error" : type.KindName;
        JsonText.WriteString(_text, kindName);
        if (type.Name is { } name)
        {
            WriteNameAndDoc(name, type.Doc, currentNamespace);
        }

        switch (type.Kind)
        {
            case AvroKind.Record:
                _text.Append(",\"fields\":");
                WriteList(type.Fields, field => WriteField(field, type.Name!.Space));
                break;
            case AvroKind.Enum:
                _text.Append(",\"symbols\":");
                WriteList(type.Symbols, symbol => JsonText.WriteString(_text, symbol));
                if (type.DefaultSymbol != null)
                {
                    WriteMember("default", type.DefaultSymbol);
                }

                break;
            case AvroKind.Fixed:
                _text.Append(CultureInfo.InvariantCulture, $",\"size\":{type.Size}");
                break;
            case AvroKind.Array or AvroKind.Map:
                _text.Append(type.Kind == AvroKind.Array ? ",\"items\":" : ",\"values\":");
                Write(type.Parts[0], currentNamespace);
                break;
        }

        WriteProperties(type.Properties, isNormalized ? GetLogicalTypeAttributes(type) : []);
        if (!_isForComparison)
        {
            IEnumerable<AvroName> aliases = type.Aliases;
            if (isNormalized)
            {
                aliases = aliases.OrderBy(alias => alias.Full, StringComparer.Ordinal);
            }

            WriteAliases([.. aliases.Select(alias => alias.GetShortestName(type.Name!.Space))]);
        }

        _text.Append('}');
    }

    private void WriteNameAndDoc(AvroName name, string? doc, string? currentNamespace)
    {
        WriteMember("name", name.Name);
        if (name.Space != currentNamespace)
        {
            WriteMember("namespace", name.Space ?? "");
        }

        var omitsEmptyDoc = isNormalized && doc is "";
        if (!_isForComparison && doc != null && !omitsEmptyDoc)
        {
            WriteMember("doc", doc);
        }
    }

    private void WriteField(AvroField field, string? currentNamespace)
    {
        _text.Append("{\"name\":");
        JsonText.WriteString(_text, field.Name);
        _text.Append(",\"type\":");
        Write(field.Type, currentNamespace);
        if (!_isForComparison && field.Doc != null)
        {
            WriteMember("doc", field.Doc);
        }

        if (field.Default is { } value)
        {
            _text.Append(",\"default\":");
            WriteDefault(field.Type, value);
        }

        if (field.Order != "ascending")
        {
            WriteMember("order", field.Order);
        }

        if (!_isForComparison)
        {
            WriteAliases(isNormalized ? [.. field.Aliases.Order(StringComparer.Ordinal)] : field.Aliases);
        }

        WriteProperties(field.Properties, []);
        _text.Append('}');
    }

    private void WriteDefault(AvroType type, JsonData value)
    {
        if (isNormalized && value.Kind == JsonKind.Number && type.Kind is AvroKind.Float or AvroKind.Double)
        {
            // 1 and 1.0 are the same default.
            var number = double.Parse(value.Text, CultureInfo.InvariantCulture);
            _text.Append(
                type.Kind == AvroKind.Float
                    ? JsonText.FormatFloatLikeJava((float)number)
                    : JsonText.FormatLikeJava(number));
        }
        else if (value.Text is "NaN" or "Infinity" or "-Infinity")
        {
            JsonText.WriteString(_text, value.Text);
        }
        else
        {
            JsonText.Write(_text, value, sorted: isNormalized);
        }
    }

    private void WriteAliases(IReadOnlyList<string> aliases)
    {
        if (aliases.Count > 0)
        {
            _text.Append(",\"aliases\":");
            WriteList(aliases, alias => JsonText.WriteString(_text, alias));
        }
    }

    private void WriteProperties(OrderedDictionary<string, JsonData> properties, IReadOnlyList<string> leadingNames)
    {
        IEnumerable<string> names = properties.Keys;
        if (isNormalized)
        {
            names = leadingNames.Concat(names.Except(leadingNames).Order(StringComparer.Ordinal));
        }

        foreach (var name in names)
        {
            _text.Append(',');
            JsonText.WriteString(_text, name);
            _text.Append(':');
            JsonText.Write(_text, properties[name], sorted: isNormalized);
        }
    }

    private void WriteMember(string name, string value)
    {
        _text.Append(",\"").Append(name).Append("\":");
        JsonText.WriteString(_text, value);
    }

    private void WriteList<T>(IReadOnlyList<T> items, Action<T> write)
    {
        _text.Append('[');
        for (var i = 0; i < items.Count; i++)
        {
            if (i > 0)
            {
                _text.Append(',');
            }

            write(items[i]);
        }

        _text.Append(']');
    }

    /// <summary>The properties that come first in normalized text: a valid logical type and its attributes.</summary>
    private static IReadOnlyList<string> GetLogicalTypeAttributes(AvroType type)
    {
        if (type.LogicalType is not { } logicalType || !IsValidBaseType(type, logicalType))
        {
            return [];
        }

        if (logicalType != "decimal")
        {
            return ["logicalType"];
        }

        var precision = ParseInteger(type.Properties.GetValueOrDefault("precision"));
        var scale = type.Properties.ContainsKey("scale") ? ParseInteger(type.Properties["scale"]) : 0;
        if (precision is null || scale is null || !IsValidDecimal(type, precision.Value, scale.Value))
        {
            return [];
        }

        return scale == 0 ? ["logicalType", "precision"] : ["logicalType", "precision", "scale"];
    }

    private static bool IsValidBaseType(AvroType type, string logicalType)
    {
        if (!LogicalTypes.TryGetValue(logicalType, out var baseTypes))
        {
            return false;
        }

        return baseTypes
            .Where(baseType => baseType.Kind == type.Kind)
            .Any(baseType => baseType.Size is null || baseType.Size == type.Size);
    }

    private static bool IsValidDecimal(AvroType type, int precision, int scale)
    {
        if (precision <= 0 || scale < 0 || scale > precision)
        {
            return false;
        }

        if (type.Kind == AvroKind.Bytes)
        {
            return true;
        }

        // The number of decimal digits that fit into a signed integer of the fixed's size.
        var maxPrecision = Math.Floor(Math.Log10(2) * ((8.0 * type.Size) - 1));
        return precision <= maxPrecision;
    }

    private static int? ParseInteger(JsonData? value)
    {
        if (value is { Kind: JsonKind.Number }
            && int.TryParse(value.Text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            return number;
        }

        return null;
    }
}
