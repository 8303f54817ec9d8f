using System.Net;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>What nodes that some other command started say of themselves over HTTP.</summary>
internal static class NodeHealth
{
    /// <summary>Asks until the node takes clients.</summary>
    /// <param name="port">Of its <c>--metrics-listen</c>, on this machine.</param>
    public static async Task ReadyAsync(int port)
    {
        using var client = new HttpClient();
        await Wait.UntilAsync(IsReadyAsync);

        async Task<bool> IsReadyAsync()
        {
            try
            {
                using var response = await client.GetAsync(new Uri($"http://127.0.0.1:{port}/health/ready"));
                return response.StatusCode == HttpStatusCode.OK;
            }
            catch (HttpRequestException)
            {
                // Not listening yet.
                return false;
            }
        }
    }
}
