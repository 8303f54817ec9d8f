using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Milena.Network;

/// <summary>
/// Applies the setting <c>max.connections.per.ip.overrides</c>, a comma-separated list of <c>HOST:COUNT</c>, to a
/// connection quota.
/// </summary>
/// <remarks>
/// IP addresses take effect at once. Host names are resolved when the setting changes; a name that does not resolve is
/// logged and ignored.
/// </remarks>
public sealed class AddressLimits(ConnectionQuota quota, ILoggerFactory logs)
{
    private readonly ILogger _log = logs.CreateLogger("Milena.Network");
    private string _setting = "";

    /// <summary>Must not be called concurrently.</summary>
    /// <returns>
    /// Completes when the host names' limits are applied, or a newer setting has superseded this one.
    /// </returns>
    public async Task ChangeAsync(string setting)
    {
        if (setting == _setting)
        {
            return;
        }

        _setting = setting;
        var limits = new Dictionary<string, int>();
        var names = new List<(string Host, int Limit)>();
        foreach (var pair in setting.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            // An IPv6 address has colons of its own.
            var colon = pair.LastIndexOf(':');
            if (colon <= 0
                || !int.TryParse(
                    pair.AsSpan(colon + 1),
                    NumberStyles.AllowLeadingWhite,
                    CultureInfo.InvariantCulture,
                    out var limit))
            {
                NetworkLog.NoLimit(_log, pair, "it is not HOST:COUNT");
            }
            else if (IPAddress.TryParse(pair[..colon].Trim(), out var address))
            {
                limits[ClientSocket.FormatAddress(address)] = limit;
            }
            else
            {
                names.Add((pair[..colon].Trim(), limit));
            }
        }

        quota.Change(limits);
        if (names.Count > 0)
        {
            var resolved = await ResolveHostNamesAsync(names);
            if (setting == _setting)
            {
                quota.Change(limits.Concat(resolved).DistinctBy(limit => limit.Key).ToDictionary());
            }
        }
    }

    private async Task<Dictionary<string, int>> ResolveHostNamesAsync(List<(string Host, int Limit)> names)
    {
        var limits = new Dictionary<string, int>();
        foreach (var (host, limit) in names)
        {
            try
            {
                foreach (var address in await Dns.GetHostAddressesAsync(host))
                {
                    limits[ClientSocket.FormatAddress(address)] = limit;
                }
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                NetworkLog.NoLimit(_log, $"{host}:{limit}", e.Message);
            }
        }

        return limits;
    }
}
