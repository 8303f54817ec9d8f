using Milena.Commands;
using Milena.Host.Commands.Secure;
using Milena.Host.Configuration;
using Milena.Node;

namespace Milena.Operations.Tests.Cli;

/// <summary>Checks the files that <c>milena secure</c> writes, without starting nodes.</summary>
public sealed class SecureCommandTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-secure-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Init_accepts_IPv6_addresses_and_reserves_the_user_name_node()
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System), "--nodes", "[::1]");
        Assert.Contains(
            "listeners=CLIENTS://[::1]:9092\n",
            (await ReadAsync("node-1.properties")).ReplaceLineEndings("\n"),
            StringComparison.Ordinal);
        Assert.Contains(
            "\nmilena.connect.files.strict=true", await ReadAsync("node-1.properties"), StringComparison.Ordinal);
        Assert.Contains(
            "'node'",
            (await Assert.ThrowsAsync<StartupException>(
                () => RunAsync(
                    new SecureInitCommand(NodeModules.All, TimeProvider.System), "--admin", "node"))).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ca.pem", "certificate of CN=Milena cluster CA, and none that this authority has issued for a node")]
    [InlineData("client.properties", "PEM")]
    public async Task Renew_changes_nothing_if_any_node_certificate_is_invalid(
        string other, string reason)
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System));
        var first = await ReadAsync("node-1.pem");
        var second = await ReadAsync("node-2.pem");
        File.Copy(Path.Combine(_folder, other), Path.Combine(_folder, "node-2.pem"), overwrite: true);
        var error =
            await Assert.ThrowsAsync<StartupException>(() => RunAsync(new SecureRenewCommand(TimeProvider.System)));
        Assert.Contains("node-2.pem", error.Message, StringComparison.Ordinal);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        Assert.Equal(first, await ReadAsync("node-1.pem"));
        await File.WriteAllTextAsync(Path.Combine(_folder, "node-2.pem"), second);
        await RunAsync(new SecureRenewCommand(TimeProvider.System));
        Assert.NotEqual(first, await ReadAsync("node-1.pem"));
    }

    [Fact]
    public async Task Renew_rejects_the_certificate_authority_of_another_cluster()
    {
        await RunAsync(new SecureInitCommand(NodeModules.All, TimeProvider.System));
        var before = await ReadAsync("node-1.pem");
        var other = Path.Combine(_folder, "other");
        using var output = new StringWriter();
        await new SecureInitCommand(NodeModules.All, TimeProvider.System)
            .RunAsync([other], new Terminal(output, output));
        foreach (var file in new[] { "ca.pem", "ca.key" })
        {
            File.Copy(Path.Combine(other, file), Path.Combine(_folder, file), overwrite: true);
        }

        await Assert.ThrowsAsync<StartupException>(() => RunAsync(new SecureRenewCommand(TimeProvider.System)));
        Assert.Equal(before, await ReadAsync("node-1.pem"));
    }

    private Task<string> ReadAsync(string file) => File.ReadAllTextAsync(Path.Combine(_folder, file));

    private async Task RunAsync(ICommand command, params string[] options)
    {
        using var output = new StringWriter();
        Assert.Equal(ExitCodes.Success, await command.RunAsync([_folder, .. options], new Terminal(output, output)));
    }
}
