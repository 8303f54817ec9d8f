using Milena.Faults.Checking;
using Milena.Faults.Damage;
using Milena.Model;

namespace Milena.Faults.Tests;

/// <summary>Tests how fault campaigns choose and damage files, and the checks that must detect the damage.</summary>
public sealed class DamageTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("milena-damage-").FullName;

    private string Data => Path.Combine(_root, "data");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Every_kind_of_file_is_eventually_chosen()
    {
        string[] names =
            ["00.log", "09.log", "00.index", "00.timeindex", "00.txnindex", "09.snapshot", "partition.metadata"];
        string[] files =
        [
            "meta.properties",
            "milena-founding",
            "milena-quorum-checkpoint",
            ".kafka_cleanshutdown",
            "replication-offset-checkpoint",
            "__consumer_offsets-1/00.log",
            "__cluster_metadata-0/00.log",
            "__cluster_metadata-0/quorum-state",
            "__cluster_metadata-0/05-01.checkpoint",
            .. names.Select(name => $"load-0/{name}"),
        ];
        var paths = files.Select(file => Write(file, [1])).ToList();
        var targets = new DamageTargets("load", new Random(1));
        var chosen = Enumerable.Range(0, 5)
            .SelectMany(_ => targets.Choose([Data], Enum.GetValues<DirectoryPart>()))
            .Select(target => target.Path);
        Assert.Equal(paths.Concat(Directory.GetDirectories(Data)).Order(), chosen.Distinct().Order());
    }

    [Fact]
    public void Any_damage_to_a_segment_is_noticed()
    {
        byte[] bytes = [.. Enumerable.Range(0, 200).SelectMany(offset => Batch(offset, key: offset))];
        var intact = Read(bytes, isCompacted: false);
        for (var seed = 0; seed < 100; seed++)
        {
            var path = Write("load-0/00.log", bytes);
            var damage = FileDamage.Inflict(path, new Random(seed));
            long? firstMissingOffset = null;
            var error = Record.Exception(
                () => firstMissingOffset = ReplicaContent.Read(Path.GetDirectoryName(path)!, isCompacted: false)
                    .FirstLacking(intact));
            Assert.True(error is InvalidDataException || firstMissingOffset is not null, $"seed {seed}: {damage}");
        }
    }

    [Fact]
    public void A_compacted_replica_may_lack_only_records_whose_key_was_overwritten()
    {
        var whole = Read([.. Batch(0, key: 1), .. Batch(1, key: 2), .. Batch(2, key: 1)], isCompacted: true);
        Assert.Null(Read([.. Batch(1, key: 2), .. Batch(2, key: 1)], isCompacted: true).FirstLacking(whole));
        Assert.Equal(1, Read([.. Batch(0, key: 1), .. Batch(2, key: 1)], isCompacted: true).FirstLacking(whole));
    }

    [Fact]
    public void A_share_group_may_get_a_record_again_only_until_it_is_accepted()
    {
        var ledger = new ShareLedger(partitions: 1);
        ledger.Deliver(0, 1, TimeSpan.Zero);
        Assert.Equal(0, ledger.DeliveredBelow(0));
        ledger.Deliver(0, 0, TimeSpan.Zero);
        ledger.Deliver(0, 1, TimeSpan.FromMinutes(1));
        ledger.Accept(0, 1, TimeSpan.FromMinutes(1));
        Assert.Equal(2, ledger.DeliveredBelow(0));
        Assert.Empty(ledger.Violations);
        ledger.Deliver(0, 1, TimeSpan.FromMinutes(2));
        Assert.Equal(ViolationKind.Redelivered, Assert.Single(ledger.Violations).Kind);
    }

    private static byte[] Batch(long offset, int key)
    {
        using var builder = new RecordBatchBuilder { BaseOffset = offset, LeaderEpoch = 3 };
        return builder.Add(1, BitConverter.GetBytes(key), [1, 2, 3]).Build();
    }

    private ReplicaContent Read(byte[] segment, bool isCompacted) =>
        ReplicaContent.Read(Path.GetDirectoryName(Write("load-0/00.log", segment))!, isCompacted);

    private string Write(string file, byte[] bytes)
    {
        var path = Path.GetFullPath(Path.Combine(Data, file));
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, bytes);
        return path;
    }
}
