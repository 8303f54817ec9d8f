using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using MQTTnet;
using MQTTnet.Formatter;
using MQTTnet.Protocol;

namespace Milena.Connectors.Mqtt;

/// <summary>Connects to the configured MQTT broker, which may have several addresses.</summary>
internal sealed class Broker
{
    private const int PlainPort = 1883;
    private const int TlsPort = 8883;

    private readonly List<(string Name, MqttClientOptions Options)> _servers = [];

    /// <param name="clientId">The client id to use if the settings do not specify one.</param>
    /// <param name="task">The task's index. Each task has its own session, and so needs its own client id.</param>
    /// <exception cref="ConfigException">A setting is wrong.</exception>
    public Broker(ConfigValues config, string clientId, int task = 0)
    {
        clientId = config.FindWithAlias(MqttConfig.ClientId) ?? clientId;
        ClientId = task == 0 ? clientId : $"{clientId}-{task}";
        var servers = config.FindWithAlias(MqttConfig.Servers)
            ?? throw new ConfigException($"The required setting \"{MqttConfig.Servers}\" is missing.");
        foreach (var server in servers.Split(
            ',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var url = server.Contains("://", StringComparison.Ordinal) ? server : $"tcp://{server}";
            if (!Uri.TryCreate(url, UriKind.Absolute, out var address) || address.Host.Length == 0)
            {
                throw new ConfigException(
                    MqttConfig.Servers, server, "An address looks like tcp://host:1883 or ssl://host:8883.");
            }

            _servers.Add(($"{address.Scheme}://{address.Authority}", CreateClientOptions(config, address)));
        }
    }

    public string ClientId { get; }

    public string Name => string.Join(", ", _servers.Select(server => server.Name));

    /// <summary>Connects to the first address that responds.</summary>
    /// <exception cref="RetriableException">No address is reachable.</exception>
    /// <exception cref="ConnectException">The broker permanently refuses the connection.</exception>
    public async Task<MqttClientConnectResult> ConnectAsync(IMqttClient client, CancellationToken cancellation)
    {
        var reasons = new List<string>();
        foreach (var (name, options) in _servers)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            timeout.CancelAfter(options.Timeout);
            try
            {
                var result = await client.ConnectAsync(options, timeout.Token);
                if (result.ResultCode == MqttClientConnectResultCode.Success)
                {
                    return result;
                }

                var detail = string.IsNullOrEmpty(result.ReasonString) ? "" : $", {result.ReasonString}";
                var reason = $"refuses the connection: {result.ResultCode}{detail}";
                if (IsPermanent(result.ResultCode))
                {
                    throw new ConnectException($"{name} {reason}");
                }

                AddReason(name, $"it {reason}");
            }
            catch (Exception e) when (e is not ConnectException && !cancellation.IsCancellationRequested)
            {
                if (EnumerateCauses(e).OfType<AuthenticationException>().FirstOrDefault() is { } untrusted)
                {
                    throw new ConnectException($"No secure connection to {name}: {untrusted.Message}", e);
                }

                if (timeout.IsCancellationRequested)
                {
                    AddReason(name, $"it does not respond within {options.Timeout.TotalSeconds:0.#} s");
                }
                else
                {
                    AddReason(name, e.GetBaseException().Message);
                }
            }
        }

        throw new RetriableException(string.Join("; ", reasons));

        void AddReason(string name, string reason) => reasons.Add(_servers.Count == 1 ? reason : $"{name}: {reason}");
    }

    private static IEnumerable<Exception> EnumerateCauses(Exception? error)
    {
        for (; error is not null; error = error.InnerException)
        {
            yield return error;
        }
    }

    private static bool IsPermanent(MqttClientConnectResultCode code) =>
        code is MqttClientConnectResultCode.BadUserNameOrPassword or MqttClientConnectResultCode.NotAuthorized
            or MqttClientConnectResultCode.Banned
            or MqttClientConnectResultCode.ClientIdentifierNotValid
            or MqttClientConnectResultCode.UnsupportedProtocolVersion
            or MqttClientConnectResultCode.BadAuthenticationMethod;

    private MqttClientOptions CreateClientOptions(ConfigValues config, Uri address)
    {
        var (isSecure, isWebSocket) = address.Scheme switch
        {
            "tcp" or "mqtt" => (false, false),
            "ssl" or "tls" or "mqtts" => (true, false),
            "ws" => (false, true),
            "wss" => (true, true),
            var other =>
                throw new ConfigException(MqttConfig.Servers, address, $"'{other}' is none of tcp, ssl, ws and wss."),
        };
        var tls = isSecure ? TlsFiles.Read(config, address.Host) : new MqttClientTlsOptions();
        var credentials = FindCredentials(config, address);
        var isClean = config.IsEnabled(MqttConfig.CleanSession);
        var version = config.GetString(MqttConfig.Version) == "5" ? MqttProtocolVersion.V500 : MqttProtocolVersion.V311;
        IMqttClientChannelOptions channel =
            isWebSocket ? CreateWebSocketOptions(address, tls) : CreateTcpOptions(address, isSecure, tls);

        // In MQTT 5, a session ends with its connection unless an expiry interval is set.
        var sessionExpiry = !isClean && version == MqttProtocolVersion.V500 ? uint.MaxValue : 0;
        var willTopic = config.FindWithAlias(MqttConfig.WillTopic);
        var willPayload = willTopic is null ? null : Encoding.UTF8.GetBytes(config.Find(MqttConfig.WillMessage) ?? "");
        return new MqttClientOptions
        {
            ChannelOptions = channel,
            ClientId = ClientId,
            ProtocolVersion = version,
            Credentials = credentials,
            CleanSession = isClean,
            SessionExpiryInterval = sessionExpiry,
            KeepAlivePeriod = MqttConfig.GetKeepAlive(config),
            Timeout = MqttConfig.GetConnectTimeout(config),
            WillTopic = willTopic,
            WillPayload = willPayload,
            WillQualityOfServiceLevel = (MqttQualityOfServiceLevel)config.GetInt(MqttConfig.WillQos),
            WillRetain = config.GetBoolean(MqttConfig.WillRetained),
        };
    }

    private static MqttClientWebSocketOptions CreateWebSocketOptions(Uri address, MqttClientTlsOptions tls)
    {
        var withoutCredentials = new UriBuilder(address) { UserName = "", Password = "" }.Uri;
        return new MqttClientWebSocketOptions { Uri = withoutCredentials.ToString(), TlsOptions = tls };
    }

    private static MqttClientTcpOptions CreateTcpOptions(Uri address, bool isSecure, MqttClientTlsOptions tls)
    {
        var defaultPort = isSecure ? TlsPort : PlainPort;
        var port = address.Port > 0 ? address.Port : defaultPort;
        return new MqttClientTcpOptions
        {
            RemoteEndpoint = new DnsEndPoint(address.IdnHost, port, AddressFamily.Unspecified),
            TlsOptions = tls,
        };
    }

    /// <summary>The settings take precedence over the user and password in the address.</summary>
    private static MqttClientCredentials? FindCredentials(ConfigValues config, Uri address)
    {
        var userInfo = address.UserInfo.Split(':', 2);
        var addressUser = userInfo[0].Length > 0 ? Uri.UnescapeDataString(userInfo[0]) : null;
        var addressPassword = userInfo.Length > 1 ? Uri.UnescapeDataString(userInfo[1]) : null;
        var user = config.FindWithAlias(MqttConfig.User) ?? addressUser;
        var password = config.FindWithAlias(MqttConfig.Secret) ?? addressPassword;
        if (user is null)
        {
            return null;
        }

        var passwordBytes = password is null ? null : Encoding.UTF8.GetBytes(password);
        return new MqttClientCredentials(user, passwordBytes);
    }
}
