using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Http;
using Milena.Platform;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.Isolation;

public sealed class RequestMemoryTests
{
    [Theory]
    [InlineData('x', 1000, true, false, 200)]
    [InlineData('x', 1000, true, true, 200)]
    [InlineData('x', 100_000, false, false, 200)]
    [InlineData('x', 100_000, true, false, 503)]
    [InlineData('x', 100_000, true, true, 503)]
    [InlineData('x', 200_000, true, false, 413)]
    [InlineData('x', 200_000, false, true, 413)]
    [InlineData(',', 100_000, false, false, 413)]
    public async Task Only_large_request_bodies_reserve_memory_from_the_budget(
        char content, int bytes, bool isExhausted, bool isChunked, int status)
    {
        var memory = new ServiceMemory(1 << 20);
        using var otherWork = memory.Open("Other work");
        otherWork.Grow(isExhausted ? memory.MaxBytes : 0);
        var api = new HttpApi("test", [], routes => routes.MapPost("/", RespondAsync));
        await using var host = await HttpHost.StartAsync(
            new IPEndPoint(IPAddress.Loopback, 0), api, NullLoggerFactory.Instance, new HttpLimits { Memory = memory });
        using var http = new HttpClient
        {
            Timeout = Wait.Timeout,
            DefaultRequestHeaders = { TransferEncodingChunked = isChunked },
        };

        using var response = await http.PostAsync(host.Address, new StringContent(new string(content, bytes)));

        Assert.Equal(status, (int)response.StatusCode);
        Assert.Equal(status == 503, response.Headers.RetryAfter is not null);
        var expected = status == 200 ? "on milena.service" : ServiceMemory.Setting;
        Assert.Contains(expected, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        await Wait.UntilAsync(() => memory.ReservedBytes == otherWork.Bytes);
    }

    private static async Task RespondAsync(HttpContext context)
    {
        await context.Request.BodyReader.CopyToAsync(Stream.Null);
        await context.Response.WriteAsync($"on {Thread.CurrentThread.Name}");
    }
}
