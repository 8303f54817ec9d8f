using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Platform;

namespace Milena.Host.Commands;

/// <summary>
/// Starts or restarts the node of this process, and retries while a resource such as disk space is exhausted.
/// </summary>
internal sealed partial class NodeStarter(NodeConfiguration configuration, ILoggerFactory logs)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(3);

    private Task<NodeExit>? _previousExit;

    public async Task<MilenaNode> StartNodeAsync(CancellationToken stopping)
    {
        if (_previousExit is not null && (await _previousExit).IsShortage)
        {
            await Task.Delay(RetryDelay, stopping);
        }

        while (true)
        {
            try
            {
                var node = await MilenaNode.StartAsync(configuration, logs, TimeProvider.System, stopping);
                _previousExit = node.Ended;
                return node;
            }
            catch (Exception error) when (IsTransientShortage(error))
            {
                var log = logs.CreateLogger(NodeLog.Category);
                StartPostponed(
                    log, configuration.DataDirectory, RetryDelay.TotalSeconds, error.GetBaseException().Message);
                await Task.Delay(RetryDelay, stopping);
            }
        }
    }

    /// <summary>
    /// Whether a retry may help. A lack of descriptors or memory counts as transient only on a restart. On the first
    /// start it means that the process limits are too low.
    /// </summary>
    private bool IsTransientShortage(Exception error) => Shortages.Classify(error) switch
    {
        Shortage.None => false,
        Shortage.Space or Shortage.FileInUse => true,
        _ => _previousExit is not null,
    };

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "A shortage keeps this node from starting in '{Directories}'. It tries again in {Seconds} s: {Reason}")]
    private static partial void StartPostponed(ILogger log, string directories, double seconds, string reason);
}
