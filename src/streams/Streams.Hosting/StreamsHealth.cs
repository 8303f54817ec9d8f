using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Milena.Streams.Hosting;

/// <summary>Adds a health check that reports the state of streams applications.</summary>
public static class StreamsHealth
{
    /// <summary>
    /// Adds a check that is healthy while the application processes records; degraded while it starts, restores state,
    /// restarts a thread or is paused; and unhealthy once it has stopped or failed. The result includes the reason.
    /// The check sends no request.
    /// </summary>
    /// <param name="builder">The result of <c>AddHealthChecks</c>.</param>
    /// <param name="applicationId">
    /// As passed to <c>services.AddMilenaStreams</c>; null for the worst state of all applications.
    /// </param>
    /// <param name="name">The name of the check.</param>
    /// <param name="tags">Tags by which an endpoint selects the check.</param>
    public static IHealthChecksBuilder AddMilenaStreams(
        this IHealthChecksBuilder builder,
        string? applicationId = null,
        string name = "milena-streams",
        IEnumerable<string>? tags = null) =>
        builder.Add(
            new HealthCheckRegistration(
                name, services => new Check(services, applicationId), failureStatus: null, tags));

    private sealed class Check(IServiceProvider services, string? applicationId) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            var results = services.GetServices<AddedStreams>()
                .Where(added => applicationId is null || added.ApplicationId == applicationId)
                .Select(
                    added =>
                        CheckApplication(services.GetRequiredKeyedService<StreamsApplication>(added.ApplicationId)))
                .OrderBy(result => result.Status)
                .ToList();
            if (results.Count == 0)
            {
                results.Add(
                    HealthCheckResult.Unhealthy(
                        $"AddMilenaStreams has not added {applicationId ?? "any application"}."));
            }

            var worst = results[0];
            var description = string.Join(' ', results.Select(result => result.Description));
            return Task.FromResult(new HealthCheckResult(worst.Status, description, worst.Exception));
        }

        private static HealthCheckResult CheckApplication(StreamsApplication application)
        {
            var subject = $"The application {application.ApplicationId}";
            return application.State switch
            {
                StreamsState.Running when application.IsPaused => HealthCheckResult.Degraded($"{subject} is paused."),
                StreamsState.Running =>
                    HealthCheckResult.Healthy(string.Join(' ', application.Warnings.Prepend($"{subject} runs."))),
                StreamsState.Restoring => HealthCheckResult.Degraded($"{subject} restores its state."),
                StreamsState.Starting when application.LastRetriedError is { } error =>
                    HealthCheckResult.Degraded($"{subject} tries again after an error: {error.Message}", error),
                StreamsState.Starting => HealthCheckResult.Degraded($"{subject} waits for its topics or its group."),
                StreamsState.Failed => HealthCheckResult.Unhealthy(
                    $"{subject} has failed: {application.Failure!.Message}", application.Failure),
                _ => HealthCheckResult.Unhealthy($"{subject} has stopped."),
            };
        }
    }
}
