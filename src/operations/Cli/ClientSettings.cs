using System.Globalization;
using Milena.Cli.Logins;
using Milena.Client;
using Milena.Model;
using Milena.Schemas.Serdes;
using Milena.Wire;

namespace Milena.Cli;

/// <summary>Client settings under their Kafka names. Those that only Java's clients have are ignored, since both may share a file.</summary>
internal sealed class ClientSettings
{
    /// <summary>The call timeout is shorter than the client's default of one minute, because a user is waiting.</summary>
    private static readonly ClientOptions Defaults =
        new() { ClientId = "milena-cli", CallTimeout = TimeSpan.FromSeconds(30), AllowTopicCreation = false };

    private static readonly KnownKeys Known = new(
    [
        .. ClientKeys.All, "connect.url", "ksql.url", .. LoginOptions.Keys,
        .. ClientKeys.Under("schema.registry.", [.. ClientKeys.Security, .. ClientKeys.Registry, "request.timeout.ms"]),
    ]);

    private readonly IReadOnlyDictionary<string, string> _settings;

    /// <exception cref="CommandException">A setting needs something that this client cannot do.</exception>
    public ClientSettings(IReadOnlyDictionary<string, string> settings)
    {
        _settings = settings;
        try
        {
            Security = AsksForLogin && Protocol is "SASL_SSL" or "SASL_PLAINTEXT"
                ? SecurityWith(Protocol == "SASL_SSL", RequireLoginAsync)
                : SecurityOptions.From(_settings.GetValueOrDefault);
        }
        catch (FormatException e)
        {
            throw new CommandException(e.Message);
        }
    }

    /// <summary>TLS and the login, as <c>security.protocol</c> asks for them.</summary>
    public SecurityOptions Security { get; private init; }

    /// <summary>Whether the settings call for a token, and have no other source of one than <c>milena login</c>.</summary>
    public bool AsksForLogin => Find("sasl.oauthbearer.token.endpoint.url") is null
        && ((Find("sasl.mechanism") ?? Find("sasl.mechanisms")) is { } name ? name == "OAUTHBEARER" : Find(LoginOptions.IssuerKey) is not null);

    private string? Protocol => Find("security.protocol")?.ToUpperInvariant();

    /// <summary>How to log in to a schema registry, or another service beside the brokers.</summary>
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

    /// <summary>The certificates for HTTP services. Each setting may have the prefix <c>schema.registry.</c>, as in Confluent's clients.</summary>
    /// <exception cref="CommandException">A setting is not understood, or a store cannot be read.</exception>
    public CertificateStores ServiceTls
    {
        get
        {
            try
            {
                return new CertificateStores(
                    TlsOptions.From(name => _settings.GetValueOrDefault($"schema.registry.{name}") ?? _settings.GetValueOrDefault(name)),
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
        RequestTimeout = Time("request.timeout.ms", Defaults.RequestTimeout),
        CallTimeout = Time("default.api.timeout.ms", Defaults.CallTimeout),
        MetadataMaxAge = Time("metadata.max.age.ms", Defaults.MetadataMaxAge),
        RetryBackoff = Time("retry.backoff.ms", Defaults.RetryBackoff),
        RetryBackoffMax = Time("retry.backoff.max.ms", Defaults.RetryBackoffMax),
        Security = Security,
        Producer = Producer,
    };

    public ProducerOptions Producer
    {
        get
        {
            var defaults = new ProducerOptions();
            var acks = Find("acks") is { } given ? (short)(given == "all" ? -1 : Number("acks", -1)) : defaults.Acks;
            return defaults with
            {
                Acks = acks,
                Idempotent = Find("enable.idempotence") is { } idempotent ? Flag("enable.idempotence", idempotent) : acks == -1,
                Linger = Time("linger.ms", defaults.Linger),
                BatchBytes = (int)Number("batch.size", defaults.BatchBytes),
                MaxRequestBytes = (int)Number("max.request.size", defaults.MaxRequestBytes),
                BufferBytes = Number("buffer.memory", defaults.BufferBytes),
                DeliveryTimeout = Time("delivery.timeout.ms", defaults.DeliveryTimeout),
                UnknownPartitionTimeout = TimeSpan.Zero,
                MaxInFlight = (int)Number("max.in.flight.requests.per.connection", defaults.MaxInFlight),
                Compression = Find("compression.type") is not { } codec ? defaults.Compression
                    : Enum.TryParse<CompressionCodec>(codec, ignoreCase: true, out var known) && Enum.IsDefined(known) ? known
                    : throw new CommandException($"compression.type is none, gzip, snappy, lz4 or zstd, not '{codec}'."),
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
                    var other => throw new CommandException($"auto.offset.reset is earliest, latest or none, not '{other}'."),
                },
                ReadCommitted = Find("isolation.level") == "read_committed",
                AutoCommitInterval = Find("enable.auto.commit") is { } commits && !Flag("enable.auto.commit", commits)
                    ? TimeSpan.Zero
                    : Time("auto.commit.interval.ms", defaults.AutoCommitInterval),
                SessionTimeout = Time("session.timeout.ms", defaults.SessionTimeout),
                HeartbeatInterval = Time("heartbeat.interval.ms", defaults.HeartbeatInterval),
                MaxPollInterval = Time("max.poll.interval.ms", defaults.MaxPollInterval),
                InstanceId = Find("group.instance.id"),
                Rack = Find("client.rack"),
                MaxBatchRecords = (int)Number("max.poll.records", defaults.MaxBatchRecords),
                MinBytes = (int)Number("fetch.min.bytes", defaults.MinBytes),
                MaxWait = Time("fetch.max.wait.ms", defaults.MaxWait),
                MaxBytes = (int)Number("fetch.max.bytes", defaults.MaxBytes),
                MaxPartitionBytes = (int)Number("max.partition.fetch.bytes", defaults.MaxPartitionBytes),
            };
        }
    }

    public static ClientSettings None => new(new Dictionary<string, string>());

    /// <param name="file">A .properties file; null for none.</param>
    /// <param name="warn">Receives a line for each unknown key, and if the file is not in Unicode.</param>
    /// <exception cref="CommandException">It cannot be read.</exception>
    public static ClientSettings Read(string? file, Action<string> warn) => file switch
    {
        null => None,
        // In Kafka's tools, --config takes a topic's setting.
        _ when file.Contains('=', StringComparison.Ordinal) && !File.Exists(file) =>
            throw new CommandException("--config takes a file with the settings of a client. For KEY=VALUE, use --set."),
        _ => new(UserFiles.ReadSettings(file, warn, Known)),
    };

    /// <summary>These settings, with some of them replaced.</summary>
    public ClientSettings With(IReadOnlyDictionary<string, string> more) =>
        new(new Dictionary<string, string>(_settings.Where(setting => !more.ContainsKey(setting.Key)).Concat(more)));

    /// <summary>These settings with the saved login for the brokers, unless they ask for other credentials or would take TLS from it.</summary>
    public ClientSettings WithLogin(LoginStore logins, string server)
    {
        var takesLogin = Protocol is null || (AsksForLogin && Security.Sasl is not null);
        if (!takesLogin || logins.Find(server) is not { } login || (login.HasTls && Protocol == "SASL_PLAINTEXT"))
        {
            return Protocol is null && AsksForLogin && Find(LoginOptions.IssuerKey) is not null
                ? new(_settings) { Security = SecurityWith(ImpliesTls(SavedLogin.BrokersIn(server)), RequireLoginAsync) }
                : this;
        }

        return new(_settings) { Security = SecurityWith(login.HasTls || Protocol == "SASL_SSL", TokenAsync) };

        async ValueTask<string> TokenAsync(CancellationToken cancellation)
        {
            try
            {
                return await logins.TokenAsync(login).ConfigureAwait(false);
            }
            catch (CommandException e)
            {
                // The client would retry after any other exception.
                throw new LoginRefusedException(e.Message);
            }
        }
    }

    /// <summary>Whether a login uses TLS where <c>security.protocol</c> is not set.</summary>
    /// <exception cref="CommandException">An address is invalid.</exception>
    public bool ImpliesTls(string[] brokers)
    {
        var addresses = brokers.DefaultIfEmpty("").Select(LoginOptions.AddressOf).ToList();
        return (Find("ssl.truststore.location") ?? Find("ssl.ca.location")) is not null || addresses.Exists(address => !address.IsLoopback);
    }

    /// <summary>OAUTHBEARER, with the certificates of these settings.</summary>
    /// <exception cref="CommandException">A setting is not understood.</exception>
    public SecurityOptions SecurityWith(bool hasTls, Func<CancellationToken, ValueTask<string>> token)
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

    private static ValueTask<string> RequireLoginAsync(CancellationToken cancellation) => throw new LoginRefusedException(
        "There is no login for these brokers. Run 'milena login' with the same options, or set sasl.oauthbearer.token.endpoint.url.");

    private static bool Flag(string key, string value)
    {
        if (!bool.TryParse(value, out var yes))
        {
            throw new CommandException($"{key} is true or false, not '{value}'.");
        }

        return yes;
    }

    private long Number(string key, long otherwise) => Find(key) is not { } text ? otherwise
        : long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number
        : throw new CommandException($"{key} is a number, not '{text}'.");

    private TimeSpan Time(string key, TimeSpan otherwise) => TimeSpan.FromMilliseconds(Number(key, (long)otherwise.TotalMilliseconds));
}
