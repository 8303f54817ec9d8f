using Milena.Operations.Clusters;
using Milena.WebConsole.Components.Shared;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Pages.Overview;

/// <summary>Finds what is wrong with brokers and partitions.</summary>
internal static class ClusterFindings
{
    private const string TroubledTopics = "topics?trouble=true";

    public static IEnumerable<OverviewAlert> In(ClusterSurvey cluster)
    {
        foreach (var broker in cluster.Brokers)
        {
            if (broker.IsFenced)
            {
                yield return new OverviewAlert(
                    string.Format(null, OverviewTexts.BrokerAway, broker.Id, broker.Host), OverviewTexts.BrokerAwayRemedy, $"brokers/{broker.Id}");
            }

            foreach (var directory in broker.FailedDirectories)
            {
                yield return new OverviewAlert(
                    string.Format(null, OverviewTexts.DirectoryFailed, directory, broker.Id),
                    OverviewTexts.DirectoryFailedRemedy,
                    $"brokers/{broker.Id}");
            }
        }

        if (cluster.WithoutLeader is > 0 and var leaderless)
        {
            yield return new OverviewAlert(
                string.Format(null, OverviewTexts.WithoutLeader, Amounts.Count(leaderless)), OverviewTexts.WithoutLeaderRemedy, TroubledTopics);
        }

        if (cluster.UnderReplicated is > 0 and var incomplete)
        {
            yield return new OverviewAlert(
                string.Format(null, OverviewTexts.UnderReplicated, Amounts.Count(incomplete)),
                OverviewTexts.UnderReplicatedRemedy,
                TroubledTopics,
                IsError: false);
        }

        if (!cluster.HasNumbers)
        {
            yield return new OverviewAlert(OverviewTexts.NumbersLate, OverviewTexts.NumbersLateRemedy, "brokers", IsError: false);
        }
    }
}
