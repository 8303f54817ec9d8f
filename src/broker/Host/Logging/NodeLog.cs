using Microsoft.Extensions.Logging;

namespace Milena.Host;

internal static partial class NodeLog
{
    /// <summary>The name of the node's logger, which operators give in <c>milena.loggers</c>.</summary>
    public const string Category = "Milena.Node";

    [LoggerMessage(Message = "{Text}")]
    public static partial void FromActor(ILogger log, LogLevel level, string text, Exception? cause);

    [LoggerMessage(Level = LogLevel.Debug, Message = "{Request}: no response from a controller yet: {Reason}")]
    public static partial void NoController(ILogger log, string request, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Other brokers are directed to fetch from this one at {Address}, and nothing responds there: {Reason}. Check advertised.listeners")]
    public static partial void AdvertisedInVain(ILogger log, string address, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "OPEN TO EVERYBODY: without authentication, {What}. To close it, {Remedy}")]
    public static partial void OpenToEverybody(ILogger log, string what, string remedy);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Listener {Listener}: {Change}")]
    public static partial void ListenerChanged(ILogger log, string listener, string change);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The listeners are not as their settings say; the node tries again in {Pause}. {Reason}")]
    public static partial void ListenersNotChanged(ILogger log, TimeSpan pause, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The keys for tokens cannot be read from {Address}, and clients with new ones cannot authenticate: {Reason}")]
    public static partial void NoTokenKeys(ILogger log, string address, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Authentication over {Protocol} from {Host} has failed: {Reason}. Such failures since the last line about them: {Count}")]
    public static partial void HttpLoginFailed(ILogger log, string protocol, string host, string reason, int count);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The file {File} cannot be written, so this node may not notice when milena.tier.url changes: {Reason}")]
    public static partial void TierStoreUnknown(ILogger log, string file, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Events for the audit wait, because the topic {Topic} cannot be written: {Reason}")]
    public static partial void AuditWaits(ILogger log, string topic, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "TLS between nodes: {Text}")]
    public static partial void ClusterTls(ILogger log, string text);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The login between this node and {Peer} has failed: {Reason}")]
    public static partial void ClusterLoginFailed(ILogger log, string peer, string reason);

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "The connection with {Peer} is closed, because its password or certificate is no longer valid")]
    public static partial void ClusterSessionEnded(ILogger log, string peer);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Clients will refuse the listener {Listener}: its certificate ({Subject}) has expired on {End:yyyy-MM-dd HH:mm} UTC")]
    public static partial void CertificateExpired(ILogger log, string listener, string subject, DateTime end);

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "{Directory} held no data: this node began with nothing, in cluster {ClusterId}. If it had data before, "
            + "stop it and check that the disk is mounted")]
    public static partial void BeganWithNothing(ILogger log, string directory, string clusterId);

    [LoggerMessage(Level = LogLevel.Warning, Message = "This node starts again within its process: {Reason}")]
    public static partial void StartsAgain(ILogger log, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Metrics, traces or logs do not reach the collector that OTEL_EXPORTER_OTLP_ENDPOINT names: {Reason}")]
    public static partial void NotExported(ILogger log, string reason);

    [LoggerMessage(Level = LogLevel.Critical, Message = "This node ends: {Reason}")]
    public static partial void Ends(ILogger log, string reason);

    [LoggerMessage(
        Level = LogLevel.Information, Message = "This node stops: it gives its leaders away and closes its logs")]
    public static partial void Stopping(ILogger log);

    [LoggerMessage(Level = LogLevel.Information, Message = "This node has stopped")]
    public static partial void Stopped(ILogger log);
}
