using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Reports the losses that this broker finds to the controller, which records them in the metadata.</summary>
/// <remarks>
/// Thread-safe. Until the controller has responded, a report is kept in every working log directory, so it survives a
/// crash, and waits for the last broker of a rolling upgrade. Report a loss before the change that hides it.
/// </remarks>
/// <param name="changed">Notified when <see cref="Unrecorded"/> has shrunk.</param>
internal sealed class LossReporter(
    ReplicaMetadata metadata,
    LogDirectories directories,
    IPartitionController controller,
    ChangeSignal changed,
    TimeProvider time,
    ILogger logger)
    : ControllerBatches<ImmutableList<PartitionLoss>>(() => metadata.BrokerEpoch, MaxBatch, MaxBackoff, time)
{
    private const int MaxBatch = 100;
    private const short FileVersion = 0;

    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time = time;

    /// <summary>Keeps the files in the order of the changes.</summary>
    private readonly Lock _filesLock = new();

    private volatile ImmutableDictionary<ReplicaId, ImmutableList<PartitionLoss>> _unrecorded = [];

    /// <summary>The losses that the metadata may not have yet.</summary>
    public IEnumerable<(ReplicaId Id, PartitionLoss Loss)> Unrecorded =>
        from replica in _unrecorded
        from loss in replica.Value
        select (replica.Key, loss);

    /// <summary>Sends the reports that an earlier process has left. Blocks on the disk.</summary>
    public void Load()
    {
        lock (_filesLock)
        {
            var files = new List<byte[]>();
            AccessDirectories(directory => files.AddRange(directory.ReadLossReports()));
            foreach (var file in files)
            {
                if (ReportLossesRequest.TryRead(file, FileVersion, out var request))
                {
                    request.Losses.ForEach(Restore);
                }
            }
        }
    }

    /// <summary>Blocks on the disk.</summary>
    /// <param name="endOffset">Exclusive; <see cref="PartitionLoss.UnknownOffset"/> if unknown.</param>
    public void Report(ReplicaId id, LossKind kind, long firstOffset, long endOffset, string reason)
    {
        var nowMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
        var loss = new PartitionLoss(kind, firstOffset, endOffset, metadata.BrokerId, nowMs, reason).ClipReason();
        StoreAndSend(id, loss);
    }

    protected override void Pending(int count, string reason) =>
        ReplicationEvents.LossesNotRecorded(logger, count, reason);

    protected override async Task<bool> RequestAsync(
        IReadOnlyDictionary<ReplicaId, ImmutableList<PartitionLoss>> batch, long brokerEpoch, TimeSpan timeout)
    {
        if (!LossChanges.AreSupported(metadata.Current))
        {
            return false;
        }

        var response = await controller.ReportAsync(CreateRequest(batch), timeout).ConfigureAwait(false);
        if (response.ErrorCode != ErrorCode.None)
        {
            Pending(batch.Count, response.ErrorCode.ToString());
            return false;
        }

        await directories.RunAsync(() => ForgetRecorded(batch)).ConfigureAwait(false);
        changed.Notify();
        return true;
    }

    private void Restore(ReportLossesRequest.ReportedLoss stored)
    {
        var id = new ReplicaId(stored.TopicId, stored.PartitionIndex, metadata.BrokerId);
        Send(id, AddToUnrecorded(id, LossDecisions.ToLoss(metadata.BrokerId, stored)));
    }

    private void StoreAndSend(ReplicaId id, PartitionLoss loss)
    {
        lock (_filesLock)
        {
            var reports = AddToUnrecorded(id, loss);
            var file = MessageBuffer.Encode(CreateRequest([new(id, reports)]), FileVersion);
            AccessDirectories(directory => directory.WriteLossReport(id.TopicId, id.Partition, file));
            Send(id, reports);
        }
    }

    private void Send(ReplicaId id, ImmutableList<PartitionLoss> reports)
    {
        _unrecorded = _unrecorded.SetItem(id, reports);
        EnqueueItem(id, reports);
    }

    /// <returns>The replica's reports with this one, within the bound that the metadata has too.</returns>
    private ImmutableList<PartitionLoss> AddToUnrecorded(ReplicaId id, PartitionLoss loss)
    {
        var losses = _unrecorded.GetValueOrDefault(id, []);
        if (losses.Exists(loss.IsSameAs))
        {
            return losses;
        }

        if (losses.Count < PartitionLoss.MaxPerPartition)
        {
            return losses.Add(loss);
        }

        return losses.SetItem(losses.Count - 1, losses[^1].MergeWith(loss));
    }

    /// <summary>Keeps the reports of a replica that has found another loss meanwhile. They are sent again.</summary>
    private void ForgetRecorded(IReadOnlyDictionary<ReplicaId, ImmutableList<PartitionLoss>> batch)
    {
        lock (_filesLock)
        {
            var ids = batch.Keys.Where(id => ReferenceEquals(_unrecorded.GetValueOrDefault(id), batch[id])).ToList();
            AccessDirectories(directory => directory.DeleteLossReports(ids.Select(id => (id.TopicId, id.Partition))));
            _unrecorded = _unrecorded.RemoveRange(ids);
            ids.ForEach(id => RemovePending(id));
        }
    }

    /// <summary>A full or failed disk does not keep a report from the other disks, or from the controller.</summary>
    private void AccessDirectories(Action<LogDirectory> access)
    {
        foreach (var directory in directories.All.Except(directories.Offline))
        {
            try
            {
                access(directory);
            }
            catch (LogIOException error)
            {
                ReplicationEvents.LossReportInaccessible(logger, directory.FullPath, error.Message);
            }
        }
    }

    private ReportLossesRequest CreateRequest(
        IEnumerable<KeyValuePair<ReplicaId, ImmutableList<PartitionLoss>>> batch)
    {
        var losses =
            from replica in batch
            from loss in replica.Value
            select new ReportLossesRequest.ReportedLoss
            {
                TopicId = replica.Key.TopicId,
                PartitionIndex = replica.Key.Partition,
                Kind = (sbyte)loss.Kind,
                FirstOffset = loss.FirstOffset,
                EndOffset = loss.EndOffset,
                FoundAtMs = loss.FoundAtMs,
                Reason = loss.Reason,
            };
        return new ReportLossesRequest { BrokerId = metadata.BrokerId, Losses = [.. losses] };
    }
}
