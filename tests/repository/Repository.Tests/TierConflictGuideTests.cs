using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Makes a log contradict tiered storage, and resolves the conflict as the runbook says.</summary>
[Trait("Set", "Full")]
public sealed class TierConflictGuideTests : IDisposable
{
    private const string Topic = "invoices-archive";

    /// <summary>A segment of 1 MiB has room for one such record, so each further record closes a segment.</summary>
    private const int LargeRecordBytes = 600_000;

    private static readonly Page Tiered = Page.Guide("operate/tiered-storage");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-conflict-");

    private string Store => Path.Combine(_folder.FullName, "store");

    public void Dispose() => _folder.Delete(recursive: true);

    [SkippableFact]
    public void The_runbook_keeps_the_tiered_records_and_lists_those_that_only_the_log_had()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts a node four times.");
        Clients.Require("jq", "apt-get install jq");
        using var reader = StartTieredNode();
        CauseConflict(reader);

        var diagnosis = Tiered.GetSingleBlock("bash", "milena doctor");
        reader.RunUntil(diagnosis, "has a conflict", exitCode: 1);
        reader.Run(Tiered.GetSingleBlock("bash", "> saved.jsonl"));
        reader.Node.Stop();
        var removal = Tiered.GetSingleBlock("bash", "mv ");
        reader.Run(removal.With("/var/tmp", _folder.FullName).With("/var/lib/milena", reader.Node.Data));
        reader.Node.Start();
        reader.RunUntil(diagnosis with { Output = null }, @"\Aserious: Broker 1 has lost[^\n]*\n\z", exitCode: 1);
        reader.Run(Tiered.GetSingleBlock("bash", "> current.jsonl"));

        var keys = reader.Run($"milena consume {Topic} --from earliest --max 2 --output json | jq -r .key");
        Assert.Equal("early\ntiered\n", keys);
    }

    private ReaderOfGuide StartTieredNode()
    {
        Directory.CreateDirectory(Store);
        var start = $"milena start --set remote.log.storage.system.enable=true --set milena.tier.url=file://{Store} "
            + "--set remote.log.manager.task.interval.ms=300 --set log.retention.check.interval.ms=500";
        return new ReaderOfGuide(new CodeBlock("bash", start));
    }

    /// <summary>Starts the node from an old copy of its disk while the store is away, and writes a record.</summary>
    private void CauseConflict(ReaderOfGuide reader)
    {
        var node = reader.Node;
        reader.Run(
            $"milena topic create {Topic} --set remote.storage.enable=true --set segment.bytes=1048576 "
            + "--set local.retention.bytes=1");
        reader.Run($"milena produce {Topic} --key early --value 'invoice 1'");
        node.Stop();
        reader.Run($"cp -a '{node.Data}' old");

        node.Start();
        reader.Run($"printf '%0{LargeRecordBytes}d\\n' 1 2 | milena produce {Topic} --key tiered");
        // The broker deletes a segment only after it has verified the copy.
        Wait.Until(() => !File.Exists(Path.Combine(node.Data, $"{Topic}-0", "00000000000000000000.log")));
        node.Stop();

        reader.Run($"rm -r '{node.Data}'; mv old '{node.Data}'; mv '{Store}' away");
        node.Start();
        reader.Run($"milena produce {Topic} --key late --value 'invoice 4'");
        reader.Run($"mv away '{Store}'");
    }
}
