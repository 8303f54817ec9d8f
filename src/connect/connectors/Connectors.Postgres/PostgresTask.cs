using Microsoft.Extensions.Logging;
using Npgsql;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Delivers the changes of one database. Between two polls it learns which offsets are stored, and confirms them to the
/// server.
/// </summary>
internal sealed partial class PostgresTask : ChangeTask
{
    private static readonly TimeSpan DropSlotTimeout = TimeSpan.FromSeconds(3);

    private ISourceTaskContext _context = null!;
    private CaptureSettings _settings = null!;
    private ChangeSource? _source;

    /// <summary>Null unless the task has closed its stream for a pause.</summary>
    private (Task Watch, CancellationTokenSource Ending)? _pause;

    protected override TimeSpan StoreInterval =>
        _settings.StatusInterval < MinStoreInterval ? _settings.StatusInterval : MinStoreInterval;

    public override async Task StartAsync(
        ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = new CaptureSettings(config);
        _context = context;
        if (_settings.UnavailablePlaceholder != CaptureConfig.DefaultPlaceholder)
        {
            context.ReportStatus(
                "placeholder",
                $"Give each JDBC sink of these topics the same {CaptureConfig.UnavailablePlaceholder}. "
                + "Otherwise it writes the placeholder over large values.");
        }

        var server = new Server(config, _settings.StatusInterval);
        await StartAsync(context, _settings, CreateSource, cancellation);

        ChangeSource CreateSource(IReadOnlyDictionary<string, object?>? offset)
        {
            var position = offset is null ? null : Position.Read(offset);
            _source = new ChangeSource(server, _settings, context, Progress, position);
            return _source;
        }
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        await EndPauseAsync();
        _source!.Confirm();
        return await base.PollAsync(cancellation);
    }

    /// <summary>
    /// Closes the stream, because a server that shuts down waits until its readers have confirmed everything. A
    /// snapshot that would have to start over keeps its connections.
    /// </summary>
    public override async ValueTask PausedAsync(CancellationToken cancellation)
    {
        if (_pause is null && _source!.CanSuspend)
        {
            await SuspendAsync();
            var ending = new CancellationTokenSource();
            _pause = (_source.WatchServerAsync(ending.Token), ending);
        }
    }

    public override ValueTask ArrivedAsync(IReadOnlyList<SourceRecord> records, CancellationToken cancellation)
    {
        if (records.LastOrDefault(record => record.IsOffsetAlone) is { } stored)
        {
            _source!.OnOffsetStored(Position.Read(stored.SourceOffset));
        }

        return ValueTask.CompletedTask;
    }

    public override async ValueTask DisposeAsync()
    {
        // Send no last confirmation: Npgsql cannot send one while replication starts or ends. The server keeps a little
        // more of its log, and the next run continues after the stored offset.
        var wasStreaming = _source is { IsConnected: true } || _pause is not null;
        await EndPauseAsync();
        await base.DisposeAsync();
        if (_source is not null && _settings.DropsSlot && !_context.IsPreview)
        {
            using var timeout = new CancellationTokenSource(DropSlotTimeout);
            await DropSlotAsync(timeout.Token);
        }
        else if (wasStreaming)
        {
            NotDropped(_context.Logger, _settings.Slot, "drop it if the connector will not run again");
        }
    }

    private async Task EndPauseAsync()
    {
        if (_pause is var (watch, ending))
        {
            _pause = null;
            await ending.CancelAsync();
            await watch;
            ending.Dispose();
        }
    }

    private async Task DropSlotAsync(CancellationToken cancellation)
    {
        try
        {
            await _source!.DropSlotAsync(cancellation);
        }
        catch (Exception e) when (e is NpgsqlException or IOException or OperationCanceledException)
        {
            NotDropped(_context.Logger, _settings.Slot, e.Message);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The replication slot {Slot} is still there, and keeps the log of the server: {Reason}")]
    private static partial void NotDropped(ILogger log, string slot, string reason);
}
