using System.Text;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Reads the value at the reader's token, and leaves the reader at the value's last token.</summary>
internal delegate object? JsonValueReader(ref Utf8JsonReader reader, SqlType type);

/// <summary>
/// The general reader of a JSON object as a row. It defines what a record means; <see cref="JsonScanner"/> only gets
/// there faster. Thread-safe.
/// </summary>
/// <param name="isNeeded">As in <see cref="RowFormat.Only"/>; null for all columns.</param>
internal sealed class JsonRowParser(
    IReadOnlyList<Column> columns, JsonValueReader readValue, Func<string, bool>? isNeeded = null)
{
    private const int MaxColumnsOnStack = 256;

    private readonly ColumnName[] _names =
    [
        .. columns.Select(column => new ColumnName(
            Utf8: Encoding.UTF8.GetBytes(column.Name),
            IsUpper: column.Name == column.Name.ToUpperInvariant(),
            IsNeeded: isNeeded?.Invoke(column.Name) ?? true,
            IsOnlySpelling: columns.Count(other => other.Name.Equals(column.Name, StringComparison.OrdinalIgnoreCase))
                == 1)),
    ];

    public Column[] Columns { get; } = [.. columns];

    public JsonValueReader ReadValue => readValue;

    /// <summary>The value of each column in a record that has no field for it; null if all of them are null.</summary>
    public object?[]? MissingValues { get; init; }

    public bool IsNeeded(int column) => _names[column].IsNeeded;

    /// <summary>Reads an object with a field for each column. Bytes after the object are ignored.</summary>
    public object?[] ParseRow(ReadOnlySpan<byte> json) => Parse(json, isBare: false);

    /// <summary>Reads the value of the only column, without an object around it.</summary>
    public object?[] ParseBareValue(ReadOnlySpan<byte> json) => Parse(json, isBare: true);

    /// <summary>
    /// Finds a field's column by its exact name, or else by its name in upper case, as unquoted column names are
    /// stored.
    /// </summary>
    /// <param name="next">
    /// The column after the previous match. The search starts there, because most records have their fields in column
    /// order.
    /// </param>
    /// <returns>-1 if the field has no column.</returns>
    public int FindColumn(ref Utf8JsonReader reader, int next, out bool isExactMatch)
    {
        var canIgnoreCase = next < _names.Length && _names[next] is { IsUpper: true, IsOnlySpelling: true };
        if (canIgnoreCase && !reader.ValueIsEscaped && Ascii.EqualsIgnoreCase(reader.ValueSpan, _names[next].Utf8))
        {
            isExactMatch = reader.ValueSpan.SequenceEqual(_names[next].Utf8);
            return next;
        }

        for (var i = 0; i < _names.Length; i++)
        {
            var column = (next + i) % _names.Length;
            if (reader.ValueTextEquals(_names[column].Utf8))
            {
                isExactMatch = true;
                return column;
            }
        }

        isExactMatch = false;
        var name = reader.GetString()!.ToUpperInvariant();
        for (var i = 0; i < _names.Length; i++)
        {
            var column = (next + i) % _names.Length;
            if (_names[column].IsUpper && name == Columns[column].Name)
            {
                return column;
            }
        }

        return -1;
    }

    private object?[] Parse(ReadOnlySpan<byte> json, bool isBare)
    {
        try
        {
            var reader = new Utf8JsonReader(RecordJson.Repair(json));
            reader.Read();
            return isBare ? [ReadColumn(ref reader, Columns[0])] : ReadFields(ref reader);
        }
        catch (InvalidOperationException e)
        {
            throw new FormatException("The JSON has a text that is no UTF-8.", e);
        }
    }

    private object? ReadColumn(ref Utf8JsonReader reader, Column column)
    {
        try
        {
            return readValue(ref reader, column.Type);
        }
        catch (Exception e) when (FieldException.IsCausedByValue(e))
        {
            throw FieldException.Of(column.Name, column.Type, e);
        }
    }

    private object?[] ReadFields(ref Utf8JsonReader reader)
    {
        var row = new object?[_names.Length];
        MissingValues?.CopyTo(row, 0);
        if (reader.TokenType == JsonTokenType.Null)
        {
            return row;
        }

        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw new FormatException($"A JSON {reader.TokenType} cannot be read as STRUCT.");
        }

        // A field with exactly the column's name takes precedence over a field that differs in case.
        Span<bool> hasExactMatch = _names.Length <= MaxColumnsOnStack
            ? stackalloc bool[_names.Length]
            : new bool[_names.Length];
        var nextColumn = 0;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var column = FindColumn(ref reader, nextColumn, out var isExactMatch);
            reader.Read();
            var isShadowed = column >= 0 && hasExactMatch[column] && !isExactMatch;
            if (column < 0 || isShadowed)
            {
                reader.Skip();
                continue;
            }

            var mustRead = _names[column].IsNeeded || !SqlJsonCodec.CanSkipValue(ref reader, Columns[column].Type);
            row[column] = mustRead ? ReadColumn(ref reader, Columns[column]) : null;
            hasExactMatch[column] = isExactMatch;
            nextColumn = column + 1;
        }

        return row;
    }

    /// <param name="IsOnlySpelling">Whether no other column has a name that differs only in case.</param>
    private readonly record struct ColumnName(byte[] Utf8, bool IsUpper, bool IsNeeded, bool IsOnlySpelling);
}
