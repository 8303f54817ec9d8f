using System.CommandLine;
using System.Text.Json;
using Milena.Client.Sql;
using Milena.Operations.Resources;
using Milena.Operations.Services;

namespace Milena.Cli.Services;

/// <summary>The options of a command that works on the brokers and on all services beside them.</summary>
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
            Description = $"where the {service.Name} is  (default: {service.Address}, if the server is {SharedOptions.DefaultServer})",
        });

    public IReadOnlyList<Option> All => [.. _urls.Values];

    public ServiceConnections Open(Session session) => new(session, service => FindUrl(session, service));

    private string? FindUrl(Session session, Service service)
    {
        if (session.Get(_urls[service]) is { } url)
        {
            return url;
        }

        return service == Service.Registry ? session.Settings.Registry : null;
    }
}

/// <summary>The connections of one command to the services. Each is made when it is first used.</summary>
/// <param name="named">The address that the user has given for a service; null if none.</param>
internal sealed class ServiceConnections(Session session, Func<Service, string?> named) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly Dictionary<Service, HttpClient> _clients = [];

    public ResourceServers Servers =>
        new(() => session.Admin, () => GetOrOpenClient(Service.Registry), () => GetOrOpenClient(Service.Connect), () =>
            GetOrOpenClient(Service.Sql));

    /// <summary>Whether an error comes from a service, or from the connection to it.</summary>
    public static bool IsServiceError(Exception error) =>
        error is ServiceException or SqlClientException or JsonException || IsUnreachable(error);

    public static bool IsUnreachable(Exception error) =>
        error is HttpRequestException or TaskCanceledException { InnerException: TimeoutException };

    public string? FindConfiguredUrl(Service service) => named(service);

    public bool IsNamed(Service service) => named(service) is not null;

    /// <summary>
    /// The default address counts only with the default brokers. With others, it would be a service of another cluster.
    /// </summary>
    public bool IsKnown(Service service) =>
        IsNamed(service) || session.Server is SharedOptions.DefaultServer or "127.0.0.1:9092";

    /// <exception cref="CommandException">The address is not known, or is no URL.</exception>
    public HttpClient GetOrOpenClient(Service service)
    {
        lock (_clients)
        {
            if (!_clients.TryGetValue(service, out var http))
            {
                if (!IsKnown(service))
                {
                    throw new CommandException($"Name the {service.Name} of this cluster with {service.Option} URL.");
                }

                http = Open(named(service) ?? service.Address, service.Option, session.Settings);
                _clients[service] = http;
            }

            return http;
        }
    }

    /// <summary>A client with this base address. The caller disposes it.</summary>
    /// <param name="option">The option that the address comes from, for the error.</param>
    public static HttpClient Open(string url, string option, ClientSettings settings)
    {
        if (!Uri.TryCreate(url.TrimEnd('/') + "/", UriKind.Absolute, out var address)
            || address.Scheme is not ("http" or "https"))
        {
            throw new CommandException($"{option} takes a URL that begins with http:// or https://.");
        }

        var http = ServiceHttp.Open(address, settings);
        // Without the login, because errors print the address.
        http.BaseAddress = new UriBuilder(address) { UserName = "", Password = "" }.Uri;
        http.Timeout = Timeout;
        return http;
    }

    public void Dispose() => _clients.Values.ToList().ForEach(http => http.Dispose());
}
