using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors.Back;

public sealed class FailbackKillTests
{
    private const string Name = "killed";

    [SkippableFact]
    public async Task Failback_yields_identical_logs_when_both_clusters_are_killed_during_transactions()
    {
        Skip.IfNot(TestProfile.IsNightly, "Restarts brokers many times: nightly.");
        await using var source = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = [Name] });
        await using var target = await MilenaTestBroker.StartAsync();
        await target.Client.Admin.StartMirrorAsync(
            Name, TwoClusters.SettingsOf(source, Name, ("max.bytes.per.second", "16384")));
        await target.WhenStoredAsync(Name, status => status.Topics.Count == 1);
        await target.Client.Admin.SwitchMirrorAsync(Name, [Name], now: false, Wait.Timeout);
        await Backlogs.WriteMixedAsync(target.Client, Name, rounds: 100);
        var end = await Backlogs.GetEndOffsetAsync(target.Client, Name);

        await target.Client.Admin.ReturnMirrorTopicsAsync(Name, [Name], finish: true);
        for (var kill = 1; kill <= 8; kill++)
        {
            // Kill after each further tenth of the backlog, while a transaction is open unless the replay is done.
            var from = end * kill / 10;
            await source.WhenLeaderHasAsync(
                Name,
                leader => leader.HighWatermark >= from
                    && (leader.HighWatermark == end || leader.LastStableOffset < leader.HighWatermark));
            var victim = kill % 2 == 0 ? source : target;
            await victim.KillAsync();
            await victim.RestartAsync();
        }

        await target.Client.Admin.HandBackMirrorTopicsAsync(Name, [Name], Wait.Timeout);
        await Backlogs.AssertSameAsync(target.Client, source.Client, Name);
    }
}
