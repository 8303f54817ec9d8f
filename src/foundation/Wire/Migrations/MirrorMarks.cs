using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Wire.Migrations;

/// <summary>
/// A <see cref="MirrorTopicProgress"/> as the named texts ("marks") of releases 0.3.0 to 0.5.0. They store these in the
/// metadata, and send them in version 0 of DescribeMirrors.
/// </summary>
/// <remarks>
/// Formatting must give every mark that was parsed. A node of 0.5.0 removes a topic only once all its marks are
/// removed.
/// </remarks>
internal static class MirrorMarks
{
    public const string FailoverRequest = "failover.request";

    private const string SourceLeaderEpoch = "source.leader.epoch";
    private const string FirstPartitionCount = "partitions.first";
    private const string RewindPoint = "rewind.point";
    private const string SkippedBy = "skipped.by";
    private const string PausedQueries = "queries.paused";
    private const string CutoverId = "switch.id";
    private const string CutoverTimeout = "switch.patience.ms";
    private const string SwitchedAt = "switch.at.ms";
    private const string ForcedEnds = "switch.ends";
    private const string DeliveriesSince = "deliveries.since.";
    private const string DeliveriesUnchecked = "deliveries.unchecked.";
    private const string FailoverCompleted = "failover.completed";
    private const string FailoverReport = "failover.report";
    private const string Superseded = "source.superseded";
    private const string FailbackOpen = "back.open";
    private const string Checkpoints = "back";
    private const string SetAsideEpoch = "back.set-aside.epoch";
    private const string PendingForks = "back.set-aside.forks";

    private const int MaxMarkBytes = 32_000;
    private const int EndsPerMark = 500;
    private const int CheckpointsPerMark = 1000;

    /// <summary>The progress of a topic in a response of any version.</summary>
    public static MirrorTopicProgress Read(DescribeMirrorsResponse.DescribedTopic topic) => topic.Progress.IsEmpty
        ? Parse(topic.Marks.ToDictionary(mark => mark.Name, mark => mark.Value))
        : MirrorTopicProgress.Decode(topic.Progress);

    public static List<DescribeMirrorsResponse.Mark> Describe(MirrorTopicProgress progress) =>
        [.. Format(progress).Select(mark => new DescribeMirrorsResponse.Mark { Name = mark.Key, Value = mark.Value })];

    public static MirrorTopicProgress Parse(IReadOnlyDictionary<string, string> marks)
    {
        return new MirrorTopicProgress
        {
            SourceLeaderEpoch = (int)FindNumber(SourceLeaderEpoch),
            FirstPartitionCount = (int)FindNumber(FirstPartitionCount),
            RewindPoint = marks.TryGetValue(RewindPoint, out var point) ? ParseRewindPoint(point) : null,
            SkippingGroup = marks.GetValueOrDefault(SkippedBy),
            PausedQueries = [.. marks.GetValueOrDefault(PausedQueries)?.Split('\n') ?? []],
            CutoverId = FindId(CutoverId),
            CutoverTimeoutMs = (int)Math.Max(0, FindNumber(CutoverTimeout)),
            SwitchedAtMs = FindNumber(SwitchedAt),
            ForcedCutoverId = FindId(ForcedEnds),
            ForcedEnds = [.. ReadChunks(marks, ForcedEnds).Select(ParseEnd)],
            DeliveryChecks = [.. ListScheduleTopics(marks).Select(ParseDeliveryCheck)],
            FailoverId = FindId(FailoverRequest),
            CompletedFailoverId = FindId(FailoverCompleted),
            FailoverReport = marks.TryGetValue(FailoverReport, out var report) ? ParseReport(report) : null,
            Supersession = (sbyte)Enum.Parse<Supersession>(
                marks.GetValueOrDefault(Superseded, "none"), ignoreCase: true),
            FailbackSwitchedAtMs = FindNumber(FailbackOpen),
            FailbackCheckpoints = [.. ReadChunks(marks, Checkpoints).Select(ParseNumber)],
            SetAsideEpoch = (int)FindNumber(SetAsideEpoch),
            PendingForks =
            [
                .. TopicForks.Parse(marks.GetValueOrDefault(PendingForks)).All.Select(
                    fork => new MirrorTopicProgress.Fork { Id = fork.Id, StartOffsets = [.. fork.StartOffsets] }),
            ],
        };

        long FindNumber(string name) => marks.TryGetValue(name, out var text) ? ParseNumber(text) : -1;

        Guid FindId(string name) => marks.TryGetValue(name, out var text) ? Guid.Parse(text) : Guid.Empty;

        MirrorTopicProgress.DeliveryCheck ParseDeliveryCheck(string id) => new()
        {
            ScheduleTopicId = Guid.Parse(id),
            SinceMs = FindNumber(DeliveriesSince + id),
            UncheckedCount = (int)Math.Max(0, FindNumber(DeliveriesUnchecked + id)),
        };
    }

    /// <remarks>Leaves out a rewind point or a list of queries that is too long, as those releases do.</remarks>
    public static Dictionary<string, string> Format(MirrorTopicProgress progress)
    {
        var supersession = (Supersession)progress.Supersession;
        var forks = TopicForks.Of(progress.PendingForks.Select(fork => new TopicFork(fork.Id, [.. fork.StartOffsets])));
        var marks = new Dictionary<string, string?>
        {
            [SourceLeaderEpoch] = FormatNumber(progress.SourceLeaderEpoch),
            [FirstPartitionCount] = FormatNumber(progress.FirstPartitionCount),
            [RewindPoint] = progress.RewindPoint is { } point ? FormatRewindPoint(point) : null,
            [SkippedBy] = progress.SkippingGroup,
            [PausedQueries] = progress.PausedQueries.Count > 0 ? string.Join('\n', progress.PausedQueries) : null,
            [CutoverId] = FormatId(progress.CutoverId),
            [CutoverTimeout] = progress.CutoverId != Guid.Empty ? FormatNumber(progress.CutoverTimeoutMs) : null,
            [SwitchedAt] = FormatNumber(progress.SwitchedAtMs),
            [ForcedEnds] = FormatId(progress.ForcedCutoverId),
            [FailoverRequest] = FormatId(progress.FailoverId),
            [FailoverCompleted] = FormatId(progress.CompletedFailoverId),
            [FailoverReport] = progress.FailoverReport is { } report ? FormatReport(report) : null,
            [Superseded] = supersession != Supersession.None ? supersession.ToString().ToLowerInvariant() : null,
            [FailbackOpen] = FormatNumber(progress.FailbackSwitchedAtMs),
            [SetAsideEpoch] = FormatNumber(progress.SetAsideEpoch),
            [PendingForks] = forks.All.IsEmpty ? null : forks.ToSetting(),
        };
        var ends = progress.ForcedEnds.Select(end => $"{FormatNumber(end.EndOffset)}:{FormatNumber(end.StableOffset)}");
        AddChunks(ForcedEnds, ends, EndsPerMark);
        var checkpoints = progress.FailbackCheckpoints.Select(offset => offset.ToString(CultureInfo.InvariantCulture));
        AddChunks(Checkpoints, checkpoints, CheckpointsPerMark);
        foreach (var check in progress.DeliveryChecks)
        {
            marks[DeliveriesSince + check.ScheduleTopicId] = FormatNumber(check.SinceMs);
            marks[DeliveriesUnchecked + check.ScheduleTopicId] =
                check.UncheckedCount > 0 ? FormatNumber(check.UncheckedCount) : null;
        }

        return marks.Where(mark => mark.Value is not null && Encoding.UTF8.GetByteCount(mark.Value) <= MaxMarkBytes)
            .ToDictionary(mark => mark.Key, mark => mark.Value!);

        void AddChunks(string name, IEnumerable<string> items, int chunkSize)
        {
            foreach (var (index, chunk) in items.Chunk(chunkSize).Index())
            {
                marks[$"{name}.{index}"] = string.Join(',', chunk);
            }
        }
    }

    private static IEnumerable<string> ReadChunks(IReadOnlyDictionary<string, string> marks, string name) =>
        Enumerable.Range(0, marks.Count)
            .Select(index => marks.GetValueOrDefault($"{name}.{index}"))
            .TakeWhile(chunk => chunk is not null)
            .SelectMany(chunk => chunk!.Split(','));

    private static IEnumerable<string> ListScheduleTopics(IReadOnlyDictionary<string, string> marks) => marks.Keys
        .Where(name => name.StartsWith("deliveries.", StringComparison.Ordinal))
        .Select(name => name[(name.LastIndexOf('.') + 1)..])
        .Distinct()
        .Order(StringComparer.Ordinal);

    private static MirrorTopicProgress.PartitionEnd ParseEnd(string pair)
    {
        var offsets = pair.Split(':');
        return new() { EndOffset = ParseNumber(offsets[0]), StableOffset = ParseNumber(offsets[1]) };
    }

    private static MirrorTopicProgress.GroupPosition ParseRewindPoint(string json)
    {
        var point = JsonNode.Parse(json)!;
        var inputs =
            from topic in point["Offsets"]!.AsObject()
            from partition in topic.Value!.AsObject()
            select new MirrorTopicProgress.InputOffset
            {
                Topic = topic.Key,
                Partition = (int)ParseNumber(partition.Key),
                Offset = (long)partition.Value!,
            };
        return new() { SwitchedAtMs = ParseNumber((string?)point["LastCutover"] ?? "-1"), Inputs = [.. inputs] };
    }

    private static string FormatRewindPoint(MirrorTopicProgress.GroupPosition point)
    {
        var offsets = new JsonObject();
        foreach (var input in point.Inputs)
        {
            offsets[input.Topic] ??= new JsonObject();
            offsets[input.Topic]![FormatNumber(input.Partition)!] = input.Offset;
        }

        return new JsonObject { ["LastCutover"] = FormatNumber(point.SwitchedAtMs), ["Offsets"] = offsets }
            .ToJsonString();
    }

    /// <summary>A report has a line for each note, with severity, subject and text.</summary>
    private static List<MirrorTopicProgress.Remark> ParseReport(string report) =>
    [
        .. from line in report.Split('\n', StringSplitOptions.RemoveEmptyEntries)
           let fields = line.Split('\t')
           select new MirrorTopicProgress.Remark
           {
               IsWarning = fields[0] == "warning",
               Subject = fields[1],
               Text = fields[2],
           },
    ];

    private static string FormatReport(List<MirrorTopicProgress.Remark> notes)
    {
        const int LastLineBytes = 100;
        var lines = new List<string>();
        var bytes = 0;
        foreach (var note in notes)
        {
            var line = $"{(note.IsWarning ? "warning" : "note")}\t{ToField(note.Subject)}\t{ToField(note.Text)}";
            bytes += Encoding.UTF8.GetByteCount(line) + 1;
            if (bytes > MaxMarkBytes - LastLineBytes)
            {
                lines.Add($"note\treport\t{notes.Count - lines.Count} more notes are left out.");
                break;
            }

            lines.Add(line);
        }

        return string.Join('\n', lines);

        static string ToField(string text) => text.ReplaceLineEndings(" ").Replace('\t', ' ');
    }

    private static long ParseNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static string? FormatNumber(long number) =>
        number < 0 ? null : number.ToString(CultureInfo.InvariantCulture);

    private static string? FormatId(Guid id) => id == Guid.Empty ? null : id.ToString("N");
}
