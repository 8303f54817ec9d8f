using Microsoft.Extensions.Logging;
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

    private readonly Recorded<string> _errors = [];

    public MilenaTestBroker Source { get; private set; } = null!;

    public MilenaTestBroker Target { get; private set; } = null!;

    /// <summary>The settings of a mirror of <paramref name="source"/>, with a short wait for writers.</summary>
    public static Dictionary<string, string> SettingsOf(
        MilenaTestBroker source, string topics, params (string Name, string Value)[] more)
    {
        var all = new Dictionary<string, string>
        {
            ["bootstrap.servers"] = source.BootstrapServers,
            ["topics"] = topics,
            ["switch.quiet.ms"] = "1",
        };
        Array.ForEach(more, setting => all[setting.Name] = setting.Value);
        return all;
    }

    public async Task InitializeAsync()
    {
        var options = new TestBrokerOptions
        {
            Settings = new Dictionary<string, string>
            {
                ["log.cleaner.backoff.ms"] = "200",
                ["group.consumer.min.heartbeat.interval.ms"] = "500",
                ["group.consumer.heartbeat.interval.ms"] = "500",
                ["group.share.min.heartbeat.interval.ms"] = "500",
                ["group.share.heartbeat.interval.ms"] = "500",
            },
        };
        Source = await MilenaTestBroker.StartAsync(options);
        Target = await MilenaTestBroker.StartAsync(options with { Log = _errors.Add, LogLevel = LogLevel.Error });
    }

    public async Task DisposeAsync()
    {
        await Target.DisposeAsync();
        await Source.DisposeAsync();
    }

    /// <summary>Starts a mirror, and waits until the topics that match now exist.</summary>
    public async Task StartAsync(string mirror, string topics, params (string Name, string Value)[] settings)
    {
        var chosen = await Target.Client.Admin.StartMirrorAsync(mirror, SettingsOf(Source, topics, settings));
        await Target.WhenReportedAsync(
            mirror, RoundKinds.Topics, status => !chosen.Except(status.Topics.Select(topic => topic.Name)).Any());
    }

    /// <summary>
    /// Pauses a mirror, and waits for the end of its rounds. One that had begun before would still see changes of the
    /// source.
    /// </summary>
    public async Task PauseAsync(string mirror)
    {
        await Target.Client.Admin.PauseMirrorAsync(mirror);
        await Target.RunRoundAsync(mirror);
    }

    /// <summary>Waits until the topics that follow have all that the source has now.</summary>
    public async Task WhenCaughtUpAsync(string mirror)
    {
        foreach (var topic in (await Target.StatusAsync(mirror)).Topics.Where(
            topic => topic.State == MirrorState.Following))
        {
            foreach (var (partition, end) in await Source.Client.Admin.ListOffsetsAsync(topic.Name, OffsetSpec.Latest))
            {
                await Target.WhenCopiedAsync(topic.Name, end.Offset!.Value, partition);
            }
        }
    }

    /// <summary>Waits until a partition has stopped following for good, which its leader logs as an error.</summary>
    public Task WhenStoppedAsync(string mirror, string reason) =>
        Wait.WhenAsync(
            _errors.NextChange,
            () => Target.StatusAsync(mirror),
            status => HasError(status, reason),
            MirrorEvents.Describe,
            reason);

    public static bool HasError(MirrorStatus status, string text) =>
        status.Description.Topics.SelectMany(topic => topic.Partitions)
            .Any(partition => partition.Error?.Contains(text, StringComparison.Ordinal) == true);

    public Task SwitchAsync(string mirror, params string[] topics) =>
        Target.Client.Admin.SwitchMirrorAsync(mirror, topics, now: false, Wait.Timeout);
}

[CollectionDefinition(TwoClusters.Name)]
public sealed class SharedTwoClusters : ICollectionFixture<TwoClusters>;
