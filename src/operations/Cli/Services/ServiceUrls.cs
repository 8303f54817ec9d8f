using System.Text.RegularExpressions;
using Milena.Cli.Logins;
using Milena.Client;
using Milena.Operations.Services;

namespace Milena.Cli.Services;

/// <summary>Finds a service for which no option is given: in the settings, or else by asking their brokers.</summary>
internal static partial class ServiceUrls
{
    /// <summary>Returns the default address if the service is not found, and says why if brokers were asked.</summary>
    public static string FindOrDefault(Service service, ClientSettings settings, Terminal terminal)
    {
        if (FindInSettings(service, settings) is { } configured)
        {
            return configured;
        }

        if (settings.Servers is not { } servers)
        {
            return service.Address;
        }

        var (url, problem) = AskBrokers(service, settings, servers, terminal);
        if (url is null)
        {
            terminal.Errors.WriteLine(SafeText.Line(
                $"{CommandTree.Program}: The {service.Name} is not found through the brokers. {problem} "
                    + $"Trying {service.Address}; to choose, set {service.Setting}=URL in the file of --config."));
        }

        return url ?? service.Address;
    }

    /// <returns>The first URL if the setting lists several; null if it is absent.</returns>
    public static string? FindInSettings(Service service, ClientSettings settings) =>
        settings.Find(service.Setting) is { } urls ? UrlSeparator().Split(urls)[0] : null;

    /// <remarks>Blocks, because commands open their clients when they first use them, from properties.</remarks>
    /// <returns>The URL, or why there is none.</returns>
    public static (string? Url, string? Problem) AskBrokers(
        Service service, ClientSettings settings, string servers, Terminal terminal) =>
        Task.Run(() => AskBrokersAsync(service, settings, servers, terminal)).GetAwaiter().GetResult();

    /// <summary>
    /// Whether a URL that the user has not chosen may get the user's credentials: they stay on this machine, or TLS
    /// protects both them and the brokers' response.
    /// </summary>
    internal static bool MayReceiveCredentials(Uri url, bool brokersHaveTls) =>
        url.IsLoopback || (brokersHaveTls && url.Scheme == Uri.UriSchemeHttps);

    private static async Task<(string? Url, string? Problem)> AskBrokersAsync(
        Service service, ClientSettings settings, string servers, Terminal terminal)
    {
        var withLogin = settings.WithLogin(LoginStore.ForCurrentUser, servers);
        var unreachable = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await using var client = Connect(servers, withLogin, unreachable, terminal);
            var search = ServiceEndpoint.FindUrlAsync(client.Admin, service.Key);
            if (await Task.WhenAny(search, unreachable.Task) != search)
            {
                return (null, await unreachable.Task);
            }

            if (await search is not { } url)
            {
                return (null, "None of them names one that this machine can reach.");
            }

            var hasCredentials = settings.Services is not { BasicAuth: null, BearerToken: null };
            if (hasCredentials && !MayReceiveCredentials(url, brokersHaveTls: withLogin.Security.Tls is not null))
            {
                return (null, $"They name {url}, which gets your credentials only if it and the brokers have TLS.");
            }

            return (url.AbsoluteUri, null);
        }
        catch (ClientException e)
        {
            return (null, ErrorText.Of(e));
        }
    }

    private static MilenaClient Connect(
        string servers, ClientSettings settings, TaskCompletionSource<string> unreachable, Terminal terminal)
    {
        try
        {
            if (servers.Contains("://", StringComparison.Ordinal))
            {
                return MilenaClient.Connect(servers, settings.Client);
            }

            var transport =
                new BootstrapTransport(servers, settings.Security, unreachable, new WaitIndicator(terminal));
            return MilenaClient.Connect(transport, servers, settings.Client);
        }
        catch (FormatException e)
        {
            throw new CommandException(e.Message);
        }
    }

    /// <summary>A comma before a further URL, and not one in a password.</summary>
    [GeneratedRegex(@"\s*,\s*(?=https?://)")]
    private static partial Regex UrlSeparator();
}
