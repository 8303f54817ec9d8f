using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Broker;

namespace Milena.Host.Services;

/// <summary>Loads the logs of this broker's partitions, and checks those that the last run did not close.</summary>
/// <remarks>They are closed by <see cref="LogDirectoriesService"/>, when no actor uses them any more.</remarks>
internal sealed class PartitionLogsService(
    NodeBootstrap node, LogDirectoriesService directories, BrokerContext broker, ILogger logger) : INodeService
{
    public const string ServiceName = "partition-logs";

    public string Name => ServiceName;

    /// <summary>
    /// Registration comes first, because it brings the metadata up to date. Loading sets aside partitions that the
    /// metadata does not list, so it must not use a stale local copy.
    /// </summary>
    public IReadOnlyList<string> After => [RegistrationService.ServiceName];

    public async Task StartAsync(CancellationToken stopping)
    {
        var threads = int.Parse(
            broker.Configs.BrokerValue(broker.Image, "num.recovery.threads.per.data.dir")!,
            CultureInfo.InvariantCulture);
        // Not on the thread pool, which the metadata quorum needs meanwhile.
        await Task.Factory.StartNew(
            () => StartupLogLoader.Load(broker.Replicas, node.Directories, threads, logger),
            CancellationToken.None,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default);
        directories.MarkLogsLoaded();
    }
}
