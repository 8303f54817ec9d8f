namespace Milena.Node.Configuration;

/// <param name="Webhook">Where alerts are sent; null for the console alone. It may hold a secret.</param>
/// <param name="Interval">The time between two checks of the cluster.</param>
/// <param name="Hold">How long a problem must last before it is reported.</param>
/// <param name="MostLag">How many unread records a group may have; null for any number.</param>
public sealed record AlertSettings(Uri? Webhook, TimeSpan Interval, TimeSpan Hold, long? MostLag)
{
    private const int DayMs = 24 * 60 * 60 * 1000;

    /// <returns>Null where none of the settings is there.</returns>
    /// <exception cref="StartupException">A value is invalid. The message omits the webhook's address, which is usually a secret.</exception>
    internal static AlertSettings? Read(IReadOnlyDictionary<string, string> own)
    {
        var webhook = own.GetValueOrDefault(NodeKeys.AlertsWebhook) is { Length: > 0 } url ? UrlOf(url) : null;
        return webhook is null && !own.ContainsKey(NodeKeys.AlertsIntervalMs) && !own.ContainsKey(NodeKeys.AlertsHoldMs)
                && !own.ContainsKey(NodeKeys.AlertsLag)
            ? null
            : new AlertSettings(
                webhook,
                TimeSpan.FromMilliseconds(NodeConfiguration.Number(own, NodeKeys.AlertsIntervalMs, 30_000, 100, DayMs)),
                TimeSpan.FromMilliseconds(NodeConfiguration.Number(own, NodeKeys.AlertsHoldMs, 60_000, 0, DayMs)),
                own.ContainsKey(NodeKeys.AlertsLag) ? NodeConfiguration.Number(own, NodeKeys.AlertsLag, 0, 0, long.MaxValue) : null);
    }

    private static Uri UrlOf(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", UserInfo: "" }
        ? url
        : throw new StartupException(
            $"{NodeKeys.AlertsWebhook} must be a URL with http or https and without a user, such as https://hooks.example.com/milena.");
}
