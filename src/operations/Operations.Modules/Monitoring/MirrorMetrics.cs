using Milena.Client;
using Milena.Host.Metrics;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Metrics;
using Milena.Operations.Mirrors;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>How far mirrors are behind their sources. The quorum's leader reports that for the whole cluster.</summary>
/// <remarks>A value that is not known has no series, so that it never looks like 0.</remarks>
internal sealed class MirrorMetrics(MetadataStore metadata, Func<QuorumStatus> quorum, Func<MilenaClient?> client)
    : IMetricsSource
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    private volatile IReadOnlyList<MirrorStatus> _mirrors = [];

    public async Task RefreshAsync(CancellationToken cancellation)
    {
        try
        {
            if (quorum().Role != QuorumRole.Leader
                || metadata.Current.Mirrors.IsEmpty
                || client() is not { } clusterClient)
            {
                _mirrors = [];
                return;
            }

            var survey = await clusterClient.Admin.SurveyMirrorsAsync(Timeout, cancellation);
            _mirrors = survey.Items;
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The scrape timed out, or the node is stopping. Drop the old values, so that a stale lag does not look
            // current.
            _mirrors = [];
        }
    }

    public void Write(MetricsText text)
    {
        var mirrors = _mirrors;
        var topics = mirrors.SelectMany(mirror => mirror.Topics.Select(topic => (Mirror: mirror.Name, Topic: topic)))
            .Take(MetricsPage.MaxPartitions)
            .ToList();
        text.Gauge("milena_mirror_topic_status", "1 for the state that a mirrored topic is in.");
        foreach (var (mirror, topic) in topics)
        {
            var status = MirrorStatus.WordsOf(topic.Health).Replace(' ', '_');
            text.Add(1, ("mirror", mirror), ("topic", topic.Name), ("status", status));
        }

        WriteTopicGauge(
            "lag_records", "Offsets that the source's topic has and this cluster lacks.", topic => topic.RecordsBehind);
        WriteTopicGauge(
            "lag_seconds",
            "Time since a mirrored topic last had all records of its source.",
            topic => topic.SinceInStep()?.TotalSeconds);
        WriteTopicGauge(
            "stopped_partitions",
            "Partitions of a mirrored topic that get no records because of an error.",
            topic => topic.Stopped().Count);

        text.Gauge(
            "milena_mirror_copy_age_seconds",
            "Time since a mirror last copied groups, schemas or another kind of thing.");
        foreach (var mirror in mirrors)
        {
            foreach (var round in mirror.Rounds.Where(round => round.Age is not null))
            {
                text.Add(round.Age!.Value.TotalSeconds, ("mirror", mirror.Name), ("kind", round.Kind));
            }
        }

        void WriteTopicGauge(string name, string help, Func<MirrorTopicStatus, double?> getValue)
        {
            text.Gauge($"milena_mirror_{name}", help);
            foreach (var (mirror, topic) in topics)
            {
                if (getValue(topic) is { } value)
                {
                    text.Add(value, ("mirror", mirror), ("topic", topic.Name));
                }
            }
        }
    }
}
