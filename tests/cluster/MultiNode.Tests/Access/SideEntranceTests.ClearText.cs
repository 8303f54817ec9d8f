using System.Net;
using Milena.Host.Health;

namespace Milena.MultiNode.Tests.Access;

public sealed partial class SideEntranceTests
{
    [Theory]
    [InlineData(null)]
    [InlineData(SecuredNodes.Operator)]
    public async Task Without_TLS_the_metrics_port_shows_only_the_status_codes_of_probes(string? user)
    {
        foreach (var path in HealthPaths.All)
        {
            var response = await nodes.RequestAsync(user, "GET", new Uri($"http://{nodes.MetricsAddress.Authority}{path}"));

            if (path.StartsWith("/health/", StringComparison.Ordinal))
            {
                Assert.Contains(response, new[] { (HttpStatusCode.OK, ""), (HttpStatusCode.ServiceUnavailable, "") });
            }
            else
            {
                Assert.Equal(HttpStatusCode.Forbidden, response.Status);
                Assert.Contains("Use https://", response.Body, StringComparison.Ordinal);
            }
        }
    }
}
