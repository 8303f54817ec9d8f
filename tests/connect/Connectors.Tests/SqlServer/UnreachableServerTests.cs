using Milena.Connect.Api;
using Milena.Connectors.Jdbc;
using Milena.Connectors.SqlServer;
using Milena.Connectors.Tests.Http;
using Milena.Support;

namespace Milena.Connectors.Tests.SqlServer;

/// <summary>Connects the real driver to a port on which nothing listens.</summary>
public sealed class UnreachableServerTests
{
    [Fact]
    public async Task An_unreachable_server_is_retriable_unless_invariant_globalization_blocks_the_driver()
    {
        var settings = new Dictionary<string, string?>
        {
            ["database.hostname"] = "127.0.0.1",
            ["database.port"] = $"{FreePorts.One()}",
            ["database.user"] = "capture",
            ["database.names"] = "shop",
            ["topic.prefix"] = "live",
        };
        await using var source = await new TestSource(new SqlServerConnector(), settings).StartAsync();

        var failure = await Assert.ThrowsAnyAsync<ConnectException>(() => source.ReadAsync(1));

        if (AppContext.TryGetSwitch("System.Globalization.Invariant", out var isInvariant) && isInvariant)
        {
            Assert.EndsWith(new SqlServerDialect().Needs!, failure.Message);
        }
        else
        {
            Assert.IsType<RetriableException>(failure);
        }
    }
}
