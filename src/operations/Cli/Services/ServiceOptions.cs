using System.CommandLine;
using System.Text.Json;
using Milena.Client.Sql;
using Milena.Operations.Resources;
using Milena.Operations.Services;

namespace Milena.Cli.Services;

/// <summary>
/// The URL options of a command that uses the schema registry, Connect and SQL as well as the brokers.
/// </summary>
internal sealed class ServiceOptions
{
    private readonly Dictionary<Service, Option<string?>> _urls = new[]
    {
        Service.Registry,
        Service.Connect,
        Service.Sql,
    }.ToDictionary(
        service => service,
        service => new Option<string?>(service.Option)
        {
            HelpName = "URL",
            Description = $"where the {service.Name} is  (default: by --config; {service.Address} if the server is {SharedOptions.DefaultServer})",
        });

    public IReadOnlyList<Option> All => [.. _urls.Values];

    public ServiceConnections Open(Session session) => new(session, service => FindUrl(session, service));

    /// <summary>The value of a service's option; null if it is not given.</summary>
    public string? FindOption(Session session, Service service) => session.Get(_urls[service]);

    private string? FindUrl(Session session, Service service) =>
        FindOption(session, service) ?? ServiceUrls.FindInSettings(service, session.Settings);
}

/// <summary>The connections of one command to the services. Each is made when it is first used.</summary>
/// <param name="findUrl">Returns the URL that the user configured for a service, or null.</param>
internal sealed class ServiceConnections(Session session, Func<Service, string?> findUrl) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly Dictionary<Service, HttpClient> _clients = [];
    private readonly Dictionary<Service, string?> _reportedUrls = [];

    public ResourceServers Servers =>
        new(() => session.Admin, () => GetOrOpenClient(Service.Registry), () => GetOrOpenClient(Service.Connect), () =>
            GetOrOpenClient(Service.Sql));

    /// <summary>Whether an error comes from a service, or from the connection to it.</summary>
    public static bool IsServiceError(Exception error) =>
        error is ServiceException or SqlClientException or JsonException || IsUnreachable(error);

    public static bool IsUnreachable(Exception error) =>
        error is HttpRequestException or TaskCanceledException { InnerException: TimeoutException };

    public bool HasConfiguredUrl(Service service) => findUrl(service) is not null;

    /// <summary>
    /// The default URL applies only with the default brokers, because otherwise it would point to a service of a
    /// different cluster.
    /// </summary>
    /// <returns>Null for other brokers.</returns>
    public static string? FindDefaultUrl(Session session, Service service) =>
        session.Server is SharedOptions.DefaultServer or "127.0.0.1:9092" ? service.Address : null;

    public bool HasKnownUrl(Service service) => FindUrl(service) is not null;

    /// <summary>Whether only the brokers name the service. The user may have no rights there.</summary>
    public bool HasReportedUrl(Service service) => !HasConfiguredUrl(service) && FindReportedUrl(service) is not null;

    /// <exception cref="CommandException">The address is not known, or is no URL.</exception>
    public HttpClient GetOrOpenClient(Service service)
    {
        lock (_clients)
        {
            if (!_clients.TryGetValue(service, out var http))
            {
                var url = FindUrl(service)
                    ?? throw new CommandException(
                        $"Name the {service.Name} of this cluster with {service.Option} URL.");
                http = Open(url, service.Option, session.Settings);
                _clients[service] = http;
            }

            return http;
        }
    }

    /// <summary>Creates a client with the given base address. The caller disposes it.</summary>
    /// <param name="option">The name of the option that supplied the URL, for error messages.</param>
    public static HttpClient Open(string url, string option, ClientSettings settings) =>
        Open(ParseUrl(url, option), settings);

    /// <inheritdoc cref="Open(string, string, ClientSettings)" path="/param"/>
    public static Uri ParseUrl(string url, string option)
    {
        if (!Uri.TryCreate(url.TrimEnd('/') + "/", UriKind.Absolute, out var address)
            || address.Scheme is not ("http" or "https"))
        {
            throw new CommandException($"{option} takes a URL that begins with http:// or https://.");
        }

        return address;
    }

    /// <inheritdoc cref="Open(string, string, ClientSettings)" path="/summary"/>
    public static HttpClient Open(Uri address, ClientSettings settings)
    {
        var http = ServiceHttp.Open(address, settings);
        // Strip the credentials, because error messages include the address.
        http.BaseAddress = new UriBuilder(address) { UserName = "", Password = "" }.Uri;
        http.Timeout = Timeout;
        return http;
    }

    public void Dispose() => _clients.Values.ToList().ForEach(http => http.Dispose());

    private string? FindUrl(Service service) =>
        findUrl(service) ?? FindReportedUrl(service) ?? FindDefaultUrl(session, service);

    /// <returns>Null also if the settings name no brokers.</returns>
    private string? FindReportedUrl(Service service)
    {
        if (session.Settings.Servers is null)
        {
            return null;
        }

        lock (_reportedUrls)
        {
            if (!_reportedUrls.TryGetValue(service, out var url))
            {
                url = ServiceUrls.AskBrokers(service, session.Settings, session.Server, session.Terminal).Url;
                _reportedUrls[service] = url;
            }

            return url;
        }
    }
}
