using System.Buffers;
using System.Collections;

namespace Milena.Sql.Limits;

/// <summary>
/// Reserves the buffers in which the rows of one result are encoded for a client, as text, JSON or binary.
/// </summary>
internal sealed class RowEncoding(IEnumerable<SqlType> columns)
{
    // Estimated buffer bytes per value, per character, and per character of a long string that needs escaping.
    private const int ValueBytes = 128;
    private const int CharacterBytes = 6;
    private const int EscapedCharacterBytes = 36;
    private const int ShortLength = 64;

    /// <summary>The characters that no format escapes.</summary>
    private static readonly SearchValues<char> UnescapedCharacters =
        SearchValues.Create([.. Enumerable.Range(' ', '~' - ' ' + 1).Select(code => (char)code).Except("\"\\")]);

    private readonly (int Index, SqlType Type)[] _variableSizeColumns =
        [.. columns.Index().Where(column => !Sizes.IsFixed(column.Item))];
    private readonly CallGuard _guard = new(Growth.None);

    /// <exception cref="SqlException">The budget lacks the memory to encode the row.</exception>
    public void Reserve(object?[] row)
    {
        var bytes = 0L;
        foreach (var (index, type) in _variableSizeColumns)
        {
            bytes += EstimateBytes(row[index], type);
        }

        _guard.ReserveResultBytes(bytes);
    }

    /// <summary>
    /// Estimates the memory for encoding a value. It depends on the type, because each struct repeats the names of its
    /// fields.
    /// </summary>
    public static long EstimateBytes(object? value, SqlType? type) => value switch
    {
        null => ValueBytes / 4,
        string { Length: > ShortLength } text when text.AsSpan().ContainsAnyExcept(UnescapedCharacters) =>
            (long)EscapedCharacterBytes * text.Length,
        string text => ValueBytes + ((long)CharacterBytes * text.Length),
        byte[] bytes => ValueBytes + (2L * CharacterBytes * bytes.Length),
        WideDecimal wide => ValueBytes + (CharacterBytes * (wide.Scale + (3L * wide.Unscaled.GetByteCount()))),
        decimal when type is DecimalType decimalType => ValueBytes + ((long)CharacterBytes * decimalType.Scale),
        ICollection parts => ValueBytes + EstimateCollectionBytes(parts, type),
        _ => ValueBytes,
    };

    private static long EstimateCollectionBytes(ICollection parts, SqlType? type) => parts switch
    {
        object?[] fields when type is StructType row =>
            row.Fields.Zip(fields, (field, value) => EstimateBytes(field.Name, null) + EstimateBytes(value, field.Type))
                .Sum(),
        IDictionary<object, object?> map =>
            map.Sum(entry => EstimateBytes(entry.Key, null) + EstimateBytes(entry.Value, (type as MapType)?.Value)),
        _ => parts.Cast<object?>().Sum(item => EstimateBytes(item, (type as ArrayType)?.Item)),
    };
}
