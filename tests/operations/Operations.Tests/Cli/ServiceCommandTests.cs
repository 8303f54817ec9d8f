using System.Net.Http.Json;
using Milena.Commands;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class ServiceCommandTests(ServiceCommandTests.WithRegistry milena)
    : IClassFixture<ServiceCommandTests.WithRegistry>
{
    [Fact]
    public async Task Subjects_are_listed_and_deleted()
    {
        var subject = $"orders-{Guid.NewGuid():N}";
        using var http = new HttpClient();
        using var registered = await http.PostAsJsonAsync(
            $"{milena.Broker.SchemaRegistryUrl}/subjects/{subject}/versions", new { schema = "\"string\"" });
        registered.EnsureSuccessStatusCode();
        Assert.Contains(subject, (await RunAsync("subjects", "orders-")).Lines);
        Assert.Matches("(?m)^ +1 +[0-9]+ +AVRO +-$", (await RunAsync("versions", subject)).Succeeded());
        Assert.Equal("BACKWARD\n", (await RunAsync("compatibility", subject)).Succeeded());
        Assert.Equal("NONE\n", (await RunAsync("compatibility", subject, "--set", "none")).Succeeded());
        Assert.Equal(ExitCodes.Usage, (await RunAsync("delete", subject)).ExitCode);
        (await RunAsync("delete", subject, "--permanent", "--yes")).Succeeded();
        var gone = await RunAsync("versions", subject);
        Assert.Equal(
            (ExitCodes.Failure, $"milena: No schema is registered under the subject '{subject}'.\n"),
            (gone.ExitCode, gone.Errors));
    }

    [Fact]
    public async Task The_error_for_a_malformed_url_omits_its_password()
    {
        var run = await Run.OfAsync(["schema", "subjects", "--registry", "htp://name:hunter2@127.0.0.1"]);

        Assert.Contains("is no URL", run.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", run.Errors, StringComparison.Ordinal);
    }

    private Task<Run> RunAsync(params string[] arguments) =>
        Run.OfAsync(["schema", .. arguments, "--registry", milena.Broker.SchemaRegistryUrl!]);

    public sealed class WithRegistry() : MilenaFixture(new TestBrokerOptions { SchemaRegistry = true });
}
