using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Cli.Plugins;

/// <summary>
/// The properties of Kafka's standalone worker, split into what the worker, its client and its REST interface need.
/// </summary>
/// <param name="Client">The bootstrap servers and credentials.</param>
/// <param name="Listen">The endpoint of the REST interface.</param>
internal sealed partial record WorkerFile(ConnectOptions Options, ClientSettings Client, IPEndPoint Listen)
{
    private const int DefaultPort = 8083;

    private static readonly string[] ClientPrefixes = ["", "producer.", "consumer.", "admin."];

    /// <summary>
    /// Unsupported settings that secure the REST interface in Kafka. They are rejected, because ignoring them would
    /// leave the interface unprotected.
    /// </summary>
    private static readonly string[] RestSecuritySettings = ["rest.extension.classes", "admin.listeners"];

    /// <exception cref="CommandException">
    /// The file cannot be read, or a setting is missing or not supported.
    /// </exception>
    public static WorkerFile Read(string file, Action<string> warn)
    {
        try
        {
            var options = ConnectOptions.OfStandalone(
                UserFiles.ReadSettings(file, warn)
                    .ToDictionary(setting => setting.Key, setting => (string?)setting.Value.Trim()),
                warn);
            var settings = options.Settings.ToDictionary();
            if (Array.Find(RestSecuritySettings, name => !string.IsNullOrEmpty(settings.GetValueOrDefault(name)))
                is { } unsupportedSetting)
            {
                throw new ConfigException(
                    $"{unsupportedSetting} is not supported. Remove it, and let the worker listen on 127.0.0.1.");
            }

            var client = new ClientSettings(ExtractConnectionSettings(settings));
            return new WorkerFile(
                options with { Settings = settings }, client, ParseListener(settings.GetValueOrDefault("listeners")));
        }
        catch (ConfigException e)
        {
            throw new CommandException($"{file}: {e.Message}");
        }
    }

    /// <summary>
    /// Removes the connection and authentication settings, and returns them without prefixes. Kafka's files repeat them
    /// for the producer, consumer and admin client, whereas this worker uses a single client.
    /// </summary>
    private static Dictionary<string, string> ExtractConnectionSettings(Dictionary<string, string?> settings)
    {
        var connectionSettings = new Dictionary<string, string>();
        foreach (var prefix in ClientPrefixes)
        {
            foreach (var (key, value) in settings.Where(
                setting => setting.Key.StartsWith(prefix, StringComparison.Ordinal)).ToList())
            {
                var name = key[prefix.Length..];
                if (!LoginName().IsMatch(name) || value is null)
                {
                    continue;
                }

                if (!connectionSettings.TryAdd(name, value) && connectionSettings[name] != value)
                {
                    throw new ConfigException(
                        $"{key} differs from another {name} in the file. The worker has one cluster and one user.");
                }

                settings.Remove(key);
            }
        }

        return connectionSettings;
    }

    private static IPEndPoint ParseListener(string? listeners)
    {
        if (string.IsNullOrEmpty(listeners))
        {
            return new IPEndPoint(IPAddress.Loopback, DefaultPort);
        }

        if (Listener().Match(listeners) is not { Success: true } match
            || !ushort.TryParse(match.Groups["port"].ValueSpan, CultureInfo.InvariantCulture, out var port))
        {
            throw new ConfigException(
                "listeners", listeners, "it must be one address such as http://127.0.0.1:8083; https is not supported");
        }

        var host = match.Groups["host"].Value.Trim('[', ']');
        try
        {
            return new IPEndPoint(ResolveHost(host), port);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            throw new ConfigException("listeners", listeners, e.Message);
        }
    }

    private static IPAddress ResolveHost(string host)
    {
        if (host.Length == 0)
        {
            return Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
        }

        if (IPAddress.TryParse(host, out var address))
        {
            return address;
        }

        // IPv4 sorts before IPv6.
        return Dns.GetHostAddresses(host).OrderBy(ipAddress => ipAddress.AddressFamily).First();
    }

    /// <summary>Matches the names of connection and authentication settings.</summary>
    [GeneratedRegex(@"^(bootstrap\.servers$|security\.protocol$|sasl\.|ssl\.)")]
    private static partial Regex LoginName();

    [GeneratedRegex("^http://(?<host>[^,/]*):(?<port>[0-9]+)/?$", RegexOptions.IgnoreCase)]
    private static partial Regex Listener();
}
