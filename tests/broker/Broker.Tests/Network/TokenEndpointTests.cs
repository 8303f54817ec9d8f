using Microsoft.AspNetCore.Http;
using Milena.Support;
using Milena.Wire;

namespace Milena.Broker.Tests.Network;

public sealed class TokenEndpointTests
{
    [Fact]
    public async Task A_redirect_is_not_followed()
    {
        await using var provider = await MockHttpServer.StartAsync(context =>
        {
            if (context.Request.Path == "/")
            {
                context.Response.Redirect("/moved", permanent: false, preserveMethod: true);
            }

            return context.Response.WriteAsync("""{"access_token": "granted"}""");
        });
        var endpoint = new TokenEndpoint(provider.Address, "shop", "secret", scope: null);

        var error = await Assert.ThrowsAsync<IOException>(() => endpoint.GetAsync(default).AsTask());

        Assert.Contains("status 307", error.Message, StringComparison.Ordinal);
    }
}
