using System.Buffers;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Testing;

/// <summary>
/// Checks the effects of statements against a test's assertions. Each ASSERT VALUES checks the next record of its topic, as in ksqlDB's test runner.
/// </summary>
internal sealed class Assertions(TestHost host)
{
    private readonly Dictionary<string, int> _checked = [];

    /// <exception cref="SqlException">The next record differs, or there is none.</exception>
    public void Check(AssertValues assert, Engine engine)
    {
        var source = engine.Find(assert.Expected.Name);
        var records = host.Records.Where(record => record.Topic == source.Topic).ToList();
        var index = _checked.GetValueOrDefault(source.Topic);
        _checked[source.Topic] = index + 1;
        if (index >= records.Count)
        {
            throw new SqlException($"Expected record {index + 1} of {source.Name}, and there are only {records.Count}.");
        }

        // Serialize the expected row as INSERT INTO does. That does not support windows, so the window is ignored.
        var row = assert.IsGone && assert.Expected.Columns.Count == 0
            ? assert.Expected with { Columns = [.. source.Keys.Select(column => column.Name)] }
            : assert.Expected;
        var plain = source with { Window = null, IsReadOnly = false, IsMaintained = false };
        var expected = RowInsertion.RecordOf(row, plain, engine.Settings);
        var value = assert.IsGone ? null : expected.Value;
        var record = records[index];
        var key = record.Key is { } bytes && source.Window is { } window ? bytes[..^KeyWindow.LengthOf(window)] : record.Key;
        if (source.IsMaintained)
        {
            // A view may write numbers in other forms than INSERT does, and a table without key columns has opaque keys.
            key = source.Keys.Count == 0 ? null : Rewritten(key, source.CreateKeyFormat());
            record = record with { Value = Rewritten(record.Value, source.CreateValueFormat()) };
        }

        if (!AreEqual(expected.Key, key) || !AreEqual(value, record.Value) || (expected.TimestampMs ?? record.TimestampMs) != record.TimestampMs)
        {
            throw new SqlException(
                $"Expected record {index + 1} of {source.Name} to be {Show(expected.Key, value, expected.TimestampMs)}, "
                    + $"and it is {Show(key, record.Value, record.TimestampMs)}.");
        }

        string Show(byte[]? shownKey, byte[]? shownValue, long? time) => SqlTests.Write(writer =>
        {
            writer.WriteStartObject();
            writer.WritePropertyName("key");
            TopicValues.WriteKey(writer, shownKey, plain);
            writer.WritePropertyName("value");
            TopicValues.WriteValue(writer, shownValue, plain);
            if (time is { } ms)
            {
                writer.WriteNumber("timestamp", ms);
            }

            writer.WriteEndObject();
        });
    }

    /// <exception cref="SqlException">The stream or table differs, or does not exist.</exception>
    public static void Check(AssertSource assert, Engine engine)
    {
        var source = engine.Find(assert.Name);
        var properties = new SourceProperties(assert.Properties);
        List<Column> Columns(bool isKey) =>
            [.. assert.Columns.Where(column => column.Kind is ColumnKind.Key == isKey && column.Kind is ColumnKind.Key or ColumnKind.Value)
                .Select(column => new Column(column.Name, column.Type))];
        Compare("type", assert.IsTable ? "TABLE" : "STREAM", source.IsTable ? "TABLE" : "STREAM");
        if (assert.Columns.Count > 0)
        {
            Compare("columns", (source with { Keys = Columns(isKey: true), Values = Columns(isKey: false) }).Schema, source.Schema);
        }

        Compare("topic", properties.Topic, source.Topic);
        Compare("key format", properties.KeyFormat, source.KeyFormat);
        Compare("value format", properties.ValueFormat, source.ValueFormat);

        void Compare(string what, string? expected, string actual)
        {
            if (expected is not null && expected != actual)
            {
                throw new SqlException($"Expected the {what} of {source.Name} to be {expected}, and found {actual}.");
            }
        }
    }

    private static byte[]? Rewritten(byte[]? bytes, RowFormat format)
    {
        if (bytes is null)
        {
            return null;
        }

        var writer = new ArrayBufferWriter<byte>();
        format.Write(format.Read(bytes), writer);
        return writer.WrittenSpan.ToArray();
    }

    private static bool AreEqual(byte[]? left, byte[]? right) =>
        left is null || right is null ? left is null && right is null : left.AsSpan().SequenceEqual(right);
}
