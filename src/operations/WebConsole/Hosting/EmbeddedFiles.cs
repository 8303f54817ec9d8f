using System.Collections.Concurrent;
using System.IO.Compression;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Net.Http.Headers;

namespace Milena.WebConsole.Hosting;

/// <summary>Scripts, styles and pictures that are embedded in the program.</summary>
internal static class EmbeddedFiles
{
    private const string Folder = "assets/";

    private static readonly ConcurrentDictionary<string, Packed> Files = new();

    /// <summary>The URL of a file. It changes with the content, so browsers may cache the file indefinitely.</summary>
    public static string AddressOf(string name) => $"{Folder}{name}?v={GetOrCompressFile(name).Version}";

    public static void Map(IEndpointRouteBuilder routes) =>
        routes.MapGet($"/{Folder}{{name}}", (HttpContext context, string name) => SendFileAsync(context, name));

    private static async Task SendFileAsync(HttpContext context, string name)
    {
        var response = context.Response;
        if (typeof(EmbeddedFiles).Assembly.GetManifestResourceInfo(Folder + name) is null)
        {
            response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        var file = GetOrCompressFile(name);
        response.ContentType = Path.GetExtension(name) switch
        {
            ".css" => "text/css",
            ".js" => "text/javascript",
            ".svg" => "image/svg+xml",
            _ => "application/octet-stream"
        };
        response.Headers.CacheControl = "public, max-age=31536000, immutable";
        response.Headers.Vary = HeaderNames.AcceptEncoding;
        if (context.Request.Headers.AcceptEncoding.ToString().Contains("gzip", StringComparison.OrdinalIgnoreCase))
        {
            response.Headers.ContentEncoding = "gzip";
            response.ContentLength = file.Content.Length;
            await response.Body.WriteAsync(file.Content, context.RequestAborted);
            return;
        }

        await using var resource = OpenResource(name);
        response.ContentLength = resource.Length;
        await resource.CopyToAsync(response.Body, context.RequestAborted);
    }

    private static Packed GetOrCompressFile(string name) => Files.GetOrAdd(name, static name =>
    {
        using var resource = OpenResource(name);
        var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.Optimal, leaveOpen: true))
        {
            resource.CopyTo(gzip);
        }

        var content = compressed.ToArray();
        var version = Convert.ToHexStringLower(SHA256.HashData(content).AsSpan(0, 6));
        return new Packed(content, version);
    });

    private static Stream OpenResource(string name) =>
        typeof(EmbeddedFiles).Assembly.GetManifestResourceStream(Folder + name)
            ?? throw new FileNotFoundException($"The program holds no file '{name}'.");

    private sealed record Packed(byte[] Content, string Version);
}
