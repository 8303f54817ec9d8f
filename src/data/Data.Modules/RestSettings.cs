using Milena.Host.Configuration;
using Milena.RestProxy;

namespace Milena.Data.Modules;

/// <summary>The settings of the REST proxy, by Confluent's names.</summary>
/// <remarks>They become <see cref="RestOptions"/> only when the proxy loads.</remarks>
public sealed record RestSettings(
    int? RequestsPerSecond, Uri? AdvertisedUrl, TimeSpan InstanceTimeout, TimeSpan ReadTimeout, long MaxReadBytes)
{
    /// <summary>The prefix that these settings have in the configuration of Confluent's broker.</summary>
    private const string Prefix = "kafka.rest.";

    private const string AdvertisedKey = $"{Prefix}advertised.listeners";
    private const string RateEnableKey = $"{Prefix}rate.limit.enable";
    private const string RateKey = $"{Prefix}rate.limit.permits.per.sec";
    private const string InstanceTimeoutKey = $"{Prefix}consumer.instance.timeout.ms";
    private const string ReadTimeoutKey = $"{Prefix}consumer.request.timeout.ms";
    private const string ReadBytesKey = $"{Prefix}consumer.request.max.bytes";
    private const int DefaultRate = 50;

    private static readonly string[] AllKeys =
        [AdvertisedKey, RateEnableKey, RateKey, InstanceTimeoutKey, ReadTimeoutKey, ReadBytesKey];

    /// <summary>
    /// Each setting is also accepted without the "kafka." prefix, because that is the form of the keys in the
    /// <c>kafka</c> configuration block and of the <c>KAFKA_REST_*</c> environment variables.
    /// </summary>
    internal static IEnumerable<(string Alias, string Key)> Aliases =>
        AllKeys.SelectMany(key => new[] { (key, key), (key["kafka.".Length..], key) });

    /// <summary>A warning if a rate is set and not enabled; otherwise none.</summary>
    internal static IEnumerable<string> GetUnusedSettingWarnings(Dictionary<string, string> settings)
    {
        if (settings.ContainsKey(RateKey) && !settings.ContainsKey(RateEnableKey))
        {
            return [$"{RateKey} has no effect without {RateEnableKey}=true."];
        }

        return [];
    }

    /// <exception cref="StartupException">A value is invalid.</exception>
    internal static RestSettings Read(Dictionary<string, string> settings)
    {
        var rate = (int)settings.Number(RateKey, DefaultRate, min: 1, max: int.MaxValue);
        int? requestsPerSecond = settings.Flag(RateEnableKey, @default: false) ? rate : null;
        var urlText = settings.GetValueOrDefault(AdvertisedKey);
        var advertisedUrl = string.IsNullOrEmpty(urlText) ? null : ParseAdvertisedUrl(urlText);
        return new RestSettings(
            requestsPerSecond,
            advertisedUrl,
            ReadDuration(InstanceTimeoutKey, RestOptions.DefaultInstanceTimeoutMs),
            ReadDuration(ReadTimeoutKey, RestOptions.DefaultReadTimeoutMs),
            settings.Number(ReadBytesKey, RestOptions.DefaultMaxReadBytes, min: 1, max: 1 << 30));

        TimeSpan ReadDuration(string key, int defaultMs) =>
            TimeSpan.FromMilliseconds(settings.Number(key, defaultMs, min: 1, max: int.MaxValue));
    }

    internal RestOptions ToOptions() => new()
    {
        RequestsPerSecond = RequestsPerSecond,
        AdvertisedUrl = AdvertisedUrl,
        InstanceTimeout = InstanceTimeout,
        ReadTimeout = ReadTimeout,
        MaxReadBytes = MaxReadBytes,
    };

    private static Uri ParseAdvertisedUrl(string text)
    {
        var isList = text.Contains(',', StringComparison.Ordinal);
        if (isList || !Uri.TryCreate(text, UriKind.Absolute, out var url) || !IsHttpBaseUrl(url))
        {
            throw new StartupException(
                $"{AdvertisedKey} must be one URL with http or https and without a user, such as http://node-1.example:8082.");
        }

        return url;
    }

    private static bool IsHttpBaseUrl(Uri url) =>
        url is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" };
}
