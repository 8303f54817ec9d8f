using System.Text.Json;
using Milena.Model;
using Milena.Operations.Backup;
using Milena.Operations.Backup.Migrations;

namespace Milena.Operations.Tests.Backup;

public sealed class OldManifestTests
{
    /// <summary>As 0.4.0 wrote it: without hidden settings, and without the offset from which it is complete.</summary>
    private const string Text = """
        {"cluster":"c","time":"2025-06-15T15:06:40+00:00","topics":[{"name":"orders",
        "id":"11111111-0000-0000-0000-000000000001","time":"2025-06-15T15:06:40+00:00","replicas":1,"settings":{},
        "partitions":[{"end":9,"files":[],"groups":{},"start":4}]}],"rules":[],"quotas":[],"users":[],"missing":[]}
        """;

    [Fact]
    public void An_old_entry_is_complete_from_its_start_and_has_seen_the_forks_up_to_its_time()
    {
        var manifest = JsonSerializer.Deserialize<BackupManifest>(Text, JsonSerializerOptions.Web)!;
        var saved = Assert.Single(OldManifests.Upgrade(manifest).Topics);
        var history = LogHistory.Parse(saved.Id, logId: null, "1700000000:2;1800000000:7");

        Assert.Equal(4, saved.Partitions[0].CompleteFrom);
        Assert.Equal(7, history.FindDivergence(0, OldManifests.GetSavedHistory(saved, history).GetVersion(0)));
    }
}
