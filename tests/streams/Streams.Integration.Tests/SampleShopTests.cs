using System.Diagnostics;
using System.Net;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>The web application on the package's page, which <c>tests/streams/Streams.Sample</c> is, started twice.</summary>
[Trait("Set", "Full")]
public sealed class SampleShopTests
{
    [Fact]
    public async Task The_page_of_the_package_shows_it()
    {
        var (page, program) = (Checkout.InProject("Streams.Hosting", "Package.md"), Checkout.InProject("Streams.Sample", "Program.cs"));
        Assert.Contains(
            $"```csharp\n{(await File.ReadAllTextAsync(program)).ReplaceLineEndings("\n")}```\n",
            (await File.ReadAllTextAsync(page)).ReplaceLineEndings("\n"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_instance_answers_for_all_products()
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await using var broker = await MilenaTestBroker.StartAsync(cancellation: patience.Token);
        await broker.Client.Admin.CreateTopicsAsync([new("orders", 4)], cancellation: patience.Token);
        for (var i = 0; i < 100; i++)
        {
            await broker.Client.SendAsync("orders", $"customer {i}", $"product {i % 10}", patience.Token);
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
                    await UntilAnsweredAsync(http, $"{url}/counts/product%20{i}", HttpStatusCode.OK, "10", patience.Token);
                }
            }

            await UntilAnsweredAsync(http, $"{urls[0]}/counts/nothing", HttpStatusCode.NotFound, "", patience.Token);
            await UntilAnsweredAsync(http, $"{urls[1]}/health", HttpStatusCode.OK, "Healthy", patience.Token);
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

    /// <summary>Asks again while tasks move, and their state is fetched.</summary>
    private static async Task UntilAnsweredAsync(HttpClient http, string url, HttpStatusCode status, string text, CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                using var answer = await http.GetAsync(new Uri(url), cancellation);
                if (answer.StatusCode == status && await answer.Content.ReadAsStringAsync(cancellation) == text)
                {
                    return;
                }
            }
            catch (HttpRequestException)
            {
                // It has not started yet.
            }

            await Task.Delay(50, cancellation);
        }
    }

    private static Process Start(string url, string cluster)
    {
        var program = Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "Milena.Streams.Sample.exe" : "Milena.Streams.Sample");
        return Process.Start(new ProcessStartInfo(program, ["--urls", url, "--cluster", cluster]) { RedirectStandardOutput = true })!;
    }
}
