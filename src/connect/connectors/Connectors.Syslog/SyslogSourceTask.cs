using System.Net;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connectors.Syslog;

/// <summary>
/// Converts each message to a record. A message that cannot be parsed also becomes a record, with its raw text.
/// </summary>
internal sealed class SyslogSourceTask : SourceTask
{
    private const int MaxRecords = 2000;

    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly Dictionary<string, object?> NoOffset = [];

    private readonly ReceivedMessages _messages = new();
    private Dictionary<string, object?> _partition = [];
    private string _topic = "";
    private SyslogParser _parser = null!;
    private SyslogListener? _listener;

    public override Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        var protocol = config.GetString(SyslogSourceConnector.Protocol).ToUpperInvariant();
        var port = config.GetInt(SyslogSourceConnector.Port);
        _partition = new Dictionary<string, object?> { ["listener"] = $"{protocol}:{port}" };
        _topic = SyslogSourceConnector.GetTopic(config);
        var zoneId = config.Find(SyslogSourceConnector.Zone);
        var zone = zoneId is null
            ? TimeZoneInfo.Local
            : TimeZoneInfo.FindSystemTimeZoneById(ZoneIds.ToSystemId(zoneId));
        _parser = new SyslogParser(zone);
        var address = new IPEndPoint(IPAddress.Parse(config.GetString(SyslogSourceConnector.Address)), port);
        var tls = SyslogSourceConnector.ReadTlsOptions(config);
        _listener = new SyslogListener(address, isStream: protocol != "UDP", tls, _messages, context);
        return Task.CompletedTask;
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        var messages = await _messages.TakeAsync(MaxRecords, PollTimeout, cancellation);
        _listener!.ReportDroppedDatagrams();
        if (messages.Count == 0)
        {
            await _listener.ThrowIfFailedAsync();
        }

        return [.. messages.Select(CreateRecord)];
    }

    public override async ValueTask DisposeAsync()
    {
        if (_listener is { } listener)
        {
            await listener.DisposeAsync();
        }

        await base.DisposeAsync();
    }

    private SourceRecord CreateRecord(Received received)
    {
        var message = _parser.Parse(received.Bytes, received.Time);
        return new SourceRecord(
            _partition, NoOffset, _topic, SyslogMessage.Schema, message.ToStruct(received.From, received.Time),
            Schema.String,
            message.Host ?? received.From, Timestamp: received.Time);
    }
}
