using System.Globalization;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire.Migrations;
using Values = System.Collections.Generic.Dictionary<string, string>;

namespace Milena.Metadata.Migrations;

/// <summary>
/// Mirrors as releases 0.3.0 to 0.5.0 store them: as the settings of broker resources that no request can name.
/// </summary>
/// <remarks>
/// Formatting must give every key that was parsed. A node of 0.5.0 removes a mirror only once all its keys are removed.
/// </remarks>
internal static class MirrorsAsSettings
{
    /// <summary>Every mirror has this key.</summary>
    public const string ClusterKey = "cluster";

    private const string MirrorKind = "mirror";
    private const string TopicKind = "mirrored";
    private const string EpochsKind = "mirror-epochs";
    private const string TruncationsKind = "mirror-truncations";

    private const string SettingPrefix = "setting.";
    private const string DeletedPrefix = "deleted.";
    private const string MarkPrefix = "mark.";
    private const string ConnectorPrefix = "mark.connector:";
    private const string LeaderPrefix = "leader.";
    private const string OffsetsPrefix = "offsets.";

    // A controller of 0.5.0 keeps marks that it does not know, but no other keys.
    private const string OwnerKey = "mark.owner";
    private const string OwnerProblemKey = "mark.owner-problem";

    private const int OffsetsPerValue = 1000;

    /// <summary>Indexed by <see cref="CopyKind"/>.</summary>
    private static readonly string[] CopyPrefixes =
        ["mark.rule.", "mark.quota.", "mark.user.", "mark.group.", "mark.hidden."];

    public static bool IsResource(ConfigResource resource) =>
        resource.Type == ConfigResourceType.Broker
        && SplitName(resource).Kind is MirrorKind or TopicKind or EpochsKind or TruncationsKind;

    /// <summary>The resources that a record may change.</summary>
    public static IEnumerable<ConfigResource> ListResources(IMessage record, MirrorsImage before) => record switch
    {
        MirrorRecord mirror => [GetResource(mirror.Name)],
        MirrorCopyRecord copy => [GetResource(copy.Mirror)],
        RemoveMirrorRecord mirror =>
        [
            .. before.TopicsOf(mirror.Name).Select(topic => GetResource(TopicKind, topic.Id)), GetResource(mirror.Name),
        ],
        MirroredTopicRecord topic => [GetResource(TopicKind, topic.TopicId)],
        MirrorEpochsRecord epochs => [GetResource(EpochsKind, epochs.TopicId)],
        TruncationRecord truncation => [GetResource(TruncationsKind, truncation.TopicId)],
        RemoveTopicRecord { TopicId: var id } =>
            [GetResource(TopicKind, id), GetResource(EpochsKind, id), GetResource(TruncationsKind, id)],
        _ => [],
    };

    /// <returns>No keys for a resource that does not exist.</returns>
    public static Values Format(ConfigResource resource, MirrorsImage mirrors)
    {
        var (kind, name) = SplitName(resource);
        var values = kind switch
        {
            MirrorKind => mirrors.ByName.TryGetValue(name, out var mirror) ? FormatMirror(mirror) : [],
            TopicKind => mirrors.Find(Guid.Parse(name)) is { } topic ? FormatTopic(topic) : [],
            EpochsKind => FormatList([.. mirrors.FirstEpochs.GetValueOrDefault(Guid.Parse(name), [])]),
            _ => mirrors.Truncations.GetValueOrDefault(Guid.Parse(name), []).SelectMany(FormatTruncation),
        };
        return values.Where(value => value.Value is not null).ToDictionary(value => value.Name, value => value.Value!);
    }

    /// <returns>
    /// No records for a topic's resource without keys. The same batch removes its topic or mirror, which implies that.
    /// </returns>
    public static IEnumerable<IMessage> Parse(ConfigResource resource, Values values, MirrorsImage mirrors)
    {
        var (kind, name) = SplitName(resource);
        return kind switch
        {
            MirrorKind when !values.ContainsKey(ClusterKey) => [new RemoveMirrorRecord { Name = name }],
            MirrorKind => [ParseMirror(name, values), .. ParseCopies(name, values, mirrors)],
            TopicKind when values.ContainsKey("mirror") => [ParseTopic(Guid.Parse(name), values)],
            EpochsKind when values.Count > 0 => [ParseEpochs(Guid.Parse(name), values)],
            TruncationsKind => ParseTruncations(Guid.Parse(name), values),
            _ => [],
        };
    }

    private static IEnumerable<(string Name, string? Value)> FormatMirror(MirrorImage mirror) =>
    [
        (ClusterKey, mirror.SourceClusterId),
        ("paused", FormatFlag(mirror.IsPaused)),
        (OwnerKey, mirror.Owner),
        (OwnerProblemKey, mirror.OwnerProblem),
        .. mirror.Settings.All.Select(setting => (SettingPrefix + setting.Key, (string?)setting.Value)),
        .. mirror.Deleted.Select(topic => (DeletedPrefix + topic, FormatFlag(isSet: true))),
        .. mirror.Connectors.Select(connector => (ConnectorPrefix + connector.Key, FormatWord(connector.Value))),
        .. mirror.Copies.Select(copy => (CopyPrefixes[(int)copy.Key.Kind] + copy.Key.Digest, FormatCopy(copy.Value))),
    ];

    private static MirrorRecord ParseMirror(string name, Values values) => new()
    {
        Name = name,
        SourceClusterId = values[ClusterKey],
        IsPaused = values.ContainsKey("paused"),
        Owner = values.GetValueOrDefault(OwnerKey),
        OwnerProblem = values.GetValueOrDefault(OwnerProblemKey),
        Settings =
        [
            .. SelectWithPrefix(values, SettingPrefix)
                .Select(setting => new MirrorRecord.Setting { Name = setting.Key, Value = setting.Value }),
        ],
        DeletedTopics = [.. SelectWithPrefix(values, DeletedPrefix).Keys],
        Connectors =
        [
            .. SelectWithPrefix(values, ConnectorPrefix).Select(connector => new MirrorRecord.Connector
            {
                Name = connector.Key,
                State = (sbyte)Enum.Parse<CopiedConnectorState>(connector.Value, ignoreCase: true),
            }),
        ],
    };

    /// <summary>Gives <c>[PENDING/][late/|kept/]DIGEST</c>.</summary>
    private static string? FormatCopy(CopiedValue copy)
    {
        var retention = copy.Retention == CopyRetention.Default ? null : FormatWord(copy.Retention);
        string?[] parts = [copy.PendingDigest, retention, copy.Digest];
        return string.Join('/', parts.OfType<string>());
    }

    private static CopiedValue ParseCopy(string text) => text.Split('/') switch
    {
        ["late", var digest] => new(digest, PendingDigest: null, CopyRetention.Late),
        ["kept", var digest] => new(digest, PendingDigest: null, CopyRetention.Kept),
        [var pending, "late", var digest] => new(digest, pending, CopyRetention.Late),
        [var pending, var digest] => new(digest, pending, CopyRetention.Default),
        _ => new(text, PendingDigest: null, CopyRetention.Default),
    };

    private static IEnumerable<IMessage> ParseCopies(string mirror, Values values, MirrorsImage mirrors)
    {
        var copies = Enum.GetValues<CopyKind>()
            .SelectMany(kind => SelectWithPrefix(values, CopyPrefixes[(int)kind]), (kind, copy) => (kind, copy))
            .ToDictionary(entry => new CopyKey(entry.kind, entry.copy.Key), entry => ParseCopy(entry.copy.Value));
        var stored = mirrors.ByName.GetValueOrDefault(mirror)?.Copies ?? [];
        return
            from key in copies.Keys.Union(stored.Keys)
            where copies.GetValueOrDefault(key) != stored.GetValueOrDefault(key)
            select MirrorRecords.CreateCopyRecord(mirror, key, copies.GetValueOrDefault(key));
    }

    private static IEnumerable<(string Name, string? Value)> FormatTopic(MirroredTopic topic) =>
    [
        ("mirror", topic.Mirror),
        ("name", topic.Name),
        ("source", topic.SourceTopicId.ToString("N")),
        ("state", FormatNumber((long)topic.State)),
        ("epoch", FormatNumber(topic.Epoch)),
        ("since", FormatNumber(topic.Since.ToUnixTimeMilliseconds())),
        ("forced", FormatFlag(topic.IsForced)),
        ("paused", FormatFlag(topic.IsPausedItself)),
        ("note", topic.Note),
        .. FormatList(topic.SwitchOffsets),
        .. MirrorMarks.Format(topic.Progress).Select(mark => (MarkPrefix + mark.Key, (string?)mark.Value)),
    ];

    private static MirroredTopicRecord ParseTopic(Guid id, Values values) => new()
    {
        TopicId = id,
        Name = values["name"],
        Mirror = values["mirror"],
        SourceTopicId = Guid.Parse(values["source"]),
        State = (sbyte)ParseNumber(values["state"]),
        Epoch = (int)ParseNumber(values["epoch"]),
        SinceMs = ParseNumber(values["since"]),
        IsForced = values.ContainsKey("forced"),
        IsPaused = values.ContainsKey("paused"),
        Note = values.GetValueOrDefault("note"),
        SwitchOffsets = [.. ParseList(values)],
        Progress = MirrorMarks.Parse(SelectWithPrefix(values, MarkPrefix)).Encode(),
    };

    private static MirrorEpochsRecord ParseEpochs(Guid topicId, Values values) =>
        new() { TopicId = topicId, FirstEpochs = [.. ParseList(values).Select(epoch => (int)epoch)] };

    private static IEnumerable<(string Name, string? Value)> FormatTruncation(KeyValuePair<int, TruncationOrder> order)
    {
        var partition = FormatNumber(order.Key);
        var (leaderEpoch, offset, savedEndOffset) = order.Value.Truncation;
        return
        [
            (partition, AlterMirrorTexts.FormatTruncation(leaderEpoch, offset, savedEndOffset)),
            (LeaderPrefix + partition, FormatNumber(order.Value.LeaderId)),
        ];
    }

    private static IEnumerable<IMessage> ParseTruncations(Guid topicId, Values values) =>
        from leader in SelectWithPrefix(values, LeaderPrefix)
        let truncation = AlterMirrorTexts.ParseTruncation(leader.Key, values[leader.Key])
        select new TruncationRecord
        {
            TopicId = topicId,
            PartitionIndex = truncation.PartitionIndex,
            LeaderId = (int)ParseNumber(leader.Value),
            LeaderEpoch = truncation.LeaderEpoch,
            Offset = truncation.Offset,
            SavedEndOffset = truncation.SavedEndOffset,
        };

    /// <summary>One number for each partition, in chunks that fit a setting.</summary>
    private static IEnumerable<(string Name, string? Value)> FormatList(IEnumerable<long> numbers) =>
        from chunk in numbers.Chunk(OffsetsPerValue).Index()
        let name = OffsetsPrefix + FormatNumber(chunk.Index).PadLeft(6, '0')
        select (name, (string?)string.Join(',', chunk.Item.Select(FormatNumber)));

    private static IEnumerable<long> ParseList(Values values) => SelectWithPrefix(values, OffsetsPrefix)
        .OrderBy(chunk => ParseNumber(chunk.Key))
        .SelectMany(chunk => chunk.Value.Split(','))
        .Select(ParseNumber);

    private static Values SelectWithPrefix(Values values, string prefix) => values
        .Where(value => value.Key.StartsWith(prefix, StringComparison.Ordinal))
        .ToDictionary(value => value.Key[prefix.Length..], value => value.Value);

    private static (string? Kind, string Name) SplitName(ConfigResource resource) =>
        resource.Name.Split(':', 2) is [var kind, var name] ? (kind, name) : (null, resource.Name);

    private static ConfigResource GetResource(string mirror) =>
        new(ConfigResourceType.Broker, $"{MirrorKind}:{mirror}");

    private static ConfigResource GetResource(string kind, Guid topicId) =>
        new(ConfigResourceType.Broker, $"{kind}:{topicId:N}");

    private static string? FormatWord(Enum value) => value.ToString().ToLowerInvariant();

    private static string? FormatFlag(bool isSet) => isSet ? "true" : null;

    private static string FormatNumber(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static long ParseNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
