using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Changes some fields of a JSON object, and keeps the names, order and bytes of all others.</summary>
internal static class JsonMerge
{
    /// <param name="stored">The object that a producer has written.</param>
    /// <param name="before">Its row, as the table's format writes it: one field for each column.</param>
    /// <param name="after">The updated row, in the same form.</param>
    /// <param name="addsAllFields">Whether a column that the object lacks is added even if it has not changed.</param>
    /// <returns>Null if <paramref name="stored"/> is no valid JSON object.</returns>
    public static byte[]? TryApply(byte[] stored, byte[] before, byte[] after, bool addsAllFields)
    {
        try
        {
            using var storedDocument = JsonDocument.Parse(stored);
            using var beforeDocument = JsonDocument.Parse(before);
            using var afterDocument = JsonDocument.Parse(after);
            var columns = beforeDocument.RootElement.EnumerateObject().Zip(
                afterDocument.RootElement.EnumerateObject(),
                (old, updated) => new Column(updated, !GetBytes(old.Value).SequenceEqual(GetBytes(updated.Value))));
            return Merge(storedDocument.RootElement, [.. columns], addsAllFields);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static byte[] Merge(JsonElement stored, List<Column> columns, bool addsAllFields)
    {
        var output = new ArrayBufferWriter<byte>();
        var present = new HashSet<string>();
        output.Write("{"u8);
        foreach (var property in stored.EnumerateObject())
        {
            var column = FindColumn(columns, property.Name, stored);
            WriteField(output, property, column is { IsChanged: true } ? column.Field.Value : property.Value);
            if (column is not null)
            {
                present.Add(column.Name);
            }
        }

        foreach (var column in columns.Where(column => addsAllFields || column.IsChanged))
        {
            if (!present.Contains(column.Name))
            {
                WriteField(output, column.Field, column.Field.Value);
            }
        }

        output.Write("}"u8);
        return output.WrittenSpan.ToArray();
    }

    /// <summary>As the format reads it: a column in upper case takes any spelling, unless its own is there.</summary>
    private static Column? FindColumn(List<Column> columns, string name, JsonElement stored)
    {
        if (columns.Find(column => column.Name == name) is { } exact)
        {
            return exact;
        }

        var upperCase = name.ToUpperInvariant();
        return columns.Find(column => column.Name == upperCase && !stored.TryGetProperty(upperCase, out _));
    }

    private static void WriteField(ArrayBufferWriter<byte> output, JsonProperty name, JsonElement value)
    {
        var isFirst = output.WrittenCount == 1;
        output.Write(isFirst ? "\""u8 : ",\""u8);
        output.Write(JsonMarshal.GetRawUtf8PropertyName(name));
        output.Write("\":"u8);
        output.Write(GetBytes(value));
    }

    private static ReadOnlySpan<byte> GetBytes(JsonElement value) => JsonMarshal.GetRawUtf8Value(value);

    private sealed record Column(JsonProperty Field, bool IsChanged)
    {
        public string Name { get; } = Field.Name;
    }
}
