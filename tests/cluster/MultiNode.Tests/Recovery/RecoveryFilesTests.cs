using Milena.Host.Recovery;
using Milena.Metadata.Quorum;
using Milena.Storage;
using Milena.Support;

namespace Milena.MultiNode.Tests.Recovery;

public sealed class RecoveryFilesTests
{
    private static readonly string Data = Path.GetFullPath("/data");
    private static readonly string OldSegment = Path.Combine("__cluster_metadata-0", LogFiles.Name(0, ".log"));

    [Fact]
    public void A_second_run_finishes_after_a_crash_at_any_step_and_the_old_files_are_kept()
    {
        var self = Survivors.Create(1, isr: [1]);
        var plan = new RecoveryPlan([self], forgetsLostNodes: false);
        var hasCrashed = true;
        for (var crashAt = 0; hasCrashed; crashAt++)
        {
            var disk = CreateDisk(crashAt);
            var files = new RecoveryFiles(disk, Data);
            hasCrashed = Record.Exception(() => Recover(files)) is IOException;
            disk.Fault = null;
            disk.Crash(new Random(crashAt));
            var backup = Path.Combine(Data, "metadata.before.recovery.1");
            if (!disk.FolderExists(backup))
            {
                // The node has its old files, or does not start.
                Assert.True(files.IsPending || disk.FileExists(Path.Combine(Data, OldSegment)));
                Recover(files);
            }

            Assert.False(files.IsPending);
            Assert.Equal([1], disk.Content(Path.Combine(backup, OldSegment)));
            Assert.Equal([2], disk.Content(Path.Combine(backup, QuorumCheckpointFile.FileName)));
            Assert.Equal(plan.Snapshot.Epoch, IntactMetadata.Read(disk, Data).End.Epoch);
            Assert.Equal(["node-2", "node-3"], files.ReadFormerVoters().Select(address => address.Host));
        }

        void Recover(RecoveryFiles files)
        {
            if (!files.IsPending)
            {
                files.Prepare(plan, self);
            }

            files.Finish();
        }
    }

    private static FaultyDisk CreateDisk(int operationsUntilCrash)
    {
        var disk = new FaultyDisk();
        disk.CreateFolder(Path.Combine(Data, "__cluster_metadata-0"));
        disk.Replace(Path.Combine(Data, OldSegment), [1], sync: true);
        disk.Replace(Path.Combine(Data, QuorumCheckpointFile.FileName), [2], sync: true);
        disk.Fault = (_, _) =>
        {
            operationsUntilCrash--;
            if (operationsUntilCrash < 0)
            {
                throw new IOException("The power is cut.");
            }
        };
        return disk;
    }
}
