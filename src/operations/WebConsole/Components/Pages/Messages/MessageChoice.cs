using System.Globalization;
using Milena.Operations.Records;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Pages.Messages;

/// <summary>The search options of the messages page, as stored in its URL and edited in its form.</summary>
public sealed record MessageChoice
{
    public const int DefaultLimit = 50;
    public const int MaxLimit = 1000;
    public const string Latest = "latest";

    public RecordStart From { get; init; }

    /// <summary>The offset or time to begin at.</summary>
    public string? At { get; init; }

    public string? Key { get; init; }

    public string? Value { get; init; }

    public string? Header { get; init; }

    public string? Where { get; init; }

    /// <summary>Comma-separated partition numbers; null for all partitions.</summary>
    public string? Partitions { get; init; }

    public int Limit { get; init; } = DefaultLimit;

    public PartFormat KeyFormat { get; init; }

    public PartFormat ValueFormat { get; init; }

    /// <summary>Whether new messages appear as they come.</summary>
    public bool IsLive { get; init; }

    /// <summary>Whether the messages of aborted and open transactions are shown too.</summary>
    public bool ReadsUncommitted { get; init; }

    /// <summary>
    /// The key to read through the key index, as <see cref="LookupOf"/> writes it; null for a search.
    /// </summary>
    public string? Lookup { get; init; }

    /// <summary>The lowest version to show of that key, or <see cref="Latest"/>; null for the first.</summary>
    public string? Version { get; init; }

    /// <summary>Whether the options select all messages of the topic, without any filter.</summary>
    public bool IsOfAll =>
        From is RecordStart.Newest or RecordStart.Oldest && (Key ?? Value ?? Header ?? Where ?? Partitions) is null;

    /// <summary>Whether any option beyond the form's first line is set.</summary>
    public bool HasDetails =>
        Key is not null
        || Header is not null
        || Where is not null
        || Partitions is not null
        || ReadsUncommitted
        || Limit != DefaultLimit
        || KeyFormat != default
            || ValueFormat != default;

    /// <summary>The query parameters of the page's address. Null removes a parameter.</summary>
    public IReadOnlyDictionary<string, object?> ToAddress()
    {
        var startPosition = From is RecordStart.Offset or RecordStart.Time ? Given(At) : null;
        int? limit = Limit == DefaultLimit ? null : Limit;
        return new Dictionary<string, object?>
        {
            ["from"] = FormatUnlessDefault(From),
            ["at"] = startPosition,
            ["key"] = Given(Key),
            ["value"] = Given(Value),
            ["header"] = Given(Header),
            ["where"] = Given(Where),
            ["partition"] = Given(Partitions),
            ["limit"] = limit,
            ["keys"] = FormatUnlessDefault(KeyFormat),
            ["values"] = FormatUnlessDefault(ValueFormat),
            ["live"] = OmitIfFalse(IsLive),
            ["uncommitted"] = OmitIfFalse(ReadsUncommitted),
            ["lookup"] = Lookup,
            ["version"] = Version,
        };
    }

    /// <summary>Encodes a key for the URL. The 0x prefix keeps an empty key from becoming an empty parameter.</summary>
    public static string LookupOf(byte[] key) => $"0x{Convert.ToHexStringLower(key)}";

    /// <exception cref="FormatException"><see cref="Lookup"/> is not what <see cref="LookupOf"/> writes.</exception>
    public byte[] ReadLookup()
    {
        if (Lookup is not ['0', 'x', .. var hex])
        {
            throw new FormatException(string.Format(null, MessageTexts.NoLookup, Lookup));
        }

        return Convert.FromHexString(hex);
    }

    /// <returns>Null for only the latest record.</returns>
    /// <exception cref="FormatException"><see cref="Version"/> is no offset.</exception>
    public long? ReadVersion() => Version == Latest ? null : ReadOffset(Version ?? "0");

    /// <exception cref="FormatException">An option is invalid. The message says which.</exception>
    public RecordQuery ToQuery(string topic, int maxText)
    {
        var offset = From == RecordStart.Offset ? ReadOffset(At) : 0;
        var time = From == RecordStart.Time ? ReadTime(At) : default;
        var partitions = Partitions?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(ReadPartition)
            .ToList();
        var condition = Where is null ? null : RecordCondition.Parse(Where);
        return new(topic)
        {
            Start = From,
            Offset = offset,
            Time = time,
            Partitions = partitions,
            Filter = new RecordFilter(Key, Value, Header, condition),
            ReadCommitted = !ReadsUncommitted,
            KeyFormat = KeyFormat,
            ValueFormat = ValueFormat,
            MaxRecords = Math.Clamp(Limit, 1, MaxLimit),
            MaxText = maxText,
        };
    }

    /// <summary>Null for an empty form field.</summary>
    public static string? Given(string? text) => string.IsNullOrWhiteSpace(text) ? null : text;

    /// <returns>The type's default if the name is missing or unknown.</returns>
    public static T Read<T>(string? name)
        where T : struct, Enum =>
            Enum.TryParse<T>(name, ignoreCase: true, out var value) && Enum.IsDefined(value) ? value : default;

    private static string? FormatUnlessDefault<T>(T value)
        where T : struct, Enum => value.Equals(default(T)) ? null : value.ToString().ToLowerInvariant();

    private static bool? OmitIfFalse(bool flag) => flag ? true : null;

    private static long ReadOffset(string? text)
    {
        if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
        {
            throw new FormatException(string.Format(null, MessageTexts.NoOffset, text));
        }

        return offset;
    }

    private static DateTimeOffset ReadTime(string? text)
    {
        if (!DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
        {
            throw new FormatException(string.Format(null, MessageTexts.NoTime, text));
        }

        return time;
    }

    private static int ReadPartition(string text)
    {
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var partition))
        {
            throw new FormatException(string.Format(null, MessageTexts.NoPartition, text));
        }

        return partition;
    }
}
