using System.Net;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Queries the health endpoint of a node that was started by an external command.</summary>
internal static class NodeHealth
{
    /// <summary>Polls until the node is ready to serve clients.</summary>
    /// <param name="port">The node's <c>--metrics-listen</c> port on loopback.</param>
    public static async Task WaitUntilReadyAsync(int port)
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
