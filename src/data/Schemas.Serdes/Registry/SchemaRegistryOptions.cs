using System.Globalization;
using Milena.Wire;

namespace Milena.Schemas.Serdes;

/// <summary>How a client connects to a schema registry. The names in parentheses are Confluent's settings.</summary>
/// <remarks>A class rather than a record, so that <c>ToString</c> cannot put its secrets into a log.</remarks>
public sealed class SchemaRegistryOptions
{
    private const string RequestTimeoutSetting = "schema.registry.request.timeout.ms";

    /// <summary>
    /// <c>user:password</c> (<c>basic.auth.user.info</c>). The credentials may also be part of a URL:
    /// <c>https://user:password@registry</c>.
    /// </summary>
    public string? BasicAuth { get; init; }

    /// <summary>The token that is sent with each request (<c>bearer.auth.token</c>).</summary>
    public string? BearerToken { get; init; }

    /// <summary>
    /// Called before each request to get the token, for tokens that expire. The function should cache a token while it
    /// is valid.
    /// </summary>
    public Func<CancellationToken, ValueTask<string>>? BearerTokens { get; init; }

    /// <summary>
    /// How long the client waits for one server's response before it asks the next server
    /// (<c>schema.registry.request.timeout.ms</c>).
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How often all servers are asked again after none could respond (<c>schema.registry.max.retries</c>). A server
    /// that timed out is not asked again.
    /// </summary>
    public int Retries { get; init; } = 3;

    /// <summary>The wait before the first retry. It doubles with each further retry.</summary>
    public TimeSpan RetryBackoff { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long the newest version of a subject is cached (<c>schema.registry.latest.cache.ttl.secs</c>).
    /// </summary>
    public TimeSpan LatestMaxAge { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a schema that was looked up by id or version is used before it is fetched again. If set, it replaces
    /// <see cref="LatestMaxAge"/>; if null, deletions go unnoticed. A lookup waits at most this long for the new
    /// response, and returns the cached schema if the registry fails.
    /// </summary>
    public TimeSpan? RevalidateAfter { get; init; }

    /// <summary>
    /// The key management services that encryption rules use, such as a <see cref="LocalKeyService"/>.
    /// </summary>
    public IReadOnlyList<IKeyService> KeyServices { get; init; } = [];

    /// <summary>
    /// How long a data key is used before the registry is asked for it again. A deleted key stops working within this
    /// time. Writers ask at least every minute.
    /// </summary>
    public TimeSpan KeyMaxAge { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// A custom HTTP handler, for client certificates, proxies or tests. It is not disposed with the client.
    /// </summary>
    public HttpMessageHandler? Handler { get; init; }

    /// <summary>The clock for timeouts, back-offs and the age of cached versions.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// Reads the credentials and the request timeout from Confluent's settings. The timeout needs the prefix
    /// <c>schema.registry.</c>; for the credentials it is optional.
    /// </summary>
    /// <param name="setting">Returns the value of a setting by its name; null if it is not set.</param>
    /// <exception cref="FormatException">A value is not understood; the message names its setting.</exception>
    public static SchemaRegistryOptions From(Func<string, string?> setting)
    {
        var credentialsSource = FindSetting(setting, "basic.auth.credentials.source")?.ToUpperInvariant();
        var timeoutText = setting(RequestTimeoutSetting);
        return new SchemaRegistryOptions
        {
            BasicAuth = ReadBasicAuth(setting, credentialsSource),
            BearerToken = FindSetting(setting, "bearer.auth.token"),
            RequestTimeout = ParseRequestTimeout(timeoutText),
        };
    }

    private static string? FindSetting(Func<string, string?> setting, string name)
    {
        if (setting($"schema.registry.{name}") is { Length: > 0 } prefixedValue)
        {
            return prefixedValue;
        }

        return setting(name) is { Length: > 0 } value ? value : null;
    }

    private static string? ReadBasicAuth(Func<string, string?> setting, string? source) => source switch
    {
        null or "USER_INFO" => FindSetting(setting, "basic.auth.user.info"),
        "URL" => null,
        "SASL_INHERIT" => ReadSaslCredentials(setting),
        _ => throw new FormatException(
            $"basic.auth.credentials.source is URL, USER_INFO or SASL_INHERIT, not '{source}'."),
    };

    private static string ReadSaslCredentials(Func<string, string?> setting)
    {
        if (SaslOptions.From(setting) is not { Token: null } login)
        {
            throw new FormatException(
                "basic.auth.credentials.source=SASL_INHERIT needs a SASL mechanism with a password.");
        }

        return $"{login.User}:{login.Password}";
    }

    private static TimeSpan ParseRequestTimeout(string? text)
    {
        if (text is null)
        {
            return new SchemaRegistryOptions().RequestTimeout;
        }

        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var timeoutMs) || timeoutMs <= 0)
        {
            throw new FormatException($"{RequestTimeoutSetting} is a number of milliseconds, not '{text}'.");
        }

        return TimeSpan.FromMilliseconds(timeoutMs);
    }
}
