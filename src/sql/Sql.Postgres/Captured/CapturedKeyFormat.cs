using System.Buffers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Captured;

/// <summary>Reads the keys of a captured table, with one column for each field.</summary>
/// <remarks>
/// A key with other fields than the declared ones is rejected, and so is one with another schema or converter. Such a
/// key has new bytes. Readers that compare bytes would have its row twice, and in those that compare values, the
/// tombstone of the old bytes would delete the new row.
/// </remarks>
/// <param name="columns">With their exact types.</param>
/// <param name="declared">
/// The schema of the keys when the table was created, named by <see cref="NamePrefix"/>. Plain JSON is read with it.
/// </param>
internal sealed class CapturedKeyFormat(
    IReadOnlyList<Column> columns, DataType declared, ISchemaRegistry? registry, bool isExact) : RowFormat(columns)
{
    public const string KeyChanged = "the database's table had another primary key when it was written";

    private const string FormChanged = "its key has another schema or converter than when this table was created";

    private readonly TypedRecords _records = new(registry);
    private readonly SchemaCodec _plainJson = SchemaCodec.ForJson(declared);
    private readonly ConditionalWeakTable<DataType, CapturedField[]> _fieldsBySchema = [];

    /// <summary>Identifies the bytes that hold or name the schema of a key.</summary>
    /// <returns>Null for plain JSON, which has none.</returns>
    public static string? NamePrefix(ReadOnlySpan<byte> prefix) =>
        prefix.IsEmpty ? null : Convert.ToHexString(SHA256.HashData(prefix), 0, length: 8);

    /// <summary>The names of the fields of a key in plain JSON.</summary>
    /// <exception cref="ChangeException">The key is no JSON object.</exception>
    public static List<string> ListPlainFields(ReadOnlySpan<byte> key)
    {
        try
        {
            var reader = new Utf8JsonReader(key);
            using var document = JsonDocument.ParseValue(ref reader);
            return [.. document.RootElement.EnumerateObject().Select(field => field.Name)];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new ChangeException("its key is neither a JSON object nor Avro", cause: e);
        }
    }

    public override void Write(object?[] value, IBufferWriter<byte> destination) =>
        throw new NotSupportedException("Only its connector writes a captured table.");

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        var key = _records.TryRead(bytes) ?? ReadPlainJson(bytes);
        if (!_fieldsBySchema.TryGetValue(key.Schema, out var fields))
        {
            if (NamePrefix(bytes[..key.PrefixLength]) != declared.Name)
            {
                throw new ChangeException(FormChanged);
            }

            fields = [.. Columns.Select(column => new CapturedField(key.Schema, column, isExact))];
            _fieldsBySchema.AddOrUpdate(key.Schema, fields);
        }

        var values = key.Value as object?[] ?? throw new ChangeException(KeyChanged);
        return Array.ConvertAll(fields, field => field.Read(values));
    }

    private TypedValue ReadPlainJson(ReadOnlySpan<byte> bytes)
    {
        if (!ListPlainFields(bytes).SequenceEqual(declared.Fields.Select(field => field.Name)))
        {
            throw new ChangeException(KeyChanged);
        }

        return new TypedValue(declared, _plainJson.Read(bytes), PrefixLength: 0);
    }
}
