using System.Globalization;
using Milena.Wire;

namespace Milena.Schemas.Serdes;

/// <summary>How a schema registry is asked. Names in parentheses are those of Confluent's settings.</summary>
/// <remarks>A class and no record, so that no log shows its secrets.</remarks>
public sealed class SchemaRegistryOptions
{
    /// <summary><c>user:password</c> (<c>basic.auth.user.info</c>). They may also stand in a URL, as in <c>https://user:password@registry</c>.</summary>
    public string? BasicAuth { get; init; }

    /// <summary>Sent with each request (<c>bearer.auth.token</c>).</summary>
    public string? BearerToken { get; init; }

    /// <summary>Asked before each request for the token to send, for tokens that expire. It is to keep a token while that is valid.</summary>
    public Func<CancellationToken, ValueTask<string>>? BearerTokens { get; init; }

    /// <summary>How long a server may take over one request, before the next one is asked (<c>schema.registry.request.timeout.ms</c>).</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How often all servers are asked again after none could answer (<c>schema.registry.max.retries</c>). A server that has let a request time out is not.</summary>
    public int Retries { get; init; } = 3;

    /// <summary>The wait before they are, which doubles each time.</summary>
    public TimeSpan RetryBackoff { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How long the newest version of a subject counts as the newest (<c>schema.registry.latest.cache.ttl.secs</c>).</summary>
    public TimeSpan LatestMaxAge { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Sends the requests: for client certificates, proxies or tests. Not disposed with the client.</summary>
    public HttpMessageHandler? Handler { get; init; }

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Reads how a client logs in, and how long it waits, from Confluent's settings. Each may have <c>schema.registry.</c> before its name.</summary>
    /// <param name="setting">The value of a setting by its name; null where it is not set.</param>
    /// <exception cref="FormatException">A value is not understood; the message names its setting.</exception>
    public static SchemaRegistryOptions From(Func<string, string?> setting)
    {
        const string timeout = "request.timeout.ms";
        string? Find(string name) => setting($"schema.registry.{name}") is { Length: > 0 } own ? own : setting(name) is { Length: > 0 } value ? value : null;
        var source = Find("basic.auth.credentials.source")?.ToUpperInvariant();
        var ms = setting($"schema.registry.{timeout}");
        return new SchemaRegistryOptions
        {
            BasicAuth = source switch
            {
                null or "USER_INFO" => Find("basic.auth.user.info"),
                "URL" => null,
                "SASL_INHERIT" => SaslOptions.From(setting) is { Token: null } login ? $"{login.User}:{login.Password}" : throw new FormatException("basic.auth.credentials.source=SASL_INHERIT needs a SASL mechanism with a password."),
                _ => throw new FormatException($"basic.auth.credentials.source is URL, USER_INFO or SASL_INHERIT, not '{source}'."),
            },
            BearerToken = Find("bearer.auth.token"),
            RequestTimeout = ms is null ? new SchemaRegistryOptions().RequestTimeout
                : int.TryParse(ms, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0 ? TimeSpan.FromMilliseconds(number)
                : throw new FormatException($"schema.registry.{timeout} is a number of milliseconds, not '{ms}'."),
        };
    }
}
