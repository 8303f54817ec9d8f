using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>A journal of Akka.Persistence with deletions and snapshots, written by the release's library.</summary>
internal sealed class Journal(Fixture fixture) : Feature(fixture, "0.4.0")
{
    private const int OnlyRecover = -1;

    private const string EntryPoint = """
        var states = await Milena.Operations.Tests.Releases.Features.JournalClient.RunAsync(
            args[0], int.Parse(args[1]), args[2], args[3..]);
        Console.Write(string.Join('\n', states));
        """;

    private string? _releaseClient;

    /// <summary>
    /// 0.4.0 has not stored whether a snapshot replaced deleted events. After a restore, an actor with such deletions
    /// and no snapshot needs an operator's decision.
    /// </summary>
    private string[] Actors => Fixture.IsRestored && !Fixture.IsAtLeast("0.5.0")
        ? [JournalClient.Plain, JournalClient.Snapshotted]
        : [JournalClient.Plain, JournalClient.Snapshotted, JournalClient.Forgetful];

    public override async Task CreateAsync()
    {
        var source = Checkout.InProject("Operations.Tests", "Releases", "Features", "JournalClient.cs");
        _releaseClient = ReleaseCache.FindOrBuildClient(
            Fixture.Release, "src/client/Akka.Persistence", EntryPoint, await File.ReadAllTextAsync(source));

        // An earlier round, so that the release also deletes a snapshot.
        await RunAsync(round: 9);
    }

    public override async Task WorkAsync(int round)
    {
        var all = $"a9 b9 {string.Join(' ', ListRounds(round, earlier => $"a{earlier} b{earlier}"))}";
        var remembered = $"b{(round == 0 ? 9 : round - 1)} a{round} b{round}";
        var expected = Actors.Select(
            actor => $"{actor} at {(2 * round) + 4}: {(actor == JournalClient.Forgetful ? remembered : all)}");
        Assert.Equal(expected, await RunAsync(round));
    }

    public override async Task DescribeAsync(Facts facts)
    {
        foreach (var (actor, state) in Actors.Zip(await RunAsync(OnlyRecover)))
        {
            facts[$"actor {actor}"] = [state];
        }
    }

    private async Task<string[]> RunAsync(int round)
    {
        var settings = Fixture.Program is null || Fixture.IsAtLeast("0.6.0") ? "soft-delete = on" : "";
        if (Fixture.Program is not { } program)
        {
            return await JournalClient.RunAsync(Node.Address, round, settings, Actors).InTime();
        }

        var result = await program.RunAsync(_releaseClient!, [Node.Address, $"{round}", settings, .. Actors]);
        return result.EnsureSuccess().Split('\n');
    }
}
