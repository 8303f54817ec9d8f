using System.Globalization;
using System.Numerics;

namespace Milena.Schemas;

internal enum AvroKind
{
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Record,
    Enum,
    Fixed,
    Array,
    Map,
    Union,
}

/// <summary>The name of a record, enum or fixed.</summary>
/// <param name="Space">The namespace; null if there is none.</param>
internal sealed record AvroName(string Name, string? Space)
{
    public string Full => Space == null ? Name : $"{Space}.{Name}";

    /// <param name="name">
    /// A name with a dot includes its namespace, and <paramref name="space"/> is then ignored.
    /// </param>
    public static AvroName Of(string name, string? space)
    {
        var dot = name.LastIndexOf('.');
        if (dot >= 0)
        {
            space = name[..dot];
            name = name[(dot + 1)..];
        }

        return new AvroName(name, string.IsNullOrEmpty(space) ? null : space);
    }

    /// <summary>The short name if it is unambiguous within the given namespace; otherwise the full name.</summary>
    public string GetShortestName(string? space)
    {
        if (Space == null || Space != space)
        {
            return Full;
        }

        var isTypeKeyword = Enum.TryParse<AvroKind>(Name, ignoreCase: true, out _);
        return isTypeKeyword ? Full : Name;
    }
}

/// <param name="Position">The zero-based position among the fields of the record.</param>
internal sealed record AvroField(string Name, AvroType Type, int Position)
{
    private byte[]? _defaultData;

    public string? Doc { get; init; }

    /// <summary>Null if the field has no default. A default of null is <see cref="JsonData.Null"/>.</summary>
    public JsonData? Default { get; init; }

    /// <summary>The default in the binary encoding.</summary>
    /// <exception cref="FormatException">
    /// The field has no default, or the default does not fit the field's type: registries did not always check that.
    /// </exception>
    public byte[] DefaultData => _defaultData ??= AvroDefaultWriter.Write(this);

    /// <summary>ascending, descending or ignore.</summary>
    public string Order { get; init; } = "ascending";

    public IReadOnlyList<string> Aliases { get; init; } = [];

    public required OrderedDictionary<string, JsonData> Properties { get; init; }
}

/// <summary>A type in an Avro schema. Compared by reference, because recursive types refer to themselves.</summary>
internal sealed class AvroType(AvroKind kind, AvroName? name = null)
{
    private static readonly string[] KindNames = [.. Enum.GetNames<AvroKind>().Select(name => name.ToLowerInvariant())];

    private Dictionary<string, int> _symbols = [];
    private Dictionary<string, int>? _branches;

    public AvroKind Kind { get; } = kind;

    /// <summary>The name of a record, enum or fixed; null for other types.</summary>
    public AvroName? Name { get; } = name;

    public string? Doc { get; set; }

    public IReadOnlyList<AvroName> Aliases { get; set; } = [];

    /// <summary>Whether the record is declared as an error, as in Avro protocols.</summary>
    public bool IsError { get; set; }

    public IReadOnlyList<AvroField> Fields { get; set; } = [];

    public IReadOnlyDictionary<string, AvroField> FieldsByName { get; set; } = new Dictionary<string, AvroField>();

    /// <summary>The position of a record's field; -1 if there is no such field.</summary>
    public int FindField(string name) => FieldsByName.TryGetValue(name, out var field) ? field.Position : -1;

    /// <summary>How many fields have no default.</summary>
    public int RequiredFieldCount { get; set; }

    public IReadOnlyList<string> Symbols { get; private set; } = [];

    public string? DefaultSymbol { get; set; }

    /// <summary>The size of a fixed, in bytes.</summary>
    public int Size { get; set; }

    /// <summary>An array's items, a map's values, a union's branches.</summary>
    public IReadOnlyList<AvroType> Parts { get; set; } = [];

    /// <summary>
    /// The logical type with its attributes, and all attributes that the specification does not define.
    /// </summary>
    public OrderedDictionary<string, JsonData> Properties { get; set; } = [];

    /// <summary>
    /// The name that identifies the type as a branch of a union: its full name, or its kind if it has no name.
    /// </summary>
    public string BranchName { get; } = name?.Full ?? KindNames[(int)kind];

    public string KindName => KindNames[(int)Kind];

    /// <summary>Null if the type has no logical type.</summary>
    public string? LogicalType => TextOf("logicalType");

    /// <summary>The value of a string property; null if it is missing or not a string.</summary>
    public string? TextOf(string property) =>
        Properties.GetValueOrDefault(property) is { Kind: JsonKind.Text } value ? value.Text : null;

    /// <summary>The value of an integer property; null if it is missing or not an integer.</summary>
    public int? NumberOf(string property)
    {
        if (Properties.GetValueOrDefault(property) is not { Kind: JsonKind.Number } value)
        {
            return null;
        }

        return int.TryParse(value.Text, CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    /// <summary>
    /// Encodes the unscaled value of a decimal, sign-extended to the size of a fixed. If the value is too large, the
    /// result is longer than the fixed.
    /// </summary>
    public byte[] EncodeUnscaledDecimal(BigInteger unscaled)
    {
        var digits = unscaled.ToByteArray(isBigEndian: true);
        if (digits.Length >= Size)
        {
            return digits;
        }

        var signByte = unscaled.Sign < 0 ? byte.MaxValue : byte.MinValue;
        return [.. Enumerable.Repeat(signByte, Size - digits.Length), .. digits];
    }

    public bool HasSymbol(string symbol) => _symbols.ContainsKey(symbol);

    /// <summary>The index of an enum's symbol; -1 if there is no such symbol.</summary>
    public int FindSymbol(string symbol) => _symbols.GetValueOrDefault(symbol, -1);

    /// <summary>The index of a union's branch; -1 if no branch has the name.</summary>
    public int FindBranch(string name)
    {
        _branches ??= Parts.Select((branch, i) => (branch.BranchName, i)).ToDictionary();
        return _branches.GetValueOrDefault(name, -1);
    }

    public void SetSymbols(IReadOnlyList<string> symbols)
    {
        _symbols = symbols.Select((symbol, i) => (symbol, i)).ToDictionary();
        Symbols = symbols;
    }
}
