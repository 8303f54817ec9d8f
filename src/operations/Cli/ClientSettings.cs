using System.Globalization;
using Milena.Cli.Logins;
using Milena.Client;
using Milena.Model;
using Milena.Schemas.Serdes;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Cli;

/// <summary>
/// Client settings under their Kafka names. Settings that only the Java clients support are ignored, so that both kinds
/// of client can share one file.
/// </summary>
internal sealed class ClientSettings
{
    private const short AcksAll = -1;

    /// <summary>
    /// The call timeout is shorter than the client's default of one minute, because a user is waiting.
    /// </summary>
    private static readonly ClientOptions Defaults =
        new() { ClientId = "milena-cli", CallTimeout = TimeSpan.FromSeconds(30), AllowTopicCreation = false };

    private static readonly KnownKeys KnownSettingKeys = new(
    [
        .. ClientKeys.All, "connect.url", "ksql.url", .. LoginOptions.Keys,
        .. ClientKeys.WithPrefix(
            "schema.registry.", [.. ClientKeys.Security, .. ClientKeys.Registry, "request.timeout.ms"]),
    ]);

    private readonly IReadOnlyDictionary<string, string> _settings;

    /// <exception cref="CommandException">A setting needs something that this client cannot do.</exception>
    public ClientSettings(IReadOnlyDictionary<string, string> settings)
    {
        _settings = settings;
        try
        {
            if (NeedsSavedLogin && Protocol is "SASL_SSL" or "SASL_PLAINTEXT")
            {
                Security = CreateOAuthSecurity(hasTls: Protocol == "SASL_SSL", RequireLoginAsync);
            }
            else
            {
                Security = SecurityOptions.From(_settings.GetValueOrDefault);
            }
        }
        catch (FormatException e)
        {
            throw new CommandException(e.Message);
        }
    }

    /// <summary>The TLS and authentication options that <c>security.protocol</c> selects.</summary>
    public SecurityOptions Security { get; private init; }

    /// <summary>
    /// Whether the settings require an OAuth token but name no token endpoint, so that it must come from
    /// <c>milena login</c>.
    /// </summary>
    public bool NeedsSavedLogin
    {
        get
        {
            if (Find("sasl.oauthbearer.token.endpoint.url") is not null)
            {
                return false;
            }

            var mechanism = Find("sasl.mechanism") ?? Find("sasl.mechanisms");
            if (mechanism is not null)
            {
                return mechanism == "OAUTHBEARER";
            }

            return Find(LoginOptions.IssuerKey) is not null;
        }
    }

    private string? Protocol => Find("security.protocol")?.ToUpperInvariant();

    /// <summary>The authentication options for the schema registry and other HTTP services.</summary>
    /// <exception cref="CommandException">A setting is not understood.</exception>
    public SchemaRegistryOptions Services
    {
        get
        {
            try
            {
                return SchemaRegistryOptions.From(_settings.GetValueOrDefault);
            }
            catch (FormatException e)
            {
                throw new CommandException(e.Message);
            }
        }
    }

    /// <summary>
    /// The certificates for HTTP services. Each setting may have the prefix <c>schema.registry.</c>, as in Confluent's
    /// clients.
    /// </summary>
    /// <exception cref="CommandException">A setting is not understood, or a store cannot be read.</exception>
    public CertificateStores ServiceTls
    {
        get
        {
            try
            {
                return new CertificateStores(
                    TlsOptions.From(
                        name => _settings.GetValueOrDefault($"schema.registry.{name}")
                            ?? _settings.GetValueOrDefault(name)),
                    TimeProvider.System);
            }
            catch (FormatException e)
            {
                throw new CommandException(e.Message);
            }
        }
    }

    /// <summary>The schema registry that the settings name; null where they name none.</summary>
    public string? Registry => Find("schema.registry.url");

    /// <summary>The brokers that the settings name; null where they name none.</summary>
    public string? Servers => Find("bootstrap.servers");

    public ClientOptions Client => Defaults with
    {
        ClientId = Find("client.id") ?? Defaults.ClientId,
        RequestTimeout = GetDuration("request.timeout.ms", Defaults.RequestTimeout),
        CallTimeout = GetDuration("default.api.timeout.ms", Defaults.CallTimeout),
        MetadataMaxAge = GetDuration("metadata.max.age.ms", Defaults.MetadataMaxAge),
        RetryBackoff = GetDuration("retry.backoff.ms", Defaults.RetryBackoff),
        RetryBackoffMax = GetDuration("retry.backoff.max.ms", Defaults.RetryBackoffMax),
        Security = Security,
        Producer = Producer,
    };

    public ProducerOptions Producer
    {
        get
        {
            var defaults = new ProducerOptions();
            var acks = Find("acks") == "all" ? AcksAll : (short)GetNumber("acks", defaults.Acks);
            return defaults with
            {
                Acks = acks,
                Idempotent = GetBoolean("enable.idempotence", defaultValue: acks == AcksAll),
                Linger = GetDuration("linger.ms", defaults.Linger),
                BatchBytes = (int)GetNumber("batch.size", defaults.BatchBytes),
                MaxRequestBytes = (int)GetNumber("max.request.size", defaults.MaxRequestBytes),
                BufferBytes = GetNumber("buffer.memory", defaults.BufferBytes),
                DeliveryTimeout = GetDuration("delivery.timeout.ms", defaults.DeliveryTimeout),
                UnknownPartitionTimeout = TimeSpan.Zero,
                MaxInFlight = (int)GetNumber("max.in.flight.requests.per.connection", defaults.MaxInFlight),
                Compression = GetCompression(defaults.Compression),
            };
        }
    }

    public ConsumerOptions Consumer
    {
        get
        {
            var defaults = new ConsumerOptions();
            return defaults with
            {
                OffsetReset = Find("auto.offset.reset") switch
                {
                    null or "earliest" => OffsetReset.Earliest,
                    "latest" => OffsetReset.Latest,
                    "none" => OffsetReset.None,
                    var other =>
                        throw new CommandException($"auto.offset.reset is earliest, latest or none, not '{other}'."),
                },
                ReadCommitted = Find("isolation.level") == "read_committed",
                AutoCommitInterval = GetAutoCommitInterval(defaults.AutoCommitInterval),
                SessionTimeout = GetDuration("session.timeout.ms", defaults.SessionTimeout),
                HeartbeatInterval = GetDuration("heartbeat.interval.ms", defaults.HeartbeatInterval),
                MaxPollInterval = GetDuration("max.poll.interval.ms", defaults.MaxPollInterval),
                InstanceId = Find("group.instance.id"),
                Rack = Find("client.rack"),
                MaxBatchRecords = (int)GetNumber("max.poll.records", defaults.MaxBatchRecords),
                MinBytes = (int)GetNumber("fetch.min.bytes", defaults.MinBytes),
                MaxWait = GetDuration("fetch.max.wait.ms", defaults.MaxWait),
                MaxBytes = (int)GetNumber("fetch.max.bytes", defaults.MaxBytes),
                MaxPartitionBytes = (int)GetNumber("max.partition.fetch.bytes", defaults.MaxPartitionBytes),
            };
        }
    }

    public static ClientSettings None => new(new Dictionary<string, string>());

    /// <param name="file">A .properties file; null for none.</param>
    /// <param name="warn">Receives a line for each unknown key, and if the file is not in Unicode.</param>
    /// <exception cref="CommandException">The file cannot be read.</exception>
    public static ClientSettings Read(string? file, Action<string> warn)
    {
        if (file is null)
        {
            return None;
        }

        // In Kafka's tools, --config takes a topic setting as KEY=VALUE. Point users with that habit to --set.
        if (file.Contains('=', StringComparison.Ordinal) && !File.Exists(file))
        {
            throw new CommandException(
                "--config takes a file with the settings of a client. For KEY=VALUE, use --set.");
        }

        return new(UserFiles.ReadSettings(file, warn, KnownSettingKeys));
    }

    /// <summary>These settings, with some of them replaced.</summary>
    public ClientSettings With(IReadOnlyDictionary<string, string> overrides) =>
        new(new Dictionary<string, string>(
            _settings.Where(setting => !overrides.ContainsKey(setting.Key)).Concat(overrides)));

    /// <summary>
    /// Returns these settings with the saved login for the given brokers applied. The login is not used if the settings
    /// specify other credentials, or would send its token without the TLS that it requires.
    /// </summary>
    public ClientSettings WithLogin(LoginStore logins, string server)
    {
        if (FindUsableLogin(logins, server) is not { } login)
        {
            var requiresLogin = Protocol is null && NeedsSavedLogin && Find(LoginOptions.IssuerKey) is not null;
            if (!requiresLogin)
            {
                return this;
            }

            var hasTls = ImpliesTls(SavedLogin.BrokersIn(server));
            return new(_settings) { Security = CreateOAuthSecurity(hasTls, RequireLoginAsync) };
        }

        return new(_settings) { Security = CreateOAuthSecurity(login.HasTls || Protocol == "SASL_SSL", GetTokenAsync) };

        async ValueTask<string> GetTokenAsync(CancellationToken cancellation)
        {
            try
            {
                return await logins.GetTokenAsync(login).ConfigureAwait(false);
            }
            catch (CommandException e)
            {
                // Only LoginRefusedException stops the client from retrying.
                throw new LoginRefusedException(e.Message);
            }
        }
    }

    /// <summary>Whether a login uses TLS where <c>security.protocol</c> is not set.</summary>
    /// <exception cref="CommandException">An address is invalid.</exception>
    public bool ImpliesTls(string[] brokers)
    {
        var addresses = brokers.DefaultIfEmpty("").Select(LoginOptions.ParseBrokerAddress).ToList();
        var trustStore = Find("ssl.truststore.location") ?? Find("ssl.ca.location");
        return trustStore is not null || addresses.Exists(address => !address.IsLoopback);
    }

    /// <summary>Creates OAUTHBEARER security options that use the certificates from these settings.</summary>
    /// <exception cref="CommandException">A setting is not understood.</exception>
    public SecurityOptions CreateOAuthSecurity(bool hasTls, Func<CancellationToken, ValueTask<string>> token)
    {
        try
        {
            var tls = hasTls ? TlsOptions.From(_settings.GetValueOrDefault) : null;
            return new() { Tls = tls, Sasl = new() { Mechanism = "OAUTHBEARER", Token = token } };
        }
        catch (FormatException e)
        {
            throw new CommandException(e.Message);
        }
    }

    public string? Find(string key) => _settings.GetValueOrDefault(key) is { Length: > 0 } value ? value : null;

    private static ValueTask<string> RequireLoginAsync(CancellationToken cancellation) =>
        throw new LoginRefusedException(
            "There is no login for these brokers. Run 'milena login' with the same options, or set sasl.oauthbearer.token.endpoint.url.");

    private SavedLogin? FindUsableLogin(LoginStore logins, string server)
    {
        var usesSaslLogin = NeedsSavedLogin && Security.Sasl is not null;
        if (Protocol is not null && !usesSaslLogin)
        {
            return null;
        }

        var login = logins.Find(server);
        var wouldDisableTls = login is { HasTls: true } && Protocol == "SASL_PLAINTEXT";
        return wouldDisableTls ? null : login;
    }

    private CompressionCodec GetCompression(CompressionCodec defaultValue)
    {
        if (Find("compression.type") is not { } text)
        {
            return defaultValue;
        }

        if (!Enum.TryParse<CompressionCodec>(text, ignoreCase: true, out var codec) || !Enum.IsDefined(codec))
        {
            throw new CommandException($"compression.type is none, gzip, snappy, lz4 or zstd, not '{text}'.");
        }

        return codec;
    }

    private TimeSpan GetAutoCommitInterval(TimeSpan defaultValue)
    {
        var isEnabled = GetBoolean("enable.auto.commit", defaultValue: true);
        return isEnabled ? GetDuration("auto.commit.interval.ms", defaultValue) : TimeSpan.Zero;
    }

    private bool GetBoolean(string key, bool defaultValue)
    {
        if (Find(key) is not { } text)
        {
            return defaultValue;
        }

        if (!bool.TryParse(text, out var value))
        {
            throw new CommandException($"{key} is true or false, not '{text}'.");
        }

        return value;
    }

    private long GetNumber(string key, long defaultValue)
    {
        if (Find(key) is not { } text)
        {
            return defaultValue;
        }

        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            throw new CommandException($"{key} is a number, not '{text}'.");
        }

        return number;
    }

    private TimeSpan GetDuration(string key, TimeSpan defaultValue) =>
        TimeSpan.FromMilliseconds(GetNumber(key, (long)defaultValue.TotalMilliseconds));
}
