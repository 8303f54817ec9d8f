using System.Diagnostics;
using System.Net;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>
/// Runs two instances of <c>tests/streams/Streams.Sample</c>, the web application in the guide to hosting.
/// </summary>
[Trait("Set", "Full")]
public sealed class SampleShopTests
{
    [Fact]
    public async Task The_guide_contains_the_sample_source()
    {
        var page = Checkout.PathOf("docs/develop/streams-hosting.md");
        var program = Checkout.InProject("Streams.Sample", "Program.cs");
        Assert.Contains(
            $"```csharp\n{(await File.ReadAllTextAsync(program)).ReplaceLineEndings("\n")}```\n",
            (await File.ReadAllTextAsync(page)).ReplaceLineEndings("\n"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_instance_responds_for_all_products()
    {
        var deadline = Wait.Token();
        await using var broker = await MilenaTestBroker.StartAsync(cancellation: deadline);
        await broker.Client.Admin.CreateTopicsAsync([new("orders", 4)], cancellation: deadline);
        for (var i = 0; i < 100; i++)
        {
            await broker.Client.SendAsync("orders", $"customer {i}", $"product {i % 10}", deadline);
        }

        var urls = new[] { $"http://127.0.0.1:{FreePorts.One()}", $"http://127.0.0.1:{FreePorts.One()}" };
        var instances = urls.Select(url => Start(url, broker.BootstrapServers)).ToList();
        try
        {
            using var http = new HttpClient();
            foreach (var url in urls)
            {
                for (var i = 0; i < 10; i++)
                {
                    await UntilResponseAsync(http, $"{url}/counts/product%20{i}", HttpStatusCode.OK, "10");
                }
            }

            await UntilResponseAsync(http, $"{urls[0]}/counts/nothing", HttpStatusCode.NotFound, "");
            await UntilResponseAsync(http, $"{urls[1]}/health", HttpStatusCode.OK, "Healthy");
        }
        finally
        {
            foreach (var instance in instances)
            {
                instance.Kill();
                instance.Dispose();
            }
        }
    }

    /// <summary>Retries the request, because it can fail while tasks migrate and restore their state.</summary>
    private static Task UntilResponseAsync(HttpClient http, string url, HttpStatusCode status, string text) =>
        Wait.UntilAsync(
            () => GetAsync(http, url),
            response => response == (status, text),
            expected: $"{url} gives {status} {text}");

    private static async Task<(HttpStatusCode? Status, string Text)> GetAsync(HttpClient http, string url)
    {
        try
        {
            using var response = await http.GetAsync(new Uri(url));
            return (response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException notStarted)
        {
            return (null, notStarted.Message);
        }
    }

    private static Process Start(string url, string cluster)
    {
        var program = Path.Combine(
            AppContext.BaseDirectory,
            OperatingSystem.IsWindows() ? "Milena.Streams.Sample.exe" : "Milena.Streams.Sample");
        return Process.Start(
            new ProcessStartInfo(program, ["--urls", url, "--cluster", cluster]) { RedirectStandardOutput = true })!;
    }
}
