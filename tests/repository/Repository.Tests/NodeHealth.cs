using System.Diagnostics;
using System.Net;

namespace Milena.Repository.Tests;

/// <summary>What nodes that some other command started say of themselves over HTTP.</summary>
internal static class NodeHealth
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>Asks until the node takes clients.</summary>
    /// <param name="port">Of its <c>--metrics-listen</c>, on this machine.</param>
    public static async Task ReadyAsync(int port)
    {
        using var client = new HttpClient();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var began = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                using var response = await client.GetAsync(new Uri($"http://127.0.0.1:{port}/health/ready"));
                if (response.StatusCode == HttpStatusCode.OK)
                {
                    return;
                }
            }
            catch (HttpRequestException)
            {
                // Not listening yet.
            }

            Assert.True(began.Elapsed < Patience, "The node did not become ready.");
            await timer.WaitForNextTickAsync();
        }
    }
}
