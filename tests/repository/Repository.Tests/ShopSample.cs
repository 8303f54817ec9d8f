using System.Diagnostics;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>The shop of <c>tests/samples</c>, which the .NET tutorial builds.</summary>
internal static class ShopSample
{
    private static readonly string Folder = Checkout.PathOf("tests", "samples", "Shop");

    public static Page Tutorial { get; } = Page.Guide("develop/dotnet-tutorial");

    /// <summary>The contents of the sample's source files, keyed by relative path with forward slashes.</summary>
    public static IReadOnlyDictionary<string, string> Files { get; } = Directory.EnumerateFiles(
        Folder, "*", SearchOption.AllDirectories)
        .Select(file => Path.GetRelativePath(Folder, file).Replace('\\', '/'))
        .Where(
            name => !name.Split('/')
                .Any(part => part is "bin" or "obj" || part.StartsWith("shop.db", StringComparison.Ordinal)))
        .ToDictionary(name => name, name => File.ReadAllText(Path.Combine(Folder, name)).ReplaceLineEndings("\n"));

    /// <summary>
    /// Copies the sample without its released schemas, which a user of the tutorial does not have yet.
    /// </summary>
    public static void CopyTo(string folder)
    {
        foreach (var (name, text) in Files.Where(file => !file.Key.Contains("/Released/", StringComparison.Ordinal)))
        {
            var path = Path.Combine(folder, name);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, text);
        }
    }

    /// <summary>
    /// Starts the built shop, and sends it the guide's requests. Each is repeated until its response has the text of
    /// its comment.
    /// </summary>
    public static async Task RunTutorialRequestsAsync(string project, string cluster, string registry)
    {
        var address = $"127.0.0.1:{FreePorts.One()}";
        string[] arguments =
            [
                "bin/Debug/net11.0/Shop.dll",
                $"--urls=http://{address}",
                $"--Milena:Addresses={cluster}",
                $"--Registry:Urls=http://{registry}",
            ];
        using var shop = Process.Start(
            new ProcessStartInfo("dotnet", arguments)
            {
                WorkingDirectory = project,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
        var output = shop.StandardOutput.ReadToEndAsync();
        var errors = shop.StandardError.ReadToEndAsync();
        string? failure;
        try
        {
            failure = await SendRequestsAsync(address, shop);
        }
        finally
        {
            shop.Kill(entireProcessTree: true);
            await shop.WaitForExitAsync();
        }

        Assert.True(failure is null, $"{failure}\n{await output}{await errors}");
    }

    /// <returns>A description of the first failure, or null if all responses were as expected.</returns>
    private static async Task<string?> SendRequestsAsync(string address, Process shop)
    {
        var requests = Tutorial.GetSingleBlock("bash", "localhost:5000").With("localhost:5000", address).Lines.ToList();
        // The last request is the health check. Send it first as well, to wait until the shop has started.
        foreach (var (command, expected) in requests.Prepend(requests[^1]))
        {
            try
            {
                var response = await Wait.UntilAsync(
                    () => Task.FromResult(Clients.Run("bash", null, ["-c", $"{command} || true"])),
                    text => text.Contains(expected, StringComparison.Ordinal) || shop.HasExited);
                if (!response.Contains(expected, StringComparison.Ordinal))
                {
                    return $"{command} prints '{response}'.";
                }
            }
            catch (TimeoutException e)
            {
                return $"{command}: {e.Message}";
            }
        }

        return null;
    }
}
