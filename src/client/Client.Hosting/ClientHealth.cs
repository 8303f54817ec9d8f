using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Milena.Client.Hosting;

/// <summary>
/// Tells the application's health checks whether the cluster can be reached, and whether hosted consumers work.
/// </summary>
public static class ClientHealth
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Healthy when a broker responds; else unhealthy, with the reason.</summary>
    /// <param name="timeout">How long brokers may take; null for 5 s.</param>
    /// <param name="key">The client's key, as passed to <c>services.AddMilenaClient</c>.</param>
    public static IHealthChecksBuilder AddMilenaClient(
        this IHealthChecksBuilder builder,
        string name = "milena",
        TimeSpan? timeout = null,
        object? key = null,
        IEnumerable<string>? tags = null)
    {
        // One instance for each registration, disposed with the host.
        var id = new object();
        builder.Services.AddKeyedSingleton(
            id, (services, _) => new Check(GetClientFactory(services, key, name), services, timeout ?? DefaultTimeout));
        return builder.Add(
            new HealthCheckRegistration(
                name, services => services.GetRequiredKeyedService<Check>(id), failureStatus: null, tags));
    }

    /// <summary>
    /// Reports the worst of the hosted consumers, with group and reason. Unhealthy: a consumer has ended, cannot read,
    /// or reaches no broker. Degraded: it has not joined its group yet, lacks a topic, repeats a failed record or has
    /// records in a retry topic that it no longer lists, or a handler, a rebalance or the failure to fetch a partition
    /// has lasted for longer than <see cref="ConsumerOptions.MaxPollInterval"/>. The check sends no request.
    /// </summary>
    /// <param name="group">
    /// Null for the consumers of all groups. The check is unhealthy if it finds no consumer.
    /// </param>
    public static IHealthChecksBuilder AddMilenaConsumers(
        this IHealthChecksBuilder builder,
        string name = "milena-consumers",
        string? group = null,
        IEnumerable<string>? tags = null) =>
        builder.Add(
            new HealthCheckRegistration(
                name, services => new ConsumersCheck(services, group), failureStatus: null, tags));

    private static ClientFactory GetClientFactory(IServiceProvider services, object? key, string checkName)
    {
        var factory = key is null ? services.GetService<ClientFactory>() : services.GetKeyedService<ClientFactory>(key);
        if (factory is not null)
        {
            return factory;
        }

        var keyHint = key is null ? "" : $", with the key '{key}'";
        throw new InvalidOperationException(
            $"The health check '{checkName}' needs a client that was added with services.AddMilenaClient{keyHint}.");
    }

    private sealed class ConsumersCheck(IServiceProvider services, string? group) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            var worstFirst = services.GetServices<IHostedConsumer>()
                .Where(consumer => group is null || consumer.Group == group)
                .Select(consumer => (consumer.Group, consumer.Health))
                .OrderBy(entry => entry.Health.Status)
                .ToList();
            if (worstFirst.Count == 0)
            {
                return Task.FromResult(HealthCheckResult.Unhealthy("There is no such hosted consumer."));
            }

            var reasons = string.Join(" ", worstFirst.Select(entry => $"Group {entry.Group}: {entry.Health.Reason}"));
            return Task.FromResult(new HealthCheckResult(worstFirst[0].Health.Status, reasons));
        }
    }

    /// <summary>
    /// Uses its own client, because the application's client would retry for longer than a health check may take,
    /// without reporting the cause.
    /// </summary>
    private sealed class Check(ClientFactory factory, IServiceProvider services, TimeSpan timeout)
        : IHealthCheck, IAsyncDisposable
    {
        private readonly string _addresses = factory.GetOptions(services).Addresses;
        private readonly MilenaClient _client = factory.Connect(services, options => options with
        {
            ClientId = $"{options.ClientId}-health",
            CallTimeout = timeout / 2,
            RequestTimeout = timeout / 2,
        });

        public async Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(timeout);
            try
            {
                var cluster = await _client.Admin.DescribeClusterAsync(cancellation: limit.Token).ConfigureAwait(false);
                return HealthCheckResult.Healthy($"{cluster.Brokers.Count} brokers.");
            }
            catch (ClientException e)
            {
                return new HealthCheckResult(context.Registration.FailureStatus, e.Message, e);
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                return new HealthCheckResult(
                    context.Registration.FailureStatus,
                    $"No broker has responded at {_addresses} within {timeout.TotalSeconds} s.");
            }
        }

        public ValueTask DisposeAsync() => _client.DisposeAsync();
    }
}
