using Milena.Operations.Tests.Releases.Features;
using Milena.Support;

namespace Milena.Operations.Tests.Releases;

/// <summary>All features that a fixture's release has. They share the node, and take each step together.</summary>
internal sealed class Scenario(Fixture fixture)
{
    /// <summary>The mirror comes first, because it needs a registry that has given no ids yet.</summary>
    public List<Feature> Features { get; } =
    [
        .. new Feature[]
        {
            new Mirror(fixture),
            new PlainTopics(fixture),
            new TieredTopic(fixture),
            new KeyIndexedTopic(fixture),
            new ScheduledRecords(fixture),
            new IdempotentProducer(fixture),
            new EndedTransactions(fixture),
            new OpenTransaction(fixture),
            new ConsumerGroups(fixture),
            new ShareGroup(fixture),
            new DynamicSettings(fixture),
            new Users(fixture),
            new Subjects(fixture),
            new FileConnectors(fixture),
            new HalfReadCsvFile(fixture),
            new DatabaseConnectors(fixture),
            new InstalledPackage(fixture),
            new PersistentQueries(fixture),
            new MaterializedViews(fixture),
            new PostgresTables(fixture),
            new Journal(fixture),
        }.Where(feature => fixture.IsAtLeast(feature.FirstRelease) && (feature.IsInBackup || !fixture.IsRestored)),
    ];

    public async Task<Facts> ReadAsync()
    {
        var all = new Facts();
        await RunAsync("reading the state", Features, async feature =>
        {
            var facts = await ReadAsync(feature);
            lock (all)
            {
                foreach (var (subject, lines) in facts)
                {
                    all.Add(subject, lines);
                }
            }
        });
        return all;
    }

    /// <summary>Waits until each feature says what is expected. Services need a moment to load their state.</summary>
    public Task CheckAsync(string when, Facts expected) => RunAsync(when, Features, feature => Wait.UntilAsync(
        async () => (await ReadAsync(feature)).DescribeDifferences(expected), differences => differences.Length == 0));

    public Task ContinueAsync(int round) => RunAsync($"round {round}", Features, feature => feature.WorkAsync(round));

    /// <summary>Runs a step for each feature, and reports all that fail, with the warnings of the nodes.</summary>
    public async Task RunAsync(string name, IEnumerable<Feature> features, Func<Feature, Task> step)
    {
        var failures = string.Concat(await Task.WhenAll(features.Select(DescribeFailureAsync)));
        if (failures.Length > 0)
        {
            var warnings = string.Join('\n', fixture.Node.Log.Concat(fixture.MirrorSource.Log).Distinct());
            Assert.Fail($"{fixture.Release}, {name}:\n{failures}The nodes have logged:\n{warnings}");
        }

        async Task<string> DescribeFailureAsync(Feature feature)
        {
            var error = await Record.ExceptionAsync(() => Task.Run(() => step(feature)));
            return error is null ? "" : $"{feature.GetType().Name} has failed: {error}\n\n";
        }
    }

    private static async Task<Facts> ReadAsync(Feature feature)
    {
        var facts = new Facts();
        await feature.DescribeAsync(facts);
        return facts;
    }
}
