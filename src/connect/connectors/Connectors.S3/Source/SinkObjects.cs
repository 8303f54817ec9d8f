using System.Globalization;
using System.Text.RegularExpressions;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>
/// The objects that a sink has written for a range of records: their values, and optionally their keys and headers.
/// </summary>
/// <param name="Series">
/// The name up to the offset. The objects of a series appear in the order of their offsets.
/// </param>
/// <param name="Offset">That of the first record.</param>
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
    /// <summary>The part that says how many records there are.</summary>
    public SinkObjectPart Main => Values ?? Keys!;

    /// <summary>In milliseconds since 1970.</summary>
    public long Written => Main.Listed.Written.ToUnixTimeMilliseconds();
}

/// <param name="Format">The name of its class, such as <see cref="FormatConfig.Json"/>.</param>
internal sealed record SinkObjectPart(ListedObject Listed, string Format, bool IsGzip);

/// <summary>Finds the sink's objects in a listing, by the names that <see cref="ObjectNames"/> gives them.</summary>
internal sealed class SinkObjects
{
    private readonly Dictionary<string, (string Format, bool IsGzip)> _endings = new()
    {
        [".json"] = (FormatConfig.Json, false),
        [".json.gz"] = (FormatConfig.Json, true),
        [".avro"] = (FormatConfig.Avro, false),
    };

    private readonly IReadOnlyList<string> _topics;
    private readonly Regex _namePattern;
    private readonly string _tombstones;

    public SinkObjects(ConfigValues config)
    {
        foreach (var (_, extension) in ParquetFormat.Codecs.Values)
        {
            _endings[$"{extension}.parquet"] = (FormatConfig.Parquet, false);
        }

        var bytes = config.GetString(FormatConfig.BytesExtension);
        if (!_endings.ContainsKey(bytes)
            || SinkConfig.GetSimpleClassName(config.Find(FormatConfig.Values) ?? "") == FormatConfig.Bytes)
        {
            _endings[bytes] = (FormatConfig.Bytes, IsGzip: false);
            _endings[$"{bytes}.gz"] = (FormatConfig.Bytes, IsGzip: true);
        }

        var root = config.GetString(SinkConfig.TopicsDir).Trim();
        var delimiter = config.GetString(SinkConfig.DirectoryDelimiter);
        if (root.Length > 0)
        {
            root += delimiter;
        }

        _topics = config.GetList(SourceConfig.Topics);
        Prefixes = _topics.Count > 0 ? [.. _topics.Distinct().Select(topic => root + topic + delimiter)] : [root];
        _tombstones = delimiter + config.GetString(SinkConfig.TombstoneFolder) + delimiter;
        var inPath = Regex.Escape(delimiter);
        var inName = Regex.Escape(config.GetString(SinkConfig.FileDelimiter));

        // The delimiter of folders may be a letter of the topic. The end of the name has the topic too, unless a
        // transform has renamed it.
        var folder = $@"((?<topic>[A-Za-z0-9._-]+){inPath}.*{inPath}\k<topic>|(?<topic>[A-Za-z0-9._-]+?){inPath}.*)";
        _namePattern = new Regex(
            $"^(?<series>{Regex.Escape(root)}{folder}{inName}(?<partition>[0-9]{{1,9}}){inName})"
                + $@"0*(?<offset>[0-9]{{1,18}})(?<part>\.keys|\.headers)?(?<ending>{string.Join('|', _endings.Keys.Select(Regex.Escape))})$",
            RegexOptions.ExplicitCapture);
    }

    /// <summary>The prefixes under which objects are listed.</summary>
    public IReadOnlyList<string> Prefixes { get; }

    /// <returns>The objects in the order of their offsets, and those whose names are none of the sink's.</returns>
    public (List<SinkObject> Objects, List<ListedObject> Others) ClassifyListing(IEnumerable<ListedObject> listing)
    {
        var found = new Dictionary<(string, long), SinkObject>();
        var others = new List<ListedObject>();
        // Where a sink has written the same records again in another format, the newer object counts. Folders are
        // listed without bytes.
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
            var (format, isGzip) = _endings[name["ending"].Value];
            var part = new SinkObjectPart(listed, format, isGzip);
            found[(series, offset)] = name["part"].Value switch
            {
                ".keys" => stored with { Keys = part },
                // Headers are never written as bytes, even where the user reads lines of JSON as such.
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
    /// Keys without values in another folder are no tombstones: their values were deleted, or have an unknown ending.
    /// </summary>
    private bool HasRecords(SinkObject stored) =>
        stored.Values is not null
        || (stored.Keys is not null && stored.Series.Contains(_tombstones, StringComparison.Ordinal));
}
