using System.Net.Http.Json;
using Milena.Testing;

namespace Milena.Client.Tests.TestBrokers;

/// <summary>Connectors for databases whose driver packages are not included in <c>Milena.Testing</c>.</summary>
[Trait("Set", "Full")]
public sealed class DatabasePackageTests
{
    [Fact]
    public async Task Connector_validation_names_the_missing_database_package()
    {
        var address = $"127.0.0.1:{Support.FreePorts.One()}";
        var options = new TestBrokerOptions
        {
            Settings = new Dictionary<string, string> { ["milena.connect.listen"] = address },
        };
        await using var broker = await MilenaTestBroker.StartAsync(options);
        using var http = new HttpClient();
        foreach (var database in (string[])["DuckDb", "Firebird", "Oracle"])
        {
            var settings = new Dictionary<string, string>
            {
                ["name"] = "shop",
                ["connector.class"] = "JdbcSinkConnector",
                ["topics"] = "orders",
                ["connection.url"] = $"jdbc:{database.ToLowerInvariant()}:shop",
            };
            using var response = await http.PutAsJsonAsync(
                $"http://{address}/connector-plugins/JdbcSinkConnector/config/validate", settings);
            Assert.Contains(
                $"Milena.Connectors.{database}", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }
    }
}
