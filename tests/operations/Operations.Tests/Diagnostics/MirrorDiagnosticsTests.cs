using Milena.Client;
using Milena.Model;
using Milena.Operations.Connectors;
using Milena.Operations.Diagnostics;
using Milena.Operations.Flow;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors;
using Milena.Operations.Sql;
using Milena.Wire;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>Tests the health findings and the flow diagram that are derived from a mirror's status.</summary>
public sealed class MirrorDiagnosticsTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;
    private static readonly MirrorPartition InSync = new(0, 10, 10, false, TimeSpan.Zero, TimeSpan.Zero, null, false);
    private static readonly MirrorPartition SourceUnreachable =
        InSync with { Error = "No broker responds", CaughtUpAgo = TimeSpan.FromHours(1) };
    private static readonly MirrorRound SuccessfulRound = new("topics", TimeSpan.Zero, null, []);
    private static readonly MirrorRound FailedRound = new("groups", null, "It refuses.", []);

    [Fact]
    public void An_unreachable_source_gives_one_finding_and_the_time_since_the_last_sync()
    {
        var facts = CreateFacts(Mirror([Topic("a", SourceUnreachable), Topic("b", SourceUnreachable)], FailedRound));
        var finding = Assert.Single(Checks.Check(facts));
        Assert.Equal((Danger.Serious, new Subject(SubjectKind.Mirror, "old")), (finding.Danger, finding.Subject));
        Assert.Equal("The mirror old gets no records from its source kafka:9092: No broker responds.", finding.Problem);
        Assert.Equal(TimeSpan.FromHours(1), facts.Mirrors.Items[0].Topics[0].SinceInStep());
    }

    [Fact]
    public void Partitions_that_have_stopped_are_named() => Assert.Equal(
        "These partitions of the mirror old get no records: b-1. b-1: No broker responds.",
        Assert.Single(
            Checks.Check(
                CreateFacts(
                    Mirror(
                        [Topic("a", InSync), Topic("b", InSync, SourceUnreachable with { Partition = 1 })])))).Problem);

    [Fact]
    public void Mirror_lag_is_checked_against_the_consumer_group_lag_limits()
    {
        var behind = InSync with { EndOffset = 4, CaughtUpAgo = TimeSpan.FromMinutes(14) };
        var facts = CreateFacts(Mirror([Topic("a", behind)]));
        Assert.Empty(Checks.Check(facts with { Limits = LagLimits.Default with { Records = 6 } }));
        var firstCopy = CreateFacts(Mirror([Topic("a", behind with { CaughtUpAgo = null })]));
        Assert.Empty(Checks.Check(firstCopy));
        Facts[] late =
        [
            facts with { Limits = new(5, null) }, facts with { Limits = new(null, TimeSpan.FromMinutes(13)) },
            firstCopy with { At = Start.AddMinutes(16) },
        ];
        Assert.All(late,
            lagging => Assert.EndsWith(
                "far behind its source with these topics: a.", Assert.Single(Checks.Check(lagging)).Problem));
    }

    [Fact]
    public void A_warning_about_producers_on_the_source_is_serious_and_a_plain_note_raises_no_alert()
    {
        MirrorTopic[] switched = [Topic("a", InSync) with { State = MirrorState.Switched }];
        var note = new MirrorNote("a", "The source has writers.");
        Assert.Empty(
            Checks.Check(CreateFacts(Mirror(switched, SuccessfulRound with { Kind = "back", Notes = [note] }))));
        var finding = Assert.Single(
            Checks.Check(
                CreateFacts(
                    Mirror(
                        switched, SuccessfulRound with { Kind = "back", Notes = [note with { IsWarning = true }] }))));
        Assert.Equal(
            (Danger.Serious, "The mirror old warns of a: The source has writers."), (finding.Danger, finding.Problem));
    }

    [Fact]
    public void A_failed_synchronization_is_reported_until_all_topics_are_switched()
    {
        Assert.EndsWith(
            "on groups: It refuses.",
            Assert.Single(Checks.Check(CreateFacts(Mirror([Topic("a", InSync)], FailedRound)))).Problem);
        Assert.Empty(
            Checks.Check(CreateFacts(Mirror([Topic("a", InSync) with { State = MirrorState.Switched }], FailedRound))));
    }

    [Fact]
    public void A_paused_topic_raises_no_alert() =>
        Assert.Empty(Checks.Check(CreateFacts(Mirror([Topic("a", SourceUnreachable) with { IsPaused = true }]))));

    [Fact]
    public void Missing_mirror_status_keeps_existing_alerts_and_is_ignored_without_mirrors()
    {
        var silent = new Facts { Mirrors = new([], "silence") };
        Assert.Empty(Checks.Check(silent.Following(new Facts())));
        Assert.Equal(
            ["old stopped", "Mirrors"],
            Checks.Check(silent.Following(CreateFacts(Mirror([Topic("a", SourceUnreachable)]))))
                .Select(finding => finding.About));
    }

    [Fact]
    public void A_group_that_still_reads_at_the_source_is_neither_late_nor_abandoned()
    {
        Facts CreateFactsWithGroup(MirrorState state, int members) =>
            CreateFacts(Mirror([Topic("a", InSync) with { State = state }])) with
            {
                At = Start.AddHours(1),
                Groups =
                [
                    new(members, new GroupLag("g", [new PartitionLag(new TopicPartition("a", 0), 1, 10, Start)])),
                ],
            };
        Assert.Empty(Checks.Check(CreateFactsWithGroup(MirrorState.Following, members: 0)));
        Assert.Single(Checks.Check(CreateFactsWithGroup(MirrorState.Following, members: 1)));
        Assert.Single(Checks.Check(CreateFactsWithGroup(MirrorState.Switched, members: 0)));
    }

    [Fact]
    public void The_flow_leads_from_the_source_to_following_topics_and_back_from_returning_ones()
    {
        var mirror = Mirror(
        [
            Topic("in", SourceUnreachable), Topic("ours", InSync) with { State = MirrorState.Switched },
            Topic("out", InSync) with { State = MirrorState.Returning },
        ]);
        var map = new FlowSnapshot([], new Dictionary<string, GroupLag>(), [], [], SqlCatalog.Empty)
        {
            Mirrors = [mirror],
        }.ToMap();
        Assert.Equal(
            ["mirror:old>topic:in", "topic:out>mirror:old"], map.Lines.Select(line => $"{line.From}>{line.To}"));
        var box = Assert.Single(map.Boxes, flowBox => flowBox.Kind == FlowKind.Mirror);
        Assert.Equal(("kafka:9092", Condition.Failed, null), (box.Source, box.Condition, box.Lag));
    }

    private static Facts CreateFacts(MirrorStatus mirror) => new() { At = Start, Mirrors = new([mirror]) };

    private static MirrorStatus Mirror(MirrorTopic[] topics, MirrorRound? round = null) => MirrorStatus.Of(
        new MirrorDescription(
            "old",
            new Dictionary<string, string?> { ["bootstrap.servers"] = "kafka:9092" },
            "id",
            false,
            topics,
            [round ?? SuccessfulRound]));

    private static MirrorTopic Topic(string name, params MirrorPartition[] partitions) => new(
        name, Guid.Empty, Guid.Empty, partitions.Length, MirrorState.Following, 0, Start, false, false, null, [],
        partitions);
}
