using System.Collections.Generic;
using System.Globalization;
using System.Linq;

namespace Milena.Protocol.Generator;

/// <summary>A range of versions: "3+", "0-12", "4", or "none".</summary>
public readonly struct Versions(short lowest, short highest)
{
    /// <summary>The upper bound of an open-ended range such as "3+".</summary>
    public const short Open = short.MaxValue;

    public short Lowest { get; } = lowest;
    public short Highest { get; } = highest;

    public static Versions None { get; } = new(0, -1);

    public bool IsNone => Highest < Lowest;

    public bool Contains(Versions other) => other.IsNone || (Lowest <= other.Lowest && Highest >= other.Highest);

    public bool Overlaps(Versions other) =>
        !IsNone && !other.IsNone && Lowest <= other.Highest && other.Lowest <= Highest;

    public static bool TryParse(string text, out Versions versions)
    {
        versions = None;
        if (text == "none")
        {
            return true;
        }

        var isOpenEnded = text.EndsWith("+", System.StringComparison.Ordinal);
        var parts = isOpenEnded ? [text.Substring(0, text.Length - 1)] : text.Split('-');
        if (parts.Length > 2 || !TryParseNumber(parts[0], out var lowest))
        {
            return false;
        }

        var highest = isOpenEnded ? Open : lowest;
        if (parts.Length == 2 && (!TryParseNumber(parts[1], out highest) || highest < lowest))
        {
            return false;
        }

        versions = new Versions(lowest, highest);
        return true;
    }

    public override string ToString()
    {
        if (IsNone)
        {
            return "none";
        }

        if (Highest == Open)
        {
            return $"{Lowest}+";
        }

        return Lowest == Highest ? $"{Lowest}" : $"{Lowest}-{Highest}";
    }

    private static bool TryParseNumber(string text, out short number) =>
        short.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}

/// <summary>One field of a message or struct, as its line in the spec says.</summary>
public sealed class FieldSpec(string name, string type, Versions versions, int line)
{
    public string Name { get; } = name;

    /// <summary>The field's type or, for an array, its element type.</summary>
    public string Type { get; } = type.StartsWith("[]", System.StringComparison.Ordinal) ? type.Substring(2) : type;

    public bool IsArray { get; } = type.StartsWith("[]", System.StringComparison.Ordinal);
    public Versions Versions { get; } = versions;
    public int Line { get; } = line;
    public Versions Nullable { get; set; } = Versions.None;
    public Versions Tagged { get; set; } = Versions.None;
    public int Tag { get; set; } = -1;
    public string? Default { get; set; }
    public bool Ignorable { get; set; }

    /// <summary>True for the client id of request headers, which keeps its old form in flexible versions.</summary>
    public bool NeverCompact { get; set; }

    public string Comment { get; set; } = "";
    public List<FieldSpec> Fields { get; } = [];

    public bool IsPrimitive => SpecTypes.Primitive.Contains(Type);

    internal Versions GetUntaggedVersions()
    {
        if (Tag < 0)
        {
            return Versions;
        }

        if (Tagged.Lowest <= Versions.Lowest)
        {
            return Versions.None;
        }

        return new Versions(Versions.Lowest, (short)(Tagged.Lowest - 1));
    }
}

/// <summary>A request, a response, a stored record, or a header.</summary>
public sealed class MessageSpec(string name, string kind, int apiKey, Versions versions, Versions flexible, int line)
{
    public string Name { get; } = name;

    /// <summary>request, response, record or data.</summary>
    public string Kind { get; } = kind;

    /// <summary>The API key or record key type; -1 if the message has neither.</summary>
    public int ApiKey { get; } = apiKey;

    public Versions Versions { get; } = versions;
    public Versions Flexible { get; } = flexible;

    /// <summary>The line of its section, counted from 1.</summary>
    public int Line { get; } = line;

    public List<FieldSpec> Fields { get; } = [];

    /// <summary>
    /// Structs that several fields share. Each is a pseudo-field that has the struct's name and holds its fields.
    /// </summary>
    public List<FieldSpec> CommonStructs { get; } = [];

    /// <summary>Every struct of the message by name: those defined below a field, and the common ones.</summary>
    public IEnumerable<FieldSpec> Structs =>
        Fields.SelectMany(FindInlineStructs).Concat(CommonStructs.SelectMany(FindInlineStructs)).Concat(CommonStructs);

    private static IEnumerable<FieldSpec> FindInlineStructs(FieldSpec field)
    {
        var nested = field.Fields.SelectMany(FindInlineStructs);
        var definesInlineStruct = field.Fields.Count > 0 && !field.IsPrimitive && field.Type != "struct";
        return definesInlineStruct ? nested.Concat([field]) : nested;
    }
}

/// <summary>What is wrong with a spec, and where.</summary>
public sealed class SpecError(int line, string message)
{
    /// <summary>Counted from 1.</summary>
    public int Line { get; } = line;

    public string Message { get; } = message;
}

public static class SpecTypes
{
    public static readonly HashSet<string> Primitive =
    [
        "bool", "int8", "int16", "uint16", "int32", "uint32", "int64", "float64", "uuid", "string", "bytes", "records",
        "error",
    ];
}
