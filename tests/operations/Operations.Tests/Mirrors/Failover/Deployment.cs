using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover.Sites;

namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>
/// The source and target clusters of one test run. <see cref="Active"/> is the one that accepts writes.
/// </summary>
internal sealed class Deployment
{
    public const string Mirror = "first";

    private readonly string _runPrefix;

    /// <param name="run">The prefix of this run's topics and groups.</param>
    public Deployment(Site source, string run)
    {
        _runPrefix = run;
        Source = Active = source;
        History = new History(NameOf(Names.Stock));
    }

    public History History { get; }

    public Site Source { get; set; }

    /// <summary>Null until the first mirror starts.</summary>
    public MilenaSite? Target { get; set; }

    public Site Active { get; set; }

    /// <summary>Converts a name in the plan to the name used in the clusters, by adding the run's prefix.</summary>
    public string NameOf(string name) => $"{_runPrefix}-{name}";

    public async Task<List<TopicListing>> ListTopicsAsync(Site site) =>
        [
            .. (await site.Admin.ListTopicsAsync())
                .Where(topic => topic.Name.StartsWith(_runPrefix, StringComparison.Ordinal)),
        ];
}
