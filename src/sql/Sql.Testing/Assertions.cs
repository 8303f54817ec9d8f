using System.Buffers;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Testing;

/// <summary>
/// Checks the effects of statements against a test's assertions. Each ASSERT VALUES checks the next record of its
/// topic, as in ksqlDB's test runner.
/// </summary>
internal sealed class Assertions(TestHost host)
{
    private readonly Dictionary<string, int> _checkedCountsByTopic = [];

    /// <exception cref="SqlException">The next record differs, or there is none.</exception>
    public void Check(AssertValues assert, Engine engine)
    {
        var source = engine.Find(assert.Expected.Name);
        var records = host.Records.Where(record => record.Topic == source.Topic).ToList();
        var index = _checkedCountsByTopic.GetValueOrDefault(source.Topic);
        _checkedCountsByTopic[source.Topic] = index + 1;
        if (index >= records.Count)
        {
            throw new SqlException(
                $"Expected record {index + 1} of {source.Name}, and there are only {records.Count}.");
        }

        var row = assert.Expected;
        if (assert.IsGone && row.Columns.Count == 0)
        {
            row = row with { Columns = [.. source.Keys.Select(column => column.Name)] };
        }

        // Serialize the expected row as INSERT INTO does. That does not support windows, so the window is ignored.
        var insertableSource = source with { Window = null, IsReadOnly = false, IsMaintained = false };
        var expected = RowInsertion.CreateRecord(row, insertableSource, engine.Settings);
        var value = assert.IsGone ? null : expected.Value;
        var record = records[index];
        var key = record.Key;
        if (key is not null && source.Window is { } window)
        {
            key = key[..^KeyWindow.LengthOf(window)];
        }

        if (source.IsMaintained)
        {
            // Normalize a view's record before comparing bytes. A view may format numbers differently from INSERT, and
            // a view without key columns has internal keys, which are ignored.
            key = source.Keys.Count == 0 ? null : Reserialize(key, source.CreateKeyFormat());
            record = record with { Value = Reserialize(record.Value, source.CreateValueFormat()) };
        }

        var hasExpectedTime = expected.TimestampMs is null || expected.TimestampMs == record.TimestampMs;
        if (!AreEqual(expected.Key, key) || !AreEqual(value, record.Value) || !hasExpectedTime)
        {
            throw new SqlException(
                $"Expected record {index + 1} of {source.Name} to be {FormatRecord(expected.Key, value, expected.TimestampMs)}, "
                    + $"and it is {FormatRecord(key, record.Value, record.TimestampMs)}.");
        }

        string FormatRecord(byte[]? keyBytes, byte[]? valueBytes, long? time) => SqlTests.WriteJson(writer =>
        {
            writer.WriteStartObject();
            writer.WritePropertyName("key");
            TopicValues.WriteKey(writer, keyBytes, insertableSource);
            writer.WritePropertyName("value");
            TopicValues.WriteValue(writer, valueBytes, insertableSource);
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
        AssertEqual("type", GetTypeName(assert.IsTable), GetTypeName(source.IsTable));
        if (assert.Columns.Count > 0)
        {
            var expectedSource =
                source with { Keys = GetColumns(ColumnKind.Key), Values = GetColumns(ColumnKind.Value) };
            AssertEqual("columns", expectedSource.Schema, source.Schema);
        }

        AssertEqual("topic", properties.Topic, source.Topic);
        AssertEqual("key format", properties.KeyFormat, source.KeyFormat);
        AssertEqual("value format", properties.ValueFormat, source.ValueFormat);

        static string GetTypeName(bool isTable) => isTable ? "TABLE" : "STREAM";

        List<Column> GetColumns(ColumnKind kind) =>
            [
                .. assert.Columns.Where(column => column.Kind == kind)
                    .Select(column => new Column(column.Name, column.Type)),
            ];

        void AssertEqual(string what, string? expected, string actual)
        {
            if (expected is not null && expected != actual)
            {
                throw new SqlException($"Expected the {what} of {source.Name} to be {expected}, and found {actual}.");
            }
        }
    }

    private static byte[]? Reserialize(byte[]? bytes, RowFormat format)
    {
        if (bytes is null)
        {
            return null;
        }

        var writer = new ArrayBufferWriter<byte>();
        format.Write(format.Read(bytes), writer);
        return writer.WrittenSpan.ToArray();
    }

    private static bool AreEqual(byte[]? left, byte[]? right)
    {
        if (left is null || right is null)
        {
            return left is null && right is null;
        }

        return left.AsSpan().SequenceEqual(right);
    }
}
