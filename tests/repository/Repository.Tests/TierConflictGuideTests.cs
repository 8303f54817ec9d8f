using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Makes a log contradict tiered storage, and resolves the conflict as the runbook says.</summary>
[Trait("Set", "Full")]
public sealed class TierConflictGuideTests : IDisposable
{
    private const string Topic = "invoices-archive";

    private const string MetadataFolder = "__cluster_metadata-0";

    /// <summary>A segment of 1 MiB has room for one such record, so each further record closes a segment.</summary>
    private const int LargeRecordBytes = 600_000;

    private static readonly Page Tiered = Page.Guide("operate/tiered-storage");

    private static readonly CodeBlock Diagnosis = Tiered.GetSingleBlock("bash", "milena doctor");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-conflict-");

    private string Store => Path.Combine(_folder.FullName, "store");

    public void Dispose() => _folder.Delete(recursive: true);

    [SkippableFact]
    public void The_runbook_keeps_the_tiered_records_and_lists_those_that_only_the_log_had()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts a node four times.");
        Clients.Require("jq", "apt-get install jq");
        Clients.Require("kcat", "apt-get install kcat");
        using var reader = StartTieredNode();
        CauseConflict(reader, keepsCurrentMetadata: false);
        reader.Run($"milena group reset billing --topic {Topic}:0 --to latest --yes");

        reader.RunUntil(Diagnosis, "has a conflict", exitCode: 1);
        reader.Run(Tiered.GetSingleBlock("bash", "milena topic alter"));
        var producers = reader.Run(Tiered.GetSingleBlock("bash", "milena transaction producers"));
        Assert.Contains("OPEN SINCE OFFSET", producers, StringComparison.Ordinal);
        reader.Run(Tiered.GetSingleBlock("bash", "> saved.jsonl"));
        reader.Node.Stop();
        var removal = Tiered.GetSingleBlock("bash", "mv ");
        reader.Run(removal.With("/var/tmp", _folder.FullName).With("/var/lib/milena", reader.Node.Data));
        reader.Node.Start();
        reader.RunUntil(Diagnosis with { Output = null }, @"\Aserious: Broker 1 has lost[^\n]*\n\z", exitCode: 1);
        var missing = reader.Run(Tiered.GetSingleBlock("bash", "> current.jsonl"));
        SendAgain(reader, missing);
        reader.Run(Tiered.GetSingleBlock("bash", "milena group reset"));

        var keys = reader.Run($"kcat -b $MILENA_SERVER -q -G billing -c 4 -f '%k\\n' {Topic}");
        Assert.Equal("early\ntiered\nlate\nlate\n", keys);
    }

    [SkippableFact]
    public void Records_that_are_given_up_stay_so_after_a_restart_without_the_setting()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts a node five times.");
        Clients.Require("jq", "apt-get install jq");
        using var reader = StartTieredNode();
        CauseConflict(reader, keepsCurrentMetadata: true);
        reader.RunUntil(Diagnosis, "has a conflict", exitCode: 1);

        reader.Node.Stop();
        reader.Node.Start("--set", $"milena.repair.accept-loss={Topic}-0");
        reader.RunUntil(Diagnosis with { Output = null }, "the log replaces them", exitCode: 1);
        reader.Node.Stop();
        reader.Node.Start();
        TierFirstSegment(reader, key: "newer");

        var keys = reader.Run($"milena consume {Topic} --from earliest --output json | jq -r .key");
        Assert.Equal("early\nlate\nlate\nnewer\nnewer\n", keys);
    }

    private static void SendAgain(ReaderOfGuide reader, string listedRecords) => reader.Run(
        $"echo '{listedRecords}' | jq -r '.key + \":\" + .value' "
        + $"| milena produce {Topic} --separator : --key-format base64 --value-format base64");

    private static void TierFirstSegment(ReaderOfGuide reader, string key)
    {
        reader.Run($"printf '%0{LargeRecordBytes}d\\n' 1 2 | milena produce {Topic} --key {key}");
        // The broker deletes a segment only after it has verified the copy.
        Wait.Until(() => !File.Exists(Path.Combine(reader.Node.Data, $"{Topic}-0", "00000000000000000000.log")));
    }

    private ReaderOfGuide StartTieredNode()
    {
        Directory.CreateDirectory(Store);
        var start = $"milena start --set remote.log.storage.system.enable=true --set milena.tier.url=file://{Store} "
            + "--set remote.log.manager.task.interval.ms=300 --set log.retention.check.interval.ms=500";
        return new ReaderOfGuide(new CodeBlock("bash", start));
    }

    /// <summary>Starts the node from an old copy while the store is away, and writes past the store's end.</summary>
    private void CauseConflict(ReaderOfGuide reader, bool keepsCurrentMetadata)
    {
        var node = reader.Node;
        reader.Run(
            $"milena topic create {Topic} --set remote.storage.enable=true --set segment.bytes=1048576 "
            + "--set local.retention.bytes=1");
        reader.Run($"milena produce {Topic} --key early --value 'invoice 1'");
        node.Stop();
        reader.Run($"cp -a '{node.Data}' old");

        node.Start();
        TierFirstSegment(reader, key: "tiered");
        node.Stop();

        if (keepsCurrentMetadata)
        {
            reader.Run($"rm -r old/{MetadataFolder}; mv '{node.Data}/{MetadataFolder}' old");
        }

        reader.Run($"rm -r '{node.Data}'; mv old '{node.Data}'; mv '{Store}' away");
        node.Start("--set", $"milena.repair.accept-loss={Topic}-0");
        reader.Run($"printf 'invoice %d\\n' 4 5 | milena produce {Topic} --key late");
        node.Stop();
        reader.Run($"mv away '{Store}'");
        node.Start();
    }
}
