using System.Globalization;
using Milena.Schemas;

namespace Milena.Sql.Server.Entities;

/// <summary>A record as it is stored in a topic.</summary>
internal readonly record struct PrintedRecord(int Partition, DateTimeOffset Timestamp, byte[]? Key, byte[]? Value);

/// <summary>
/// Prints records as lines, and guesses their formats from the bytes. Each record rules out the formats that it does
/// not match.
/// </summary>
internal sealed class RecordPrinter
{
    private readonly Guess _keys;
    private readonly Guess _values;
    private string? _reportedKeyFormats;
    private string? _reportedValueFormats;

    /// <param name="registry">Null if there is no schema registry.</param>
    public RecordPrinter(ISchemaRegistry? registry)
    {
        _keys = new Guess(PrintableFormat.CreateKeyFormats(registry));
        _values = new Guess(PrintableFormat.CreateValueFormats(registry));
    }

    /// <summary>
    /// Lines that name the possible key and value formats, if these have changed since the last call.
    /// </summary>
    public IEnumerable<string> ReportChangedFormats()
    {
        if (_reportedKeyFormats != _keys.Names)
        {
            _reportedKeyFormats = _keys.Names;
            yield return $"Key format: {_reportedKeyFormats}";
        }

        if (_reportedValueFormats != _values.Names)
        {
            _reportedValueFormats = _values.Names;
            yield return $"Value format: {_reportedValueFormats}";
        }
    }

    /// <returns>One line per record, in the formats that are still possible after the last record.</returns>
    public async Task<IReadOnlyList<string>> PrintAsync(
        IReadOnlyList<PrintedRecord> records, CancellationToken cancellation)
    {
        // Examine the whole batch first, so that a format that a later record rules out is not used for the first
        // lines.
        foreach (var record in records)
        {
            await _keys.RuleOutFormatsAsync(record.Key, cancellation);
            await _values.RuleOutFormatsAsync(record.Value, cancellation);
        }

        var lines = new List<string>(records.Count);
        foreach (var record in records)
        {
            var time = FormatTimestamp(record.Timestamp);
            var key = await _keys.PrintAsync(record.Key, cancellation);
            var value = await _values.PrintAsync(record.Value, cancellation);
            lines.Add($"rowtime: {time}, key: {key}, value: {value}, partition: {record.Partition}");
        }

        return lines;
    }

    private static string FormatTimestamp(DateTimeOffset timestamp)
    {
        if (timestamp.ToUnixTimeMilliseconds() < 0)
        {
            return "N/A";
        }

        return timestamp.UtcDateTime.ToString("yyyy'/'MM'/'dd HH':'mm':'ss'.'fff 'Z'", CultureInfo.InvariantCulture);
    }

    /// <summary>Tracks the formats that match all keys, or all values, seen so far.</summary>
    private sealed class Guess(IEnumerable<PrintableFormat> formats)
    {
        private readonly List<PrintableFormat> _candidates = [.. formats];
        private bool _hasData;

        /// <summary>
        /// The names of the possible formats. The last format is omitted, because it matches any bytes.
        /// </summary>
        public string Names
        {
            get
            {
                if (!_hasData)
                {
                    return "unknown (no data yet)";
                }

                if (_candidates.Count <= 1)
                {
                    return "unknown (neither UTF-8 text nor another format that PRINT reads)";
                }

                return string.Join(" or ", _candidates.SkipLast(1).Select(format => format.Name));
            }
        }

        public async ValueTask RuleOutFormatsAsync(byte[]? data, CancellationToken cancellation)
        {
            if (data is null)
            {
                return;
            }

            _hasData = true;

            // Skip the last candidate, which matches any bytes.
            for (var i = _candidates.Count - 2; i >= 0; i--)
            {
                if (await _candidates[i].Print(data, cancellation) is null)
                {
                    _candidates.RemoveAt(i);
                }
            }
        }

        public async ValueTask<string> PrintAsync(byte[]? data, CancellationToken cancellation)
        {
            if (data is null)
            {
                return "<null>";
            }

            return await _candidates[0].Print(data, cancellation) ?? "<Failed to deserialize>";
        }
    }
}
