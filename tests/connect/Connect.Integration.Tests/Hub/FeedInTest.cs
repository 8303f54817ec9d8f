using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Hub;

/// <summary>
/// A mock NuGet feed that serves the packages of a folder over HTTP. It implements the search and download parts of
/// the NuGet v3 protocol.
/// </summary>
internal sealed class FeedInTest : IAsyncDisposable
{
    private readonly List<(string Id, string Version, string File)> _packages;
    private readonly string? _login;
    private MockHttpServer _server = null!;

    private FeedInTest(string folder, string? login)
    {
        _login = login;
        _packages = [];
        foreach (var file in Directory.GetFiles(folder, "*.nupkg"))
        {
            var name = Path.GetFileNameWithoutExtension(file);
            var dotBeforeVersion = name.IndexOf(".1", StringComparison.Ordinal);
            _packages.Add((name[..dotBeforeVersion], name[(dotBeforeVersion + 1)..], file));
        }
    }

    public string Address => $"{Root}index.json";

    /// <summary>Whether the packages that are sent differ from those whose hashes are published.</summary>
    public bool IsTampering { get; set; }

    private string Root => _server.Address.AbsoluteUri;

    /// <param name="login">
    /// The user and password that clients must send, with a colon between them; null for none.
    /// </param>
    public static async Task<FeedInTest> StartAsync(string folder, string? login = null)
    {
        var feed = new FeedInTest(folder, login);
        feed._server = await MockHttpServer.StartAsync(feed.RespondAsync);
        return feed;
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private async Task RespondAsync(HttpContext context)
    {
        if (_login is not null
            && context.Request.Headers.Authorization
                != $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(_login))}")
        {
            context.Response.StatusCode = 401;
            context.Response.Headers.WWWAuthenticate = "Basic realm=\"feed\"";
            return;
        }

        var body = Respond(context.Request.Path.Value!.Trim('/').Split('/'));
        context.Response.StatusCode = body is null ? 404 : 200;
        context.Response.ContentType = "application/json";
        await context.Response.Body.WriteAsync(body ?? []);
    }

    private byte[]? Respond(string[] path) => path switch
    {
        ["index.json"] => SerializeJson(new Dictionary<string, object>
        {
            ["version"] = "3.0.0",
            ["resources"] = new[]
            {
                ("query", "SearchQueryService/3.0.0-beta"),
                ("packages/", "PackageBaseAddress/3.0.0"),
                ("registration/", "RegistrationsBaseUrl/3.6.0")
            }.Select(entry => new Dictionary<string, string> { ["@id"] = Root + entry.Item1, ["@type"] = entry.Item2 }),
        }),
        ["query"] => SerializeJson(
            new
            {
                totalHits = _packages.Count,
                data = _packages.Select(
                    package => new
                    {
                        id = package.Id,
                        version = package.Version,
                        description = "Says things.",
                        tags = new[] { "milena-connect", "transform" },
                        versions = Array.Empty<object>()
                    })
            }),
        ["packages", var id, "index.json"] when FindPackages(id)
            .ToList() is { Count: > 0 } found => SerializeJson(new { versions = found.Select(entry => entry.Version) }),
        ["packages", var id, var version, var file] when file.EndsWith(".nupkg", StringComparison.Ordinal) =>
            FindPackages(id)
                .Where(entry => entry.Version == version)
                .Select(entry => ReadPackageToSend(entry.File))
                .FirstOrDefault(),
        ["registration", var id, "index.json"] => SerializeJson(new
        {
            count = 1,
            items = new[]
            {
                new
                {
                    lower = "0.0.0",
                    upper = "9.0.0",
                    count = 1,
                    items = FindPackages(id).Select(
                        entry => new
                        {
                            catalogEntry = new Dictionary<string, string>
                            {
                                ["@id"] = $"{Root}catalog/{id}/{entry.Version}",
                                ["id"] = entry.Id,
                                ["version"] = entry.Version
                            },
                            packageContent = $"{Root}packages/{id}/{entry.Version}/{id}.{entry.Version}.nupkg"
                        })
                }
            },
        }),
        ["catalog", var id, var version] => FindPackages(id)
            .Where(entry => entry.Version == version)
            .Select(entry => SerializeJson(CreateCatalogEntry(entry.File)))
            .FirstOrDefault(),
        _ => null,
    };

    private IEnumerable<(string Id, string Version, string File)> FindPackages(string id) =>
        _packages.Where(package => package.Id.Equals(id, StringComparison.OrdinalIgnoreCase));

    private byte[] ReadPackageToSend(string file)
    {
        var package = File.ReadAllBytes(file);
        // Tamper by appending a one-byte zip comment: the package stays valid, but its hash changes.
        return IsTampering ? [.. package[..^2], 1, 0, (byte)'x'] : package;
    }

    private static object CreateCatalogEntry(string file) =>
        new
        {
            packageHash = Convert.ToBase64String(SHA512.HashData(File.ReadAllBytes(file))),
            packageHashAlgorithm = "SHA512",
        };

    private static byte[] SerializeJson(object value) => Encoding.UTF8.GetBytes(JsonSerializer.Serialize(value));
}
