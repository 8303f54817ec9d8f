using System.Globalization;
using Milena.RestProxy.Records;
using Milena.RestProxy.V3.Documentation;

namespace Milena.RestProxy.V3.Consuming;

/// <summary>The parameters of a request to read a topic.</summary>
/// <param name="Group">Null reads all partitions without a group.</param>
/// <param name="Partitions">The partitions to read; null for all.</param>
/// <param name="Seen">The offsets from a reconnecting client's Last-Event-ID header; null for a new client.</param>
/// <param name="Limit">The maximum number of records; null if the client specifies none.</param>
/// <param name="Timeout">How long to wait for records; null if the client specifies no timeout.</param>
/// <param name="KeyFormat">
/// Null to detect the format of each record. The same applies to <paramref name="ValueFormat"/>.
/// </param>
internal sealed record ReadRequest(
    string? Group,
    IReadOnlyCollection<int>? Partitions,
    StartPoint Start,
    IReadOnlyDictionary<int, long>? Seen,
    long? Limit,
    TimeSpan? Timeout,
    EmbeddedFormat? KeyFormat,
    EmbeddedFormat? ValueFormat)
{
    public const string KeyFormatName = "key_format";
    public const string ValueFormatName = "value_format";

    private const string From = "from";
    private const string Partition = "partition";
    private const string GroupName = "group";
    private const string LimitName = "limit";
    private const string TimeoutName = "timeout";
    private const string LastEventId = "Last-Event-ID";
    private const int MaxTimeoutMs = 300_000;

    public static IReadOnlyList<QueryParameter> Parameters { get; } =
    [
        new(
            From,
            "Where to begin: end (the default), beginning, a time such as 2021-02-05T19:14:42Z, or the offset of each partition such as 0:15,1:7. "
                + "For a new group, beginning or end."),
        new(Partition, "The partitions to read, with commas in between. Left out: all."),
        new(GroupName, "The consumer group to read as a member of. It shares the partitions out, and remembers how far it has read."),
        new(LimitName, "The most records. A stream ends after them.", "integer"),
        new(TimeoutName, $"How many milliseconds to wait for records, at most {MaxTimeoutMs}. For JSON arrays.", "integer"),
        new(KeyFormatName, "AUTO, BINARY, JSON, STRING, AVRO, JSONSCHEMA or PROTOBUF. Each record says what it has got."),
        new(ValueFormatName, $"As {KeyFormatName}."),
    ];

    /// <exception cref="RejectedException">A parameter is unknown, or its value makes no sense.</exception>
    public static ReadRequest Parse(ClusterRequest request)
    {
        RejectUnknownParameters(request, Parameters);
        var read = new ReadRequest(
            GetNonEmptyParameter(request, GroupName),
            ParsePartitions(request),
            StartPoint.Parse(From, request.GetQueryValue(From)),
            ParseLastEventId(request),
            ParseOptionalNumber(request, LimitName, long.MaxValue),
            ParseTimeout(request),
            ParseFormat(KeyFormatName, request.GetQueryValue(KeyFormatName)),
            ParseFormat(ValueFormatName, request.GetQueryValue(ValueFormatName)));
        if (read.Group is null)
        {
            return read;
        }

        if (read.Partitions is not null)
        {
            throw V3Errors.BadRequest($"A group shares the partitions out itself: give {GroupName} or {Partition}.");
        }

        if (read.Start != StartPoint.Beginning && read.Start != StartPoint.End)
        {
            throw V3Errors.BadRequest(
                $"A new group begins with {From}=beginning or {From}=end, and a known one where it was.");
        }

        return read;
    }

    /// <summary>Rejects unknown names, because a typo would otherwise silently start the read elsewhere.</summary>
    public static void RejectUnknownParameters(ClusterRequest request, IReadOnlyList<QueryParameter> parameters)
    {
        foreach (var name in request.Http.Request.Query.Keys)
        {
            if (parameters.All(parameter => parameter.Name != name))
            {
                var knownNames = string.Join(", ", parameters.Select(parameter => parameter.Name));
                throw V3Errors.BadRequest($"There is no parameter {name}. There are {knownNames}.");
            }
        }
    }

    public static long ParseNumber(string name, string text, long max)
    {
        if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number > max)
        {
            throw V3Errors.BadRequest($"{name}={text} is no number from 0 to {max}.");
        }

        return number;
    }

    public static EmbeddedFormat? ParseFormat(string name, string? text)
    {
        if (string.IsNullOrEmpty(text) || text.Equals("auto", StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        return EmbeddedFormats.Find(text)
            ?? throw V3Errors.BadRequest(
                $"{name}={text} is unknown. Use AUTO, BINARY, JSON, STRING, AVRO, JSONSCHEMA or PROTOBUF.");
    }

    private static IReadOnlyCollection<int>? ParsePartitions(ClusterRequest request)
    {
        if (GetNonEmptyParameter(request, Partition) is not { } partitions)
        {
            return null;
        }

        return [.. partitions.Split(',').Select(text => (int)ParseNumber(Partition, text, int.MaxValue)).Distinct()];
    }

    private static SortedDictionary<int, long>? ParseLastEventId(ClusterRequest request)
    {
        var id = request.Http.Request.Headers[LastEventId].ToString();
        return id.Length > 0 ? Offsets.Parse(LastEventId, id) : null;
    }

    private static TimeSpan? ParseTimeout(ClusterRequest request)
    {
        if (ParseOptionalNumber(request, TimeoutName, MaxTimeoutMs) is not { } milliseconds)
        {
            return null;
        }

        return TimeSpan.FromMilliseconds(milliseconds);
    }

    private static long? ParseOptionalNumber(ClusterRequest request, string name, long max) =>
        GetNonEmptyParameter(request, name) is { } text ? ParseNumber(name, text, max) : null;

    private static string? GetNonEmptyParameter(ClusterRequest request, string name) =>
        request.GetQueryValue(name) is { Length: > 0 } text ? text : null;
}
