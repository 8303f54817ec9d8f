using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Milena.Client.Hosting;

/// <summary>Creates an application's topics when its host starts.</summary>
public static partial class TopicServices
{
    /// <summary>
    /// Creates the topics that are missing, before any hosted service starts. Topics that exist stay as they are.
    /// </summary>
    /// <remarks>
    /// The log warns of a topic with another number of partitions. The host's start throws a
    /// <see cref="ClientException"/> if the cluster refuses, or does not respond within
    /// <see cref="ClientOptions.CallTimeout"/>.
    /// </remarks>
    /// <param name="key">The client's key, as passed to <c>AddMilenaClient</c>.</param>
    public static IServiceCollection AddMilenaTopics(
        this IServiceCollection services, IReadOnlyCollection<NewTopic> topics, object? key = null) =>
        services.AddSingleton<IHostedService>(provider => new Creator(
            ClientServices.GetRequiredClient(provider, key),
            topics,
            provider.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(TopicServices))));

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "The topic {Topic} has {Partitions} partitions, not {Wanted} as AddMilenaTopics asks. It stays as it is")]
    private static partial void Differs(ILogger logger, string topic, int partitions, int wanted);

    /// <summary>
    /// Creates the topics before hosted services start. Otherwise a consumer could cause the brokers to auto-create a
    /// missing topic with default settings.
    /// </summary>
    private sealed class Creator(MilenaClient client, IReadOnlyCollection<NewTopic> topics, ILogger logger)
        : IHostedLifecycleService
    {
        public async Task StartingAsync(CancellationToken cancellationToken)
        {
            // Describe the topics before creating any, because a broker may not know a newly created topic yet.
            // Missing topics appear as errors in the result and do not throw.
            var existing = await client.Admin.DescribeTopicsAsync(
                topics.Select(topic => topic.Name).Distinct(), cancellation: cancellationToken)
                .ConfigureAwait(false);
            foreach (var topic in topics)
            {
                var wanted = topic.Partitions ?? topic.Replicas?.Count ?? 0;
                if (wanted > 0
                    && existing.Values.TryGetValue(topic.Name, out var found)
                    && found.Partitions.Count != wanted)
                {
                    Differs(logger, topic.Name, found.Partitions.Count, wanted);
                }
            }

            await client.Admin.EnsureTopicsAsync(topics, cancellationToken).ConfigureAwait(false);
        }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
