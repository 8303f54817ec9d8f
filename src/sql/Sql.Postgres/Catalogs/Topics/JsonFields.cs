using System.Text;
using System.Text.Json;
using Milena.Schemas;
using System.Text.Unicode;

namespace Milena.Sql.Postgres.Catalogs.Topics;

/// <summary>Reads the fields of a JSON object, without rounding or repairing any value.</summary>
/// <param name="wanted">The names of the fields to read; null for all.</param>
internal sealed class JsonFields(IEnumerable<string>? wanted)
{
    /// <summary>The reader skips nested values without recursion, so their depth needs no limit.</summary>
    private static readonly JsonReaderOptions Options = new() { MaxDepth = int.MaxValue };

    private readonly (string Name, byte[] Utf8)[]? _wanted =
        wanted?.Select(name => (name, Encoding.UTF8.GetBytes(name))).ToArray();

    /// <returns>No fields if the data is not one JSON object.</returns>
    public List<Field> Read(ReadOnlySpan<byte> data)
    {
        data = RecordJson.Trim(data);
        if (data.TrimStart(" \t\r\n"u8) is not [(byte)'{', ..])
        {
            return [];
        }

        var fields = new List<Field>();
        var searchStart = 0;
        var json = new Utf8JsonReader(data, Options);
        try
        {
            json.Read();
            while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
            {
                var name = ReadWantedName(ref json, ref searchStart);
                json.Read();
                var start = (int)json.TokenStartIndex;
                json.Skip();
                if (name is not null)
                {
                    fields.Add(ReadField(name, ref json, data[start..(int)json.BytesConsumed]));
                }
            }

            // Throws if anything follows the object.
            json.Read();
            return fields;
        }
        catch (JsonException)
        {
            return [];
        }
    }

    private static Field ReadField(string name, ref Utf8JsonReader json, ReadOnlySpan<byte> rawValue) =>
        json.TokenType switch
        {
            JsonTokenType.Null => new Field(name, null, null),
            JsonTokenType.True or JsonTokenType.False => new Field(name, SqlType.Boolean, json.GetBoolean()),
            JsonTokenType.Number when json.TryGetInt64(out var integer) => new Field(name, SqlType.Bigint, integer),
            JsonTokenType.Number when TryParseNumber(rawValue) is { } number =>
                new Field(name, PgTypes.Numeric, number),
            JsonTokenType.String when TryReadString(ref json) is { } text => Field.FromText(name, text),
            _ when Utf8.IsValid(rawValue) => new Field(name, PgTypes.Json, Encoding.UTF8.GetString(rawValue)),
            _ => new Field(name, SqlType.Bytes, rawValue.ToArray()),
        };

    /// <returns>Null if the number has more digits than a numeric holds.</returns>
    private static object? TryParseNumber(ReadOnlySpan<byte> rawValue)
    {
        try
        {
            return Decimals.Parse(Encoding.ASCII.GetString(rawValue));
        }
        catch (Exception e) when (e is OverflowException or FormatException)
        {
            return null;
        }
    }

    /// <returns>Null if the string is not UTF-8, or has half of a surrogate pair.</returns>
    private static string? TryReadString(ref Utf8JsonReader json)
    {
        try
        {
            return json.GetString();
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }

    /// <param name="searchStart">
    /// The index of the wanted name to try first. It advances past each match, because most records list their fields
    /// in column order.
    /// </param>
    /// <returns>Null if the field is not wanted.</returns>
    private string? ReadWantedName(ref Utf8JsonReader json, ref int searchStart)
    {
        if (_wanted is null || json.ValueIsEscaped)
        {
            return TryReadString(ref json);
        }

        for (var i = 0; i < _wanted.Length; i++)
        {
            var index = (searchStart + i) % _wanted.Length;
            if (json.ValueSpan.SequenceEqual(_wanted[index].Utf8))
            {
                searchStart = index + 1;
                return _wanted[index].Name;
            }
        }

        return null;
    }
}
