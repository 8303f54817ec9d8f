using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Support;
using Milena.Testing;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>A source, and a cluster that mirrors it. Tests share them, so each uses names of its own.</summary>
public sealed class TwoClusters : IAsyncLifetime
{
    public const string Name = nameof(TwoClusters);

    public MilenaTestBroker Source { get; private set; } = null!;

    public MilenaTestBroker Own { get; private set; } = null!;

    /// <summary>The settings of a mirror of <paramref name="source"/>, with a short wait for writers.</summary>
    public static Dictionary<string, string> SettingsOf(MilenaTestBroker source, string topics, params (string Name, string Value)[] more)
    {
        var all = new Dictionary<string, string> { ["bootstrap.servers"] = source.BootstrapServers, ["topics"] = topics, ["switch.quiet.ms"] = "1" };
        Array.ForEach(more, setting => all[setting.Name] = setting.Value);
        return all;
    }

    public static Task<MirrorStatus> UntilAsync(MilenaTestBroker own, string mirror, Func<MirrorStatus, bool> condition)
    {
        return Wait.UntilAsync(
            async () => (await own.Client.Admin.MirrorStatusAsync(mirror))[0],
            condition,
            status => string.Join('\n', [status.Summary, .. status.Topics.Select(topic => $"{topic}"), .. status.Rounds.Select(Describe)]));

        static string Describe(MirrorRound round) => $"{round.Kind}: {round.Error} {string.Join("; ", round.Notes)}";
    }

    public async Task InitializeAsync()
    {
        var options = new TestBrokerOptions
        {
            SchemaRegistry = true,
            Settings = new Dictionary<string, string> { ["log.cleaner.backoff.ms"] = "200" },
        };
        Source = await MilenaTestBroker.StartAsync(options);
        Own = await MilenaTestBroker.StartAsync(options);
    }

    public async Task DisposeAsync()
    {
        await Own.DisposeAsync();
        await Source.DisposeAsync();
    }

    /// <summary>Starts a mirror, and waits until the topics that match now exist.</summary>
    public async Task StartAsync(string mirror, string topics, params (string Name, string Value)[] settings)
    {
        var chosen = await Own.Client.Admin.StartMirrorAsync(mirror, SettingsOf(Source, topics, settings));
        await UntilAsync(mirror, status => status.Rounds.Count > 0 && !chosen.Except(status.Topics.Select(topic => topic.Name)).Any());
    }

    public Task<MirrorStatus> UntilAsync(string mirror, Func<MirrorStatus, bool> condition) => UntilAsync(Own, mirror, condition);

    /// <summary>Waits until the topics that follow have all that the source has now.</summary>
    public async Task InStepAsync(string mirror)
    {
        foreach (var topic in (await Own.Client.Admin.DescribeMirrorsAsync(mirror))[0].Topics.Where(topic => topic.State == MirrorState.Following))
        {
            var ends = await Source.Client.Admin.ListOffsetsAsync(topic.Name, OffsetSpec.Latest);
            await UntilAsync(mirror, status => status.Description.Topics.Single(one => one.Name == topic.Name).Partitions
                .Count(partition => partition.EndOffset >= ends.GetValueOrDefault(partition.Partition)?.Offset) == ends.Count);
        }
    }

    public Task SwitchAsync(string mirror, params string[] topics) => Own.Client.Admin.SwitchMirrorAsync(mirror, topics, now: false, Wait.Timeout);
}

[CollectionDefinition(TwoClusters.Name)]
public sealed class SharedTwoClusters : ICollectionFixture<TwoClusters>;
