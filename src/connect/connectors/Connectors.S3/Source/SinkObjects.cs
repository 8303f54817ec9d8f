using System.Globalization;
using System.Text.RegularExpressions;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>
/// The objects that a sink has written for a range of records: their values, and optionally their keys and headers.
/// </summary>
/// <param name="Series">
/// The name prefix before the offset, shared by one partition's objects in one folder. The objects of a series are
/// written in offset order.
/// </param>
/// <param name="Offset">The offset of the first record.</param>
/// <param name="Values">Null for tombstones.</param>
internal sealed record SinkObject(
    string Topic,
    int Partition,
    string Series,
    long Offset,
    SinkObjectPart? Values,
    SinkObjectPart? Keys,
    SinkObjectPart? Headers)
{
    /// <summary>The part that determines the record count: the values, or the keys for tombstones.</summary>
    public SinkObjectPart Main => Values ?? Keys!;

    /// <summary>When the main part was written, in milliseconds since 1970.</summary>
    public long Written => Main.Listed.Written.ToUnixTimeMilliseconds();
}

/// <param name="Format">The name of the format class, such as <see cref="FormatConfig.Json"/>.</param>
internal sealed record SinkObjectPart(ListedObject Listed, string Format, bool IsGzip);

/// <summary>Finds the sink's objects in a listing, by the names that <see cref="ObjectNames"/> gives them.</summary>
internal sealed class SinkObjects
{
    private readonly Dictionary<string, (string Format, bool IsGzip)> _formatsByExtension = new()
    {
        [".json"] = (FormatConfig.Json, false),
        [".json.gz"] = (FormatConfig.Json, true),
        [".avro"] = (FormatConfig.Avro, false),
    };

    private readonly IReadOnlyList<string> _topics;
    private readonly Regex _namePattern;
    private readonly string _tombstoneFolder;

    public SinkObjects(ConfigValues config)
    {
        foreach (var (_, extension) in ParquetFormat.Codecs.Values)
        {
            _formatsByExtension[$"{extension}.parquet"] = (FormatConfig.Parquet, false);
        }

        var bytesExtension = config.GetString(FormatConfig.BytesExtension);
        if (!_formatsByExtension.ContainsKey(bytesExtension)
            || SinkConfig.GetSimpleClassName(config.Find(FormatConfig.ValuesFormat) ?? "") == FormatConfig.Bytes)
        {
            _formatsByExtension[bytesExtension] = (FormatConfig.Bytes, IsGzip: false);
            _formatsByExtension[$"{bytesExtension}.gz"] = (FormatConfig.Bytes, IsGzip: true);
        }

        var root = config.GetString(SinkConfig.TopicsDir).Trim();
        var delimiter = config.GetString(SinkConfig.DirectoryDelimiter);
        if (root.Length > 0)
        {
            root += delimiter;
        }

        _topics = config.GetList(SourceConfig.Topics);
        Prefixes = _topics.Count > 0 ? [.. _topics.Distinct().Select(topic => root + topic + delimiter)] : [root];
        _tombstoneFolder = delimiter + config.GetString(SinkConfig.TombstoneFolder) + delimiter;
        var directoryDelimiter = Regex.Escape(delimiter);
        var fileDelimiter = Regex.Escape(config.GetString(SinkConfig.FileDelimiter));

        // A name looks like topics/orders/partition=0/orders+0+0000000042.keys.json. The directory delimiter may also
        // occur inside a topic name, so prefer a match in which the file name repeats the topic. The second alternative
        // is for a topic that a transform has renamed.
        var folder = $@"((?<topic>[A-Za-z0-9._-]+){directoryDelimiter}.*{directoryDelimiter}\k<topic>|(?<topic>[A-Za-z0-9._-]+?){directoryDelimiter}.*)";
        _namePattern = new Regex(
            $"^(?<series>{Regex.Escape(root)}{folder}{fileDelimiter}(?<partition>[0-9]{{1,9}}){fileDelimiter})"
                + $@"0*(?<offset>[0-9]{{1,18}})(?<part>\.keys|\.headers)?(?<ending>{string.Join('|', _formatsByExtension.Keys.Select(Regex.Escape))})$",
            RegexOptions.ExplicitCapture);
    }

    /// <summary>The prefixes under which objects are listed.</summary>
    public IReadOnlyList<string> Prefixes { get; }

    /// <returns>The sink's objects in offset order, and the objects that do not follow its naming scheme.</returns>
    public (List<SinkObject> Objects, List<ListedObject> Others) ClassifyListing(IEnumerable<ListedObject> listing)
    {
        var found = new Dictionary<(string, long), SinkObject>();
        var others = new List<ListedObject>();
        // Skip empty entries, which are folders. Process the oldest first, so that the newer object wins if a sink has
        // rewritten the same records in another format.
        foreach (var listed in listing.Where(listedObject => listedObject.Size > 0)
            .OrderBy(listedObject => listedObject.Written))
        {
            if (_namePattern.Match(listed.Name) is not { Success: true, Groups: var name })
            {
                others.Add(listed);
                continue;
            }

            var series = name["series"].Value;
            var offset = long.Parse(name["offset"].ValueSpan, CultureInfo.InvariantCulture);
            var partition = int.Parse(name["partition"].ValueSpan, CultureInfo.InvariantCulture);
            var stored = found.GetValueOrDefault((series, offset))
                ?? new SinkObject(
                    name["topic"].Value, partition, series, offset, Values: null, Keys: null, Headers: null);
            var (format, isGzip) = _formatsByExtension[name["ending"].Value];
            var part = new SinkObjectPart(listed, format, isGzip);
            found[(series, offset)] = name["part"].Value switch
            {
                ".keys" => stored with { Keys = part },
                // The sink never writes headers in the bytes format, so parse them as JSON even if .json values are
                // read as bytes.
                ".headers" when format == FormatConfig.Bytes =>
                    stored with { Headers = part with { Format = FormatConfig.Json } },
                ".headers" => stored with { Headers = part },
                _ => stored with { Values = part },
            };
        }

        var objects = found.Values
            .Where(sinkObject => HasRecords(sinkObject) && IsWanted(sinkObject))
            .OrderBy(sinkObject => sinkObject.Offset);
        return ([.. objects], others);
    }

    private bool IsWanted(SinkObject stored) => _topics.Count == 0 || _topics.Contains(stored.Topic);

    /// <summary>
    /// A keys object without values holds tombstones only if it is in the tombstone folder. Elsewhere, its values
    /// object was deleted or has an unknown extension.
    /// </summary>
    private bool HasRecords(SinkObject stored) =>
        stored.Values is not null
        || (stored.Keys is not null && stored.Series.Contains(_tombstoneFolder, StringComparison.Ordinal));
}
