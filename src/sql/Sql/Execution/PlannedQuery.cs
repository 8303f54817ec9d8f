using System.Buffers;
using Milena.Client;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>The output of a planned query, before it has a name and a topic.</summary>
/// <param name="Keys">The columns of the results' keys.</param>
/// <param name="Window">The windows of the results' keys; null where they have none.</param>
/// <param name="Results">
/// The rows, with the columns of <paramref name="Values"/>. A record without a value is a table's tombstone.
/// </param>
internal sealed record PlannedQuery(
    StreamsBuilder Builder,
    bool IsTable,
    IReadOnlyList<Column> Keys,
    IReadOnlyList<Column> Values,
    WindowClause? Window,
    Input From,
    KStream<SqlKey, object?[]> Results)
{
    public static readonly ISerde<SqlKey?> NoKey = new NoKeys();

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _keyWithoutWindow;

    /// <summary>For a push query: the names of the selected columns, which are its <see cref="Values"/>.</summary>
    public IReadOnlyList<string> Names { get; init; } = [];

    /// <summary>For each selected column, the index of the key column that it repeats, or null.</summary>
    public IReadOnlyList<int?> KeyOfValue { get; init; } = [];

    /// <summary>Writes the results to the sink's topic, in the sink's formats.</summary>
    public void Write(Source sink)
    {
        var format = sink.CreateValueFormat();
        var stream = Results;
        if (RowTime.Of(sink) is { } time)
        {
            stream = stream.ProcessValues(time.CreateWriter);
        }

        if (format.IsBare)
        {
            // An unwrapped single value that is null becomes a record without a value.
            stream = stream.MapValues(row => row is [null] ? null! : row);
        }

        if (sink.Keys.Count == 0)
        {
            stream.SelectKey<SqlKey?>((_, _) => null).To(sink.Topic, NoKey, format);
            return;
        }

        var keys = sink.CreateKeyFormat();
        var keySerde = new KeyFormat(keys, sink.Window);
        if (sink.Window is null)
        {
            stream.To(sink.Topic, keySerde, format);
            return;
        }

        stream.To(
            sink.Topic,
            keySerde,
            format,
            (topic, key, _, partitions) => PartitionWithoutWindow(key, keys, topic, partitions));
    }

    /// <summary>
    /// Partitions by the key without its window, so that all windows of a key are in one partition, as in Kafka
    /// Streams.
    /// </summary>
    private static int? PartitionWithoutWindow(SqlKey? key, RowFormat keys, string topic, int partitions)
    {
        if (key is null)
        {
            return null;
        }

        if (partitions == 1)
        {
            return 0;
        }

        _keyWithoutWindow ??= new ArrayBufferWriter<byte>();
        var bytes = _keyWithoutWindow;
        bytes.ResetWrittenCount();
        keys.Write(key.Values, bytes);
        return Partitioners.Murmur2(topic, bytes.WrittenSpan, true, partitions);
    }

    private sealed class NoKeys : ISerde<SqlKey?>
    {
        public void Write(SqlKey? value, IBufferWriter<byte> destination)
        {
        }

        public SqlKey? Read(ReadOnlySpan<byte> bytes) => null;
    }
}
