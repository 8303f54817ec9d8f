using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Milena.Client;

namespace Milena.Streams.Hosting;

/// <summary>
/// Runs one streams application as a background service, which starts and stops with the host.
/// </summary>
/// <remarks>
/// Other services may get the application before the host starts. It does nothing until then, so earlier services can
/// prepare it.
/// </remarks>
internal sealed class HostedStreams : BackgroundService, IAsyncDisposable
{
    /// <summary>
    /// Time for the last commit after the host's shutdown timeout, which services that stop earlier may have used up.
    /// </summary>
    private static readonly TimeSpan FinalCommitGrace = TimeSpan.FromSeconds(3);

    private readonly TaskCompletionSource _hostStarted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _shutdownDeadline = new();

    public HostedStreams(
        string applicationId, Action<StreamsBuilder, IServiceProvider> build, IServiceProvider services)
    {
        var options = services.GetRequiredService<IOptionsMonitor<MilenaStreamsOptions>>().Get(applicationId);
        var client = services.GetKeyedService<MilenaClient>(options.ClientKey);
        if (client is null)
        {
            var keyClause = options.ClientKey is { } key ? $" with the key '{key}'" : "";
            throw new InvalidOperationException(
                $"The application {applicationId} needs a Milena client{keyClause} "
                    + "among the services: add one with AddMilenaClient.");
        }

        var serdes = options.Serdes;
        if (serdes is null && client.Options.DefaultSerdes is { } clientSerdes)
        {
            serdes = SerdeSource.Of(clientSerdes);
        }

        var builder = new StreamsBuilder(serdes);
        build(builder, services);
        Application = new StreamsApplication(
            builder.Build(), client, applicationId, options.Streams, _hostStarted.Task)
        {
            ShutdownDeadline = _shutdownDeadline.Token,
        };
    }

    public StreamsApplication Application { get; }

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _hostStarted.TrySetResult();
        return base.StartAsync(cancellationToken);
    }

    /// <param name="cancellationToken">Cancelled when the host's shutdown timeout is over.</param>
    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        using var timeout = cancellationToken.Register(() => _shutdownDeadline.CancelAfter(FinalCommitGrace));
        await Application.DisposeAsync().ConfigureAwait(false);
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// If the host is disposed without being stopped, stops the application before its client is disposed.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        Dispose();
        return Application.DisposeAsync();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await Application.Completion.ConfigureAwait(false);
        }
        catch when (Environment.ExitCode == 0)
        {
            // The host would exit with code 0, which systemd or Kubernetes would take for success.
            Environment.ExitCode = 1;
            throw;
        }
    }
}
