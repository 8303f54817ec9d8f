using Milena.Operations.Tests.Releases.Features;
using Milena.Support;

namespace Milena.Operations.Tests.Releases;

/// <summary>Opens the data directory and the backup that each release has written. No release is built.</summary>
[Trait("Set", "Full")]
public sealed class ReleaseDataTests
{
    public static TheoryData<string> Releases => new(ReleaseCache.Commits.Keys);

    public static TheoryData<string> ReleasesWithBackups => new(ReleaseCache.Commits.Keys
        .Where(release => Version.Parse(release) >= Version.Parse(Feature.FirstReleaseWithBackups)));

    /// <summary>With RECORD_RELEASE, it first builds that release, and records its fixture.</summary>
    [Fact]
    public async Task Each_release_has_a_fixture()
    {
        if (Environment.GetEnvironmentVariable("RECORD_RELEASE") is { Length: > 0 } recorded)
        {
            await Recorder.RecordAsync(recorded);
        }

        var archives = Directory.GetFiles(Checkout.InProject("Operations.Tests", "Releases", "Fixtures"), "*.tar.gz");
        Assert.Equal(
            ReleaseCache.Commits.Keys.Select(release => $"{release}.tar.gz").Order(),
            archives.Select(archive => Path.GetFileName(archive)).Order());
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_data_directory_opens_whole_and_its_work_continues_also_after_a_second_start(string release)
    {
        await using var fixture = await Fixture.ReserveAsync(release);
        var recorded = fixture.Unpack();
        var scenario = new Scenario(fixture);
        if (scenario.Features.OfType<Mirror>().Any())
        {
            await fixture.MirrorSource.StartAsync();
        }

        await fixture.Node.StartAsync();
        await scenario.CheckAsync("the first start", recorded);
        await scenario.ContinueAsync(round: 1);

        var migrated = await scenario.ReadAsync();
        await fixture.Node.StopAsync();
        await fixture.Node.StartAsync();
        await scenario.CheckAsync("the second start", migrated);
        await scenario.ContinueAsync(round: 2);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithBackups))]
    public async Task A_backup_is_restored_whole_and_its_work_continues(string release)
    {
        await using var fixture = await Fixture.ReserveAsync(release);
        var recorded = fixture.Unpack();
        var node = fixture.Node;
        Directory.Delete(node.Data, recursive: true);
        Directory.Delete($"{node.Data}-tier", recursive: true);
        fixture.IsRestored = true;

        await node.StartAsync();
        (await node.RunCommandAsync("restore", fixture.Backup, "--server", node.Address)).EnsureSuccess();

        var scenario = new Scenario(fixture);
        await scenario.CheckAsync("the restore", recorded);
        await scenario.ContinueAsync(round: 1);
    }
}
