using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Client.Hosting;

/// <summary>Prepares and checks the topics of a hosted consumer.</summary>
/// <remarks>It runs in the background, so that a host starts while its cluster is unreachable.</remarks>
internal sealed partial class ConsumerStartup(
    ConsumerSetup consumer, IServiceProvider services, TimeProvider time, ILogger logger)
{
    /// <summary>The wait is bounded, because the start of another service may wait for this consumer.</summary>
    private static readonly TimeSpan HostStartTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Waits for the cluster for as long as it takes.</summary>
    /// <returns>False if the host has stopped first.</returns>
    /// <exception cref="InvalidOperationException">A retry topic would lose records.</exception>
    public async Task<bool> TryPrepareTopicsAsync(CancellationToken stopping)
    {
        var failureTopics = new FailureTopics(consumer.Client, consumer.Topics, consumer.Options, logger);
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await WaitForTopicOwnersAsync(consumer.Topics.Union(failureTopics.Names), stopping)
                    .ConfigureAwait(false);
                await failureTopics.PrepareAsync(stopping).ConfigureAwait(false);
                return true;
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                break;
            }
            catch (ClientException e) when (e.IsRetriable)
            {
                NotPrepared(logger, consumer.Group, e.Message);
                await Task.Delay(consumer.Options.RetryBackoff, time, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return false;
    }

    /// <summary>
    /// Reading or preparing a missing topic fixes its settings. So the host's other services, such as a journal, get
    /// the time to create it with theirs.
    /// </summary>
    private async Task WaitForTopicOwnersAsync(IEnumerable<string> names, CancellationToken stopping)
    {
        if (services.GetService<IHostApplicationLifetime>() is not { } host)
        {
            return;
        }

        using var started = CancellationTokenSource.CreateLinkedTokenSource(host.ApplicationStarted, stopping);
        try
        {
            started.Token.ThrowIfCancellationRequested();
            // Do not cancel the request itself, because the application shares its connection.
            var topics = await consumer.Client.Admin.DescribeTopicsAsync(names, cancellation: stopping)
                .WaitAsync(started.Token)
                .ConfigureAwait(false);
            if (topics.Errors.Values.Any(error => error.Code == ErrorCode.UnknownTopicOrPartition))
            {
                await Task.Delay(HostStartTimeout, time, started.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            // The host has started.
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Group {Group}: the topics cannot be prepared, and the consumer tries again: {Reason}")]
    private static partial void NotPrepared(ILogger logger, string group, string reason);
}
