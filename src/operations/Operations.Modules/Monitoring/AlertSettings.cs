using Milena.Host.Configuration;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Modules.Monitoring;

/// <param name="Webhook">The URL that receives alerts, if any. It may contain a secret.</param>
/// <param name="Interval">
/// The longest time between two checks of the cluster, while there is a webhook or a client asks.
/// </param>
/// <param name="Hold">How long a problem must last before it is reported.</param>
public sealed record AlertSettings(Uri? Webhook, TimeSpan Interval, TimeSpan Hold, LagLimits Limits)
{
    internal const string WebhookKey = "milena.alerts.webhook.url";

    private const string IntervalMsKey = "milena.alerts.interval-ms";
    private const string HoldMsKey = "milena.alerts.hold-ms";
    private const string LagKey = "milena.alerts.lag";
    private const string LagMsKey = "milena.alerts.lag-ms";
    private const int DayMs = 24 * 60 * 60 * 1000;

    internal static IReadOnlyList<string> Keys => [WebhookKey, IntervalMsKey, HoldMsKey, LagKey, LagMsKey];

    /// <exception cref="StartupException">
    /// A value is invalid. The message omits the webhook's address, which is usually a secret.
    /// </exception>
    internal static AlertSettings Read(IReadOnlyDictionary<string, string> settings)
    {
        var webhook = settings.GetValueOrDefault(WebhookKey) is { Length: > 0 } url ? ParseWebhookUrl(url) : null;
        var interval = TimeSpan.FromMilliseconds(settings.Number(IntervalMsKey, 30_000, min: 100, max: DayMs));
        var hold = TimeSpan.FromMilliseconds(settings.Number(HoldMsKey, 60_000, min: 0, max: DayMs));
        return new AlertSettings(webhook, interval, hold, ReadLagLimits(settings));
    }

    private static LagLimits ReadLagLimits(IReadOnlyDictionary<string, string> settings)
    {
        long? maxRecords = settings.ContainsKey(LagKey) ? settings.Number(LagKey, 0, min: 0, max: long.MaxValue) : null;
        var defaultAgeMs = (long)LagLimits.Default.Age!.Value.TotalMilliseconds;
        var maxAgeMs = settings.Number(LagMsKey, defaultAgeMs, min: 0, max: 3650L * DayMs);
        TimeSpan? maxAge = maxAgeMs > 0 ? TimeSpan.FromMilliseconds(maxAgeMs) : null;
        return new LagLimits(maxRecords, maxAge);
    }

    private static Uri ParseWebhookUrl(string text)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out var url)
            || url is not { Scheme: "http" or "https", UserInfo: "" })
        {
            throw new StartupException(
                $"{WebhookKey} must be a URL with http or https and without a user, such as https://hooks.example.com/milena.");
        }

        return url;
    }
}
