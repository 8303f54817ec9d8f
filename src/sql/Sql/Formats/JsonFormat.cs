using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>Serializes a row as a JSON object with one field per column, or a single column as a bare value.</summary>
/// <remarks>
/// Simple values are read directly, without building a JSON document, because most records have only simple values.
/// </remarks>
internal sealed class JsonFormat : RowFormat
{
    /// <summary>
    /// The number of records that bypass <see cref="FlatJson"/> after it fails to read one. The records of a topic are
    /// mostly alike, so the next ones would probably fail too.
    /// </summary>
    private const int SkipsAfterDecline = 16;

    private const int MaxColumnsOnStack = 256;

    private static readonly JsonWriterOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    [ThreadStatic]
    private static Utf8JsonWriter? _writer;

    private readonly ColumnName[] _names;
    private readonly bool _isKey;
    private readonly FlatJson? _fastPath;
    private readonly JsonPayloads? _payloads;

    /// <summary>Shared between threads without a lock: a race affects only performance, not results.</summary>
    private int _remainingFastPathSkips;

    /// <param name="isNeeded">As in <see cref="Only"/>; null for all columns.</param>
    /// <exception cref="SqlException">A map has keys that are not strings.</exception>
    public JsonFormat(IReadOnlyList<Column> columns, bool isWrapped, bool isKey, Func<string, bool>? isNeeded = null)
        : base(columns)
    {
        _isKey = isKey;
        IsBare = columns.Count == 1 && !isWrapped;
        _fastPath = IsBare ? null : FlatJson.Of(columns, isNeeded);
        var type = IsBare ? columns[0].Type : new StructType([.. columns.Select(column => (column.Name, column.Type))]);
        if (type is StructType { Fields.Count: > 0 } fields && JsonPayloads.IsMeantBy(fields))
        {
            _payloads = new JsonPayloads(fields, isKey);
        }

        _names = [.. columns.Select(column => new ColumnName(
            Text: JsonEncodedText.Encode(column.Name, Options.Encoder),
            Utf8: Encoding.UTF8.GetBytes(column.Name),
            IsUpper: column.Name == column.Name.ToUpperInvariant(),
            IsNeeded: isNeeded?.Invoke(column.Name) ?? true,
            IsOnlySpelling: columns.Count(other => other.Name.Equals(column.Name, StringComparison.OrdinalIgnoreCase))
                == 1))];
        foreach (var column in columns)
        {
            CheckMapKeysAreStrings(column.Type, "A MAP in JSON needs keys of the type STRING");
        }
    }

    public override bool IsBare { get; }

    /// <summary>Whether the columns are taken from the payload if a record has its schema beside it.</summary>
    public bool ReadsPayloads => _payloads is not null;

    public override RowFormat Only(Func<string, bool> isNeeded) => new JsonFormat(Columns, !IsBare, _isKey, isNeeded);

    public override void Write(object?[] value, IBufferWriter<byte> destination)
    {
        if (_fastPath is not null && _fastPath.TryWrite(value, destination))
        {
            return;
        }

        _writer ??= new Utf8JsonWriter(destination, Options);
        var writer = _writer;
        writer.Reset(destination);
        if (IsBare)
        {
            SqlJsonCodec.Write(writer, value[0], Columns[0].Type, padsDecimals: !_isKey);
        }
        else
        {
            writer.WriteStartObject();
            for (var i = 0; i < _names.Length; i++)
            {
                writer.WritePropertyName(_names[i].Text);
                SqlJsonCodec.Write(writer, value[i], Columns[i].Type, padsDecimals: !_isKey);
            }

            writer.WriteEndObject();
        }

        writer.Flush();
    }

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        if (_fastPath is not null)
        {
            if (_remainingFastPathSkips <= 0 && _fastPath.TryRead(bytes) is { } row)
            {
                return row;
            }

            _remainingFastPathSkips = _remainingFastPathSkips <= 0 ? SkipsAfterDecline : _remainingFastPathSkips - 1;
        }

        if (_payloads?.TryRead(bytes) is { } payload)
        {
            return IsBare ? [payload] : payload;
        }

        try
        {
            var reader = new Utf8JsonReader(RecordJson.Repair(bytes));
            reader.Read();
            return IsBare ? [ReadColumn(ref reader, Columns[0])] : ReadRow(ref reader);
        }
        catch (InvalidOperationException e)
        {
            throw new FormatException("The JSON has a text that is no UTF-8.", e);
        }
    }

    private static object? ReadColumn(ref Utf8JsonReader reader, Column column)
    {
        try
        {
            return SqlJsonCodec.Read(ref reader, column.Type);
        }
        catch (Exception e) when (FieldException.IsCausedByValue(e))
        {
            throw FieldException.Of(column.Name, column.Type, e);
        }
    }

    private object?[] ReadRow(ref Utf8JsonReader reader)
    {
        var row = new object?[_names.Length];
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

            var type = Columns[column].Type;
            var mustRead = _names[column].IsNeeded || !SqlJsonCodec.CanSkipValue(ref reader, type);
            row[column] = mustRead ? ReadColumn(ref reader, Columns[column]) : null;
            hasExactMatch[column] = isExactMatch;
            nextColumn = column + 1;
        }

        return row;
    }

    /// <summary>
    /// Finds a field's column by its exact name, or else by its name in upper case, as unquoted column names are
    /// stored.
    /// </summary>
    /// <param name="next">
    /// The column after the previous match. The search starts there, because most records have their fields in column
    /// order.
    /// </param>
    private int FindColumn(ref Utf8JsonReader reader, int next, out bool isExactMatch)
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

    /// <param name="IsOnlySpelling">Whether no other column has a name that differs only in case.</param>
    private readonly record struct ColumnName(
        JsonEncodedText Text, byte[] Utf8, bool IsUpper, bool IsNeeded, bool IsOnlySpelling);
}
